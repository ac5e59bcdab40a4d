// The runtime of a coordinator's state machine: decide, append, replay, park the responses, and
// release them on commit. The driver does the I/O and the waiting; this class enforces the order.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import { type Answer, type Instant, type Outcome, refusal, type Ticket } from './outcome.ts'
import { type DueTimer, Timers } from './timers.ts'

/** A coordinator's state machine. `decide` never changes its state. */
export interface Machine<Operation, Entry, Change> {
  /** Computes the outcome of an operation, without side effects. */
  decide(operation: Operation, at: Instant): Outcome<Operation, Entry, Change>
  /** Applies an appended record, both while loading and while serving. */
  replay(record: Entry): void
  /** Called when a replayed record is committed. The outcome must have no records. */
  committed(record: Entry, at: Instant): Outcome<Operation, Entry, Change>
  /** Applies an in-memory change. */
  apply(change: Change): void
  /** Called when the whole log is replayed and committed, before the shard serves requests. */
  loaded(at: Instant): Outcome<Operation, Entry, Change>
}

export interface ShardOptions {
  /** How long a response may wait for its records to commit before REQUEST_TIMED_OUT. */
  readonly commitTimeoutMs: number
  /** Delay before retrying a timer whose records could not be appended. */
  readonly appendRetryMs: number
}

/** An uncommitted append and the responses that wait for it. */
interface Pending<Entry> {
  /** Exclusive. */
  readonly endOffset: number
  readonly records: readonly Entry[]
  answers: readonly Answer[]
  readonly deadlineMs: number
}

/** An operation from a request (with a ticket) or from a timer (without). */
interface AnyOperation {
  readonly ticket?: Ticket<unknown> | undefined
}

/**
 * One shard, from loading on, for as long as this broker leads its partition.
 *
 * To run an operation, the driver synchronously calls `decide`, appends the outcome's records,
 * calls `appended` (or `refused` if the append failed), then `takeAnswers`. When the high watermark
 * advances, it calls `committed`, then `takeAnswers`.
 *
 * Invariants: a response is released only after all state that it reflects is committed; a failed
 * append changes nothing.
 */
export class Shard<Operation extends AnyOperation, Entry, Change> {
  readonly #machine: Machine<Operation, Entry, Change>
  readonly #options: ShardOptions
  readonly #timers = new Timers<Operation>()
  #pending: Pending<Entry>[] = []
  #answers: Answer[] = []
  #appendedOffset = 0
  #committedOffset = 0
  #isLoaded = false

  constructor(machine: Machine<Operation, Entry, Change>, options: ShardOptions) {
    this.#machine = machine
    this.#options = options
  }

  /** The end offset (exclusive) of the appended records. */
  get appendedOffset(): number {
    return this.#appendedOffset
  }

  /** The end offset (exclusive) of the committed records. */
  get committedOffset(): number {
    return this.#committedOffset
  }

  /** The end offset of the oldest uncommitted append; undefined if there is none. */
  get nextPendingOffset(): number | undefined {
    return this.#pending[0]?.endOffset
  }

  /** Replays the next record of the log while loading. */
  load(record: Entry, at: Instant): void {
    assert(!this.#isLoaded, 'records must be loaded before the shard serves')
    this.#machine.replay(record)
    this.#committedOne(record, at)
  }

  /**
   * Starts serving. All records below `endOffset` must be loaded *and committed*: a new leader may
   * hold records that it does not yet know to be committed, and serving the state before them could
   * undo an offset commit that the previous leader acknowledged.
   */
  loaded(endOffset: number, at: Instant): void {
    assert(!this.#isLoaded, 'a shard must be loaded only once')
    this.#isLoaded = true
    this.#appendedOffset = endOffset
    this.#committedOffset = endOffset
    const outcome = this.#machine.loaded(at)
    this.#carryOut(outcome)
    this.#release(outcome.answers)
  }

  decide(operation: Operation, at: Instant): Outcome<Operation, Entry, Change> {
    assert(this.#isLoaded, 'a shard must be loaded before it serves')
    return this.#machine.decide(operation, at)
  }

  /** Applies `outcome` after its records, if any, were appended. `endOffset` is the new log end. */
  appended(outcome: Outcome<Operation, Entry, Change>, endOffset: number, at: Instant): void {
    const { records, answers, waitsForAppended } = outcome
    assert(endOffset >= this.#appendedOffset, 'the log end offset must not decrease on a leader')
    const isAppend = records.length > 0
    assert(
      isAppend === endOffset > this.#appendedOffset,
      'the log must grow exactly when records are appended',
    )
    this.#appendedOffset = endOffset
    for (const record of records) this.#machine.replay(record)
    const isParked = isAppend || (waitsForAppended && this.#committedOffset < endOffset)
    if (isParked) {
      const deadlineMs = at.nowMs + this.#options.commitTimeoutMs
      this.#pending.push({ endOffset, records, answers, deadlineMs })
    } else {
      this.#release(answers)
    }
    this.#carryOut(outcome)
  }

  /**
   * Handles a failed append, which changes no state: a request fails with `error`, and a timer is
   * retried later.
   */
  refused(
    operation: Operation,
    error: ErrorName,
    timer: DueTimer<Operation> | undefined,
    at: Instant,
  ): void {
    if (operation.ticket !== undefined) this.#answers.push(refusal(operation.ticket, error))
    if (timer !== undefined) {
      this.#timers.set(timer.key, at.nowMs + this.#options.appendRetryMs, operation)
    }
  }

  /** Advances the high watermark to `offset` and releases the responses that waited for it. */
  committed(offset: number, at: Instant): void {
    if (offset <= this.#committedOffset) return
    this.#committedOffset = Math.min(offset, this.#appendedOffset)
    let count = 0
    for (const pending of this.#pending) {
      if (pending.endOffset > offset) break
      for (const record of pending.records) this.#committedOne(record, at)
      this.#release(pending.answers)
      count += 1
    }
    if (count > 0) this.#pending = this.#pending.slice(count)
  }

  /** Schedules `operation` as a timer that is due now; it is retried until its append succeeds. */
  schedule(key: string, operation: Operation, nowMs: number): void {
    this.#timers.set(key, nowMs, operation)
  }

  /** The next time at which `takeDue` has work; undefined if there is no deadline. */
  nextDeadlineMs(): number | undefined {
    const timer = this.#timers.nextDeadlineMs()
    const parked = this.#pending.find(({ answers }) => answers.length > 0)?.deadlineMs
    if (timer === undefined || parked === undefined) return timer ?? parked
    return Math.min(timer, parked)
  }

  /** Fails responses past the commit timeout, and returns a due timer for the caller to run. */
  takeDue(nowMs: number): DueTimer<Operation> | undefined {
    for (const pending of this.#pending) {
      if (pending.deadlineMs > nowMs) break
      for (const { ticket } of pending.answers) {
        this.#answers.push(refusal(ticket, 'REQUEST_TIMED_OUT'))
      }
      pending.answers = []
    }
    return this.#timers.takeDue(nowMs)
  }

  /** Removes and returns the responses that are ready to send, in order. */
  takeAnswers(): readonly Answer[] {
    if (this.#answers.length === 0) return noAnswers
    const answers = this.#answers
    this.#answers = []
    return answers
  }

  #committedOne(record: Entry, at: Instant): void {
    const outcome = this.#machine.committed(record, at)
    this.#carryOut(outcome)
    this.#release(outcome.answers)
  }

  #release(answers: readonly Answer[]): void {
    for (const answer of answers) this.#answers.push(answer)
  }

  /** Applies the in-memory changes and the timer changes of an outcome. */
  #carryOut({ changes, timers }: Outcome<Operation, Entry, Change>): void {
    for (const change of changes) this.#machine.apply(change)
    for (const { key, deadlineMs, operation } of timers) {
      if (deadlineMs === undefined || operation === undefined) this.#timers.cancel(key)
      else this.#timers.set(key, deadlineMs, operation)
    }
  }
}

const noAnswers: readonly Answer[] = []
