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
 * A batch that is already in the log would be stored twice if it got a new number. So every batch
 * that may be in the log is first resent unchanged. Renumbering starts only when the broker has
 * rejected all of them as out of sequence. The rejection of just the oldest batch proves nothing.
 * After a restart, Apache Kafka recognizes only a producer's last batch as a duplicate, and may
 * reject older batches that it has stored.
 */
export function nextRetry<B extends AnyBatch>(started: readonly B[]): B | undefined {
  const head = started[0]
  if (head === undefined || !head.followsGap || head.isFollowed) return head
  const unverified = started.find(batch => batch.mayBeStored && !batch.isOutOfSequence)
  if (unverified === undefined) return undefined
  return head.isOutOfSequence ? unverified : head
}

/**
 * Sets `isFollowed` on each batch that precedes `acknowledged` and has the same producer id and
 * epoch. Also sets `isStored` on such a batch if the batch is now known to be in the log.
 */
export function noteAcknowledged(started: readonly AnyBatch[], acknowledged: AnyBatch): void {
  for (const earlier of started) {
    if (earlier === acknowledged) return
    if (earlier.identity !== acknowledged.identity) continue
    earlier.isFollowed = true
    // A later batch was acknowledged, but `earlier` may still be missing from the log, because a
    // broker accepts any sequence number from a producer that it does not know. So two more things
    // must be true. The same leader received `earlier` and the later batch. That leader also
    // appended `earlier`, as the last error code of `earlier` shows.
    const isSameLog = earlier.leaderEpoch === acknowledged.leaderEpoch
    earlier.isStored ||= isSameLog && isAfterAppend(earlier.lastFailure?.code)
  }
}

/**
 * Marks the remaining batches, `others`, as unsafe to resend under a new sequence number if they
 * may already be in the log. Called when the producer gives up on a batch without knowing whether
 * the broker stored that batch.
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
 * `wasIdle` means that the producer had no recent acknowledgement when it created the batch. This
 * matters for UNKNOWN_PRODUCER_ID. The broker has probably forgotten an idle producer before the
 * batch first arrived, so a resend is allowed. With an active producer, the broker may have stored
 * the batch and forgotten the producer afterwards, so a resend could create a duplicate.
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
