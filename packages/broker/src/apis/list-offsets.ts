// ListOffsets (2): the earliest or latest offset of a partition, or an offset by timestamp.
//
// v2 adds the isolation level (KIP-98), v4 leader epochs (KIP-320) and v7 lookup by maximum
// timestamp (KIP-734). v8 to v11 add features for tiered storage (KIP-405, KIP-1005, KIP-1023).

import { present } from '@klamm/base'
import {
  type ErrorName,
  errorCodes,
  KafkaError,
  ListOffsets,
  type ListOffsetsRequest,
  type ListOffsetsResponse,
} from '@klamm/protocol'
import {
  isEarliest,
  listOffset,
  type OffsetQuery,
  type OffsetResolution,
} from '../fetch/core/list-offsets.ts'
import { TimestampLookup } from '../fetch/timestamp-lookup.ts'
import { decompressionCredit } from '../limits.ts'
import type { Partition } from '../partition/partition.ts'
import { type Handler, handler } from '../request/handler.ts'
import { firstOccurrenceFilter } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'partitions' | 'confirmNotFenced' | 'recordWork'>

/** The first API version that supports each sentinel timestamp. */
const minVersionBySentinel = new Map([
  [-3, 7],
  [-4, 8],
  [-5, 9],
  [-6, 11],
])

interface Found {
  readonly error: ErrorName
  readonly timestamp: number
  readonly offset: number
  readonly leaderEpoch: number
}

export const listOffsets: Handler<Needs, typeof ListOffsets> = handler({
  schema: ListOffsets,
  versions: [1, 11],
  async handle({ partitions, confirmNotFenced, recordWork }: Needs, context, request) {
    const { apiVersion, signal, connectionId } = context
    const isFirst = firstOccurrenceFilter()
    const dependsOnLogEnd = request.topics.some(topic =>
      topic.partitions.some(({ timestamp }) => !isEarliest(timestamp)),
    )
    const isInDoubt = dependsOnLogEnd && !(await confirmNotFenced(signal))
    const isolation = request.isolationLevel === 1 ? 'readCommitted' : 'readUncommitted'
    const budget = recordWork.budget(connectionId, 0)
    const answer = (name: string, question: PartitionRequest): Found | Promise<Found> => {
      const { partitionIndex, timestamp, currentLeaderEpoch } = question
      // Duplicate partitions are rejected, as in Kafka.
      if (!isFirst(name, partitionIndex)) return failed('INVALID_REQUEST')
      if ((minVersionBySentinel.get(timestamp) ?? 0) > apiVersion)
        return failed('UNSUPPORTED_VERSION')
      const { partition, error } = partitions.find(undefined, name, partitionIndex)
      if (partition === undefined) return failed(error)
      return find(partition, { timestamp, currentLeaderEpoch, isolation }, isInDoubt, endOffset => {
        budget.remainingBytes += decompressionCredit.perPartition
        return new TimestampLookup(partition, endOffset, recordWork, budget)
      })
    }
    const answers = new Map<PartitionRequest, Found>()
    for (const { name, partitions: questions } of request.topics) {
      for (const question of questions) {
        const found = answer(name, question)
        answers.set(question, found instanceof Promise ? await found : found)
      }
    }
    return responseFor(request, question => {
      const found = present(answers.get(question), 'no ListOffsets result for a partition')
      if (found.error !== 'OFFSET_NOT_AVAILABLE') return found
      // This broker may no longer be the leader. NOT_LEADER_OR_FOLLOWER makes the client refresh
      // its metadata instead of retrying on this broker.
      if (isInDoubt) return failed('NOT_LEADER_OR_FOLLOWER')
      return apiVersion < 5 ? failed('LEADER_NOT_AVAILABLE') : found
    })
  },
  refuse: (request, errorCode) =>
    responseFor(request, () => ({ ...failed('UNKNOWN_SERVER_ERROR'), errorCode })),
})

/**
 * Finds the requested offset. `mayLag` is true if another broker may have become leader and may
 * have a longer log.
 */
function find(
  partition: Partition,
  question: OffsetQuery,
  mayLag: boolean,
  lookupBefore: (endOffset: number) => TimestampLookup,
): Found | Promise<Found> {
  const highWatermark = mayLag ? undefined : partition.leader?.clientHighWatermark()
  const answer = listOffset(question, partition.readable(), highWatermark)
  switch (answer.kind) {
    case 'error':
      return failed(answer.error)
    case 'offset':
      return at(partition, answer.offset, -1)
    case 'uploaded':
      return uploaded(partition, answer.isNext)
    case 'lookup':
    case 'lookupMax':
      return lookUp(partition, answer, lookupBefore(answer.endOffset))
  }
}

function uploaded(partition: Partition, isNext: boolean): Found | Promise<Found> {
  const found = (end: number): Found => {
    const { startOffset } = partition
    if (isNext) return at(partition, Math.max(end, startOffset), -1)
    return at(partition, end > startOffset ? end - 1 : -1, -1)
  }
  return partition.hooks.remote?.uploadedEnd().then(found, failedWith) ?? at(partition, -1, -1)
}

/** Finds the exact record, not just its batch. */
async function lookUp(
  partition: Partition,
  answer: Extract<OffsetResolution, { readonly kind: 'lookup' | 'lookupMax' }>,
  lookup: TimestampLookup,
): Promise<Found> {
  try {
    const isByTime = answer.kind === 'lookup'
    const record = await (isByTime ? lookup.firstAtOrAfter(answer.timestamp) : lookup.latest())
    if (record !== undefined) return at(partition, record.offset, record.timestamp)
    return isByTime && answer.mayLag ? failed('OFFSET_NOT_AVAILABLE') : at(partition, -1, -1)
  } catch (error) {
    return failedWith(error)
  }
}

function failedWith(error: unknown): Found {
  if (!(error instanceof KafkaError)) throw error
  return failed(error.errorName)
}

function at(partition: Partition, offset: number, timestamp: number): Found {
  const leaderEpoch = offset < 0 ? -1 : (partition.log.epochs.epochAt(offset) ?? -1)
  return { error: 'NONE', timestamp, offset, leaderEpoch }
}

function failed(error: ErrorName): Found {
  return { error, timestamp: -1, offset: -1, leaderEpoch: -1 }
}

type PartitionRequest = ListOffsetsRequest['topics'][number]['partitions'][number]

function responseFor(
  { topics }: ListOffsetsRequest,
  answer: (question: PartitionRequest) => Found & { readonly errorCode?: number },
): ListOffsetsResponse {
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(question => {
        const { error, errorCode, timestamp, offset, leaderEpoch } = answer(question)
        return {
          partitionIndex: question.partitionIndex,
          errorCode: errorCode ?? errorCodes[error],
          timestamp,
          offset,
          leaderEpoch,
        }
      }),
    })),
  }
}
