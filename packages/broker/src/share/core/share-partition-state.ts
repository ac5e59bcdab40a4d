// Tracks the delivery state of each record for one share group in one partition (KIP-932). The
// in-flight limit counts only records that are not yet acknowledged or archived, not the offset
// range that they span. So one slow record does not stall the partition. See
// docs/internals/design/share-groups.md#the-window.
//
// A state change takes two steps. First the records are marked `changed` and can be neither
// delivered nor acknowledged. After `SharePartition` has persisted the change, the records become
// usable in their new state. A change is never rolled back.

import type { Suspicion } from '@klamm/protocol/suspicion'
import type { ShareState } from '../../coordinator/share/core/share-state.ts'
import type { Failure } from '../../retry/core/failure.ts'
import type { Acknowledgement, ShareError } from './acknowledgements.ts'
import { type AcquireLimits, AcquisitionPlan } from './acquisition-plan.ts'
import { afterFailure, limitedDueMs, suspicionOf } from './failed-delivery.ts'
import {
  appendSpan,
  type RecordRange,
  type RecordRanges,
  recordRange,
  type Span,
  sizeOf,
} from './record-ranges.ts'
import type { ShareInputs } from './share-inputs.ts'
import { fromStored, type Moment, toStored } from './stored-ranges.ts'

export interface AcquiredRecords {
  readonly firstOffset: number
  /** The last acquired offset, inclusive. */
  readonly lastOffset: number
  readonly deliveryCount: number
  readonly suspicion: Suspicion
}

export interface Acquisition {
  readonly plan: Pick<AcquisitionPlan, 'batches' | 'recordCount' | 'isIncomplete' | 'hasWithheld'>
  readonly acquired: readonly AcquiredRecords[]
}

/** Numbers of records, by what happened to them. */
export type ShareEvents = Record<
  'delivered' | 'accepted' | Failure | 'deadLettered' | 'rescheduled' | 'discarded' | 'deleted',
  number
>

export function noEvents(): ShareEvents {
  return {
    delivered: 0,
    accepted: 0,
    released: 0,
    rejected: 0,
    expired: 0,
    disconnected: 0,
    deadLettered: 0,
    rescheduled: 0,
    discarded: 0,
    deleted: 0,
  }
}

const oneRecord = { maxRecords: 1, isExact: true, maxBytes: 0, atLeastOneBatch: true }

export class SharePartitionState {
  readonly #ranges: RecordRanges
  readonly #events: ShareEvents
  readonly #keyHashes = new Map<number, number>()
  #endOffset: number
  #hasChanges: boolean
  #isJustLoaded = true

  /** The counters in `events` are incremented as records are delivered, accepted and so on. */
  constructor(stored: ShareState, logEndOffset: number, moment: Moment, events = noEvents()) {
    const { ranges, endOffset } = fromStored(stored, logEndOffset, moment)
    this.#ranges = ranges
    this.#endOffset = endOffset
    this.#events = events
    const storedEnd = (stored.ranges.at(-1)?.lastOffset ?? stored.startOffset - 1) + 1
    this.#hasChanges = storedEnd > logEndOffset
  }

  /**
   * The share-partition start offset: no record below it will be delivered again (invariant SHR-4).
   */
  get startOffset(): number {
    return this.#ranges.list[0]?.first ?? this.#endOffset
  }

  /**
   * This leader has delivered no record at or above this offset. Below this offset, `ranges` lists
   * the records that are still in flight. All other records below this offset are acknowledged or
   * archived.
   */
  get endOffset(): number {
    return this.#endOffset
  }

  get ranges(): readonly RecordRange[] {
    return this.#ranges.list
  }

  /** Whether `takeWrite` has anything new to store. */
  get hasChanges(): boolean {
    return this.#hasChanges
  }

  /** The next time at which a lock expires or a back-off ends; Infinity if there is none. */
  nextDueMs(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const { state, dueMs } of this.#ranges.list) {
      const isPending = state === 'acquired' || (state === 'available' && dueMs > nowMs)
      if (isPending && dueMs < nextMs) nextMs = dueMs
    }
    return nextMs
  }

  /**
   * Expires acquisition locks. Also drops the records that retention has deleted while they were
   * waiting to be delivered or retried.
   */
  advance(inputs: ShareInputs): void {
    const { log, nowMs } = inputs
    if (this.#isJustLoaded) {
      this.#isJustLoaded = false
      this.#ranges.updateWhere(
        range => range.dueMs > nowMs,
        range => [
          recordRange(range, range.state, { ...range, dueMs: limitedDueMs(range, inputs) }),
        ],
      )
    }
    this.#failWhere(range => range.state === 'acquired' && range.dueMs <= nowMs, 'expired', inputs)
    if (log.startOffset <= this.startOffset) return
    this.#ranges.update({ first: 0, end: log.startOffset }, range => {
      if (range.state !== 'available' && range.state !== 'rescheduling') return [range]
      this.#events.deleted += sizeOf(range)
      this.#hasChanges = true
      return []
    })
    if (this.#endOffset >= log.startOffset) return
    this.#endOffset = log.startOffset
    this.#hasChanges = true
  }

  /**
   * Returns true if calling `acquire` would make progress. Skipping undeliverable offsets, such as
   * transaction markers, also counts as progress.
   */
  canAcquire(inputs: ShareInputs): boolean {
    const plan = this.#plan(oneRecord, inputs)
    return plan.recordCount > 0 || plan.skipped.length > 0 || plan.isIncomplete
  }

  /** Locks records for `member`. The caller must deliver every locked record to that member. */
  acquire(member: string, limits: AcquireLimits, inputs: ShareInputs): Acquisition {
    const { rules, nowMs, isForKlamm: isKlamm = false } = inputs
    const plan = this.#plan(limits, inputs, member)
    this.#ranges.append(recordRange({ first: this.#endOffset, end: plan.endOffset }, 'available'))
    this.#endOffset = plan.endOffset
    // Skipped offsets hold nothing to deliver. They can count as finished before the state is
    // persisted, because any later leader would skip the same offsets.
    for (const span of plan.skipped) this.#ranges.update(span, () => [])
    this.#hasChanges ||= plan.skipped.length > 0
    const taken: Span[] = []
    for (const { spans } of plan.batches) {
      for (const { first, end } of spans) appendSpan(taken, first, end)
    }
    const acquired: AcquiredRecords[] = []
    const dueMs = nowMs + rules.lockDurationMs
    for (const span of taken) {
      this.#ranges.update(span, range => {
        const deliveryCount = range.deliveryCount + 1
        const last = acquired.at(-1)
        const suspicion = suspicionOf(range, inputs)
        const isAlike = last?.deliveryCount === deliveryCount && last.suspicion === suspicion
        const joins = isAlike && last.lastOffset === range.first - 1
        if (joins) acquired.pop()
        const firstOffset = joins ? last.firstOffset : range.first
        acquired.push({ firstOffset, lastOffset: range.end - 1, deliveryCount, suspicion })
        const lock = { deliveryCount, member, isKlamm, dueMs, suspicion }
        return [recordRange(range, 'acquired', lock)]
      })
    }
    this.#events.delivered += plan.recordCount
    return { plan, acquired }
  }

  /**
   * Applies all of the acknowledgements or none. Returns an error if any acknowledgement is
   * invalid. A member may acknowledge only the records that it has locked (invariant SHR-2).
   */
  acknowledge(
    member: string,
    acknowledgements: readonly Acknowledgement[],
    inputs: ShareInputs,
  ): ShareError | undefined {
    this.advance(inputs)
    for (const acknowledgement of acknowledgements) {
      const error = this.#errorOf(member, acknowledgement, inputs)
      if (error !== undefined) return error
    }
    const fail = this.#failureHandler(inputs)
    for (const acknowledgement of acknowledgements) {
      const { type, isNotAttempted, needsDeadLetter = false } = acknowledgement
      const isKept = needsDeadLetter && inputs.rules.deadLetterTopic === undefined
      this.#ranges.update(acknowledgement, range => {
        const { deliveryCount, isKlamm, suspicion } = range
        if (type === 'renew') {
          const dueMs = inputs.nowMs + inputs.rules.lockDurationMs
          const lock = { deliveryCount, member, isKlamm, dueMs, suspicion }
          return [recordRange(range, 'acquired', lock)]
        }
        if (type === 'release' && isNotAttempted) {
          // No write is needed. Acquisitions are never persisted, so the share coordinator still
          // lists these records as available.
          const details = { deliveryCount: deliveryCount - 1, failure: 'released' } as const
          return [recordRange(range, 'available', { ...details, suspicion })]
        }
        if (type === 'release') return fail(range, 'released', acknowledgement)
        if (type === 'reject') return fail(range, isKept ? 'released' : 'rejected', acknowledgement)
        if (type === 'accept') this.#events.accepted += sizeOf(range)
        return [this.#finished(range)]
      })
    }
    return undefined
  }

  /**
   * After a test has skipped `ms`, back-offs end that much earlier, and so do the locks that were
   * not renewed since `renewedSinceMs`.
   */
  timeSkipped(ms: number, renewedSinceMs: number, { rules, nowMs }: ShareInputs): void {
    this.#ranges.updateWhere(
      ({ state, dueMs }) =>
        state === 'acquired'
          ? dueMs < renewedSinceMs + rules.lockDurationMs
          : state === 'available' && dueMs > nowMs,
      range => [recordRange(range, range.state, { ...range, dueMs: range.dueMs - ms })],
    )
  }

  /** Ends all locks of a member whose session has ended. Returns false if it held none. */
  release(member: string, inputs: ShareInputs): boolean {
    return this.#failWhere(range => range.member === member, 'disconnected', inputs)
  }

  /**
   * Marks the failed records in `span` as finished in this partition. Call this method after copies
   * of the records have been committed in the dead letter topic or the back-off topic.
   */
  markCopied(span: Span): void {
    this.#ranges.update(span, range => {
      const isDeadLetter = range.state === 'deadLettering'
      if (!isDeadLetter && range.state !== 'rescheduling') return [range]
      this.#events[isDeadLetter ? 'deadLettered' : 'rescheduled'] += sizeOf(range)
      return [this.#finished(range)]
    })
  }

  /**
   * Cancels the copying of the failed records in `span` to another topic.
   * - Records that were to be copied for a later retry will be retried from this partition instead.
   * - Records that were to become dead letters are discarded. The caller cancels such a copy only
   *   if the group no longer has a dead letter topic.
   */
  cancelCopy(span: Span): void {
    this.#ranges.update(span, range => {
      if (range.state === 'deadLettering') {
        this.#events.discarded += sizeOf(range)
        return [this.#finished(range)]
      }
      if (range.state !== 'rescheduling') return [range]
      this.#hasChanges = true
      return [recordRange(range, 'available', { ...range, storage: 'changed', error: undefined })]
    })
  }

  /**
   * Returns the state to persist. If the write fails, call this method again to get the state for
   * the retry.
   */
  takeWrite(moment: Moment): ShareState {
    this.#hasChanges = false
    this.#ranges.updateWhere(
      range => range.storage === 'changed',
      range => [recordRange(range, range.state, { ...range, storage: 'writing' })],
    )
    return toStored(this.#ranges.list, this.#endOffset, moment)
  }

  /** Call when the state returned by the last `takeWrite` call has been persisted. */
  stored(): void {
    this.#ranges.updateWhere(
      range => range.storage === 'writing',
      range => {
        if (range.state === 'finished') return []
        return [recordRange(range, range.state, { ...range, storage: 'stored' })]
      },
    )
  }

  #errorOf(
    member: string,
    acknowledgement: Acknowledgement,
    { rules }: ShareInputs,
  ): ShareError | undefined {
    const { type, first, end } = acknowledgement
    if (type === 'renew' && !rules.allowsRenewal) return noRenewalError
    // Records below the start offset are finished. As in Kafka, a late acknowledgement of such a
    // record normally succeeds and does nothing. But suppose that the group moves failed records to
    // a back-off topic for a later retry. A finished record may then be delivered again, so
    // reporting success would mislead the member. For such a group, reject the acknowledgement
    // unless the member still holds the record's lock (invariant QUE-3).
    const needsLock = type === 'renew' || (type !== 'gap' && rules.backoff.topic !== undefined)
    let at = needsLock ? first : Math.max(first, this.startOffset)
    for (const range of this.#ranges.overlapping(acknowledgement)) {
      // A `gap` acknowledgement reports offsets that hold no record. The broker may have skipped
      // those offsets already, so do not require a lock on them.
      if (type === 'gap') at = Math.max(at, range.first)
      if (range.first > at || range.member !== member) return notAcquired(at)
      at = range.end
    }
    if (type === 'gap' && first < this.#endOffset) at = Math.max(at, Math.min(end, this.#endOffset))
    if (at >= end) return undefined
    if (at < this.#endOffset || first >= this.#endOffset) return notAcquired(at)
    const message = `cannot acknowledge offset ${end - 1}: offsets ${at} and above are not acquired`
    return { error: 'INVALID_REQUEST', message }
  }

  #failWhere(matches: (range: RecordRange) => boolean, failure: Failure, inputs: ShareInputs) {
    const count = this.#ranges.count(matches)
    if (count === 0) return false
    const fail = this.#failureHandler(inputs, count === 1)
    return this.#ranges.updateWhere(matches, range => fail(range, failure, undefined))
  }

  /**
   * Returns a callback that computes the new state of records whose delivery has failed. The
   * callback needs the number of records that are waiting for a retry. It counts them on its first
   * call and then keeps a running total. To avoid recounting, use one callback for all records that
   * fail together.
   */
  #failureHandler(inputs: ShareInputs, isOnlyOne = false) {
    const isBackingOff = (range: RecordRange): boolean => {
      return range.state === 'available' && range.dueMs > inputs.nowMs
    }
    let backingOff: number | undefined
    return (range: RecordRange, failure: Failure, why: Acknowledgement | undefined) => {
      const { deliveryCount, isKlamm, suspicion } = range
      const delivery = { deliveryCount, isKlamm, failure, error: why?.error, suspicion, isOnlyOne }
      const result: RecordRange[] = []
      backingOff ??= this.#ranges.count(isBackingOff)
      for (let offset = range.first; offset < range.end; offset++) {
        const next = afterFailure({ ...delivery, offset, backingOff }, inputs)
        if (isBackingOff(next)) backingOff += 1
        if (next.state === 'finished') this.#events.discarded += 1
        result.push(next)
      }
      this.#events[failure] += sizeOf(range)
      this.#hasChanges = true
      return result
    }
  }

  #finished(span: Span): RecordRange {
    this.#hasChanges = true
    return recordRange(span, 'finished', { storage: 'changed' })
  }

  #plan(limits: AcquireLimits, inputs: ShareInputs, member?: string): AcquisitionPlan {
    this.advance(inputs)
    const unfinished = this.#ranges.count()
    this.#pruneKeyHashes(unfinished)
    const start = {
      member,
      ranges: this.#ranges.list,
      endOffset: this.#endOffset,
      freeWindow: inputs.rules.maxRecordLocks - unfinished,
      keyHashes: this.#keyHashes,
    }
    return new AcquisitionPlan(start, limits, inputs)
  }

  #pruneKeyHashes(unfinished: number): void {
    if (this.#keyHashes.size <= 2 * unfinished) return
    for (const first of this.#keyHashes.keys()) {
      const isFinished = this.#ranges.overlapping({ first, end: first + 1 }).length === 0
      if (isFinished) this.#keyHashes.delete(first)
    }
  }
}

export const noRenewalError: ShareError = {
  error: 'INVALID_RECORD_STATE',
  message: 'lock renewal is disabled by share.renew.acknowledge.enable',
}

export function notAcquired(offset: number): ShareError {
  const message = `offset ${offset} is not acquired by this member: its lock has expired, it was acknowledged already, or the partition leader has changed`
  return { error: 'INVALID_RECORD_STATE', message }
}
