// Processes the topic lists of OffsetCommit and TxnOffsetCommit requests, which have the same
// shape.

import { errorCodes, type OffsetCommitResponse, type TxnOffsetCommitRequest } from '@klamm/protocol'
import type {
  OffsetCommitRequest as Commit,
  OffsetCommitReply,
} from '../coordinator/group/core/types.ts'
import type { MetadataImage, TopicImage } from '../metadata/index.ts'

type RequestedTopics = TxnOffsetCommitRequest['topics']

/**
 * Calls `commit` with the requested partitions that exist; skips the call if none of them exists.
 * Returns a result for every requested partition.
 */
export async function commitTopics(
  requested: RequestedTopics,
  { image, isById }: { readonly image: MetadataImage; readonly isById: boolean },
  commit: (topics: Commit['topics']) => Promise<OffsetCommitReply>,
): Promise<OffsetCommitResponse> {
  const found = requested.map(({ name, topicId }) => {
    return isById ? image.topics.byId(topicId) : image.topics.byName(name)
  })
  const topics = requested.flatMap((asked, i) => {
    const topic = found[i]
    return topic === undefined ? [] : [existingPartitions(asked, topic)]
  })
  const isAnything = topics.some(({ partitions }) => partitions.length > 0)
  const reply = isAnything ? await commit(topics) : { topics: [] }
  const results = new Map<string, Map<number, number>>()
  for (const { topic, partitions } of reply.topics) {
    const errors = results.get(topic) ?? new Map<number, number>()
    for (const { partition, error } of partitions) errors.set(partition, errorCodes[error])
    results.set(topic, errors)
  }
  const unknownPartition = errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  const unknownTopic = isById ? errorCodes.UNKNOWN_TOPIC_ID : unknownPartition
  return commitResponse(requested, (i, partition) => {
    const topic = found[i]
    if (topic === undefined) return unknownTopic
    return results.get(topic.name)?.get(partition) ?? unknownPartition
  })
}

/** The topics and partitions of the request, each with its error. */
export function commitResponse(
  requested: RequestedTopics,
  errorOf: (topicIndex: number, partition: number) => number,
): OffsetCommitResponse {
  const topics = requested.map(({ name, topicId, partitions }, i) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: errorOf(i, partitionIndex),
    })),
  }))
  return { throttleTimeMs: 0, topics }
}

function existingPartitions(asked: RequestedTopics[number], topic: TopicImage) {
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
