// Runs the state machine of a coordinator for one partition of an internal topic.
//
// An operation, such as a client request, produces records to append and responses to send. `Shard`
// updates the state after the records are appended, and releases the responses after the records
// are replicated. `Shard` does no I/O itself. `ShardDriver` does the I/O and calls `Shard`.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { MetadataChanges } from '../../../metadata/index.ts'
import {
  type Answer,
  answer,
  type Instant,
  type Marker,
  type Outcome,
  type Producer,
  type ReplyTo,
  refusal,
} from './outcome.ts'
import { type DueTimer, Timers } from './timers.ts'

/** A coordinator's state machine. The `decide` method never modifies the machine's state. */
export interface Machine<Operation, Entry, Change, Request = never> {
  /** Computes an operation's records, responses and other changes, without applying them. */
  decide(operation: Operation, at: Instant): Outcome<Operation, Entry, Change, Request>
  /**
   * Applies an appended record, both while loading and while serving. `producer` is set for the
   * records of a transactional batch.
   */
  replay(record: Entry, producer?: Producer): void
  /**
   * Called when a record that was passed to `replay` is committed. The returned `Outcome` must not
   * contain records to append.
   */
  committed(
    record: Entry,
    at: Instant,
    producer?: Producer,
  ): Outcome<Operation, Entry, Change, Request>
  /**
   * Like `replay`, but for a transaction marker. The marker may be a duplicate, or may end a
   * transaction that has no records in this shard.
   */
  replayMarker?(marker: Marker): void
  /**
   * Called when a transaction marker that was passed to `replayMarker` is below the high watermark.
   * The returned `Outcome` must not contain records to append.
   */
  committedMarker?(marker: Marker, at: Instant): Outcome<Operation, Entry, Change, Request>
  /**
   * Called after a metadata change, but only once the shard is loaded. The returned `Outcome` must
   * not contain records to append.
   */
  metadataChanged?(
    changes: MetadataChanges,
    at: Instant,
  ): Outcome<Operation, Entry, Change, Request>
  /** Applies an in-memory change. */
  apply(change: Change): void
  /** Called when the whole log is replayed and committed, before the shard serves requests. */
  loaded(at: Instant): Outcome<Operation, Entry, Change, Request>
}

export interface ShardOptions {
  /**
   * How long a response may wait for its records to be committed. After this time the request fails
   * with REQUEST_TIMED_OUT.
   */
  readonly commitTimeoutMs: number
  /** Delay before retrying a timer's operation if its records could not be appended. */
  readonly appendRetryMs: number
}

/** An uncommitted append and the responses that wait for it. */
interface Pending<Entry, Request> {
  /** The end offset of the append (exclusive). */
  readonly endOffset: number
  readonly records: readonly Entry[]
  readonly producer?: Producer | undefined
  readonly marker?: Marker
  readonly requests?: readonly Request[] | undefined
  answers: readonly Answer[]
  readonly deadlineMs: number
}

/** A shard operation. `replyTo` is set if a request caused it, and unset if a timer did. */
export interface AnyOperation {
  readonly replyTo?: ReplyTo<unknown> | undefined
}

/**
 * A coordinator's state for one partition of an internal topic. It exists while this broker leads
 * that partition. `ShardDriver` runs each operation in these steps, without awaiting:
 * - Call `decide`, and append the records that it returns.
 * - Call `appended`, or `appendFailed` if the append failed.
 * - Call `takeAnswers` and `takeRequests`.
 *
 * When the high watermark advances, the driver calls `committed` and repeats the last step.
 *
 * Invariants: A response is released only after all state that it reflects is replicated. A failed
 * append changes nothing.
 */
export class Shard<Operation extends AnyOperation, Entry, Change, Request = never> {
  readonly #machine: Machine<Operation, Entry, Change, Request>
  readonly #options: ShardOptions
  readonly #timers = new Timers<Operation>()
  #pending: Pending<Entry, Request>[] = []
  #answers: Answer[] = []
  #requests: Request[] = []
  #appendedOffset = 0
  #committedOffset = 0
  #isLoaded = false

  constructor(machine: Machine<Operation, Entry, Change, Request>, options: ShardOptions) {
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
  load(record: Entry, at: Instant, producer?: Producer): void {
    assert(!this.#isLoaded, 'cannot load a record: the shard has already finished loading')
    this.#machine.replay(record, producer)
    this.#applyNow(this.#machine.committed(record, at, producer))
  }

  /** Replays the next transaction marker of the log while loading. */
  loadMarker(marker: Marker, at: Instant): void {
    assert(
      !this.#isLoaded,
      'cannot load a transaction marker: the shard has already finished loading',
    )
    this.#machine.replayMarker?.(marker)
    this.#applyNow(this.#machine.committedMarker?.(marker, at))
  }

  /**
   * Ends loading and starts serving requests. The caller must first load all records below
   * `endOffset` and wait for the high watermark to reach that offset.
   *
   * Loading only up to a new leader's initial high watermark would not be enough. The previous
   * leader may have acknowledged offset commits beyond that point, and we would lose them.
   */
  loaded(endOffset: number, at: Instant): void {
    assert(!this.#isLoaded, 'a coordinator shard finished loading twice')
    this.#isLoaded = true
    this.#appendedOffset = endOffset
    this.#committedOffset = endOffset
    this.#applyNow(this.#machine.loaded(at))
  }

  metadataChanged(changes: MetadataChanges, at: Instant): void {
    assert(this.#isLoaded, 'cannot apply metadata changes: the shard is still loading')
    this.#applyNow(this.#machine.metadataChanged?.(changes, at))
  }

  decide(operation: Operation, at: Instant): Outcome<Operation, Entry, Change, Request> {
    assert(this.#isLoaded, 'cannot run an operation: the shard is still loading')
    return this.#machine.decide(operation, at)
  }

  /** Applies `outcome` after its records, if any, were appended. `endOffset` is the new log end. */
  appended(
    outcome: Outcome<Operation, Entry, Change, Request>,
    endOffset: number,
    at: Instant,
  ): void {
    const { records, producer, answers, requests, waitsForAppended } = outcome
    assert(endOffset >= this.#appendedOffset, 'the log end offset must not decrease on a leader')
    const isAppend = records.length > 0
    assert(
      isAppend === endOffset > this.#appendedOffset,
      'the log end offset must advance if and only if the operation appended records',
    )
    this.#appendedOffset = endOffset
    for (const record of records) this.#machine.replay(record, producer)
    const isParked = isAppend || (waitsForAppended && this.#committedOffset < endOffset)
    if (isParked) {
      const deadlineMs = at.nowMs + this.#options.commitTimeoutMs
      this.#pending.push({ endOffset, records, producer, answers, requests, deadlineMs })
    } else {
      this.#release(outcome)
    }
    this.#applyChangesAndTimers(outcome)
  }

  /**
   * Applies a transaction marker that was appended. The response to `replyTo` is sent once the
   * marker is committed and the state machine's `committedMarker` has run.
   */
  markerAppended(marker: Marker, replyTo: ReplyTo<void>, endOffset: number, at: Instant): void {
    assert(endOffset > this.#appendedOffset, 'appending a marker must advance the log end offset')
    this.#appendedOffset = endOffset
    this.#machine.replayMarker?.(marker)
    const deadlineMs = at.nowMs + this.#options.commitTimeoutMs
    const answers = [answer(replyTo, undefined)]
    this.#pending.push({ endOffset, records: [], marker, answers, deadlineMs })
  }

  /**
   * Handles a failed append, which changes no state. If a request caused the operation, the request
   * fails with `error`; if a timer did, the operation is retried later.
   */
  appendFailed(
    operation: Operation,
    error: ErrorName,
    timer: DueTimer<Operation> | undefined,
    at: Instant,
  ): void {
    if (operation.replyTo !== undefined) this.#answers.push(refusal(operation.replyTo, error))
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
      const { records, producer, marker } = pending
      for (const record of records) this.#applyNow(this.#machine.committed(record, at, producer))
      if (marker !== undefined) this.#applyNow(this.#machine.committedMarker?.(marker, at))
      this.#release(pending)
      count += 1
    }
    if (count > 0) this.#pending = this.#pending.slice(count)
  }

  /**
   * Sets a timer that runs `operation` as soon as possible. The operation is retried until its
   * records are appended successfully.
   */
  schedule(key: string, operation: Operation, nowMs: number): void {
    this.#timers.set(key, nowMs, operation)
  }

  /**
   * The earliest time at which a timer is due or a waiting response times out, or undefined if
   * there are no timers and no waiting responses.
   */
  nextDeadlineMs(): number | undefined {
    const timer = this.#timers.nextDeadlineMs()
    const parked = this.#pending.find(({ answers }) => answers.length > 0)?.deadlineMs
    if (timer === undefined || parked === undefined) return timer ?? parked
    return Math.min(timer, parked)
  }

  /**
   * Handles the deadlines that have passed. Requests that have waited `commitTimeoutMs` for
   * replication fail with REQUEST_TIMED_OUT. If a timer is due, it is returned for the caller to
   * run.
   */
  takeDue(nowMs: number): DueTimer<Operation> | undefined {
    for (const pending of this.#pending) {
      if (pending.deadlineMs > nowMs) break
      for (const { replyTo } of pending.answers) {
        this.#answers.push(refusal(replyTo, 'REQUEST_TIMED_OUT'))
      }
      pending.answers = []
    }
    return this.#timers.takeDue(nowMs)
  }

  /** Removes and returns the responses that are ready to send, in order. */
  takeAnswers(): readonly Answer[] {
    if (this.#answers.length === 0) return none
    const answers = this.#answers
    this.#answers = []
    return answers
  }

  /** Removes and returns the outgoing requests that are ready to send, in order. */
  takeRequests(): readonly Request[] {
    if (this.#requests.length === 0) return none
    const requests = this.#requests
    this.#requests = []
    return requests
  }

  /** Immediately applies an `Outcome` that has no records to append. */
  #applyNow(outcome: Outcome<Operation, Entry, Change, Request> | undefined): void {
    if (outcome === undefined) return
    assert(
      outcome.records.length === 0,
      'only decide() may return records to append, but another state machine method returned some',
    )
    this.#applyChangesAndTimers(outcome)
    this.#release(outcome)
  }

  #release({ answers, requests }: Pick<Pending<Entry, Request>, 'answers' | 'requests'>): void {
    for (const answer of answers) this.#answers.push(answer)
    // Replaying the log during loading can produce requests that an earlier coordinator has already
    // sent. Drop those requests. After loading, `Machine.loaded` resends any request that did not
    // finish.
    if (requests === undefined || !this.#isLoaded) return
    for (const request of requests) this.#requests.push(request)
  }

  /** Applies the in-memory changes and the timer changes of an `Outcome`. */
  #applyChangesAndTimers({ changes, timers }: Outcome<Operation, Entry, Change, Request>): void {
    for (const change of changes) this.#machine.apply(change)
    for (const { key, deadlineMs, operation } of timers) {
      if (deadlineMs === undefined || operation === undefined) this.#timers.cancel(key)
      else this.#timers.set(key, deadlineMs, operation)
    }
  }
}

const none: readonly never[] = []
