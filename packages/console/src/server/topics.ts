// Reads a topic's metadata, offsets and sizes for the topic and message routes.

import type { OffsetSpec } from '@klamm/client'
import type { TopicInfo } from '@klamm/client/internal'
import { ApiError } from '@klamm/http/errors'
import { DescribeLogDirs, type DescribeLogDirsResponse } from '@klamm/protocol'
import type { RequestContext, UserContext } from './context.ts'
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
  partitions: readonly TopicPartition[],
): Promise<DescribeLogDirsResponse['results'] | undefined> {
  const byTopic = new Map<string, number[]>(partitions.map(({ topic }) => [topic, []]))
  for (const { topic, partition } of partitions) byTopic.get(topic)?.push(partition)
  const topics = [...byTopic].map(([topic, numbers]) => ({ topic, partitions: numbers }))
  const response = await core.brokers
    .request(brokerId, DescribeLogDirs, { topics }, { timeoutMs: optionalTimeoutMs })
    .catch(ignoreKafkaError)
  return response?.errorCode === 0 ? response.results : undefined
}
