// DescribeTopicPartitions (75, KIP-966): paginated topic descriptions, sorted by name, including
// eligible leader replicas. Newer admin clients use it to describe topics.

import { zeroUuid } from '@klamm/base'
import {
  DescribeTopicPartitions,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  type ErrorName,
  errorCodes,
  KafkaError,
} from '@klamm/protocol'
import { brokerValue } from '../config/effective.ts'
import { numberOf } from '../config/topic-config.ts'
import {
  brokerLayers,
  isInternalTopic,
  type MetadataImage,
  problemWithTopicName,
  type TopicImage,
} from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { Access } from '../security/authorization/access.ts'
import { authorizedOperations, operationsNotRequested } from './authorized-operations.ts'
import type { BrokerServices } from './services.ts'
import { partitionView } from './topic-view.ts'

type Needs = Pick<BrokerServices, 'brokerId' | 'metadata' | 'staticConfigs'>
type Topic = DescribeTopicPartitionsResponse['topics'][number]

export const describeTopicPartitions = handler({
  schema: DescribeTopicPartitions,
  versions: [0, 0],
  readsMetadata: true,
  handle(needs: Needs, { access }, request) {
    const { cursor } = request
    if (cursor !== null && cursor.partitionIndex < 0) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `cursor partition must not be negative, got ${cursor.partitionIndex}`,
      )
    }
    const { image } = needs.metadata
    const names = namesFrom(image, request, access)
    return page(image, access, names, cursor, limitOf(needs, request))
  },
  refuse: ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    topics: topics.map(({ name }) => ({ ...missing(name, 'NONE'), errorCode })),
    nextCursor: null,
  }),
})

/** The topic and partition at which a page starts, which may be in the middle of a topic. */
interface Start {
  readonly topicName: string
  readonly partitionIndex: number
}

/** The requested names from the cursor on, sorted and deduplicated. */
function namesFrom(
  image: MetadataImage,
  request: DescribeTopicPartitionsRequest,
  access: Access,
): string[] {
  const { topics, cursor } = request
  const names =
    topics.length === 0
      ? image.topics.sortedNames().filter(name => access.may('describe', 'topic', name))
      : [...new Set(topics.map(({ name }) => name))].sort()
  return cursor === null ? names : names.filter(name => name >= cursor.topicName)
}

/**
 * The maximum number of partitions per page: the lower of the client's and the broker's limit, but
 * at least 1, so that pagination makes progress.
 */
function limitOf(needs: Needs, { responsePartitionLimit }: DescribeTopicPartitionsRequest): number {
  const layers = brokerLayers(needs.metadata.image, needs.brokerId, needs.staticConfigs)
  const own = numberOf(brokerValue('max.request.partition.size.limit', layers) ?? '2000')
  return Math.max(1, Math.min(own, responsePartitionLimit))
}

function page(
  image: MetadataImage,
  access: Access,
  names: readonly string[],
  start: Start | null,
  limit: number,
): DescribeTopicPartitionsResponse {
  const topics: Topic[] = []
  let left = limit
  for (const name of names) {
    if (!access.may('describe', 'topic', name)) {
      topics.push(missing(name, 'TOPIC_AUTHORIZATION_FAILED'))
      continue
    }
    const topic = image.topics.byName(name)
    if (topic === undefined) {
      const isInvalid = problemWithTopicName(name) !== undefined
      const error = isInvalid ? 'INVALID_TOPIC_EXCEPTION' : 'UNKNOWN_TOPIC_OR_PARTITION'
      topics.push(missing(name, error))
      continue
    }
    const first = start?.topicName === name ? start.partitionIndex : 0
    if (left === 0) return next(topics, name, first)
    const end = Math.min(topic.partitions.length, first + left)
    topics.push(describe(image, access, topic, first, end))
    left -= Math.max(0, end - first)
    if (end < topic.partitions.length) return next(topics, name, end)
  }
  return { throttleTimeMs: 0, topics, nextCursor: null }
}

function next(
  topics: readonly Topic[],
  topicName: string,
  partitionIndex: number,
): DescribeTopicPartitionsResponse {
  return { throttleTimeMs: 0, topics, nextCursor: { topicName, partitionIndex } }
}

function describe(
  image: MetadataImage,
  access: Access,
  topic: TopicImage,
  first: number,
  end: number,
): Topic {
  return {
    errorCode: errorCodes.NONE,
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions: topic.partitions.slice(first, end).map((partition, index) => ({
      ...partitionView(image, first + index, partition),
      eligibleLeaderReplicas: partition.elr,
      lastKnownElr: partition.lastKnownElr,
    })),
    topicAuthorizedOperations: authorizedOperations(access, 'topic', topic.name),
  }
}

function missing(name: string, error: ErrorName): Topic {
  return {
    errorCode: errorCodes[error],
    name,
    topicId: zeroUuid,
    isInternal: isInternalTopic(name),
    partitions: [],
    topicAuthorizedOperations: operationsNotRequested,
  }
}
