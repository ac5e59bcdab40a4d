// Sends records on a fixed schedule and measures each record's latency from its intended send time,
// so that a stall increases the latency of every record that it delays (this avoids coordinated
// omission). Overdue records are represented only as a range of sequence numbers, so a slow cluster
// does not increase memory use.

import { type Clock, NextTurn, type Timer } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import type { Meter } from './meter.ts'
import type { JobStage, LoadSettings } from './settings.ts'

export interface Sink {
  /**
   * If true, a record is complete only when `markComplete` is called for it. If false, a record is
   * complete when `send` resolves.
   */
  readonly isEndToEnd: boolean
  /**
   * If true, two more latencies are measured: until `send` resolves, and until `markFinished` is
   * called for a complete record.
   */
  readonly hasJobStages?: boolean
  /** Sends `count` records with consecutive sequence numbers, starting at `first`. */
  send(first: number, count: number): Promise<unknown>
}

interface Pending {
  readonly count: number
  readonly sentMs: number
}

type PacerSettings = Pick<LoadSettings, 'rate' | 'maxInFlight' | 'recordBytes'>

/**
 * A record may be sent up to this many ms ahead of schedule. Timers have a resolution of 1 ms, so
 * waiting for the exact time would add the timer's delay to every latency. The latency of an early
 * record is measured from its actual send time.
 */
const earlyMs = 1
/** Limits for one `send` call. Larger calls would not reduce the time per record any further. */
const maxSend = { records: 1_000, bytes: 256 * 1_024 }
/**
 * The maximum number of latencies to compute at once. If there are more records than this,
 * consecutive records are grouped and share one latency. The limit matters at the end of a run,
 * when a huge number of overdue records may each need a latency.
 */
const maxGroups = 10_000

const jobStages: readonly JobStage[] = ['add', 'completion']

export class Pacer {
  readonly #clock: Clock
  readonly #settings: PacerSettings
  readonly #meter: Meter
  readonly #sink: Sink
  readonly #nextTurn: NextTurn
  /**
   * The unfinished `send` calls. Each call is stored under the sequence number of its first record.
   * When latency is measured end to end, the map has one entry per record instead of one per call.
   */
  readonly #pending = new Map<number, Pending>()
  /** For job stages: the unresolved `send` calls, and the started but unfinished jobs. */
  readonly #awaited = { add: new Map<number, Pending>(), completion: new Map<number, Pending>() }
  #inFlight = 0
  #next = 0
  #startMs = 0
  #isRunning = false
  #timer: Timer | undefined

  constructor(clock: Clock, settings: PacerSettings, meter: Meter, sink: Sink) {
    this.#clock = clock
    this.#settings = settings
    this.#meter = meter
    this.#sink = sink
    this.#nextTurn = new NextTurn(clock, () => this.#sendDue())
  }

  /** Whether every latency of the records sent so far has been measured. */
  get isIdle(): boolean {
    return this.#inFlight + this.#awaited.add.size + this.#awaited.completion.size === 0
  }

  start(): void {
    this.#startMs = this.#clock.monotonicMs()
    this.#isRunning = true
    this.#sendDue()
  }

  /** Stops sending. For each overdue record, the time it has waited is recorded as its latency. */
  stop(): void {
    const nowMs = this.#clock.monotonicMs()
    this.#sendDue()
    this.#isRunning = false
    this.#timer?.cancel()
    if (this.#settings.rate === undefined) return
    const count = Math.max(0, this.#countDueBy(nowMs) - this.#next)
    this.#meter.unsent(count)
    const unsent = { count, sentMs: nowMs }
    this.#recordLatencies(this.#next, unsent)
    if (!this.#sink.hasJobStages) return
    for (const stage of jobStages) this.#recordLatencies(this.#next, unsent, stage)
  }

  /**
   * Stops waiting for the records in flight. The time that each has waited so far is recorded as
   * its latency.
   */
  abandon(message: string | undefined): void {
    if (message !== undefined && this.#inFlight > 0) {
      this.#meter.failed(new KafkaError('ERR_DELIVERY_TIMEOUT', message), this.#inFlight)
    }
    for (const [first, pending] of this.#pending) {
      this.#remove(first)
      this.#recordLatencies(first, pending)
      if (this.#sink.hasJobStages) this.#awaited.completion.set(first, pending)
    }
    for (const stage of jobStages) {
      for (const first of this.#awaited[stage].keys()) this.#endStage(stage, first)
    }
  }

  /**
   * Marks the entry of `#pending` with this sequence number as complete. Does nothing if it is
   * already complete, as happens when a record is delivered twice.
   */
  markComplete(sequence: number): void {
    const pending = this.#remove(sequence)
    if (pending === undefined) return
    this.#meter.completed(pending.count, pending.count * this.#settings.recordBytes)
    this.#recordLatencies(sequence, pending)
    if (this.#sink.hasJobStages) this.#awaited.completion.set(sequence, pending)
  }

  /** The broker has confirmed that the job with this sequence number is finished. */
  markFinished(sequence: number): void {
    this.#endStage('completion', sequence)
  }

  #endStage(stage: JobStage, first: number): void {
    const pending = this.#awaited[stage].get(first)
    this.#awaited[stage].delete(first)
    if (pending !== undefined) this.#recordLatencies(first, pending, stage)
  }

  #sendDue(): void {
    this.#timer?.cancel()
    if (!this.#isRunning) return
    const { maxInFlight, recordBytes } = this.#settings
    const perSend = Math.min(maxSend.records, Math.ceil(maxSend.bytes / recordBytes))
    const nowMs = this.#clock.monotonicMs()
    const due = this.#countDueBy(nowMs + earlyMs)
    while (this.#next < due && this.#inFlight < maxInFlight) {
      this.#send(Math.min(perSend, due - this.#next, maxInFlight - this.#inFlight))
    }
    // At the in-flight limit no timer is needed: sending resumes when a record completes.
    if (this.#inFlight === maxInFlight) return
    const waitMs = Math.floor(this.#dueMs(this.#next) - this.#clock.monotonicMs())
    this.#timer = this.#clock.setTimer(Math.max(1, waitMs), () => this.#sendDue())
  }

  #send(count: number): void {
    const { isEndToEnd } = this.#sink
    const first = this.#next
    const pending = { count: isEndToEnd ? 1 : count, sentMs: this.#clock.monotonicMs() }
    for (let i = 0; i < count; i += pending.count) this.#pending.set(first + i, pending)
    this.#next += count
    this.#inFlight += count
    if (this.#sink.hasJobStages) this.#awaited.add.set(first, { ...pending, count })
    this.#sink.send(first, count).then(
      () => {
        if (!isEndToEnd) this.markComplete(first)
        this.#endStage('add', first)
      },
      (error: unknown) => {
        this.#awaited.add.delete(first)
        for (let i = 0; i < count; i += pending.count) {
          if (this.#remove(first + i) !== undefined) this.#meter.failed(error, pending.count)
        }
      },
    )
  }

  #remove(first: number): Pending | undefined {
    const pending = this.#pending.get(first)
    if (pending === undefined) return undefined
    if (this.#inFlight === this.#settings.maxInFlight) this.#nextTurn.schedule()
    this.#pending.delete(first)
    this.#inFlight -= pending.count
    return pending
  }

  #recordLatencies(first: number, { count, sentMs }: Pending, stage?: JobStage): void {
    const nowMs = this.#clock.monotonicMs()
    const perGroup = this.#settings.rate === undefined ? count : Math.ceil(count / maxGroups)
    for (let i = 0; i < count; i += perGroup) {
      const fromMs = Math.min(sentMs, this.#dueMs(first + i))
      this.#meter.latency(nowMs - fromMs, Math.min(perGroup, count - i), stage)
    }
  }

  /**
   * The time at which a record is scheduled to be sent. Without a rate there is no schedule, so
   * this returns Infinity and the record's latency is measured from its actual send time.
   */
  #dueMs(sequence: number): number {
    const { rate } = this.#settings
    return rate === undefined ? Number.POSITIVE_INFINITY : this.#startMs + (1_000 * sequence) / rate
  }

  /** The number of records that are due before this time. */
  #countDueBy(ms: number): number {
    const { rate = Number.POSITIVE_INFINITY } = this.#settings
    return Math.ceil(((ms - this.#startMs) * rate) / 1_000)
  }
}
