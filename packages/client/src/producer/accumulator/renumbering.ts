// Decides when batches may be sent again under a new producer epoch or id. A broker cannot
// recognize such a batch as a retry, so the old copy must be absent from the log and unable to
// arrive later.
//
// Each function takes the batches of one partition that were sent at least once, oldest first.

import type { Batch, RecordSink } from './batch.ts'
import { type Failure, isAfterAppend } from './error-actions.ts'

type AnyBatch = Batch<RecordSink, unknown>

/**
 * Returns the batch to retry with its sequence number unchanged, or undefined if all batches must
 * be given new sequence numbers first.
 *
 * If an earlier attempt of a batch may be in the log, renumbering could duplicate the batch. So
 * each such batch is first retried unchanged, until the broker has rejected all of them as out of
 * sequence. One rejection is not enough: after a restart, Apache Kafka recognizes only a
 * producer's last batch as a duplicate, and may reject earlier batches that it has stored.
 */
export function nextRetry<B extends AnyBatch>(started: readonly B[]): B | undefined {
  const head = started[0]
  if (head === undefined || !head.followsGap || head.isFollowed) return head
  const unverified = started.find(batch => batch.mayBeStored && !batch.isOutOfSequence)
  if (unverified === undefined) return undefined
  return head.isOutOfSequence ? unverified : head
}

/**
 * Updates the batches that precede `acknowledged`. Sets `isFollowed` on those with the same
 * producer id and epoch, and also sets `isStored` if the acknowledgement proves that the earlier
 * batch was stored.
 */
export function noteAcknowledged(started: readonly AnyBatch[], acknowledged: AnyBatch): void {
  for (const earlier of started) {
    if (earlier === acknowledged) return
    if (earlier.identity !== acknowledged.identity) continue
    earlier.isFollowed = true
    // Acceptance of a later sequence number does not prove that the earlier batch was stored,
    // because a broker without producer state accepts any sequence number. So also require that the
    // same leader is known to have appended the earlier batch.
    const isSameLog = earlier.leaderEpoch === acknowledged.leaderEpoch
    earlier.isStored ||= isSameLog && isAfterAppend(earlier.lastFailure?.code)
  }
}

/**
 * Records that the producer dropped a batch that the broker may nevertheless have stored. `others`
 * are the other batches that were sent under the same epoch.
 */
export function noteUnknownOutcome(others: readonly AnyBatch[], hasTimedOut: boolean): void {
  for (const batch of others) {
    batch.ambiguity ??= hasTimedOut ? 'timeout' : 'failure'
    if (batch.mayBeStored) batch.isOutOfSequence = false
  }
}

/**
 * Handles a batch that a broker rejected because of its producer id, epoch or sequence number.
 * Returns undefined if the batch can be resent with a new sequence number without causing
 * duplicates or reordering. Otherwise returns the failure to report.
 *
 * UNKNOWN_PRODUCER_ID means that the broker has no state for this producer. If the producer was
 * idle before this batch (`wasIdle`), the state is assumed to have expired, and the error is
 * treated as a sequence error. Otherwise the broker may have stored an earlier attempt of the batch
 * and then lost the state, so a resend could create a duplicate.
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
