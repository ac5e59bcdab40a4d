// Resolves effective configs from the dynamic config layers of an image.

import { type BrokerLayers, topicValue } from '../../config/effective.ts'
import { isTrue, numberOf } from '../../config/topic-config.ts'
import type { MetadataImage } from './image.ts'

const noConfigs: ReadonlyMap<string, string> = new Map()

/** The config layers of one broker; `staticConfigs` is its startup config. */
export function brokerLayers(
  image: MetadataImage,
  brokerId: number,
  staticConfigs: ReadonlyMap<string, string>,
): BrokerLayers {
  return {
    broker: image.configs.of('broker', `${brokerId}`),
    brokerDefault: image.configs.of('broker', ''),
    static: staticConfigs,
  }
}

/**
 * The layers for configs that all brokers must agree on, without per-broker overrides. Correct as
 * long as all brokers have the same static values.
 */
export function clusterLayers(
  image: MetadataImage,
  staticConfigs: ReadonlyMap<string, string>,
): BrokerLayers {
  return { broker: noConfigs, brokerDefault: image.configs.of('broker', ''), static: staticConfigs }
}

/** The topic configs that affect leader elections. */
export interface ElectionConfig {
  readonly minInsyncReplicas: number
  readonly uncleanLeaderElection: boolean
}

/** `values` holds the topic's config overrides. */
export function electionConfig(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): ElectionConfig {
  return {
    minInsyncReplicas: numberOf(topicValue('min.insync.replicas', values, layers) ?? '1'),
    uncleanLeaderElection: isTrue(topicValue('unclean.leader.election.enable', values, layers)),
  }
}
