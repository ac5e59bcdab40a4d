// Hands the ends of steps to a handler one per turn of the event loop, in a replay as in the first
// run, and decides when the handler only waits, so that its job can be suspended. Job threads
// import this file, so it imports almost nothing from the client.

import type { Timer } from '@klamm/base/env'
import type { JobStep } from '@klamm/protocol/jobs'
import { noteSettled } from './ended-runs.ts'
import type { HandlerCode } from './handler-code.ts'
import { resultOf } from './invocations.ts'
import { warnOfLostProperties } from './lost-properties.ts'
import { MissingSteps } from './missing-steps.ts'
import type { Call } from './run-calls.ts'
import { RunDeadline, timeoutMarginMs } from './run-deadline.ts'
import type { RunParts } from './run-parts.ts'
import type { StepAttempts } from './step-attempts.ts'
import { restoreThrown } from './step-errors.ts'
import { runningStep } from './step-function.ts'

/** How long a handler stays in memory if a wait that is open may have lost a race. */
export const lingerMs = 50
/** Roughly what a replay takes for each step. A shorter sleep than the replay stays in memory. */
const replayMsPerStep = 0.1

/** What the turns lead to. */
export interface TurnEvents {
  /** Nothing is left but waits. */
  suspend(): void
  /** The worker is closing, and nothing is left but steps that have not started. */
  release(): void
  /** Nothing runs, and an end is held back until the handler begins this step. */
  blocked(missing: JobStep): void
}

export class StepTurns {
  readonly missing: MissingSteps
  readonly deadline: RunDeadline
  /** When the handler last got an end, or started, and the name of that step. */
  handedAtMs: number
  handed: string | undefined
  /** From an end until the next turn. */
  isReacting = false
  /** The name of the last step that was missing for too long. */
  skipped = ''
  readonly #run: RunParts
  readonly #attempts: StepAttempts
  readonly #events: TurnEvents
  /** Whether the handler has begun a step after a pause, which its patience was for. */
  #hasGoneOn = false
  /** Since when the handler has been silent although a step is missing. */
  #missedAtMs: number | undefined
  #isHanding = false
  #turn: Timer | undefined
  #pause: Timer | undefined
  /** A failure that was not restored exactly, and the new steps that are held back meanwhile. */
  #doubt: { readonly name: string; readonly starts: (() => void)[] } | undefined

  constructor(
    run: RunParts,
    attempts: StepAttempts,
    startedAtMs: number,
    code: HandlerCode,
    events: TurnEvents,
  ) {
    const { host, clock, history } = run
    this.#run = run
    this.#attempts = attempts
    this.#events = events
    this.handedAtMs = startedAtMs
    const timeoutAtMs = startedAtMs + (history.timeoutMs ?? Number.POSITIVE_INFINITY)
    this.deadline = new RunDeadline(host, clock, timeoutAtMs)
    this.missing = new MissingSteps(history.patienceMs, () => this.deadline.endMs, code)
  }

  /** The time since the handler last got an end, or started. */
  get silentMs(): number {
    return this.#run.clock.monotonicMs() - this.handedAtMs
  }

  /** While a replay may be on another path than the first run: where its new steps wait. */
  get heldStarts(): (() => void)[] | undefined {
    return this.#doubt?.starts
  }

  /** The handler begins a step. */
  begun(): void {
    if (this.#pause !== undefined) this.#hasGoneOn = true
    this.#endPause()
    this.next()
  }

  /** The handler reports progress or a log line. */
  reported(): void {
    if (this.isReacting) this.missing.heard(0, 0)
  }

  /** The handler has returned or thrown. */
  finished(): void {
    if (this.#doubt !== undefined && this.#run.replay.missing !== undefined) this.#halt()
  }

  /** A step has ended, in this run or before. */
  ended(step: JobStep): void {
    const { replay, calls, failures } = this.#run
    const call = calls.byName.get(step.name)
    if (call === undefined) replay.endedEarly(step)
    if (call === undefined || call.end !== undefined) return
    call.end = step
    calls.waiting.delete(call)
    failures.ended(step)
    if (step.error === undefined && call.work) this.#run.namesakes.stored(call.request.namesakes)
    replay.ended(step, call)
    if (calls.state === 'draining') this.#handInner()
    else this.next()
  }

  next(): void {
    // A turn that is set while an end is handed over might come before the handler has reacted.
    if (this.#run.calls.state !== 'running' || this.#isHanding) return
    this.#turn ??= this.#run.clock.setTimer(0, () => {
      this.#turn = undefined
      this.#onTurn()
    })
  }

  /** Serves only the steps inside running ones, until those have ended or `maxMs` have passed. */
  drain(maxMs: number): Promise<unknown> {
    const { host, clock, calls } = this.#run
    calls.state = 'draining'
    this.#turn?.cancel()
    this.#endPause()
    for (const [call, timer] of calls.waiting) if (!calls.serves(call)) timer?.cancel()
    if ([...calls.waiting.keys()].some(({ outer, work }) => outer && !work)) host.watch()
    this.#handInner()
    calls.settleUnserved()
    return new Promise(resolve => {
      this.#pause = clock.setTimer(this.deadline.within(maxMs), () => resolve(0))
      void Promise.allSettled(calls.busy).then(resolve)
    })
  }

  close(): void {
    this.#turn?.cancel()
    this.#pause?.cancel()
  }

  /** The handler has done all that it can do at once with the ends that it has got. */
  #onTurn(): void {
    const { host, replay, calls, places, undo } = this.#run
    if (undo?.isReplayed) return
    this.isReacting = false
    places.leave()
    if (this.#doubt !== undefined && replay.missing?.after !== replay.position) {
      const { starts } = this.#doubt
      this.#doubt = undefined
      for (const start of starts) start()
    }
    const next = replay.take()
    if (next !== undefined) return void this.#hand(...next)
    const isAnswerDue = calls.waiting.size > 0 || replay.hasReady || !!this.#doubt?.starts.length
    if (calls.aborted !== undefined) {
      const isStuck = isAnswerDue || calls.refusals.isExhausted
      if (isStuck && calls.busy.size === 0) this.#events.suspend()
    } else if (this.#attempts.hasParked) {
      if (calls.busy.size === 0) this.#events.release()
    } else if (replay.missing !== undefined && isAnswerDue) this.#awaitMissing(replay.missing)
    else if (calls.busy.size > 0) this.#endPause()
    else if (isAnswerDue) this.#onIdle()
    if (this.#attempts.isWatchDue && calls.state === 'running') {
      this.#attempts.isWatchDue = false
      host.watch()
    }
  }

  async #hand(step: JobStep, call: Call): Promise<void> {
    this.#endPause()
    this.#turn?.cancel()
    this.#turn = undefined
    this.#isHanding = this.isReacting = true
    this.handed = step.name
    await this.#answer(step, call)
    this.handedAtMs = this.#run.clock.monotonicMs()
    this.#isHanding = false
    this.next()
  }

  #handInner(): void {
    for (const [step, call] of this.#run.replay.takeAll()) {
      if (this.#run.calls.serves(call)) void this.#answer(step, call)
    }
  }

  async #answer(step: JobStep, call: Call): Promise<void> {
    const { host, replay, calls, failures, places } = this.#run
    const { request } = call
    try {
      if (step.failedAt !== undefined) throw this.#thrownBy(step, call)
      const queue = request.kind === 'invoke' ? request.queue : undefined
      const value = await resultOf(request, host.read(step.name, queue))
      if (!calls.serves(call)) return
      call.isAnswered = true
      call.task = call.result = undefined
      noteSettled()
      places.resumed()
      const namesEvent = 'events' in request && value !== undefined
      call.resolve(namesEvent ? { event: step.event ?? step.name, value } : value)
    } catch (error) {
      places.resumed()
      failures.thrown(error, step)
      if (step.failedAt !== undefined && step.order !== undefined) {
        const { owner, namesakes } = this.#run
        namesakes.watch(error, step.order, () => runningStep(owner)?.name === call.outer?.name)
      }
      // The handler may try the step again, but a child's end stays what it is.
      if (step.failedAt === undefined) replay.putBack(step)
      calls.refuse(call, error)
    }
  }

  #thrownBy({ name, thrown = '{}' }: JobStep, { failure }: Call): unknown {
    if (failure !== undefined) return failure.thrown
    const restored = restoreThrown(thrown, this.#run.failures.classes)
    if (restored.lost !== undefined) warnOfLostProperties(name, restored.lost)
    if (!restored.isExact) this.#doubt = { name, starts: this.#doubt?.starts ?? [] }
    return restored.thrown
  }

  /** The handler may be busy with an ordinary await, or its code may have changed. */
  #awaitMissing(missing: JobStep): void {
    const { clock, replay, calls } = this.#run
    const { name, gapMs = 0 } = missing
    const nowMs = clock.monotonicMs()
    const sinceMs = this.#missedAtMs ?? nowMs
    this.#endPause()
    const dueMs = this.#doubt
      ? this.missing.dueAtMs(sinceMs, gapMs, this.#doubt.starts.length === 0)
      : this.missing.skipAtMs(missing, sinceMs, replay)
    this.#missedAtMs = sinceMs
    if (dueMs > nowMs && dueMs > this.missing.dueAtMs(sinceMs, gapMs, true)) {
      this.deadline.stop(nowMs, dueMs - nowMs)
    }
    if (dueMs > nowMs) this.#pauseFor(Math.ceil(dueMs - nowMs), () => this.next())
    else if (this.#doubt !== undefined) {
      this.#halt()
      this.next()
    } else if (replay.hasReady) {
      this.skipped = name
      this.#missedAtMs = undefined
      this.missing.skipped(name, sinceMs, nowMs)
      replay.skipMissing()
      this.next()
    } else if (calls.busy.size === 0) this.#onIdle()
    if (replay.hasReady && calls.busy.size === 0) this.#events.blocked(missing)
  }

  #halt(): void {
    const [failed, missing] = [this.#doubt?.name, this.#run.replay.missing?.name]
    this.#doubt = undefined
    this.#run.host.halt(
      `after the stored error of the step ${failed}, the handler did not begin the step ${missing} ` +
        'as it did at first; test the name, code or message of such an error, because its class ' +
        'and its properties that are objects are not stored',
    )
  }

  /** Nothing is left but waits. They do not prove that the handler is awaiting one of them. */
  #onIdle(): void {
    const { position } = this.#run.replay
    const waits = [...this.#run.calls.waiting.keys()].map(({ request }) => request)
    const { patienceMs } = this.#run.history
    const isOvertaken = waits.some(({ after }) => after !== position)
    const isShort = waits.some(each => 'ms' in each && each.ms < position * replayMsPerStep)
    const ms = Math.max(
      patienceMs && patienceMs - this.silentMs,
      isShort ? lingerMs + position * replayMsPerStep : isOvertaken ? lingerMs : 0,
    )
    // A handler that needs longer than its timeout must get to time out.
    const neededUntilMs = this.handedAtMs + (patienceMs - lingerMs) / 2
    const mayTimeOut =
      patienceMs > 0 && !this.#hasGoneOn && neededUntilMs > this.deadline.endMs - timeoutMarginMs
    const pauseMs = mayTimeOut ? ms : this.deadline.within(ms)
    if (pauseMs === 0) this.#events.suspend()
    else this.#pauseFor(pauseMs, () => this.#events.suspend())
  }

  /** The pause ends early if the handler begins a step or gets an end. */
  #pauseFor(ms: number, then: () => void): void {
    this.#pause ??= this.#run.clock.setTimer(ms, () => {
      this.#pause = undefined
      // An end or a running function may have come since the last turn.
      if (this.#turn === undefined && !this.#isHanding) then()
    })
  }

  #endPause(): void {
    this.#pause?.cancel()
    this.#pause = undefined
    this.#missedAtMs = undefined
    this.deadline.resume()
  }
}
