// What the autopilot may do to a topic's replicas, and the topic configs that record what a user
// has chosen. A topic without them follows the defaults, and so does one from an earlier release.

import { replicaConfigs } from '@klamm/protocol/replica-health'

import { isTrue, nameOf, numberOf } from '../../config/topic-config.ts'
import type { ControllerState } from '../controller/state.ts'
import { isInternalTopic, shareStateTopic, transactionsTopic } from '../controller/topic-names.ts'
import { clusterLayers } from '../image/effective-config.ts'
import type { TopicImage } from '../image/topics.ts'
import { storedAutopilot } from './stored.ts'

export const pinnedConfig = 'klamm.autopilot.pinned'

/** The topic configs that the controller sets to record something about the replicas. */
export const replicaMarks: readonly string[] = [
  replicaConfigs.expected,
  replicaConfigs.lost,
  pinnedConfig,
]

/** The replication factor that the autopilot gives a topic unless a user has chosen one. */
export const fullReplication = 3

const internalFactorConfigs: ReadonlyMap<string, string> = new Map([
  ['__consumer_offsets', 'offsets.topic.replication.factor'],
  [transactionsTopic, 'transaction.state.log.replication.factor'],
  [shareStateTopic, 'share.coordinator.state.topic.replication.factor'],
])

/** Any broker has this much of a controller's state. */
export interface PolicyState extends Pick<ControllerState, 'image'> {
  readonly options: Pick<ControllerState['options'], 'staticConfigs' | 'fallbackConfigs'>
}

export interface TopicPolicy {
  /** The replicas per partition, given enough data brokers. */
  readonly wanted: number
  /** Whether a user has chosen `wanted` for this topic. */
  readonly isOwnCount: boolean
  /** Whether a user has chosen the brokers. */
  readonly isPinned: boolean
  /**
   * For a queue's high- and low-priority topics, the queue's main topic. A broker orders jobs by
   * priority only among the partitions that it leads, so they must have the same replicas.
   */
  readonly main: TopicImage | undefined
}

export function topicPolicy(
  state: PolicyState,
  name: string,
  values = state.image.configs.of('topic', name),
): TopicPolicy {
  const { own, isPinned, main } = choicesOf(state.image, name, values)
  const factorConfig = isInternalTopic(name)
    ? internalFactorConfigs.get(name)
    : 'default.replication.factor'
  const wanted = own ?? (factorConfig && usersValue(state, factorConfig))
  return {
    wanted: wanted === undefined ? fullReplication : numberOf(wanted),
    isOwnCount: own !== undefined,
    isPinned,
    main,
  }
}

/** Whether a user has chosen the topic's brokers or their number, so that it may omit a broker. */
export function isPlacedByUser(image: PolicyState['image'], name: string): boolean {
  const { own, isPinned } = choicesOf(image, name, image.configs.of('topic', name))
  return own !== undefined || isPinned
}

function choicesOf(
  { topics, configs }: PolicyState['image'],
  name: string,
  values: ReadonlyMap<string, string>,
): Pick<TopicPolicy, 'isPinned' | 'main'> & { readonly own: string | undefined } {
  const queue = nameOf(values.get('klamm.queue.group'))
  const isPriority = queue !== undefined && [`${queue}.high`, `${queue}.low`].includes(name)
  const main = isPriority ? topics.byName(queue) : undefined
  const chosen = (config: string) =>
    values.get(config) ?? (main && configs.of('topic', main.name).get(config))
  return { own: chosen(replicaConfigs.expected), isPinned: isTrue(chosen(pinnedConfig)), main }
}

/** The cluster-wide value of a broker config, if a user has set it. */
export function usersValue(state: PolicyState, name: string): string | undefined {
  const layers = clusterLayers(state.image, state.options.staticConfigs)
  const dynamic = layers.brokerDefault.get(name)
  const isUsers = dynamic !== undefined && dynamic !== storedAutopilot(state.image).defaults?.[name]
  if (isUsers) return dynamic
  return state.options.fallbackConfigs.has(name) ? undefined : layers.static.get(name)
}
