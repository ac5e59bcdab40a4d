// Decides when batches may be resent under a new producer epoch or id. A broker treats such a batch
// as new, not as a retry. So resending would create a duplicate if an earlier attempt is already in
// the log or can still arrive.
//
// Each function takes the batches of one partition that were sent at least once, oldest first.

import type { Batch, RecordSink } from './batch.ts'
import { type Failure, isAfterAppend } from './error-actions.ts'

type AnyBatch = Batch<RecordSink, unknown>

/**
 * Returns the next batch to resend under its existing sequence number. Returns undefined if all
 * batches must get new sequence numbers first.
 *
 * Renumbering a batch that is already in the log would duplicate it. So every batch that may be in
 * the log is first resent unchanged. Renumbering starts only after the broker has rejected each of
 * those batches as out of sequence. A single rejection is not enough. After a restart, Apache Kafka
 * recognizes only a producer's last batch as a duplicate, and may reject earlier batches even
 * though it has stored them.
 */
export function nextRetry<B extends AnyBatch>(started: readonly B[]): B | undefined {
  const head = started[0]
  if (head === undefined || !head.followsGap || head.isFollowed) return head
  const unverified = started.find(batch => batch.mayBeStored && !batch.isOutOfSequence)
  if (unverified === undefined) return undefined
  return head.isOutOfSequence ? unverified : head
}

/**
 * Tells the unfinished batches before `acknowledged` that a later batch was acknowledged. In some
 * cases this proves that an earlier batch was stored too. Only batches with the same producer id
 * and epoch are affected.
 */
export function noteAcknowledged(started: readonly AnyBatch[], acknowledged: AnyBatch): void {
  for (const earlier of started) {
    if (earlier === acknowledged) return
    if (earlier.identity !== acknowledged.identity) continue
    earlier.isFollowed = true
    // The acknowledgement alone does not prove that `earlier` was stored, because a broker accepts
    // any sequence number from a producer that it does not know. It is proof only if both batches
    // went to the same leader, and the last error for `earlier` occurred after the append.
    const isSameLog = earlier.leaderEpoch === acknowledged.leaderEpoch
    earlier.isStored ||= isSameLog && isAfterAppend(earlier.lastFailure?.code)
  }
}

/**
 * Called when the producer gives up on a batch that the broker may still have stored. `others` are
 * the remaining batches that were sent with the same producer epoch.
 */
export function noteUnknownOutcome(others: readonly AnyBatch[], hasTimedOut: boolean): void {
  for (const batch of others) {
    batch.ambiguity ??= hasTimedOut ? 'timeout' : 'failure'
    if (batch.mayBeStored) batch.isOutOfSequence = false
  }
}

/**
 * Decides whether a batch can be resent with a new sequence number, after a broker rejected its
 * producer id, epoch or sequence number. Returns undefined if resending cannot duplicate or reorder
 * records. Otherwise returns the failure to report.
 *
 * UNKNOWN_PRODUCER_ID means that the broker has no state for this producer. If `wasIdle` is true,
 * the state probably expired before this batch was sent, so the error does not prevent a resend.
 * Otherwise the broker may have stored an earlier attempt and then lost the state, so a resend
 * could create a duplicate.
 */
export function renumberingFailure(
  batch: AnyBatch,
  rejection: Failure,
  wasIdle: boolean,
): Failure | undefined {
  const { code } = rejection
  if (!batch.isIdempotent) return rejection
  if (batch.isFollowed) {
    return { code, message: `${code}: not retried, because later records are already stored` }
  }
  if (!batch.mayBeStored) return undefined
  const isSequenceError =
    code === 'OUT_OF_ORDER_SEQUENCE_NUMBER' || (code === 'UNKNOWN_PRODUCER_ID' && wasIdle)
  if (isSequenceError && batch.ambiguity === undefined) return undefined
  const reason = 'not retried, because a retry could store a duplicate'
  if (batch.ambiguity !== 'timeout') return { code, message: `${code}: ${reason}` }
  const message = `an earlier batch of the partition timed out; ${reason}`
  return { code: 'ERR_DELIVERY_TIMEOUT', message, before: rejection }
}
