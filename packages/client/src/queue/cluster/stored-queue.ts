// Reads what the cluster stores about a queue: which of its topics exist, and its configs. A user
// without permission to describe a topic or its configs can still add and run jobs, so an
// authorization failure is returned as a result instead of being thrown.

import { Metadata, zeroUuid } from '@klamm/protocol'
import { type ConfigResource, describeConfigs } from '../../admin/configs.ts'
import { describeFeatures } from '../../admin/features.ts'
import { errorOf } from '../../admin/results.ts'
import { type AdminCallOptions, settleOne } from '../../admin/retry-loop.ts'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import {
  escapedTopicOf,
  isPlainName,
  maxTopicLength,
  type QueueTopics,
  topicsOf,
} from '../common/topics.ts'
import { hasCode, isDenied } from '../errors/errors.ts'
import { type StoredConfigs, settingsOf } from '../options/settings.ts'
import type { QueueSettings } from '../types/types.ts'

/** The connections and state that all components of an open queue share. */
export interface QueueContext {
  readonly core: ClientCore
  /** Opens another core on the same connections, which the caller must close. */
  readonly openCore: () => ClientCore
  readonly name: string
  readonly topics: QueueTopics
  readonly isKlamm: boolean
  /** The option `version` of the `Queue` object. */
  readonly version?: number | undefined
}

type QueueAddress = Pick<QueueContext, 'core' | 'name' | 'topics'>

export type TopicRole = keyof QueueTopics

/**
 * For an existing topic, the replicas of each partition. `denied` means that the user is not
 * authorized to describe the topic.
 */
export type TopicState = readonly (readonly number[])[] | 'missing' | 'denied'
export type TopicStates = Readonly<Record<TopicRole, TopicState>>

/** A queue's topics, whether or not they exist, and what its cluster supports. */
export type FoundQueue = Omit<QueueContext, 'openCore'>

/** Throws ERR_UNSUPPORTED_VERSION if the cluster does not support queues. */
export async function findQueue(
  core: ClientCore,
  name: string,
  signal?: AbortSignal,
): Promise<FoundQueue> {
  const escaped = escapedTopicOf(name)
  const asked = escaped.length > maxTopicLength ? name : escaped
  // Send a Metadata request first. A broker that is starting reports stale feature levels, but
  // rejects Metadata requests until it is ready.
  const { events } = await statesOf(core, name, { events: topicsOf(asked).events }, { signal })
  const topics = topicsOf(!isPlainName(name) || exists(events) ? asked : name)
  return { core, name, topics, isKlamm: await isKlammCluster(core, signal) }
}

/** The `klamm.version` that queues and subscriptions rely on. It is checked only here. */
const requiredLevel = 8

/** Throws ERR_UNSUPPORTED_VERSION if the cluster does not support queues. */
async function isKlammCluster(core: ClientCore, signal: AbortSignal | undefined): Promise<boolean> {
  const features = await describeFeatures(core, { signal })
  const levelOf = (feature: string) => features.find(({ name }) => name === feature)?.level
  const isKlamm = levelOf('klamm.version') !== undefined
  const required = { ...(isKlamm && { 'klamm.version': requiredLevel }), 'share.version': 2 }
  for (const [feature, least] of Object.entries(required)) {
    const actual = levelOf(feature) ?? 0
    if (actual >= least) continue
    const advice = isKlamm
      ? 'update all brokers to this release, or run klamm cluster upgrade'
      : 'use Apache Kafka 4.4 or newer, and raise the level with kafka-features.sh'
    const problem = `queues require ${feature} level ${least}, but the cluster has level ${actual}`
    throw new KafkaError('ERR_UNSUPPORTED_VERSION', `${problem}; ${advice}`)
  }
  return isKlamm
}

/** Uses a single Metadata response, so that all topic states are from the same moment. */
export function topicStates(
  { core, name, topics }: QueueAddress,
  options?: AdminCallOptions,
): Promise<TopicStates> {
  return statesOf(core, name, topics, options)
}

export function statesOf<Role extends string>(
  core: ClientCore,
  name: string,
  topics: Readonly<Record<Role, string>>,
  options: AdminCallOptions | undefined,
  what: string = `describing queue ${name}`,
): Promise<Record<Role, TopicState>> {
  const body = {
    topics: Object.values<string>(topics).map(topic => ({ name: topic, topicId: zeroUuid })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  return settleOne(core, what, options, async ({ send }) => {
    const response = await send('any', Metadata, body)
    const stateOf = (topic: string): TopicState => {
      const found = response.topics.find(each => each.name === topic)
      if (found === undefined) {
        throw new KafkaError('ERR_PROTOCOL', `${what}: the response omits ${topic}`)
      }
      const error = errorOf(found.errorCode, null, what, { topic })
      if (hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')) return 'missing'
      if (isDenied(error)) return 'denied'
      if (error !== undefined) throw error
      const partitions = [...found.partitions].sort((a, b) => a.partitionIndex - b.partitionIndex)
      return partitions.map(({ replicaNodes }) => replicaNodes)
    }
    const states = Object.entries<string>(topics).map(([role, topic]) => [role, stateOf(topic)])
    return Object.fromEntries(states) as Record<Role, TopicState>
  })
}

export function exists(state: TopicState): state is Exclude<TopicState, string> {
  return typeof state !== 'string'
}

/** The configs of each resource, or undefined where the user may not describe them. */
export async function readableConfigs(
  core: ClientCore,
  resources: readonly ConfigResource[],
  signal?: AbortSignal,
): Promise<(StoredConfigs | undefined)[]> {
  const results = await describeConfigs(core, { resources }, { signal, failures: 'return' })
  return results.map(({ value, error }) => {
    if (error !== undefined && !isDenied(error)) throw error
    return value?.configs
  })
}

export async function readSettings(context: QueueContext): Promise<QueueSettings> {
  const { core, name, topics } = context
  const resources = [
    { type: 'group', name: topics.normal },
    { type: 'topic', name: topics.dead },
  ] as const
  const [group, dead] = await describeConfigs(core, { resources })
  const { normal, high } = await topicStates(context)
  if (!exists(normal)) throw notFound(name)
  const [topic] = await readableConfigs(core, [{ type: 'topic', name: topics.normal }])
  return settingsOf({
    topic,
    group: group?.configs ?? new Map(),
    deadLetters: dead?.configs ?? new Map(),
    partitions: normal,
    isKlamm: context.isKlamm,
    hasPriorityTopics: context.isKlamm && exists(high),
  })
}

export function notFound(queue: string): KafkaError {
  const message = `queue ${queue} does not exist`
  return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { topic: queue })
}
