// WriteTxnMarkers (27): appends commit or abort markers, and responds when they are committed. Sent
// by transaction coordinators, and by admin clients that abort a hanging transaction (KIP-664).
//
// v2 carries the transaction version (KIP-1228).

import { InvariantError } from '@klamm/base'
import {
  type ErrorName,
  errorCodes,
  KafkaError,
  WriteTxnMarkers,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
} from '@klamm/protocol'
import { offsetsTopic } from '../coordinator/group/group-config.ts'
import { markerTimeoutMs } from '../limits.ts'
import type { MarkerToAppend } from '../log/core/producer-state.ts'
import { transactionsTopic } from '../metadata/index.ts'
import { appendMarker } from '../produce/append-marker.ts'
import { type Handler, handler } from '../request/handler.ts'
import { firstOccurrenceFilter } from './deduplicate.ts'
import { PendingResponses } from './pending-responses.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'clock' | 'partitions' | 'metadata'> & {
  readonly groups: Pick<BrokerServices['groups'], 'appendMarker'>
}

/** One marker for one partition. */
interface Write {
  readonly marker: MarkerToAppend
  readonly topicName: string
  readonly partitionIndex: number
  readonly done: (error: ErrorName) => void
  /** Collects unexpected errors, which the handler rethrows. */
  readonly unexpectedErrors: unknown[]
}

export const writeTxnMarkers: Handler<Needs, typeof WriteTxnMarkers> = handler({
  schema: WriteTxnMarkers,
  versions: [1, 2],
  async handle(needs: Needs, { signal }, request) {
    const pending = new PendingResponses()
    const isFirst = firstOccurrenceFilter()
    const unexpectedErrors: unknown[] = []
    const response = responseFor(request, (marker, topicName, partitionIndex) => {
      const draft = { partitionIndex, errorCode: errorCodes.NONE as number }
      const done = pending.add(error => {
        draft.errorCode = errorCodes[error]
      })
      const { producerId, producerEpoch } = marker
      const isValid = producerId >= 0 && producerEpoch >= 0
      if (isValid && isFirst(`${producerId} ${producerEpoch} ${topicName}`, partitionIndex)) {
        write(needs, { marker, topicName, partitionIndex, done, unexpectedErrors }, pending, signal)
      } else done('INVALID_REQUEST')
      return draft
    })
    await pending.settled(needs.clock, markerTimeoutMs, signal)
    if (unexpectedErrors.length > 0) throw unexpectedErrors[0]
    return response
  },
  refuse: refusal,
})

function write(
  { clock, partitions, groups }: Needs,
  { marker, topicName, partitionIndex, done, unexpectedErrors }: Write,
  pending: PendingResponses,
  signal: AbortSignal,
): void {
  const { partition, error } = partitions.find(undefined, topicName, partitionIndex)
  if (topicName === transactionsTopic) done('INVALID_TOPIC_EXCEPTION')
  else if (partition === undefined) done(error)
  else if (topicName === offsetsTopic) {
    // The response must wait until the transaction's outcome is visible to OffsetFetch
    // (KAFKA-17507).
    groups.appendMarker(partitionIndex, marker, signal).then(
      () => done('NONE'),
      cause => {
        if (cause instanceof InvariantError) unexpectedErrors.push(cause)
        done(cause instanceof KafkaError ? cause.errorName : 'NOT_LEADER_OR_FOLLOWER')
      },
    )
  } else {
    const outcome = appendMarker(partition, marker, clock.wallMs())
    if (outcome.error !== 'NONE') done(outcome.error)
    else pending.onCancel(partition.whenCommitted(outcome.endOffset, done))
  }
}

type PartitionResponse =
  WriteTxnMarkersResponse['markers'][number]['topics'][number]['partitions'][number]

function responseFor(
  { markers }: WriteTxnMarkersRequest,
  answer: (marker: MarkerToAppend, topicName: string, partitionIndex: number) => PartitionResponse,
): WriteTxnMarkersResponse {
  return {
    markers: markers.map(({ topics, transactionResult: isCommit, ...fields }) => ({
      producerId: fields.producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map(index => answer({ ...fields, isCommit }, name, index)),
      })),
    })),
  }
}

function refusal(request: WriteTxnMarkersRequest, errorCode: number): WriteTxnMarkersResponse {
  return responseFor(request, (_marker, _name, partitionIndex) => ({ partitionIndex, errorCode }))
}
