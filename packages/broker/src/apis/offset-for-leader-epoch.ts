// OffsetForLeaderEpoch (23): returns the end offset of a leader epoch in the leader's log. Sent by
// consumers to detect truncation (KIP-320), and by followers that cannot get that offset from a
// fetch response.

import {
  errorCodes,
  OffsetForLeaderEpoch,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
} from '@klamm/protocol'
import { type Handler, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'partitions'>
type PartitionRequest = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number]
type PartitionResponse = OffsetForLeaderEpochResponse['topics'][number]['partitions'][number]

export const offsetForLeaderEpoch: Handler<Needs, typeof OffsetForLeaderEpoch> = handler({
  schema: OffsetForLeaderEpoch,
  versions: [2, 4],
  handle: ({ partitions }: Needs, _context, request) =>
    responseFor(request, (topic, question) => partitionResponse(partitions, topic, question)),
  refuse: (request, errorCode) =>
    responseFor(request, (_topic, { partition }) => withoutOffset(partition, errorCode)),
})

function partitionResponse(
  partitions: Needs['partitions'],
  topic: string,
  question: PartitionRequest,
): PartitionResponse {
  const { partition: index, currentLeaderEpoch, leaderEpoch } = question
  const { partition, error } = partitions.find(undefined, topic, index)
  const leader = partition?.leader
  if (partition === undefined) return withoutOffset(index, errorCodes[error])
  if (leader === undefined) return withoutOffset(index, errorCodes.NOT_LEADER_OR_FOLLOWER)
  if (currentLeaderEpoch >= 0 && currentLeaderEpoch < leader.leaderEpoch) {
    return withoutOffset(index, errorCodes.FENCED_LEADER_EPOCH)
  }
  if (currentLeaderEpoch > leader.leaderEpoch) {
    return withoutOffset(index, errorCodes.UNKNOWN_LEADER_EPOCH)
  }
  // If the request has no leader epoch, return no offset: the client could mistake any returned
  // offset for a sign of log truncation.
  const end = leaderEpoch < 0 ? undefined : partition.endOfEpoch(leaderEpoch)
  if (end === undefined) return withoutOffset(index, errorCodes.NONE)
  return { errorCode: errorCodes.NONE, partition: index, ...end }
}

function withoutOffset(partition: number, errorCode: number): PartitionResponse {
  return { errorCode, partition, leaderEpoch: -1, endOffset: -1 }
}

function responseFor(
  { topics }: OffsetForLeaderEpochRequest,
  each: (topic: string, question: PartitionRequest) => PartitionResponse,
): OffsetForLeaderEpochResponse {
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(question => each(topic, question)),
    })),
  }
}
