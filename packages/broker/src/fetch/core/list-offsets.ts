// Resolves a ListOffsets query for one partition as far as possible without reading the log.

import type { ErrorName } from '@klamm/protocol/errors'
import type { ReadableLog } from '../../partition/core/readable-log.ts'
import { type Isolation, problemWithLeaderEpoch, readableEnd } from './read-plan.ts'

/** The special timestamps of ListOffsets. A timestamp that is not negative is a time in ms. */
export const latestTimestamp = -1
export const earliestTimestamp = -2
/** Requests the record with the greatest timestamp (KIP-734). */
export const maxTimestamp = -3
/** The first offset on the leader's disk (KIP-405). */
export const earliestLocalTimestamp = -4
/** The last offset in tiered storage (KIP-1005). */
export const latestTieredTimestamp = -5
/** The first offset that is waiting to be uploaded to tiered storage (KIP-1023). */
export const earliestPendingUploadTimestamp = -6

/** Whether the query is for the log start offset, on which all replicas eventually agree. */
export function isEarliest(timestamp: number): boolean {
  return timestamp === earliestTimestamp || timestamp === earliestLocalTimestamp
}

export interface OffsetQuery {
  readonly timestamp: number
  /** The partition's leader epoch according to the client, or -1 if the request omits it. */
  readonly currentLeaderEpoch: number
  readonly isolation: Isolation
}

/**
 * How to respond to a ListOffsets query:
 * - `offset`: return `offset`, which is -1 if there is none, with timestamp -1.
 * - `uploaded`: return the last uploaded offset, or with `isNext` the one after it; -1 if the topic
 *   is not tiered.
 * - `lookup`: search for the first record whose timestamp is at least `timestamp`.
 * - `lookupMax`: search for the record with the greatest timestamp.
 *
 * Both searches stop before `endOffset`, and return -1 if they find nothing. However, if `mayLag`
 * is true, clients may have seen records beyond `endOffset` under a previous leader. The match
 * could be among those records, so `lookup` returns OFFSET_NOT_AVAILABLE instead of -1.
 */
export type OffsetResolution =
  | { readonly kind: 'offset'; readonly offset: number }
  | {
      readonly kind: 'lookup'
      readonly timestamp: number
      readonly endOffset: number
      readonly mayLag: boolean
    }
  | { readonly kind: 'uploaded'; readonly isNext: boolean }
  | { readonly kind: 'lookupMax'; readonly endOffset: number }
  | { readonly kind: 'error'; readonly error: ErrorName }

/**
 * Decides how to respond to a ListOffsets query. `log` is undefined if this broker does not know
 * the partition's leader.
 *
 * A newly elected leader may have a lower high watermark than the previous leader reported to
 * clients (KIP-207). Until the new leader has caught up, `clientHighWatermark` is undefined.
 */
export function listOffset(
  question: OffsetQuery,
  log: ReadableLog | undefined,
  clientHighWatermark: number | undefined,
): OffsetResolution {
  if (log === undefined) return { kind: 'error', error: 'NOT_LEADER_OR_FOLLOWER' }
  const { timestamp, currentLeaderEpoch, isolation } = question
  const epochError = problemWithLeaderEpoch(currentLeaderEpoch, log.leaderEpoch)
  if (epochError !== undefined) return { kind: 'error', error: epochError }
  if (!log.isLeader) return { kind: 'error', error: 'NOT_LEADER_OR_FOLLOWER' }
  const endOffset = readableEnd(log, isolation)
  const mayLag = isolation !== 'replica' && clientHighWatermark === undefined
  switch (timestamp) {
    case earliestTimestamp:
      return { kind: 'offset', offset: log.tierStartOffset ?? log.logStartOffset }
    case earliestLocalTimestamp:
      return { kind: 'offset', offset: Math.max(log.tierStartOffset ?? 0, log.logStartOffset) }
    case latestTieredTimestamp:
    case earliestPendingUploadTimestamp:
      return { kind: 'uploaded', isNext: timestamp === earliestPendingUploadTimestamp }
    case latestTimestamp:
      return mayLag ? notAvailable : { kind: 'offset', offset: endOffset }
    case maxTimestamp:
      return mayLag ? notAvailable : { kind: 'lookupMax', endOffset }
  }
  if (timestamp < 0) return { kind: 'error', error: 'UNSUPPORTED_VERSION' }
  return { kind: 'lookup', timestamp, endOffset, mayLag }
}

const notAvailable: OffsetResolution = { kind: 'error', error: 'OFFSET_NOT_AVAILABLE' }
