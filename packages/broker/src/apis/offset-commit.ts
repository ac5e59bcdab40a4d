// OffsetCommit (8): commits a consumer's offsets. v2-4 retention time, v3 throttle time, v6 leader
// epoch (KIP-320), v7 static members (KIP-345), v8 flexible, v9 GROUP_ID_NOT_FOUND for an unknown
// group (KIP-848, whose member epochs are not supported yet), v10 topic ids.

import {
  errorCodes,
  KafkaError,
  OffsetCommit,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
} from '@klamm/protocol'
import type { MetadataImage, TopicImage } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups' | 'metadata' | 'hasCaughtUp'>
type RequestedTopic = OffsetCommitRequest['topics'][number]

export const offsetCommit = handler({
  schema: OffsetCommit,
  versions: [2, 10],
  async handle(
    { groups, metadata, hasCaughtUp }: Needs,
    context,
    request: OffsetCommitRequest,
  ): Promise<OffsetCommitResponse> {
    // With stale metadata, clients would conclude that existing topics do not exist.
    if (!hasCaughtUp()) throw new KafkaError('NOT_COORDINATOR', 'the broker is loading metadata')
    const isById = context.apiVersion >= 10
    const found = request.topics.map(asked => findTopic(metadata.image, asked, isById))
    const topics = request.topics.flatMap((asked, i) => {
      const topic = found[i]
      return topic === undefined ? [] : [committedTopic(asked, topic)]
    })
    const isAnything = topics.some(({ partitions }) => partitions.length > 0)
    const reply = isAnything
      ? await groups.commitOffsets(
          {
            groupId: request.groupId,
            generationId: request.generationIdOrMemberEpoch,
            memberId: request.memberId,
            groupInstanceId: request.groupInstanceId ?? undefined,
            retentionMs: request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs,
            knowsGroupIdNotFound: context.apiVersion >= 9,
            topics,
          },
          context.signal,
        )
      : { topics: [] }
    const results = new Map<string, Map<number, number>>()
    for (const { topic, partitions } of reply.topics) {
      const errors = results.get(topic) ?? new Map<number, number>()
      for (const { partition, error } of partitions) errors.set(partition, errorCodes[error])
      results.set(topic, errors)
    }
    const unknownTopic = isById ? errorCodes.UNKNOWN_TOPIC_ID : unknownPartition
    return answer(request, (_asked, i, partition) => {
      const topic = found[i]
      if (topic === undefined) return unknownTopic
      return results.get(topic.name)?.get(partition) ?? unknownPartition
    })
  },
  refuse: (request, errorCode) => answer(request, () => errorCode),
})

const unknownPartition = errorCodes.UNKNOWN_TOPIC_OR_PARTITION

function findTopic(image: MetadataImage, asked: RequestedTopic, isById: boolean) {
  return isById ? image.topics.byId(asked.topicId) : image.topics.byName(asked.name)
}

/** The offsets to commit, limited to partitions that exist. */
function committedTopic(asked: RequestedTopic, topic: TopicImage) {
  const existing = asked.partitions.filter(({ partitionIndex }) => {
    return topic.partitions[partitionIndex] !== undefined
  })
  return {
    topic: topic.name,
    topicId: topic.id,
    partitions: existing.map(partition => ({
      partition: partition.partitionIndex,
      offset: partition.committedOffset,
      leaderEpoch: partition.committedLeaderEpoch,
      metadata: partition.committedMetadata ?? '',
    })),
  }
}

/** The topics and partitions of the request, each with its error. */
function answer(
  request: OffsetCommitRequest,
  errorOf: (asked: RequestedTopic, topicIndex: number, partition: number) => number,
): OffsetCommitResponse {
  const topics = request.topics.map((asked, i) => ({
    name: asked.name,
    topicId: asked.topicId,
    partitions: asked.partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: errorOf(asked, i, partitionIndex),
    })),
  }))
  return { throttleTimeMs: 0, topics }
}
