// Tracks the acquisition locks that a member holds on one partition at one leader: when each lock
// must be renewed, when it expires, and which acknowledgements are waiting to be sent. Merges the
// acknowledgements into offset ranges.

import type { ErrorName } from '@klamm/protocol/errors'
import {
  type Acknowledgement,
  Acquisition,
  type AcquisitionOwner,
  type LossReason,
  notAttempted,
  type SharePartitionId,
} from './acquisition.ts'
import { renewalFraction, renewalSlackFraction } from './limits.ts'

/** Consecutive offsets with the same acknowledgement. `lastOffset` is inclusive. */
export interface AcknowledgedRange {
  readonly firstOffset: number
  lastOffset: number
  readonly acknowledgement: Acknowledgement
}

/**
 * The lock duration and whether locks can be renewed, according to the broker's latest response.
 */
export interface LockSettings {
  readonly nowMs: number
  readonly durationMs: number
  readonly canRenew: boolean
}

const renewal: Acknowledgement = { type: 'renew' }

export class PartitionLocks<M> implements AcquisitionOwner<M> {
  readonly id: SharePartitionId
  readonly #onFinished: (acquisition: Acquisition<M>) => void
  /** Keyed by first offset. */
  readonly #held = new Map<number, Acquisition<M>>()
  #queue: Acquisition<M>[] = []
  #inFlight: Acquisition<M>[] = []
  #durationMs = 0
  #checkAtMs = Number.POSITIVE_INFINITY

  constructor(id: SharePartitionId, onFinished: (acquisition: Acquisition<M>) => void) {
    this.id = id
    this.#onFinished = onFinished
  }

  get isEmpty(): boolean {
    return this.#held.size === 0 && this.#inFlight.length === 0
  }

  /** Whether the application has yet to acknowledge a record. */
  get hasUndecided(): boolean {
    for (const { acknowledgement } of this.#held.values())
      if (acknowledgement === undefined) return true
    return false
  }

  /** Whether an acknowledgement is queued, or the application has yet to acknowledge a record. */
  get hasUnsent(): boolean {
    return this.hasQueued || this.hasUndecided
  }

  get hasQueued(): boolean {
    return this.#queue.length > 0
  }

  /** The earliest time at which `check` may have work to do. */
  get checkAtMs(): number {
    return this.#checkAtMs
  }

  acquire(offset: number, lastOffset: number, terms: LockSettings): Acquisition<M> {
    const previous = this.#held.get(offset)
    // The broker delivers an offset again only after the earlier lock has ended.
    if (previous !== undefined && !isDecisionInFlight(previous)) this.#finish(previous, 'EXPIRED')
    const acquisition = new Acquisition(this, offset, lastOffset)
    this.#held.set(offset, acquisition)
    this.#startLock(acquisition, terms)
    return acquisition
  }

  acknowledge(acquisition: Acquisition<M>, acknowledgement: Acknowledgement): void {
    if (acquisition.isFinished || acquisition.acknowledgement !== undefined) return
    acquisition.acknowledgement = acknowledgement
    this.#enqueue(acquisition)
  }

  /** Makes the renewal of every lock due. */
  renewAll(): void {
    for (const acquisition of this.#held.values()) {
      if (Number.isFinite(acquisition.renewAtMs)) acquisition.renewAtMs = 0
    }
    this.#checkAtMs = 0
  }

  /** Queues the lock renewals that are due, and marks expired locks as lost. */
  check(nowMs: number): void {
    if (nowMs < this.#checkAtMs) return
    const slackMs = this.#durationMs * renewalSlackFraction
    let nextMs = Number.POSITIVE_INFINITY
    for (const acquisition of this.#held.values()) {
      if (nowMs >= acquisition.expiresAtMs) {
        if (!isDecisionInFlight(acquisition)) this.#finish(acquisition, 'EXPIRED')
        continue
      }
      if (acquisition.renewAtMs <= nowMs + slackMs) {
        acquisition.renewAtMs = Number.POSITIVE_INFINITY
        if (acquisition.acknowledgement === undefined) this.#enqueue(acquisition)
      }
      nextMs = Math.min(nextMs, acquisition.renewAtMs, acquisition.expiresAtMs)
    }
    this.#checkAtMs = nextMs
  }

  /**
   * Returns the offset ranges to acknowledge next, in ascending order, and marks them in flight.
   */
  take(): AcknowledgedRange[] {
    const queue = this.#queue.filter(({ isFinished }) => !isFinished)
    const count = queue[0]?.maxPerRequest ?? 0
    this.#queue = count < queue.length ? queue.splice(count) : []
    this.#inFlight = queue.sort((a, b) => a.offset - b.offset)
    const ranges: AcknowledgedRange[] = []
    let last: AcknowledgedRange | undefined
    for (const acquisition of queue) {
      const { offset, lastOffset, acknowledgement = renewal } = acquisition
      acquisition.isQueued = false
      acquisition.sent = acknowledgement
      if (last?.lastOffset === offset - 1 && isSame(last.acknowledgement, acknowledgement)) {
        last.lastOffset = lastOffset
      } else {
        last = { firstOffset: offset, lastOffset, acknowledgement }
        ranges.push(last)
      }
    }
    return ranges
  }

  /** Applies the broker's result for the request in flight. */
  onResult(error: ErrorName, terms: LockSettings): void {
    // If one lock was lost, the broker rejects all of the request's acknowledgements for the
    // partition. Resending them in halves isolates the lost locks, so that the other
    // acknowledgements still succeed.
    if (error === 'INVALID_RECORD_STATE' && this.#inFlight.length > 1) {
      this.#resend(Math.ceil(this.#inFlight.length / 2))
      return
    }
    for (const acquisition of this.#inFlight) {
      const isRenewal = acquisition.sent === renewal
      acquisition.sent = undefined
      if (acquisition.isFinished) continue
      if (error === 'NONE') {
        if (isRenewal) this.#startLock(acquisition, terms)
        else this.#confirm(acquisition)
      } else if (error === 'INVALID_RECORD_STATE') this.#finish(acquisition, error)
      else if (isRenewal) this.#renewAt(acquisition, terms, renewalSlackFraction * 2)
      else {
        acquisition.mayBeStored = true
        this.#finish(acquisition, error)
      }
    }
    this.#inFlight = []
  }

  /** Requeues the acknowledgements in flight, because the broker has applied none of them. */
  #resend(maxPerRequest: number): void {
    const again: Acquisition<M>[] = []
    for (const acquisition of this.#inFlight) {
      acquisition.sent = undefined
      if (acquisition.isFinished || acquisition.isQueued) continue
      // This member may have fetched the same offset again, under a new lock. Do not resend in that
      // case, because the broker would apply the old acknowledgement to the new delivery.
      if (this.#held.get(acquisition.offset) !== acquisition) this.#finish(acquisition, 'EXPIRED')
      else {
        acquisition.maxPerRequest = Math.min(acquisition.maxPerRequest, maxPerRequest)
        acquisition.isQueued = true
        again.push(acquisition)
      }
    }
    this.#inFlight = []
    this.#queue = [...again, ...this.#queue]
  }

  /** See `ShareFetcher.giveUpUndecided`. */
  giveUpUndecided(releases: boolean): void {
    for (const acquisition of [...this.#held.values()]) {
      if (acquisition.acknowledgement !== undefined) continue
      this.#finish(acquisition, 'CLOSED')
      if (!releases) continue
      // The application's message has lost its lock, so the release belongs to no message.
      const unowned = new Acquisition(this, acquisition.offset, acquisition.lastOffset)
      this.#held.set(unowned.offset, unowned)
      this.acknowledge(unowned, notAttempted)
    }
  }

  /**
   * Marks all locks as lost, except those whose acknowledgement is in flight: the broker's response
   * determines what happens to them.
   */
  loseAll(loss: LossReason): void {
    for (const acquisition of this.#held.values()) {
      if (!isDecisionInFlight(acquisition)) this.#finish(acquisition, loss)
    }
    this.#queue = []
  }

  /**
   * Marks all locks as lost because the share session has ended. This includes the locks of the
   * request in flight, whose response will not be applied.
   */
  onSessionLost(loss: LossReason): void {
    this.loseAll(loss)
    for (const acquisition of this.#inFlight) {
      if (acquisition.isFinished) continue
      acquisition.mayBeStored = true
      this.#finish(acquisition, loss)
    }
    this.#inFlight = []
  }

  #confirm(acquisition: Acquisition<M>): void {
    const current = this.#held.get(acquisition.offset)
    this.#finish(acquisition, undefined)
    // `current` differs from `acquisition` if the first lock expired and the consumer fetched the
    // record again before the acknowledgement reached the broker. The broker then applied the
    // acknowledgement to the second delivery, so the second lock is gone too.
    if (current !== undefined && current !== acquisition) this.#finish(current, 'EXPIRED')
  }

  #startLock(acquisition: Acquisition<M>, terms: LockSettings): void {
    this.#durationMs = terms.durationMs
    acquisition.expiresAtMs = terms.nowMs + terms.durationMs
    acquisition.maxPerRequest = Number.POSITIVE_INFINITY
    this.#renewAt(acquisition, terms, renewalFraction)
  }

  #renewAt(acquisition: Acquisition<M>, terms: LockSettings, fraction: number): void {
    if (terms.canRenew) acquisition.renewAtMs = terms.nowMs + terms.durationMs * fraction
    this.#checkAtMs = Math.min(this.#checkAtMs, acquisition.renewAtMs, acquisition.expiresAtMs)
  }

  #enqueue(acquisition: Acquisition<M>): void {
    if (acquisition.isQueued) return
    acquisition.isQueued = true
    this.#queue.push(acquisition)
  }

  #finish(acquisition: Acquisition<M>, loss: LossReason | undefined): void {
    acquisition.isFinished = true
    acquisition.loss = loss
    if (this.#held.get(acquisition.offset) === acquisition) this.#held.delete(acquisition.offset)
    this.#onFinished(acquisition)
  }
}

function isDecisionInFlight({ sent }: Acquisition<unknown>): boolean {
  return sent !== undefined && sent !== renewal
}

function isSame(a: Acknowledgement, b: Acknowledgement): boolean {
  return (
    a.type === b.type &&
    a.error === b.error &&
    a.notAttempted === b.notAttempted &&
    a.needsDeadLetter === b.needsDeadLetter
  )
}
