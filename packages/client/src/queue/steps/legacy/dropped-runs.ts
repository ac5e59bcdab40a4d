// The runs that were dropped while they may hold a slot of a limiter: by a suspension, by a closing
// worker, or with a wait that the handler has left behind. Their open calls must not settle,
// because that would run `catch` blocks, but a limiter frees a slot in no other way. So they are
// rejected after all once jobs are stuck at a place that such a run has passed (invariant STEP-7).
// Nothing that follows is stored, so a handler whose I/O is in steps cannot tell. Job threads
// import this file.

import type { Clock, Timer } from '@klamm/base/env'
import { warnOnce } from '../../../warn-once.ts'
import { warnOfGuess } from './guess-warning.ts'
import { type CallPath, callPath } from './handler-chain.ts'
import { type HandlerCode, hashOfSource } from './handler-code.ts'
import type { Answer } from './undone-steps.ts'

const checkMs = 1_000
/** How long jobs must be stuck where the dropped run has awaited nothing. */
const stuckMs = { released: 1_000, other: 5_000 }
/** The same where it had an ordinary await, beyond twice the time of that. */
const slowMs = 60_000
/** Only the latest runs of a thread are kept in memory. A limiter has fewer slots. */
const maxRuns = 256
/**
 * The same for the runs of one kind of job whose jobs have ended. Nothing shows whether a limiter
 * was the job's own, and a shared one must get enough slots back for later jobs.
 */
const maxEndedRuns = 16
/** The call depth in any limiter: the handler, the limiter and its callback. */
const wrappedDepth = 3
const [maxKnown, maxNameLength] = [1_000, 1_024]

export interface WatchedRun {
  /** How long it has been without a running step or an end. */
  idleMs(): number
  /** The name of the step whose end it has got last. */
  place(): string | undefined
  /** Whether its worker is closing. */
  isStopping(): boolean
  /** Rejects its open calls of `step.run`, and these waits. */
  unwind(waits: readonly Answer[]): void
}

export type CallKind = 'run' | 'wait'

/** What the runs of one handler have shown about its limiters. */
interface Known {
  /** A step has begun because a step of another job had settled. */
  sharesLock: boolean
  /** By job name, the kinds of call that have held a slot. They are now rejected at once. */
  readonly holders: Set<string>
  /** By job name and step name. A stack trace for every step would cost too much. */
  readonly paths: Map<string, CallPath>
}

interface Thread {
  readonly live: Set<DroppedRuns>
  dropped: DroppedRuns[]
  /** The runs whose calls were rejected in this turn of the event loop. */
  readonly freed: Set<DroppedRuns>
}

const threads = new WeakMap<Clock, Thread>()
const knownOf = new WeakMap<object, Known>()

/** What one run contributes. */
export class DroppedRuns {
  /** Its calls were rejected, so what the handler does now is no reason to wake the job. */
  isFreed = false
  readonly #clock: Clock
  readonly #code: HandlerCode
  readonly #run: WatchedRun
  readonly #thread: Thread
  readonly #known: Known
  /** The longest ordinary await at each place from which it has begun a step. */
  readonly #passed = new Map<string, number>()
  /** The unsettled calls that may be inside a limiter. */
  readonly #open = new Map<Answer, CallKind>()
  /** The kinds of those that were left open when the run was dropped. */
  #kinds: readonly CallKind[] = []
  /** It has called a well-known limiter, or has run steps in parallel as those in a limiter do. */
  #mayBeLimited = false
  #isReleased = false
  #hasJobEnded = false
  #timer: Timer | undefined

  constructor(clock: Clock, code: HandlerCode, run: WatchedRun) {
    this.#clock = clock
    this.#code = code
    this.#run = run
    this.#thread = threads.get(clock) ?? { live: new Set(), dropped: [], freed: new Set() }
    this.#known = knownOf.get(code.handler) ?? {
      sharesLock: false,
      holders: new Set(),
      paths: new Map(),
    }
    threads.set(clock, this.#thread)
    knownOf.set(code.handler, this.#known)
    this.#thread.live.add(this)
    this.#watch()
  }

  /**
   * The handler begins a step after an ordinary await of `awaitedMs`, or after none. `overlaps`
   * tells whether another of its steps is running.
   */
  begun(awaitedMs: number, overlaps: boolean): void {
    const place = this.#place
    this.#passed.set(place, Math.max(awaitedMs, this.#passed.get(place) ?? 0))
    this.#mayBeLimited ||= overlaps
  }

  /** The handler begins a step because a step of another run has settled. */
  handedOver(): void {
    this.#known.sharesLock = true
    for (const run of this.#thread.freed) {
      if (!run.#isLike(this)) continue
      if (run.#kinds.includes('wait')) warnOfLostSlot(run.#code.jobName)
      const { holders } = run.#known
      if (holders.size < maxKnown) for (const kind of run.#kinds) holders.add(run.#keyOf(kind))
    }
  }

  /** Call within the handler's call of a step. `kind` is set if a dropped run may leave it open. */
  called(name: string, answer: Answer, kind: CallKind | undefined): void {
    const { paths, sharesLock } = this.#known
    // Such a name is refused later, and must not be kept.
    if (typeof name !== 'string' || name.length > maxNameLength) return
    const key = this.#keyOf(name)
    const path = (kind === undefined ? paths.get(key) : undefined) ?? callPath()
    // After an await in the callback, the trace ends before the limiter.
    const before = Number.isFinite(path.depth) ? undefined : paths.get(this.#place)
    const hasLimiter = path.hasLimiter || before?.hasLimiter === true
    if (paths.size >= maxKnown) paths.clear()
    paths.set(key, path)
    // Handlers expect an error from any `step.run`, but not from a wait, so that needs proof.
    const isSuspect = kind === 'run' && (sharesLock || path.depth >= wrappedDepth)
    if (kind === undefined || !(hasLimiter || isSuspect)) return
    this.#mayBeLimited ||= hasLimiter
    const settled = (): void => void this.#open.delete(answer)
    this.#open.set(answer, kind)
    answer.promise.then(settled, settled)
  }

  /** The run is over. If it has `ended`, its calls of `step.run` settle in any case. */
  close(how: 'ended' | 'suspended' | 'released' | 'undone'): void {
    if (!this.#thread.live.delete(this)) return
    this.#timer?.cancel()
    this.#isReleased = how === 'released' || how === 'undone'
    const hasRuns = how !== 'ended' && (this.#mayBeLimited || this.#known.sharesLock)
    this.#kinds = [...new Set(this.#open.values())].filter(kind => kind === 'wait' || hasRuns)
    if (this.#kinds.some(kind => this.#known.holders.has(this.#keyOf(kind)))) this.#free()
    // Code that takes a lock and returns it in a `finally` shows no sign of it.
    else if (this.#kinds.length > 0 || this.#isReleased) this.#keep()
    if (how === 'ended' || how === 'undone') this.#forgetEnded()
  }

  /** A branch of a run that has undone its job has come to a step that stays open. */
  keepUndone(): void {
    if (this.#thread.live.has(this) || this.#thread.dropped.includes(this)) return
    this.#isReleased = true
    this.#keep()
    this.#forgetEnded()
  }

  #forgetEnded(): void {
    const thread = this.#thread
    const own = thread.dropped.filter(run => run.#code.jobId === this.#code.jobId)
    if (own.length === 0) return
    for (const run of own) run.#hasJobEnded ||= run.#isLike(this)
    const ended = thread.dropped.filter(run => run.#hasJobEnded && run.#isLike(this))
    const forgotten = new Set(ended.slice(0, -maxEndedRuns))
    thread.dropped = thread.dropped.filter(run => !forgotten.has(run))
  }

  get #place(): string {
    return this.#keyOf(this.#run.place())
  }

  /** Steps whose names differ in an index or a numeric id come from the same line of code. */
  #keyOf(name: string | undefined): string {
    return `${this.#code.jobName} ${name?.replace(/\d+/g, '0')}`
  }

  #keep(): void {
    const { dropped } = this.#thread
    if (dropped.push(this) <= maxRuns) return
    // One kind of job must not push out all others.
    const oldest = dropped.findIndex(run => run.#isLike(this))
    dropped.splice(dropped[oldest] === this ? 0 : oldest, 1)
  }

  #watch(): void {
    this.#timer = this.#clock.setTimer(checkMs, () => {
      this.#watch()
      const thread = this.#thread
      const idleMs = this.#run.idleMs()
      const due = new Set(thread.dropped.filter(run => idleMs >= run.#stuckMsFor(this)))
      if (due.size === 0) return
      // The slots may simply be in use.
      const isWorking = (run: DroppedRuns): boolean =>
        run.#passed.size > 0 && run.#run.idleMs() < checkMs && run.#isLike(this)
      if ([...thread.live].some(isWorking)) return
      thread.dropped = thread.dropped.filter(run => !due.has(run))
      warnOfGuess(`a job named ${this.#code.jobName} waits for a lock that a dropped run holds`)
      for (const run of due) run.#free()
    })
  }

  /** How long `stuck` must have been idle before this dropped run is taken to be the cause. */
  #stuckMsFor(stuck: DroppedRuns): number {
    const never = Number.POSITIVE_INFINITY
    if (this.#kinds.length === 0 && stuck.#run.isStopping()) return never
    const awaitedMs = this.#isLike(stuck) ? this.#passed.get(stuck.#place) : undefined
    if (awaitedMs === 0) return this.#isReleased ? stuckMs.released : stuckMs.other
    if (awaitedMs !== undefined) return slowMs + 2 * awaitedMs
    // Other jobs may share the limiter too.
    if (this.#kinds.includes('wait')) return never
    if (this.#isReleased) return this.#kinds.length > 0 ? stuckMs.other : slowMs
    return this.#code.handler === stuck.#code.handler ? slowMs : never
  }

  /** The next worker of this process may have another function with the same code. */
  #isLike(other: DroppedRuns): boolean {
    const code = other.#code
    return (
      code.jobName === this.#code.jobName &&
      hashOfSource(code.handler) === hashOfSource(this.#code.handler)
    )
  }

  #free(): void {
    const { freed } = this.#thread
    if (freed.size === 0) this.#clock.setTimer(0, () => freed.clear())
    freed.add(this)
    this.isFreed = true
    this.#run.unwind([...this.#open].flatMap(([answer, kind]) => (kind === 'wait' ? answer : [])))
  }
}

function warnOfLostSlot(jobName: string): void {
  warnOnce(
    'KLAMM_STEP_LIMITER',
    `a job named ${jobName} was suspended while it held a slot of a limiter that other jobs need, ` +
      'so its waits now reject with ERR_ABORTED at each suspension, and it goes on in a replay; ' +
      'call step.withLimit(limit, work) in place of limit(work)',
  )
}
