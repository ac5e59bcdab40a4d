// Creates and deletes topics, and adds partitions.

import { type Uuid, zeroUuid } from '@klamm/base'
import { CreatePartitions, CreateTopics, DeleteTopics } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { unknownTopicMs } from '../limits.ts'
import type { ConfigValue } from './config-value.ts'
import { errorOf } from './results.ts'
import { type Deadline, type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** A topic to create. */
export interface NewTopic {
  readonly topic: string
  /** Default: the cluster's `num.partitions`. */
  readonly numPartitions?: number | undefined
  /** Default: the cluster's `default.replication.factor`. */
  readonly replicationFactor?: number | undefined
  /**
   * Manual replica placement, which overrides `numPartitions` and `replicationFactor`. The first
   * replica is the preferred leader.
   */
  readonly replicaAssignment?:
    | readonly { readonly partition: number; readonly replicas: readonly number[] }[]
    | undefined
  /** Topic configs, such as `{ 'retention.ms': 60_000 }`. */
  readonly configs?: Readonly<Record<string, ConfigValue>> | undefined
}

/** The result of `Admin.createTopics` for one topic. */
export interface CreatedTopic {
  readonly topic: string
  /**
   * The topic's id. It is `zeroUuid` if `validateOnly` was set or the broker predates topic ids.
   */
  readonly topicId: Uuid
  /** -1 if the broker does not report it. */
  readonly numPartitions: number
  /** -1 if the broker does not report it. */
  readonly replicationFactor: number
}

/** The argument of `Admin.createTopics`. */
export interface CreateTopicsRequest {
  readonly topics: readonly NewTopic[]
  /**
   * Treats an existing topic as success: it is left unchanged, and the result describes it.
   * Default: false.
   */
  readonly ifNotExists?: boolean | undefined
  /** Validates the request without creating anything. */
  readonly validateOnly?: boolean | undefined
  /** Waits until every partition has a leader. Default: true. */
  readonly waitForLeaders?: boolean | undefined
}

/**
 * Whether to retry a failed request to the controller. Kafka classifies UNKNOWN_TOPIC_OR_PARTITION
 * and REQUEST_TIMED_OUT as retriable, but here these two errors are the controller's final
 * response. All other retriable errors are retried.
 */
const isRetriableByController = ({ code, retriable }: KafkaError): boolean =>
  retriable && code !== 'UNKNOWN_TOPIC_OR_PARTITION' && code !== 'REQUEST_TIMED_OUT'

export async function createTopics<O extends ManyOptions>(
  core: ClientCore,
  request: CreateTopicsRequest,
  options?: O,
): Promise<Results<O, string, CreatedTopic>> {
  const { topics, ifNotExists = false, validateOnly = false, waitForLeaders = true } = request
  const byName = new Map(topics.map(topic => [topic.topic, topic]))
  if (byName.size < topics.length) {
    throw new KafkaError('ERR_INVALID_ARGUMENT', 'createTopics: topic names must be unique')
  }
  // Topics that the controller has confirmed. Retries do not create them again.
  const created = new Map<string, CreatedTopic>()
  const settings = {
    name: (name: string) => `creating ${name}`,
    // With `ifNotExists` it does not matter whether a controller that was replaced has created it.
    isRetriable: (error: KafkaError) =>
      isRetriableByController(error) || (ifNotExists && error.code === 'REQUEST_TIMED_OUT'),
  }
  const names = [...byName.keys()]
  return settleMany(core, names, options, settings, async (pending, deadline) => {
    const toCreate = pending.filter(name => !created.has(name))
    const results = new Map<string, CreatedTopic | KafkaError>()
    if (toCreate.length > 0) {
      const wanted = toCreate.flatMap(name => byName.get(name) ?? [])
      for (const [name, answer] of await create(wanted, validateOnly, deadline)) {
        const exists = KafkaError.is(answer) && answer.code === 'TOPIC_ALREADY_EXISTS'
        const result = ifNotExists && exists ? await existing(core, name, deadline) : answer
        if (!KafkaError.is(result)) created.set(name, result)
        results.set(name, result)
      }
    }
    if (validateOnly || !waitForLeaders) return results
    for (const name of pending) {
      const topic = created.get(name)
      if (topic !== undefined) results.set(name, topic)
    }
    for (const [name, error] of await missingLeaderErrors(core, pending, created, deadline)) {
      results.set(name, error)
    }
    return results
  })
}

async function create(
  topics: readonly NewTopic[],
  validateOnly: boolean,
  { send, remainingMs }: Deadline,
): Promise<Map<string, CreatedTopic | KafkaError>> {
  const body = {
    topics: topics.map(topicRequest),
    timeoutMs: Math.floor(remainingMs()),
    validateOnly,
  }
  const response = await send('any', CreateTopics, body)
  return new Map(
    response.topics.map(({ name, topicId, errorCode, errorMessage, ...counts }) => {
      const error = errorOf(errorCode, errorMessage, `creating ${name}`, { topic: name })
      const { numPartitions, replicationFactor } = counts
      return [name, error ?? { topic: name, topicId, numPartitions, replicationFactor }]
    }),
  )
}

async function existing(core: ClientCore, name: string, deadline: Deadline): Promise<CreatedTopic> {
  const { topicId, partitions } = await core.metadata.topic(name, deadline.limits())
  const replicationFactor = partitions[0]?.replicas.length ?? -1
  return { topic: name, topicId, numPartitions: partitions.length, replicationFactor }
}

function topicRequest(topic: NewTopic) {
  const { replicaAssignment = [], configs = {} } = topic
  const isManual = replicaAssignment.length > 0
  return {
    name: topic.topic,
    numPartitions: isManual ? -1 : (topic.numPartitions ?? -1),
    replicationFactor: isManual ? -1 : (topic.replicationFactor ?? -1),
    assignments: replicaAssignment.map(({ partition, replicas }) => {
      return { partitionIndex: partition, brokerIds: replicas }
    }),
    configs: Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` })),
  }
}

/** Returns an error for each created topic whose metadata does not yet show all leaders. */
async function missingLeaderErrors(
  core: ClientCore,
  names: readonly string[],
  created: ReadonlyMap<string, CreatedTopic>,
  deadline: Deadline,
): Promise<Map<string, KafkaError>> {
  const waiting = names.filter(name => created.has(name))
  const errors = new Map<string, KafkaError>()
  if (waiting.length === 0) return errors
  const { signal } = deadline
  const options = { signal, timeoutMs: Math.min(unknownTopicMs, deadline.remainingMs()) }
  const known = await core.metadata.topics(waiting, options)
  const ready = new Set(
    known
      .filter(({ partitions }) => partitions.every(({ leaderId }) => leaderId >= 0))
      .map(({ name }) => name),
  )
  for (const name of waiting) {
    if (ready.has(name)) continue
    const message = `creating ${name}: the topic was created, but not all partitions have a leader yet`
    errors.set(name, new KafkaError('LEADER_NOT_AVAILABLE', message, { topic: name }))
  }
  return errors
}

/** The argument of `Admin.deleteTopics`. */
export interface DeleteTopicsRequest {
  readonly topics: readonly string[]
}

/** Resolves with the names of the deleted topics. */
export function deleteTopics<O extends ManyOptions>(
  core: ClientCore,
  { topics }: DeleteTopicsRequest,
  options?: O,
): Promise<Results<O, string, string>> {
  const settings = {
    name: (name: string) => `deleting ${name}`,
    isRetriable: isRetriableByController,
  }
  const names = [...new Set(topics)]
  return settleMany(core, names, options, settings, async (pending, { send, remainingMs }) => {
    const body = {
      topics: pending.map(name => ({ name, topicId: zeroUuid })),
      topicNames: pending,
      timeoutMs: Math.floor(remainingMs()),
    }
    const response = await send('any', DeleteTopics, body)
    const results = new Map<string, string | KafkaError>()
    for (const { name, errorCode, errorMessage } of response.responses) {
      if (name === null) continue
      const error = errorOf(errorCode, errorMessage, `deleting ${name}`, { topic: name })
      if (error === undefined) core.metadata.invalidate(name)
      results.set(name, error ?? name)
    }
    return results
  })
}

/** A topic, and the number of partitions that it should have. */
export interface NewPartitions {
  readonly topic: string
  /** The new total number of partitions. */
  readonly count: number
  /** Replicas of each new partition. Default: chosen by the cluster. */
  readonly assignments?: readonly (readonly number[])[] | undefined
}

/** The argument of `Admin.createPartitions`. */
export interface CreatePartitionsRequest {
  readonly topicPartitions: readonly NewPartitions[]
  /** Validates the request without creating anything. */
  readonly validateOnly?: boolean | undefined
}

/** Adds partitions to the given topics, and resolves with the names of those topics. */
export function createPartitions<O extends ManyOptions>(
  core: ClientCore,
  { topicPartitions, validateOnly = false }: CreatePartitionsRequest,
  options?: O,
): Promise<Results<O, string, string>> {
  const byName = new Map(topicPartitions.map(each => [each.topic, each]))
  const settings = {
    name: (name: string) => `adding partitions to ${name}`,
    isRetriable: isRetriableByController,
  }
  const names = [...byName.keys()]
  return settleMany(core, names, options, settings, async (pending, { send, remainingMs }) => {
    const topics = pending
      .flatMap(name => byName.get(name) ?? [])
      .map(({ topic, count, assignments }) => ({
        name: topic,
        count,
        assignments: assignments?.map(brokerIds => ({ brokerIds })) ?? null,
      }))
    const body = { topics, timeoutMs: Math.floor(remainingMs()), validateOnly }
    const response = await send('any', CreatePartitions, body)
    const results = new Map<string, string | KafkaError>()
    for (const { name, errorCode, errorMessage } of response.results) {
      const action = `adding partitions to ${name}`
      const error = errorOf(errorCode, errorMessage, action, { topic: name })
      if (error === undefined && !validateOnly) core.metadata.invalidate(name)
      results.set(name, error ?? name)
    }
    return results
  })
}
