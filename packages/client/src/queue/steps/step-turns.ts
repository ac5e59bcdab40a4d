// Gives the state machine one turn per turn of the event loop, in a replay as in the first run, and
// carries out its effects. It owns the timers that decide how long a run stays in memory. Job
// threads import this file, so it imports almost nothing from the client.

import type { Timer } from '@klamm/base/env'
import type { Effect, Missing } from './core/run-machine.ts'
import { RunDeadline, timeoutMarginMs } from './run-deadline.ts'
import type { Run } from './run-parts.ts'
import type { StepCall } from './step-call.ts'

/** How long a handler stays in memory if a wait that is open may have lost a race. */
const lingerMs = 50
/** Roughly what a replay takes for each step. A shorter sleep than the replay stays in memory. */
const replayMsPerStep = 0.1
/** How long the running steps of a handler that has thrown get to end and be stored. */
const drainMs = 30_000
/** How long a blocked replay keeps its slot, beyond the time that earlier runs have needed. */
const holdAfterMs = 1_000
/** Bounds what the first run's `gapMs` adds to that. A slower handler wakes its job. */
const maxGapMs = 60_000

export class StepTurns {
  readonly deadline: RunDeadline
  readonly #run: Run
  /** When the handler last got an end, or started. */
  #deliveredAtMs: number
  #isDelivering = false
  #isReacting = false
  /** Whether the handler has begun a step after a pause, which `patienceMs` was for. */
  #hasContinued = false
  #blockedAtMs: number | undefined
  /** When the wait for a race's winner ends. New steps do not renew it, or a loop would not end. */
  #winnerDueMs: number | undefined
  /** A wait has begun that the host does not watch yet. */
  #isWatchDue = false
  #turn: Timer | undefined
  #pause: Timer | undefined
  #onDrained: (() => void) | undefined
  #onComplete: (() => void) | undefined
  #onStuck: (() => void) | undefined

  constructor(run: Run, startedAtMs: number) {
    this.#run = run
    this.#deliveredAtMs = startedAtMs
    const timeoutAtMs = startedAtMs + (run.history.timeoutMs ?? Number.POSITIVE_INFINITY)
    this.deadline = new RunDeadline(run.host, run.clock, timeoutAtMs)
  }

  /** The time since the handler last got an end, or started. */
  get gapMs(): number {
    return this.#run.clock.monotonicMs() - this.#deliveredAtMs
  }

  /** How long the next run must stay in memory to get further than this one. */
  get nextPatienceMs(): number {
    return Math.ceil(2 * this.gapMs + lingerMs)
  }

  /** True from an end until the next turn. */
  get isReacting(): boolean {
    return this.#isReacting
  }

  /** The handler begins a step. */
  begun(): void {
    if (this.#pause !== undefined) this.#hasContinued = true
    this.#endPause()
    this.next()
  }

  /** The promise of a step settles. The handler may answer before the delivery is over. */
  settled(): void {
    this.#deliveredAtMs = this.#run.clock.monotonicMs()
  }

  /** The replay has made progress, so the wait for a missing step starts again. */
  unblocked(): void {
    if (this.#blockedAtMs === undefined) return
    this.#endPause()
    this.next()
  }

  watchSoon(): void {
    this.#isWatchDue = true
  }

  /** The job is not suspended until `work` has settled. */
  track<T>(work: Promise<T>): Promise<T> {
    this.#run.machine.workStarted()
    this.next()
    work.then(this.#workEnded, this.#workEnded)
    return work
  }

  /** Call after each input of the machine. */
  next(): void {
    const { machine, clock } = this.#run
    if (machine.phase === 'draining') {
      for (const [step, call] of machine.replay.takeAll()) if (call.isInner) void call.deliver(step)
    }
    if (this.#onStuck !== undefined) {
      for (const call of machine.calls.values())
        if (call.isInner && !call.isSettled && !call.isRunning) call.reject(machine.aborted?.reason)
      if (machine.isStuck) this.#onStuck()
    }
    // A turn that is set while an end is delivered might come before the handler has reacted.
    if (machine.phase !== 'running' || this.#isDelivering) return
    this.#turn ??= clock.setTimer(0, this.#onTurn)
  }

  /** Resolves with the effect `complete`, and never if the run is dropped instead. */
  completion(): Promise<void> {
    this.next()
    return new Promise(resolve => {
      this.#onComplete = resolve
    })
  }

  /** For an aborted run that is being closed. Its handler never settles if it awaits a step. */
  whenStuck(listener: () => void): void {
    this.#onStuck = listener
    this.#run.machine.unwind()
    this.next()
  }

  /** Answers only the steps inside running ones, until those have ended or time is up. */
  drain(): Promise<void> {
    const { host, clock, machine } = this.#run
    machine.drain()
    this.#turn?.cancel()
    this.#endPause()
    for (const call of machine.waiting) if (!call.isInner) call.cancelBackOff()
    if ([...machine.waiting].some(({ isInner, kind }) => isInner && kind !== 'run')) host.watch()
    this.next()
    return new Promise(resolve => {
      this.#pause = clock.setTimer(this.deadline.within(drainMs), resolve)
      this.#onDrained = resolve
      if (!machine.isBusy) resolve()
    })
  }

  close(): void {
    this.#turn?.cancel()
    this.#pause?.cancel()
  }

  /** The replay has been unable to continue without this step since `sinceMs`. */
  #blocked({ name, gapMs = 0 }: Missing, sinceMs: number): void {
    const { clock, machine, history, undo } = this.#run
    const nowMs = clock.monotonicMs()
    const waitMs = holdAfterMs + Math.min(2 * gapMs, maxGapMs) + history.patienceMs
    const { waitForWinnerMs, missing } = machine.replay
    const dueMs = sinceMs + waitMs + (waitForWinnerMs ?? 0)
    const isFixed = waitForWinnerMs !== undefined && missing === undefined
    if (isFixed) this.#winnerDueMs ??= dueMs
    const leftMs = ((isFixed && this.#winnerDueMs) || dueMs) - nowMs
    if (leftMs > 0) {
      this.deadline.stop(nowMs, leftMs)
      this.#pauseFor(Math.ceil(leftMs), () => this.next())
      return
    }
    if (this.#waitsForSlot(name)) return
    const hold = machine.timedOut()
    if (hold === undefined) return
    if (isFixed) this.#winnerDueMs = undefined
    if (hold === 'skipped') this.#run.skipped()
    else if ('uncalled' in hold) this.#run.rerun(hold.end, history.patienceMs, hold)
    else if (undo?.isHopeless) undo.endReplay()
    else this.#run.hold(hold)
  }

  /**
   * For a run that has been blocked for too long. Returns true if work is queued in a limiter:
   * that may begin the step, which therefore does not count as missing.
   */
  #waitsForSlot(missing: string): boolean {
    const { slots, machine } = this.#run
    if (!slots?.hasQueued) return false
    // The end of that work causes a turn.
    if (machine.isBusy) return true
    // Its own slots are not returned before the step begins, so mere waiting could be a deadlock.
    if (!slots.hasSlot) this.unblocked()
    else if (slots.isBehindOthers) this.#run.rerun(missing, this.nextPatienceMs)
    else slots.replayQueued()
    return true
  }

  /** Nothing is left but waits. They do not prove that the handler is awaiting one of them. */
  #suspendSoon(): void {
    const { machine, history } = this.#run
    const [{ position }, { patienceMs }] = [machine.replay, history]
    const replayMs = position * replayMsPerStep
    let ms = Math.max(0, patienceMs && patienceMs - this.gapMs)
    for (const { request } of machine.waiting) {
      if ('ms' in request && request.ms < replayMs) ms = Math.max(ms, lingerMs + replayMs)
      else if (request.after !== position) ms = Math.max(ms, lingerMs)
    }
    // A handler that needs longer than its timeout must get to time out.
    const neededUntilMs = this.#deliveredAtMs + (patienceMs - lingerMs) / 2
    const mayTimeOut =
      patienceMs > 0 && !this.#hasContinued && neededUntilMs > this.deadline.endMs - timeoutMarginMs
    const pauseMs = mayTimeOut || ms === 0 ? ms : this.deadline.within(ms)
    if (pauseMs === 0) this.#run.suspend()
    else this.#pauseFor(pauseMs, () => machine.isBusy || this.#run.suspend())
  }

  readonly #onTurn = (): void => {
    const { host, machine, places, unawaited } = this.#run
    this.#turn = undefined
    this.#isReacting = false
    places.leave()
    unawaited.turnEnded()
    const effect = machine.turn()
    this.#apply(effect)
    if (!this.#isWatchDue || effect.type === 'deliver' || machine.phase !== 'running') return
    this.#isWatchDue = false
    host.watch()
  }

  #apply(effect: Effect<StepCall>): void {
    if (effect.type === 'deliver') this.#deliver(() => effect.call.deliver(effect.step))
    else if (effect.type === 'redeliver') this.#deliver(() => effect.call.redeliver())
    else if (effect.type === 'start') {
      for (const call of effect.calls) call.start()
      this.next()
    } else if (effect.type === 'blocked') {
      const sinceMs = this.#blockedAtMs ?? this.#run.clock.monotonicMs()
      this.#endPause()
      this.#blockedAtMs = sinceMs
      this.#blocked(effect.missing, sinceMs)
    } else if (effect.type === 'busy') this.#endPause()
    else if (effect.type === 'idle') this.#suspendSoon()
    else if (effect.type === 'abandon') this.#run.suspend()
    else if (effect.type === 'rerun') this.#run.rerun(effect.step, this.#run.history.patienceMs)
    else if (effect.type === 'release') this.#run.release()
    else if (effect.type === 'complete') this.#onComplete?.()
  }

  #deliver(deliver: () => unknown): void {
    this.#endPause()
    this.#isDelivering = this.#isReacting = true
    void Promise.resolve(deliver()).then(this.#delivered)
  }

  readonly #delivered = (): void => {
    this.settled()
    this.#isDelivering = false
    this.next()
  }

  readonly #workEnded = (): void => {
    this.#run.machine.workEnded()
    if (!this.#run.machine.isBusy) this.#onDrained?.()
    this.next()
  }

  /** The pause ends early if the handler begins a step or gets an end. */
  #pauseFor(ms: number, then: () => void): void {
    this.#pause ??= this.#run.clock.setTimer(ms, () => {
      this.#pause = undefined
      // An end or a running function may have come since the last turn.
      if (this.#turn === undefined && !this.#isDelivering) then()
    })
  }

  #endPause(): void {
    this.#pause?.cancel()
    this.#pause = this.#blockedAtMs = undefined
    this.deadline.resume()
  }
}
