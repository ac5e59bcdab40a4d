// Reads a topic's metadata, offsets and sizes for the routes.

import type { Admin, OffsetSpec } from '@klamm/client'
import type { TopicInfo } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { QueueTopics } from '@klamm/inspect/state/queue-topics'
import { DescribeLogDirs, type DescribeLogDirsResponse } from '@klamm/protocol'
import type { CallOptions, RequestContext, UserContext } from './context.ts'
import { ignoreKafkaError } from './errors.ts'
import { optionalTimeoutMs } from './limits.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
  readonly leaderId: number
}

/** Returns the topic's current metadata. Throws NOT_FOUND if the topic does not exist. */
export async function topicOf({ core, call }: RequestContext, name: string): Promise<TopicInfo> {
  checkTopicName(name)
  const [topic] = await core.metadata.topics([name], call)
  if (topic === undefined) throw new ApiError('NOT_FOUND', `topic ${name} does not exist`)
  return topic
}

const queueTopicsOf = ({ admin }: UserContext): QueueTopics => new QueueTopics(admin)

/** Maps each topic of a queue to the queue's name. `topics` must be all topics. */
export function queuesAmong(
  user: UserContext,
  topics: readonly Pick<TopicInfo, 'name' | 'topicId'>[],
): Promise<Map<string, string>> {
  return user.state(queueTopicsOf).among(topics, { timeoutMs: optionalTimeoutMs })
}

export function checkTopicName(name: string): void {
  if (/^[\w.-]{1,249}$/.test(name)) return
  const message = `a topic name must have 1 to 249 letters, digits, '.', '_' or '-', got '${name.slice(0, 300)}'`
  throw new ApiError('INVALID_REQUEST', message)
}

export function partitionsOf({ name, partitions }: TopicInfo): TopicPartition[] {
  return partitions.map(({ partition, leaderId }) => ({ topic: name, partition, leaderId }))
}

/** One offset for each partition; undefined if it has no leader or the leader does not respond. */
export async function offsetsOf(
  { admin }: UserContext,
  partitions: readonly TopicPartition[],
  at: OffsetSpec,
): Promise<(number | undefined)[]> {
  const led = partitions.filter(({ leaderId }) => leaderId >= 0)
  const queries = led.map(({ topic, partition }) => ({ topic, partition, at }))
  const options = { timeoutMs: optionalTimeoutMs, failures: 'return' } as const
  const results = await admin.listOffsets(queries, options)
  const found = new Map(led.map((each, i) => [each, results[i]?.value?.offset]))
  return partitions.map(each => found.get(each))
}

/** The size of each partition on its leader; undefined if the leader does not report it. */
export async function sizesOf(
  user: UserContext,
  partitions: readonly TopicPartition[],
): Promise<(number | undefined)[]> {
  const sizes = new Map<string, number>()
  const leaders = new Set(partitions.map(({ leaderId }) => leaderId).filter(id => id >= 0))
  const requests = [...leaders].map(async brokerId => {
    const led = partitions.filter(({ leaderId }) => leaderId === brokerId)
    const logDirs = await logDirsOf(user, brokerId, led)
    for (const { name, partitions: replicas } of logDirs?.flatMap(dir => dir.topics) ?? []) {
      for (const { partitionIndex, partitionSize, isFutureKey } of replicas) {
        if (!isFutureKey) sizes.set(`${brokerId} ${name} ${partitionIndex}`, partitionSize)
      }
    }
  })
  await Promise.all(requests)
  return partitions.map(each => sizes.get(`${each.leaderId} ${each.topic} ${each.partition}`))
}

/**
 * Returns undefined if the broker does not respond or denies the request. Avoids
 * `admin.describeLogDirs`, which would first refresh the metadata of all topics and then send the
 * full partition list to every broker.
 */
export async function logDirsOf(
  { core }: UserContext,
  brokerId: number,
  wanted: readonly TopicPartition[] | 'all',
): Promise<DescribeLogDirsResponse['results'] | undefined> {
  const partitions = wanted === 'all' ? [] : wanted
  const topics = [...Map.groupBy(partitions, each => each.topic)].map(([topic, own]) => ({
    topic,
    partitions: own.map(each => each.partition),
  }))
  const response = await core.brokers
    .request(
      brokerId,
      DescribeLogDirs,
      { topics: wanted === 'all' ? null : topics },
      { timeoutMs: optionalTimeoutMs },
    )
    .catch(ignoreKafkaError)
  return response?.errorCode === 0 ? response.results : undefined
}

/**
 * Returns the start and end offsets of the `selected` partitions, in the order given. If `selected`
 * is undefined, returns those of all partitions.
 */
export async function offsetRangesOf(
  admin: Admin,
  topic: string,
  selected: readonly number[] | undefined,
  call: CallOptions,
): Promise<{ topic: string; partition: number; low: number; high: number }[]> {
  const [described] = await admin.describeTopics([topic], call)
  const partitions = selectedPartitions(topic, described?.partitions.length ?? 0, selected)
  const find = (at: 'earliest' | 'latest') =>
    admin.listOffsets(
      partitions.map(partition => ({ topic, partition, at })),
      call,
    )
  const [lows, highs] = await Promise.all([find('earliest'), find('latest')])
  return partitions.map((partition, i) => {
    return { topic, partition, low: lows[i]?.offset ?? 0, high: highs[i]?.offset ?? 0 }
  })
}

/** Rejects with INVALID_REQUEST if a partition does not exist, or an offset is beyond its end. */
export async function checkOffsets(
  admin: Admin,
  topic: string,
  partitions: readonly { readonly partition: number; readonly offset: number }[],
  call: CallOptions,
): Promise<void> {
  const numbers = partitions.map(({ partition }) => partition)
  const logs = await offsetRangesOf(admin, topic, numbers, call)
  for (const [i, { partition, offset }] of partitions.entries()) {
    const high = logs[i]?.high ?? 0
    if (offset <= high) continue
    const rule = `the offset of ${topic}-${partition} must be at most its end offset ${high}`
    throw new ApiError('INVALID_REQUEST', `${rule}, got ${offset}`)
  }
}

/** Checks the `selected` partition numbers of a topic with `count` partitions. Default: all. */
export function selectedPartitions(
  topic: string,
  count: number,
  selected: readonly number[] | undefined,
): readonly number[] {
  const partitions = selected ?? Array.from({ length: count }, (_, i) => i)
  if (partitions.every(each => each < count) && new Set(partitions).size === partitions.length) {
    return partitions
  }
  const message =
    `the partition numbers for topic ${topic} must be unique and between 0 and ${count - 1}, ` +
    `got ${partitions.join(',').slice(0, 100)}`
  throw new ApiError('INVALID_REQUEST', message)
}
