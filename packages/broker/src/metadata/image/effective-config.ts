// Resolves the effective value of configs from the dynamic configs in a metadata image and the
// static broker configs.

import { type BrokerLayers, topicValue } from '../../config/effective.ts'
import { isTrue, numberOf } from '../../config/topic-config.ts'
import type { MetadataImage } from './image.ts'

const noConfigs: ReadonlyMap<string, string> = new Map()

/**
 * The config layers of one broker: its own dynamic configs, the cluster-wide dynamic defaults, and
 * `staticConfigs`, with which the broker was started.
 */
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
 * The config layers without per-broker overrides, for configs on which all brokers must agree. The
 * brokers agree only as long as they all have the same static values.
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
  /** The brokers that lead only if no other replica can. Default: none. */
  readonly avoidedLeaders?: readonly number[]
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
