// Describes topics with pagination: a cluster may have more partitions than fit in one response.

import type { Uuid } from '@klamm/base'
import {
  DescribeTopicPartitions,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  type ErrorName,
  errorNameOf,
  type ItemOf,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import type { PartitionInfo, TopicInfo } from '../metadata/topic-info.ts'
import { unique } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

/** The leader and the replicas of a partition. */
export interface PartitionDescription extends PartitionInfo {
  /** Replicas outside the ISR that may become leader (KIP-966); undefined if not reported. */
  readonly eligibleLeaders: readonly number[] | undefined
  readonly lastKnownEligibleLeaders: readonly number[] | undefined
}

/** A topic, as `Admin.describeTopics` reports it. */
export interface TopicDescription {
  readonly topic: string
  readonly topicId: Uuid
  readonly isInternal: boolean
  /** The topic's partitions, indexed by partition number. */
  readonly partitions: readonly PartitionDescription[]
}

/** Options of `Admin.listTopics`. */
export interface ListTopicsOptions extends AdminCallOptions {
  /** Includes internal topics such as `__consumer_offsets`. Default: false. */
  readonly includeInternal?: boolean | undefined
}

/** Options of `Admin.topics`, which reads the topics page by page. */
export interface PagesOptions extends ListTopicsOptions {
  /** Partitions per page. Default: 2,000, which is also the brokers' limit. */
  readonly pageSize?: number | undefined
}

type TopicResponse = ItemOf<DescribeTopicPartitionsResponse['topics']>
type Cursor = DescribeTopicPartitionsResponse['nextCursor']

const defaultPageSize = 2_000

/** Lists topic names, sorted. */
export async function listTopics(
  core: ClientCore,
  options: ListTopicsOptions = {},
): Promise<string[]> {
  const topics = await core.metadata.topics('all', options)
  const { includeInternal = false } = options
  return topics
    .filter(({ isInternal }) => includeInternal || !isInternal)
    .map(({ name }) => name)
    .sort()
}

/** Yields all topics in name order, fetching one page of partitions at a time. */
export async function* eachTopic(
  core: ClientCore,
  options: PagesOptions = {},
): AsyncGenerator<TopicDescription, void, undefined> {
  const { includeInternal = false, pageSize = defaultPageSize } = options
  for await (const topic of describePaged(core, [], pageSize, options)) {
    if (KafkaError.is(topic)) throw topic
    if (includeInternal || !topic.isInternal) yield topic
  }
}

export function describeTopics<O extends ManyOptions>(
  core: ClientCore,
  topics: readonly string[],
  options?: O,
): Promise<Results<O, string, TopicDescription>> {
  const settings = { name: (name: string) => `describing ${name}` }
  return settleMany(core, unique(topics), options, settings, async (pending, deadline) => {
    const results = new Map<string, TopicDescription | KafkaError>()
    for await (const topic of describePaged(core, pending, defaultPageSize, deadline.limits())) {
      if (topic.topic !== undefined) results.set(topic.topic, topic)
    }
    return results
  })
}

/**
 * Yields each topic once all of its partitions have been fetched, which may take several pages. An
 * empty list of names means all topics.
 */
async function* describePaged(
  core: ClientCore,
  names: readonly string[],
  pageSize: number,
  options: AdminCallOptions,
): AsyncGenerator<TopicDescription | KafkaError, void, undefined> {
  const hasPages = await supportsPagination(core, options)
  if (!hasPages) {
    yield* fromMetadata(core, names, options)
    return
  }
  const topics = names.map(name => ({ name }))
  let cursor: Cursor = null
  let open: { topic: TopicResponse; partitions: PartitionDescription[] } | undefined
  do {
    const body: DescribeTopicPartitionsRequest = {
      topics,
      responsePartitionLimit: pageSize,
      cursor,
    }
    const page = await settleOne(core, 'describing topics', options, ({ send }) =>
      send('any', DescribeTopicPartitions, body),
    )
    for (const topic of page.topics) {
      // A topic may continue from the previous page.
      if (open?.topic.name !== topic.name) {
        if (open !== undefined) yield finished(open.topic, open.partitions)
        open = { topic, partitions: [] }
      }
      for (const partition of topic.partitions) open.partitions.push(partitionOf(partition))
    }
    cursor = page.nextCursor
  } while (cursor !== null)
  if (open !== undefined) yield finished(open.topic, open.partitions)
}

async function supportsPagination(core: ClientCore, options: AdminCallOptions): Promise<boolean> {
  try {
    await settleOne(core, 'versions', options, ({ limits }) =>
      core.brokers.versionFor('any', DescribeTopicPartitions, limits()),
    )
    return true
  } catch (error) {
    if (KafkaError.is(error) && error.code === 'ERR_UNSUPPORTED_VERSION') return false
    throw error
  }
}

function finished(
  topic: TopicResponse,
  partitions: readonly PartitionDescription[],
): TopicDescription | KafkaError {
  const name = topic.name ?? ''
  if (topic.errorCode !== 0) return topicError(name, errorNameOf(topic.errorCode))
  const { topicId, isInternal } = topic
  return { topic: name, topicId, isInternal, partitions }
}

function partitionOf(response: ItemOf<TopicResponse['partitions']>): PartitionDescription {
  return {
    partition: response.partitionIndex,
    leaderId: response.leaderId,
    leaderEpoch: response.leaderEpoch,
    replicas: response.replicaNodes,
    isr: response.isrNodes,
    offline: response.offlineReplicas,
    eligibleLeaders: response.eligibleLeaderReplicas ?? undefined,
    lastKnownEligibleLeaders: response.lastKnownElr ?? undefined,
  }
}

/** Fallback for brokers without DescribeTopicPartitions (before Kafka 3.8). */
async function* fromMetadata(
  core: ClientCore,
  names: readonly string[],
  options: AdminCallOptions,
): AsyncGenerator<TopicDescription | KafkaError, void, undefined> {
  const topics = await core.metadata.topics(names.length === 0 ? 'all' : names, options)
  const found = new Map(topics.map(topic => [topic.name, topic]))
  for (const name of names.length === 0 ? [...found.keys()].sort() : names) {
    const topic = found.get(name)
    yield topic === undefined ? topicError(name, unknownTopic) : descriptionOf(topic)
  }
}

function descriptionOf({ name, topicId, isInternal, partitions }: TopicInfo): TopicDescription {
  const more = { eligibleLeaders: undefined, lastKnownEligibleLeaders: undefined }
  return {
    topic: name,
    topicId,
    isInternal,
    partitions: partitions.map(partition => ({ ...partition, ...more })),
  }
}

const unknownTopic = 'UNKNOWN_TOPIC_OR_PARTITION'

function topicError(name: string, code: ErrorName): KafkaError {
  const what =
    code === unknownTopic ? `topic ${name} does not exist` : `describing ${name}: ${code}`
  return new KafkaError(code, what, { topic: name })
}
