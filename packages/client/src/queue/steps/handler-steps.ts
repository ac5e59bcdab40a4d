// The `step` object of a handler, for one run from its top. It hands the ends of steps over one per
// turn of the event loop, in a replay as in the first run, and decides when to suspend the job; see
// docs/internals/design/steps.md#replay. Job threads import this file, so it imports almost nothing
// from the client.

import { AsyncResource } from 'node:async_hooks'
import type { Clock, Timer } from '@klamm/base/env'
import type { JobStep } from '@klamm/protocol/jobs'
import { inMs, msOf } from '../common/durations.ts'
import { errorFields, errorText, isUnrecoverable } from '../common/thrown.ts'
import { type WritePlace, WritePlaces } from '../output/write-places.ts'
import type { StepContext, StepOptions, Steps } from '../types/flow-types.ts'
import { DroppedRuns } from './dropped-runs.ts'
import {
  asJson,
  isHandOver,
  neverUnhandled,
  noteSettled,
  Refusals,
  runEndedError,
} from './ended-runs.ts'
import { invocationOf, resultOf } from './invocations.ts'
import { LimiterSlots } from './limiter-slots.ts'
import { type HandlerCode, MissingSteps } from './missing-steps.ts'
import { onObserved } from './observed.ts'
import { type ErrorClasses, partsOf, restoreThrown, storeThrown } from './step-errors.ts'
import {
  callStep,
  isAbandoned,
  type Running,
  runningStep,
  stepError,
  warnOfInnerWait,
} from './step-function.ts'
import type { JobMethods, StepHistory, StepHost, StepRequest } from './step-host.ts'
import { hasEnded, StepReplay } from './step-replay.ts'
import { UndoRun, withoutUndo } from './undo-run.ts'

/** How long a handler stays in memory if a wait that is open may have lost a race. */
const lingerMs = 50
/** Roughly what a replay takes for each step. A shorter sleep than the replay stays in memory. */
const replayMsPerStep = 0.1
/** How long the running steps of a handler that has thrown get to end and be stored. */
const drainMs = 30_000
/** A loop that catches a misuse for ever would never let the event loop turn. */
const maxMisuses = 1_000
/** A wait ends this long before the job's timeout, because a job that waits must not time out. */
const timeoutMarginMs = 20

const methodOf = { run: 'run', sleep: 'sleep', event: 'waitForEvent', invoke: 'invoke' } as const
const classesOfThread: ErrorClasses = new Map()

type Answer = PromiseWithResolvers<unknown>

interface Call extends Answer {
  readonly request: StepRequest
  readonly work: ((context: StepContext) => unknown) | undefined
  /** The function that has made the call, unless that is the handler itself. */
  outer: Running | undefined
  /** The step has failed before, or one whose function has called it. */
  readonly isRetry: boolean
  end?: JobStep
  /** Its latest try, and what its function has returned. Both are dropped with its answer. */
  task?: Promise<void> | undefined
  result?: { readonly value: unknown } | undefined
  isAnswered?: boolean
  /** What it has thrown in this run. */
  failure?: { readonly thrown: unknown }
  /** Resolves once the host has checked its arguments or, after that, has stored its failure. */
  checked?: Promise<unknown>
}

export class HandlerSteps {
  readonly #host: StepHost
  readonly #clock: Clock
  readonly #classes: ErrorClasses
  readonly #history: StepHistory
  readonly #replay: StepReplay<Call>
  readonly #missing: MissingSteps
  readonly #undo: UndoRun | undefined
  readonly #places: WritePlaces
  /** The calls of `step.invoke` whose promises no code has looked at. */
  readonly #unobserved = new Set<Pick<Call, 'end' | 'failure' | 'checked'>>()
  /** By name, unless the call has failed. */
  readonly #calls = new Map<string, Call>()
  /** The waits and back-offs that have not ended, each with the timer of its back-off. */
  readonly #waiting = new Map<Call, Timer | undefined>()
  /** The stored failures of this run, and what the handler has got for them. */
  readonly #failures = new Set<JobStep>()
  readonly #failedNames = new Set<string>()
  readonly #thrown = new Map<unknown, JobStep | 'misuse'>()
  /** The running functions, and the other work that a suspension would cut short. */
  readonly #busy = new Set<Promise<unknown>>()
  readonly #aborts = new Set<AbortController>()
  readonly #refusals = new Refusals()
  #slots: LimiterSlots | undefined
  /** Set once the worker is closing: the calls whose functions are left to the next worker. */
  #parked: [call: Call, attempt: number][] | undefined
  /** The job was suspended or released, which the handler must not see: no promise settles. */
  #isSilent = false
  /** One of its steps has begun because a step of another run has settled. */
  #sharesLock = false
  readonly #dropped: DroppedRuns
  #deadlineMs: number
  /** The job's timeout stands still until then, unless the pause ends earlier. */
  #extendedUntilMs: number | undefined
  /** `draining`: the handler has thrown, and only the steps inside running ones are served. */
  #state: 'running' | 'draining' | 'suspended' | 'closed' = 'running'
  #aborted: { readonly reason: unknown } | undefined
  /** When the handler last got an end, or started. */
  #handedAtMs: number
  /** Whether the handler has begun a step after a pause, which its patience was for. */
  #hasGoneOn = false
  /** Since when the handler has been silent although a step is missing. */
  #missedAtMs: number | undefined
  /** The name of the last step that was missing for too long. */
  #skipped = ''
  #misuses = 0
  #isHanding = false
  /** From an end until the next turn. */
  #isReacting = false
  /** Resolves when this run has been suspended for one that replaces it. */
  #replaced: Promise<void> | undefined
  #isWatchDue = false
  #turn: Timer | undefined
  #pause: Timer | undefined
  /** A failure that was not restored exactly, and the new steps that are held back meanwhile. */
  #doubt: { readonly name: string; readonly starts: (() => void)[] } | undefined

  constructor(
    host: StepHost,
    clock: Clock,
    startedAtMs: number,
    code: HandlerCode,
    classes = classesOfThread,
  ) {
    this.#host = host
    this.#clock = clock
    this.#classes = classes
    this.#history = host.open(step => this.#onEnd(step))
    this.#replay = new StepReplay(this.#history.steps)
    this.#undo = this.#history.undo && new UndoRun(host, clock, this.#history)
    this.#handedAtMs = startedAtMs
    this.#places = new WritePlaces(clock)
    this.#places.resumed()
    this.#deadlineMs = startedAtMs + (this.#history.timeoutMs ?? Number.POSITIVE_INFINITY)
    const endMs = (): number => this.#deadlineMs - timeoutMarginMs
    this.#missing = new MissingSteps(this.#history.patienceMs, endMs, code)
    this.#dropped = new DroppedRuns(clock, code.handler)
    // A shutdown must not run `catch` blocks for a handler that has shown no sign of a limiter.
    const mayWait = (): boolean => this.#parked === undefined || this.#dropped.isConcurrent
    const isIdle = (): boolean => this.#busy.size === 0 && !this.#undo?.isReplayed && mayWait()
    this.#dropped.watch(() => (isIdle() ? clock.monotonicMs() - this.#handedAtMs : 0))
  }

  readonly steps: Steps = {
    run: (name: string, work: Call['work'], options?: StepOptions) =>
      typeof work === 'function'
        ? this.#call({ kind: 'run', name, options }, work)
        : Promise.reject(this.#misuse(new TypeError('step.run needs a name and a function'))),
    sleep: (name, ms) => this.#call({ kind: 'sleep', name, ms }),
    sleepUntil: (name, time) => this.#call({ kind: 'sleep', name, time }),
    waitForEvent: (name, options) => this.#call({ kind: 'event', name, options }),
    invoke: (name, queue, data, options) =>
      this.#call(invocationOf({ kind: 'invoke', name, queue, data, options })),
    withLimit: (limit, work) => {
      if (typeof limit !== 'function' || typeof work !== 'function') {
        const problem = 'step.withLimit needs two functions: a limiter, and the work'
        return Promise.reject(this.#misuse(new TypeError(problem)))
      }
      if (!this.#isHeard()) return this.#refusal(Symbol())
      // No step starts, and an undo may need the limiter.
      if (this.#undo && !this.#undo.running) return new Promise(resolve => resolve(work()))
      this.#slots ??= new LimiterSlots(() => void this.#isRunning())
      return this.#slots.run(limit, work)
    },
  }

  /** These methods of the job, each of which keeps it from being suspended until it has settled. */
  tracking({ updateProgress, log, dependencies, write }: JobMethods): JobMethods {
    const track = (work: Promise<void>): Promise<void> => {
      if (this.#isReacting) this.#missing.heard(0, 0)
      return this.#track(work)
    }
    const undo = this.#undo
    if (undo !== undefined) {
      // The replay has written everything before.
      const inUndo =
        <T>(send: (value: T, place: WritePlace) => Promise<void>) =>
        (value: T) =>
          undo.running === undefined
            ? Promise.resolve()
            : send(value, {
                step: undo.running,
                position: 0,
                isBehind: false,
                isPrompt: false,
              })
      return {
        updateProgress: inUndo(updateProgress),
        log: inUndo(log),
        write: inUndo(write),
        dependencies,
      }
    }
    return {
      updateProgress: progress => track(this.#placed(place => updateProgress(progress, place))),
      log: text => track(this.#placed(place => log(text, place))),
      dependencies: () => (this.#isHeard() ? this.#track(dependencies()) : this.#refusal(Symbol())),
      write: value => this.#write(write, value),
    }
  }

  /** Calls the handler: to run the job, or to undo it. */
  callHandler<T>(handler: () => T, signal: AbortSignal): T | Promise<never> {
    if (this.#undo === undefined) return handler()
    const undone = this.#undo.run(handler, signal)
    return undone.finally(() => this.close()) as Promise<never>
  }

  /** The job is released in place of its next `step.run`, once the running ones are stored. */
  stop(): void {
    this.#parked ??= []
  }

  #release(): void {
    this.#isSilent = !this.#sharesLock
    this.close()
    this.#host.release()
    if (this.#isSilent) this.#dropped.keep('closing', () => this.#unwind())
  }

  #unwind(): void {
    this.#isSilent = false
    this.#settleUnserved()
  }

  /** No step starts from now on. */
  abort(reason: unknown): void {
    this.#aborted ??= { reason }
    if (this.#parked?.length) neverUnhandled(reason)
    for (const [call] of this.#parked?.splice(0) ?? []) this.#refuse(call, reason)
    for (const controller of this.#aborts) controller.abort(reason)
    for (const call of this.#waiting.keys()) this.#endIfInner(call)
    this.#nextTurn()
  }

  /**
   * Call when the handler has returned, and await it before the result ends the attempt. Rejects
   * with the refusal of a `step.invoke` that the handler has ignored.
   */
  async returned(): Promise<void> {
    if (!this.#isRunning()) return await this.#replaced
    // An undo must not overtake its step.
    if (this.#aborted !== undefined && this.#aborts.size > 0) await this.#drain()
    if (this.#doubt !== undefined && this.#replay.missing !== undefined) this.#halt()
    for (const start of this.#doubt?.starts ?? []) start()
    // The job completes, so no other worker would run them.
    const parked = this.#parked ?? []
    this.#parked = undefined
    for (const [call, attempt] of parked) call.task = this.#try(call, attempt)
    this.close()
    const calls = [...this.#unobserved]
    for (const call of calls) await call.checked
    const refused = calls.filter(({ failure, end }) => failure || end?.failedAt !== undefined)
    if (refused[0] === undefined) return
    const { failure, end } = refused[0]
    const { thrown } = failure ?? restoreThrown(end?.thrown ?? '{}', this.#classes)
    const repeats = refused.flatMap(({ end }) => end?.order ?? [])
    this.#host.judge({ repeats, isFinal: this.#thrown.get(thrown) === 'misuse' })
    throw thrown
  }

  /** Call when the handler has thrown, and await it before the error ends the attempt. */
  async threw(error: unknown): Promise<void> {
    if (!this.#isRunning()) return await this.#replaced
    if (this.#doubt !== undefined && this.#replay.missing !== undefined) this.#halt()
    const { passed } = this.#replay
    if (this.#busy.size > 0) await this.#drain()
    this.close()
    const causes = [...partsOf(error)].flatMap(part => this.#thrown.get(part) ?? [])
    const isLasting = (cause: JobStep | 'misuse'): boolean =>
      cause === 'misuse' || !!cause.isFinal || !!cause.child
    const isFinal = causes.length > 0 && causes.every(isLasting)
    const isRepeated = (step: JobStep): boolean =>
      (step.order ?? 0) > passed || causes.includes(step)
    const repeats = [...this.#failures].filter(isRepeated).flatMap(({ order }) => order ?? [])
    this.#host.judge({ repeats, isFinal })
  }

  /** The attempt is over. */
  close(): void {
    if (this.#state !== 'suspended') this.#state = 'closed'
    this.#undo?.close()
    for (const timer of [this.#turn, this.#pause, ...this.#waiting.values()]) timer?.cancel()
    this.#slots?.close()
    this.#dropped.close()
    if (!this.#isSilent) this.#settleUnserved()
  }

  /** A wait is left alone unless a function awaits it: it may well have lost a race. */
  #settleUnserved(): void {
    for (const call of this.#calls.values()) {
      if (call.isAnswered || this.#serves(call) || !(call.work ?? call.outer?.owner)) continue
      call.isAnswered = true
      const settle = (): unknown => {
        noteSettled()
        if (call.result === undefined || this.#aborted !== undefined) throw this.#endError()
        return this.#history.hasSerializer ? call.result.value : asJson(call.result.value)
      }
      Promise.resolve(call.task)
        .then(settle)
        .then(call.resolve, () => call.reject(this.#endError()))
    }
  }

  #endError(): unknown {
    return this.#aborted === undefined ? runEndedError() : neverUnhandled(this.#aborted.reason)
  }

  /** The answer to a call after the run was aborted or has ended. */
  #refusal(name: unknown): Promise<never> {
    if (isHandOver()) this.#isSilent = false
    if (this.#isSilent || !this.#refusals.allows(name)) return new Promise(() => {})
    const refusal = Promise.reject(this.#endError())
    refusal.catch(noteSettled)
    return refusal
  }

  #placed(send: (place: WritePlace) => Promise<void>): Promise<void> {
    const { position, missing, mayBeBehind } = this.#replay
    const [step, isBehind] = [runningStep(this)?.name, missing !== undefined]
    if (step !== undefined) return send({ step, position, isBehind, isPrompt: false })
    const isConcurrent = this.#waiting.size + this.#places.running.size > 0 || this.#replay.hasReady
    return this.#places.call(turn =>
      send({ position, isBehind, mayBeBehind, isConcurrent, ...turn }),
    )
  }

  #write(write: JobMethods['write'], value: unknown): Promise<void> {
    // Its values would mix with those of the step's next attempt.
    if (isAbandoned(this)) return Promise.resolve()
    if (!this.#isHeard()) return this.#refusal(Symbol())
    const [step, aborted] = [runningStep(this)?.name, this.#aborted]
    if (step !== undefined || aborted === undefined) {
      return this.#track(this.#placed(place => write(value, place)))
    }
    // An aborted handler takes a path that no other run takes, but a running step may be stored.
    this.#nextTurn()
    return this.#refusal(Symbol())
  }

  #drain(): Promise<unknown> {
    this.#state = 'draining'
    this.#turn?.cancel()
    this.#endPause()
    for (const [call, timer] of this.#waiting) if (!this.#serves(call)) timer?.cancel()
    if ([...this.#waiting.keys()].some(({ outer, work }) => outer && !work)) this.#host.watch()
    this.#handInner()
    this.#settleUnserved()
    return new Promise(resolve => {
      this.#pause = this.#clock.setTimer(this.#withinTimeout(drainMs), () => resolve(0))
      void Promise.allSettled(this.#busy).then(resolve)
    })
  }

  #handInner(): void {
    for (const [step, call] of this.#replay.takeAll()) {
      if (this.#serves(call)) void this.#answer(step, call)
    }
  }

  #serves({ outer }: Pick<Call, 'outer'>): boolean {
    return this.#state === 'running' || (this.#state === 'draining' && outer !== undefined)
  }

  #track<T>(work: Promise<T>): Promise<T> {
    const done = (): void => {
      this.#busy.delete(work)
      this.#nextTurn()
    }
    this.#busy.add(work)
    this.#nextTurn()
    work.then(done, done)
    return work
  }

  /** Call whenever the handler is heard from. After a suspension, it was not waiting. */
  #isRunning(): boolean {
    if (this.#state === 'suspended') {
      this.#state = 'closed'
      const elapsedMs = this.#clock.monotonicMs() - this.#handedAtMs
      if (this.#aborted === undefined) this.#host.wake(Math.ceil(2 * elapsedMs + lingerMs))
    } else if (this.#state === 'running' && runningStep(this) === undefined) {
      const nowMs = this.#clock.monotonicMs()
      const patienceMs = this.#missing.heard(nowMs, this.#isReacting ? 0 : nowMs - this.#handedAtMs)
      if (patienceMs !== undefined) this.#replaced = this.#replace(patienceMs)
    }
    return this.#state === 'running'
  }

  /** The handler may have got an end too early, so nothing that it does from now on counts. */
  async #replace(patienceMs: number): Promise<void> {
    const names = [...this.#waiting.keys()].map(({ request }) => request.name)
    await this.#drain()
    this.close()
    await this.#host.rerun(patienceMs)
    this.#host.suspend(names.length > 0 ? names : [this.#skipped])
  }

  /** Whether the current code gets an answer. */
  #isHeard(): boolean {
    return this.#isRunning() || this.#serves({ outer: runningStep(this) })
  }

  #call<T>(given: StepRequest, work?: Call['work']): Promise<T> {
    const answer: Answer = Promise.withResolvers()
    const promise = answer.promise as Promise<T>
    // A replay may reject it before the handler has come to await it.
    promise.catch(() => {})
    this.#missing.begun(given.name)
    if (!this.#isHeard()) return this.#refusal(given.name)
    if (this.#state === 'running') {
      this.#sharesLock ||= !this.#isReacting && this.#slots === undefined && isHandOver()
      const overlaps = this.#busy.size > 0 && runningStep(this) === undefined
      if (work && (this.#sharesLock || overlaps)) this.#dropped.noteConcurrency()
      if (this.#pause !== undefined) this.#hasGoneOn = true
      this.#endPause()
      this.#nextTurn()
    }
    if (this.#aborted !== undefined) return this.#refusal(given.name)
    let call: Pick<Call, 'failure'> | undefined
    try {
      call = this.#begin(given, work, answer)
    } catch (thrown) {
      call = { failure: { thrown } }
      answer.reject(thrown)
    }
    if (given.kind === 'invoke' && call !== undefined) {
      this.#unobserved.add(call)
      onObserved(promise, () => this.#unobserved.delete(call))
    }
    return promise
  }

  #begin(request: StepRequest, work: Call['work'], answer: Answer): Call | undefined {
    const { name, kind } = request
    try {
      if ('ms' in request)
        Object.assign(request, { ms: msOf('the duration of step.sleep', request.ms) })
      if ('options' in request) Object.assign(request, { options: inMs<unknown>(request.options) })
    } catch (error) {
      throw this.#misuse(error)
    }
    const outer = runningStep(this)
    if (outer !== undefined && kind !== 'run') warnOfInnerWait(methodOf[kind], outer.name)
    if (outer !== undefined && kind === 'run' && request.options?.undo !== undefined) {
      const problem = `the step ${name} has an undo, but a replay skips the step ${outer.name} around it`
      throw this.#misuse(stepError(`${problem}; give the undo to the outermost step`))
    }
    const earlier = this.#calls.get(name)
    if (earlier !== undefined) {
      if (earlier.outer === outer || earlier.outer?.name !== outer?.name) {
        throw this.#misuse(stepError(`the step name ${name} is used twice in one job`))
      }
      // The outer step is being tried again.
      earlier.outer = outer
      return void answer.resolve(earlier.promise)
    }
    // A retry of the outer step would be pointless if it got the same failures.
    const stored = this.#replay.begin(name, outer?.isRetry ?? false)
    if (stored !== undefined && stored.kind !== kind) {
      const problem = `was step.${methodOf[stored.kind]} before, and is step.${methodOf[kind]} now`
      this.#replay.putBack(stored)
      throw this.#misuse(stepError(`the step ${name} ${problem}; give it a new name`))
    }
    if (this.#undo?.holds(request, stored, answer.reject)) return undefined
    const turn = outer === undefined ? this.#places.begun() : undefined
    // A replay skips the function of the outer step, so it must not expect the inner one.
    if (outer === undefined && !hasEnded(stored)) {
      const gapMs = Math.floor(this.#clock.monotonicMs() - this.#handedAtMs) || undefined
      Object.assign(request, { after: this.#replay.position, gapMs, turn })
    } else if (outer !== undefined) {
      const {
        after,
        outerAfter = after,
        outer: next,
        around: rest = [],
      } = this.#calls.get(outer.name)?.request ?? {}
      const around = next === undefined ? undefined : [next, ...rest]
      Object.assign(request, { outer: outer.name, outerAfter, around })
    }
    const isRetry = outer?.isRetry || stored !== undefined || this.#failedNames.has(name)
    const { promise, resolve, reject } = answer
    const call: Call = { promise, resolve, reject, request, work, outer, isRetry }
    this.#calls.set(name, call)
    const start = (): void => {
      call.task = this.#track(this.#start(call, stored))
    }
    if (hasEnded(stored)) this.#onEnd(stored)
    else if (!stored && !outer && this.#doubt !== undefined)
      this.#doubt.starts.push(AsyncResource.bind(start))
    else start()
    return call
  }

  async #start(call: Call, stored: JobStep | undefined): Promise<void> {
    const begun = this.#host.begin(withoutUndo(call.request))
    // Both calls are made at once, so that the host has them if the handler returns without a wait.
    const prepared = call.work === undefined ? this.#host.prepare(call.request.name) : undefined
    const preparing = prepared?.then(undefined, (thrown: unknown) => ({ thrown }))
    if (call.request.kind === 'invoke') call.checked = begun.catch(() => {})
    try {
      await begun
    } catch (error) {
      const isMisuse = (error as { code?: string })?.code !== 'ERR_UNSUPPORTED_VERSION'
      call.failure = { thrown: error }
      return this.#refuse(call, isMisuse ? this.#misuse(error) : error)
    }
    const refusal = preparing && (await preparing)
    const attempt = (stored?.attemptsMade ?? 0) + 1
    if (refusal !== undefined) {
      // A handler that has ended cannot catch the failure, so a retry must not get it.
      if (this.#state !== 'running') return
      call.checked = this.#fail(call, refusal.thrown, attempt)
      await call.checked
    } else if (call.work === undefined) {
      if (call.end === undefined) this.#waiting.set(call, undefined)
      this.#isWatchDue = true
      if (this.#aborted !== undefined) this.#endIfInner(call)
      else if (this.#state === 'draining' && call.outer !== undefined) this.#host.watch()
    } else if (stored?.retryInMs) this.#backOff(call, attempt, stored.retryInMs)
    else await this.#try(call, attempt)
  }

  async #try(call: Call, attempt: number): Promise<void> {
    const { request, work } = call
    if (this.#aborted !== undefined) return this.#refuse(call, this.#aborted.reason)
    if (request.kind !== 'run' || work === undefined || this.#state === 'suspended') return
    if (this.#parked && !call.outer && this.#state === 'running')
      return void this.#parked.push([call, attempt])
    const { name, options } = request
    const isRetry = call.isRetry || attempt > 1
    const settings = { owner: this, name, attempt, isRetry, options, clock: this.#clock }
    try {
      if (options?.undo !== undefined) await this.#registerUndo(name)
      await this.#host.trace(name, async () => {
        this.#places.running.set(name, call.outer?.name)
        try {
          call.result = { value: await callStep(work, settings, this.#aborts) }
        } finally {
          this.#places.running.delete(name)
        }
        await this.#save(name, call.result.value)
      })
    } catch (error) {
      await this.#fail(call, error, attempt)
    }
  }

  async #registerUndo(name: string): Promise<void> {
    await this.#host.registerUndo(name)
    if (this.#aborted !== undefined) throw this.#aborted.reason
    if (this.#state === 'closed')
      throw stepError(`the step ${name} has not started before the end of its handler`)
  }

  /** If a value cannot be stored, a retry would only repeat the effects of the step. */
  #save(name: string, value: unknown): Promise<void> {
    return this.#host.save(name, value).catch((error: { code?: string }) => {
      const isLasting = error?.code === 'ERR_SERIALIZATION' || error?.code === 'MESSAGE_TOO_LARGE'
      throw isLasting ? this.#misuse(error) : error
    })
  }

  async #fail(call: Call, thrown: unknown, attempt: number): Promise<void> {
    // The abort may be why it has failed, and another run of the handler will not have that.
    if (this.#aborted !== undefined) return this.#refuse(call, thrown)
    const { request } = call
    const attempts = request.kind === 'run' ? request.options?.attempts : undefined
    const fields = errorFields(thrown)
    const isLasting = isUnrecoverable(fields) || this.#thrown.get(thrown) === 'misuse'
    const isRetried = !isLasting && attempt < (attempts ?? 1)
    call.failure = { thrown }
    try {
      const delayMs = await this.#host.fail(request.name, {
        error: errorText(fields),
        thrown: storeThrown(thrown, this.#classes),
        fields,
        isFinal: isLasting || attempts !== undefined,
        isRetried,
      })
      if (isRetried) this.#backOff(call, attempt + 1, delayMs ?? 0)
    } catch (error) {
      this.#refuse(call, error)
    }
  }

  #backOff(call: Call, attempt: number, delayMs: number): void {
    if (!this.#serves(call)) return
    if (delayMs === 0) {
      call.task = this.#track(this.#try(call, attempt))
      return
    }
    const retry = AsyncResource.bind(() => {
      // A timer has a longest delay.
      this.#waiting.delete(call)
      this.#backOff(call, attempt, Math.max(0, delayMs - (2 ** 31 - 1)))
    })
    this.#waiting.set(call, this.#clock.setTimer(delayMs, retry))
  }

  /** After an abort. A function that awaits this wait would keep the job from being suspended. */
  #endIfInner(call: Call): void {
    if (call.work !== undefined || call.outer?.owner === undefined) return
    this.#waiting.delete(call)
    this.#refuse(call, this.#aborted?.reason)
  }

  /** Rejects a call for which nothing is stored. */
  #refuse(call: Call, error: unknown): void {
    this.#calls.delete(call.request.name)
    if (!this.#serves(call)) return
    noteSettled()
    call.reject(error)
  }

  #misuse(error: unknown): unknown {
    this.#thrown.set(error, 'misuse')
    if (++this.#misuses === maxMisuses) {
      this.#host.halt(`the handler keeps catching this error: ${errorFields(error).message}`)
      this.abort(error)
    }
    return error
  }

  #onEnd(step: JobStep): void {
    const call = this.#calls.get(step.name)
    if (call === undefined) this.#replay.endedEarly(step)
    if (call === undefined || call.end !== undefined) return
    call.end = step
    this.#waiting.delete(call)
    if (step.error !== undefined) this.#failures.add(step)
    if (step.failedAt !== undefined) this.#failedNames.add(step.name)
    this.#replay.ended(step, call)
    if (this.#state === 'draining') this.#handInner()
    else this.#nextTurn()
  }

  #nextTurn(): void {
    // A turn that is set while an end is handed over might come before the handler has reacted.
    if (this.#state !== 'running' || this.#isHanding) return
    this.#turn ??= this.#clock.setTimer(0, () => {
      this.#turn = undefined
      this.#onTurn()
    })
  }

  /** The handler has done all that it can do at once with the ends that it has got. */
  #onTurn(): void {
    if (this.#undo?.isReplayed) return
    const replay = this.#replay
    this.#isReacting = false
    this.#places.leave()
    if (this.#doubt !== undefined && replay.missing?.after !== replay.position) {
      const { starts } = this.#doubt
      this.#doubt = undefined
      for (const start of starts) start()
    }
    const next = replay.take()
    if (next !== undefined) return void this.#hand(...next)
    const isAnswerDue = this.#waiting.size > 0 || replay.hasReady || !!this.#doubt?.starts.length
    if (this.#aborted !== undefined) {
      const isStuck = isAnswerDue || this.#refusals.isExhausted
      if (isStuck && this.#busy.size === 0) this.#suspend()
    } else if (this.#parked?.length) {
      if (this.#busy.size === 0) this.#release()
    } else if (replay.missing !== undefined && isAnswerDue) this.#awaitMissing(replay.missing)
    else if (this.#busy.size > 0) this.#endPause()
    else if (isAnswerDue) this.#onIdle()
    if (this.#isWatchDue && this.#state === 'running') {
      this.#isWatchDue = false
      this.#host.watch()
    }
  }

  async #hand(step: JobStep, call: Call): Promise<void> {
    this.#endPause()
    this.#turn?.cancel()
    this.#turn = undefined
    this.#isHanding = this.#isReacting = true
    await this.#answer(step, call)
    this.#handedAtMs = this.#clock.monotonicMs()
    this.#isHanding = false
    this.#nextTurn()
  }

  async #answer(step: JobStep, call: Call): Promise<void> {
    const { request } = call
    try {
      if (step.failedAt !== undefined) throw this.#thrownBy(step, call)
      const queue = request.kind === 'invoke' ? request.queue : undefined
      const value = await resultOf(request, this.#host.read(step.name, queue))
      if (!this.#serves(call)) return
      call.isAnswered = true
      call.task = call.result = undefined
      noteSettled()
      this.#places.resumed()
      call.resolve(value)
    } catch (error) {
      this.#places.resumed()
      if (step.child !== undefined && step.thrown !== undefined) {
        const value = restoreThrown(step.thrown, this.#classes).thrown
        Object.defineProperty(error, 'cause', { value, writable: true, configurable: true })
      }
      if (step.error !== undefined) this.#thrown.set(error, step)
      // The handler may try the step again, but a child's end stays what it is.
      if (step.failedAt === undefined) this.#replay.putBack(step)
      this.#refuse(call, error)
    }
  }

  #thrownBy({ name, thrown = '{}' }: JobStep, { failure }: Call): unknown {
    if (failure !== undefined) return failure.thrown
    const restored = restoreThrown(thrown, this.#classes)
    if (!restored.isExact) this.#doubt = { name, starts: this.#doubt?.starts ?? [] }
    return restored.thrown
  }

  /** The handler may be busy with an ordinary await, or its code may have changed. */
  #awaitMissing(missing: JobStep): void {
    const { name, gapMs = 0 } = missing
    const nowMs = this.#clock.monotonicMs()
    const sinceMs = this.#missedAtMs ?? nowMs
    this.#endPause()
    const dueMs = this.#doubt
      ? this.#missing.dueAtMs(sinceMs, gapMs, this.#doubt.starts.length === 0)
      : this.#missing.skipAtMs(name, sinceMs, gapMs, this.#replay.mayChangeRace)
    this.#missedAtMs = sinceMs
    if (dueMs > nowMs && dueMs > this.#missing.dueAtMs(sinceMs, gapMs, true)) {
      this.#extendedUntilMs = dueMs
      this.#extendTimeout(dueMs - nowMs)
    }
    if (dueMs > nowMs) this.#pauseFor(Math.ceil(dueMs - nowMs), () => this.#nextTurn())
    else if (this.#doubt !== undefined) {
      this.#halt()
      this.#nextTurn()
    } else if (this.#replay.hasReady) {
      this.#skipped = name
      this.#missedAtMs = undefined
      this.#missing.skipped(name, sinceMs, nowMs)
      this.#replay.skipMissing()
      this.#nextTurn()
    } else if (this.#busy.size === 0) this.#onIdle()
    if (this.#replay.hasReady && this.#busy.size === 0) this.#slots?.skipQueue(missing)
  }

  #halt(): void {
    const [failed, missing] = [this.#doubt?.name, this.#replay.missing?.name]
    this.#doubt = undefined
    this.#host.halt(
      `after the stored error of the step ${failed}, the handler did not begin the step ${missing} ` +
        'as it did at first; test the name, code or message of such an error, because its class ' +
        'and its properties that are objects are not stored',
    )
  }

  /** Nothing is left but waits. They do not prove that the handler is awaiting one of them. */
  #onIdle(): void {
    const { position } = this.#replay
    const waits = [...this.#waiting.keys()].map(({ request }) => request)
    const { patienceMs } = this.#history
    const isOvertaken = waits.some(({ after }) => after !== position)
    const isShort = waits.some(each => 'ms' in each && each.ms < position * replayMsPerStep)
    const busyUntilMs = this.#handedAtMs + patienceMs
    const ms = Math.max(
      patienceMs && busyUntilMs - this.#clock.monotonicMs(),
      isShort ? lingerMs + position * replayMsPerStep : isOvertaken ? lingerMs : 0,
    )
    // A handler that needs longer than its timeout must get to time out.
    const neededUntilMs = this.#handedAtMs + (patienceMs - lingerMs) / 2
    const mayTimeOut =
      patienceMs > 0 && !this.#hasGoneOn && neededUntilMs > this.#deadlineMs - 2 * timeoutMarginMs
    const pauseMs = mayTimeOut ? ms : this.#withinTimeout(ms)
    if (pauseMs === 0) this.#suspend()
    else this.#pauseFor(pauseMs, () => this.#suspend())
  }

  #suspend(): void {
    const names = [...this.#waiting.keys()].map(({ request }) => request.name)
    this.#isSilent = this.#aborted === undefined
    this.close()
    this.#state = 'suspended'
    this.#host.suspend(names)
    const mayHoldLock = !this.#slots && [...this.#waiting.keys()].some(({ work }) => work)
    if (this.#isSilent && mayHoldLock) this.#dropped.keep('backOff', () => this.#unwind())
  }

  /** The pause ends early if the handler begins a step or gets an end. */
  #pauseFor(ms: number, then: () => void): void {
    this.#pause ??= this.#clock.setTimer(ms, () => {
      this.#pause = undefined
      // An end or a running function may have come since the last turn.
      if (this.#turn === undefined && !this.#isHanding) then()
    })
  }

  #endPause(): void {
    this.#pause?.cancel()
    this.#pause = undefined
    this.#missedAtMs = undefined
    if (this.#extendedUntilMs === undefined) return
    this.#extendTimeout(Math.min(0, this.#clock.monotonicMs() - this.#extendedUntilMs))
    this.#extendedUntilMs = undefined
  }

  #extendTimeout(ms: number): void {
    this.#deadlineMs += ms
    this.#host.extendTimeout(ms)
  }

  #withinTimeout(ms: number): number {
    const leftMs = this.#deadlineMs - timeoutMarginMs - this.#clock.monotonicMs()
    return Math.max(0, Math.min(ms, leftMs))
  }
}
