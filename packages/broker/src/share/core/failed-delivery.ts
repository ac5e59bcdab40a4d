// Decides what happens to a record whose delivery failed: it is redelivered immediately or after a
// back-off, written to the dead letter topic (KIP-1191), or discarded.
//
// Other clients get Kafka's rules. If the member is Klamm's client, only a rejection or a dead
// letter ends the record (invariant SHR-8). See
// docs/internals/design/share-groups.md#failed-records.

import { type Suspicion, suspicions } from '@klamm/protocol/suspicion'
import type { BackoffConfig } from '../../config/share-group-config.ts'
import type { Failure } from '../../retry/core/failure.ts'
import { longestDelayMs, retryDelayMs } from '../../retry/core/retry-delay.ts'
import { errorSummary } from './recent-outcomes.ts'
import { never, type RecordRange, recordRange } from './record-ranges.ts'
import type { ShareInputs, ShareRules } from './share-inputs.ts'

/**
 * If the retry back-off is longer than this, the record waits in the group's back-off (retry) topic
 * instead of in its partition, provided that the group has such a topic.
 */
const longestBackoffInPlaceMs = 60_000

/** The back-off after a failure of Klamm's client, in a group that has none. */
const defaultBackoff: BackoffConfig = {
  type: 'exponential',
  delayMs: 1_000,
  maxDelayMs: longestBackoffInPlaceMs,
  jitter: 0.2,
  topic: undefined,
}

/** The count of the next delivery must fit an int16. */
const maxDeliveryCount = 2 ** 15 - 2

export interface FailedDelivery {
  readonly offset: number
  readonly deliveryCount: number
  /** Whether the member was Klamm's client. */
  readonly isKlamm: boolean
  readonly failure: Failure
  readonly error: string | undefined
  readonly suspicion: Suspicion
  /** Whether no other record of the share partition failed in the same event. */
  readonly isOnlyOne: boolean
  /** How many records of the share partition are already waiting for a retry. */
  readonly backingOff: number
}

export function afterFailure(delivery: FailedDelivery, inputs: ShareInputs): RecordRange {
  const { offset, isKlamm, failure, error } = delivery
  const deliveryCount = Math.min(delivery.deliveryCount, maxDeliveryCount)
  const { log, rules, isQueue, nowMs, random } = inputs
  const span = { first: offset, end: offset + 1 }
  const storage = 'changed'
  // A failed record can wait for its retry in a separate back-off topic. The record then returns to
  // this topic as a new record, whose `deliveryCount` starts again. So add the earlier attempts,
  // which are stored in a record header.
  const earlier = rules.backoff.topic === undefined ? 0 : log.earlierAttempts(offset)
  const attempts = earlier + deliveryCount
  // A member that disconnected or timed out may never have received the record, so allow at least
  // two attempts.
  const isLost = failure === 'expired' || failure === 'disconnected'
  const limit = isLost ? Math.max(2, rules.deliveryLimit) : rules.deliveryLimit
  // Another job may have crashed the worker. So a lost delivery makes a job a dead letter only if
  // the job ran alone (invariant QUE-8); otherwise it gets one such delivery beyond the limit.
  const isUnproven = isLost && (isQueue || isKlamm) && delivery.suspicion !== suspicions.alone
  if (isUnproven && attempts === limit) {
    const suspicion = suspicions.alone
    return recordRange(span, 'available', { deliveryCount, storage, failure, suspicion })
  }
  const isKept = isKlamm && rules.deadLetterTopic === undefined
  if (failure === 'rejected' || (attempts >= limit && !isKept)) {
    if (rules.deadLetterTopic === undefined) return recordRange(span, 'finished', { storage })
    return recordRange(span, 'deadLettering', { deliveryCount, storage, failure, error })
  }
  // Beyond the limit, a record that crashes its consumer backs off too, so that others get a turn.
  const isOverLimit = attempts >= limit
  const needsBackoff = isOverLimit || (!isLost && (isKept || (isKlamm && !isQueue)))
  const backoff = needsBackoff ? someBackoff(rules) : rules.backoff
  const isAtOnce = failure === 'disconnected' && !isOverLimit
  const delayMs = isAtOnce ? 0 : retryDelayMs(backoff, attempts, random)
  // A record that waits for its retry in this partition occupies one of the `maxRecordLocks` slots.
  // So if the delay is long or slots are scarce, move the record to the group's back-off topic,
  // which holds records until their retry is due. Never move a record if the group orders records
  // per key, because the record must keep blocking later records with the same key.
  const shouldFreeLock =
    delayMs > longestBackoffInPlaceMs ||
    (delayMs > 0 && 2 * delivery.backingOff >= rules.maxRecordLocks)
  const moves = shouldFreeLock && rules.backoff.topic !== undefined && !rules.isOrdered
  // Records that are delivered alone run one after another. That is too slow for the many records
  // that any crash interrupts, so they must have failed before.
  const isNextAlone = attempts + 1 >= limit && (attempts > 1 || (isQueue && delivery.isOnlyOne))
  const suspicion = isNextAlone ? suspicions.alone : suspicions.suspect
  return recordRange(span, moves ? 'rescheduling' : 'available', {
    deliveryCount,
    dueMs: delayMs > 0 ? nowMs + delayMs : never,
    storage,
    failure,
    error: moves && error !== undefined ? errorSummary(error) : undefined,
    suspicion: isLost ? suspicion : suspicions.none,
  })
}

function someBackoff({ backoff }: ShareRules): BackoffConfig {
  return backoff.type === 'none' ? defaultBackoff : backoff
}

/**
 * The suspicion for the next delivery of available records. After a leader change only the delivery
 * count is known, so a delivery is made alone if it is the last that a lost one could get.
 */
export function suspicionOf(range: RecordRange, inputs: ShareInputs): Suspicion {
  const { rules, isQueue, isForKlamm = false } = inputs
  if (range.failure !== undefined) return range.suspicion
  // No delivery is the last one here. After an outage, a whole window would run one by one.
  if (isForKlamm && rules.deadLetterTopic === undefined) return suspicions.none
  const isLast = range.deliveryCount >= Math.max(2, rules.deliveryLimit - (isQueue ? 0 : 1))
  return isLast ? suspicions.alone : suspicions.none
}

/**
 * When the back-off of loaded records ends at the latest. The stored end is a wall-clock time, and
 * the clock of the leader that stored it may have been ahead.
 */
export function limitedDueMs(range: RecordRange, { log, rules, nowMs }: ShareInputs): number {
  const endAfter = (attempts: number): number =>
    nowMs + longestDelayMs(someBackoff(rules), attempts)
  if (range.dueMs <= endAfter(range.deliveryCount)) return range.dueMs
  const earlier = rules.backoff.topic === undefined ? 0 : log.earlierAttempts(range.first)
  return Math.min(range.dueMs, endAfter(earlier + range.deliveryCount))
}
