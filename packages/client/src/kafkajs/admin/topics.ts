// KafkaJS's topic API.

import type { Admin as OurAdmin } from '../../admin/admin.ts'
import { KafkaJSAggregateError, KafkaJSCreateTopicError } from '../errors.ts'
import type { PartitionMetadata, PartitionOffset } from '../partition-types.ts'
import { partitionMetadataOf } from '../producer/partitioners.ts'
import { brokerErrorOf, translatedAfterRetries } from '../translation.ts'
import { flagOf } from '../unknown-options.ts'
import { requireArray } from './arguments.ts'

/** The brokers that hold the replicas of a partition. */
export interface ReplicaAssignment {
  partition: number
  replicas: number[]
}

/** The name and the value of a config to set. */
export interface IResourceConfigEntry {
  name: string
  value: string
}

/** A topic to create. */
export interface ITopicConfig {
  topic: string
  /** Default: -1, which uses the cluster's `num.partitions`. */
  numPartitions?: number
  replicationFactor?: number
  replicaAssignment?: ReplicaAssignment[]
  configEntries?: IResourceConfigEntry[]
}

interface Timed {
  /** Timeout of the call, in ms. Default: `requestTimeout`. */
  timeout?: number
}

export interface CreateTopicsRequest extends Timed {
  topics: ITopicConfig[]
  validateOnly?: boolean
  waitForLeaders?: boolean
}

export interface DeleteTopicsRequest extends Timed {
  topics: string[]
}

/** A topic, and the number of partitions that it should have. */
export interface ITopicPartitionConfig {
  topic: string
  /** The new total number of partitions. */
  count: number
  assignments?: number[][]
}

export interface CreatePartitionsRequest extends Timed {
  topicPartitions: ITopicPartitionConfig[]
  validateOnly?: boolean
}

/** A topic with its partitions. */
export interface ITopicMetadata {
  name: string
  partitions: PartitionMetadata[]
}

/** A partition, and the offset to continue from. */
export type SeekEntry = PartitionOffset

export type TopicPartitionEnds = SeekEntry & { high: string; low: string }

export async function createTopics(
  admin: OurAdmin,
  { topics, validateOnly, waitForLeaders, timeout }: CreateTopicsRequest,
): Promise<boolean> {
  requireArray('topics', topics)
  const asked = topics.map(({ configEntries = [], ...topic }) => ({
    ...topic,
    numPartitions: orDefault(topic.numPartitions),
    replicationFactor: orDefault(topic.replicationFactor),
    configs: Object.fromEntries(configEntries.map(({ name, value }) => [name, value])),
  }))
  const outcomes = await admin.createTopics(
    { topics: asked, validateOnly: flagOf(validateOnly), waitForLeaders: flagOf(waitForLeaders) },
    { timeoutMs: timeout, failures: 'return' },
  )
  const failed = outcomes.flatMap(({ key, error }) => (error === undefined ? [] : [{ key, error }]))
  if (failed.length === 0) return true
  if (failed.every(({ error }) => error.code === 'TOPIC_ALREADY_EXISTS')) return false
  const errors = failed.map(({ key, error }) => {
    return new KafkaJSCreateTopicError(brokerErrorOf(error), key, { cause: error })
  })
  throw new KafkaJSAggregateError('Topic creation errors', errors)
}

export async function deleteTopics(
  admin: OurAdmin,
  { topics, timeout }: DeleteTopicsRequest,
): Promise<void> {
  requireArray('topics', topics)
  await translatedAfterRetries(() => admin.deleteTopics({ topics }, { timeoutMs: timeout }))
}

export async function createPartitions(
  admin: OurAdmin,
  { timeout, ...request }: CreatePartitionsRequest,
): Promise<boolean> {
  requireArray('topicPartitions', request.topicPartitions)
  await admin.createPartitions(
    { ...request, validateOnly: flagOf(request.validateOnly) },
    { timeoutMs: timeout },
  )
  return true
}

export async function fetchTopicMetadata(
  admin: OurAdmin,
  { topics }: { topics?: string[] } = {},
): Promise<{ topics: ITopicMetadata[] }> {
  const names = topics ?? (await admin.listTopics({ includeInternal: true }))
  const found = await admin.describeTopics(names)
  return {
    topics: found.map(({ topic: name, partitions }) => {
      return { name, partitions: partitions.map(partitionMetadataOf) }
    }),
  }
}

export async function fetchTopicOffsets(
  admin: OurAdmin,
  topic: string,
): Promise<TopicPartitionEnds[]> {
  const found = await translatedAfterRetries(() => admin.fetchTopicOffsets(topic))
  return found.map(({ partition, high, low }) => {
    return { partition, offset: `${high}`, high: `${high}`, low: `${low}` }
  })
}

export async function fetchTopicOffsetsByTimestamp(
  admin: OurAdmin,
  topic: string,
  timestamp: number | undefined,
): Promise<SeekEntry[]> {
  if (timestamp === undefined) {
    const ends = await fetchTopicOffsets(admin, topic)
    return ends.map(({ partition, offset }) => ({ partition, offset }))
  }
  const found = await translatedAfterRetries(() =>
    admin.fetchTopicOffsetsByTimestamp(topic, timestamp),
  )
  return found.map(({ partition, offset }) => ({ partition, offset: `${offset}` }))
}

function orDefault(count: number | undefined): number | undefined {
  return count === -1 ? undefined : count
}
