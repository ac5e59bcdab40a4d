// Decides when batches may be sent again under a new producer epoch or id. A broker cannot
// recognize such a batch as a retry, so the old copy must be absent from the log and unable to
// arrive later.
//
// Each function takes the batches of one partition that were sent at least once, oldest first.

import type { Batch, RecordSink } from './batch.ts'
import { type Failure, isAfterAppend } from './reactions.ts'

type AnyBatch = Batch<RecordSink, unknown>

/**
 * The batch to retry with its sequence unchanged; undefined when all must be renumbered first.
 *
 * Renumbering waits until the broker has rejected every batch that may be stored. One rejection is
 * not enough: after a restart Apache Kafka only recognizes a producer's last batch.
 */
export function nextRetry<B extends AnyBatch>(started: readonly B[]): B | undefined {
  const head = started[0]
  if (head === undefined || !head.followsGap || head.isFollowed) return head
  const unverified = started.find(batch => batch.mayBeStored && !batch.isOutOfSequence)
  if (unverified === undefined) return undefined
  return head.isOutOfSequence ? unverified : head
}

/** Records what the acknowledgement of `acknowledged` means for the batches before it. */
export function noteAcknowledged(started: readonly AnyBatch[], acknowledged: AnyBatch): void {
  for (const earlier of started) {
    if (earlier === acknowledged) return
    if (earlier.identity !== acknowledged.identity) continue
    earlier.isFollowed = true
    // The sequence alone proves nothing: a broker without producer state accepts any sequence.
    const isSameLog = earlier.leaderEpoch === acknowledged.leaderEpoch
    earlier.isStored ||= isSameLog && isAfterAppend(earlier.lastFailure?.code)
  }
}

/**
 * Records that a batch was dropped although it may be stored. `others` are the other batches that
 * were sent under the same epoch.
 */
export function noteUnknownOutcome(others: readonly AnyBatch[], hasTimedOut: boolean): void {
  for (const batch of others) {
    batch.ambiguity ??= hasTimedOut ? 'timeout' : 'failure'
    if (batch.mayBeStored) batch.isOutOfSequence = false
  }
}

/**
 * Returns the failure for a batch that a broker rejected (`rejection`) for its producer id, epoch
 * or sequence, or undefined if it can be renumbered without duplicates or reordering.
 *
 * UNKNOWN_PRODUCER_ID counts as a sequence error only if the producer `wasIdle` before the batch.
 * Otherwise the broker lost the state just now, possibly after it stored the batch.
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
