// The `step` object of a handler, for one run from its top: matches its calls with the stored
// steps, and ends the run. `StepAttempts` carries out new steps, and `StepTurns` hands their ends
// over; see docs/internals/design/steps.md#replay. Job threads import this file, so it imports
// almost nothing from the client.

import { AsyncResource } from 'node:async_hooks'
import type { Clock } from '@klamm/base/env'
import type { JobStep } from '@klamm/protocol/jobs'
import { inMs, msOf } from '../common/durations.ts'
import { errorFields } from '../common/thrown.ts'
import { WritePlaces } from '../output/write-places.ts'
import type { StepOptions, Steps } from '../types/flow-types.ts'
import { type CallKind, DroppedRuns } from './dropped-runs.ts'
import { isHandOver } from './ended-runs.ts'
import { type HandlerCode, hashOfSource } from './handler-code.ts'
import { invocationOf } from './invocations.ts'
import { methodsAmongSteps } from './job-methods.ts'
import { LimiterSlots } from './limiter-slots.ts'
import { Namesakes } from './namesakes.ts'
import { type Answer, type Call, RunCalls } from './run-calls.ts'
import { type Invocation, RunFailures } from './run-failures.ts'
import type { RunParts } from './run-parts.ts'
import { StepAttempts } from './step-attempts.ts'
import type { ErrorClasses } from './step-errors.ts'
import { type Running, runningStep, stepError, warnOfInnerWait } from './step-function.ts'
import type { JobMethods, StepHost, StepRequest } from './step-host.ts'
import { hasEnded, StepReplay } from './step-replay.ts'
import { lingerMs, StepTurns } from './step-turns.ts'
import { UndoRun } from './undo-run.ts'

/** How long the running steps of a handler that has thrown get to end and be stored. */
const drainMs = 30_000

const methodOf = { run: 'run', sleep: 'sleep', event: 'waitForEvent', invoke: 'invoke' } as const
const classesOfThread: ErrorClasses = new Map()

export class HandlerSteps {
  readonly #run: RunParts
  readonly #calls: RunCalls
  readonly #attempts: StepAttempts
  readonly #turns: StepTurns
  readonly #dropped: DroppedRuns
  readonly #code: HandlerCode
  #slots: LimiterSlots | undefined
  /** One of its steps has begun because a step of another run has settled. */
  #sharesLock = false
  /** Resolves when this run has been suspended for one that replaces it. */
  #replaced: Promise<void> | undefined

  constructor(
    host: StepHost,
    clock: Clock,
    startedAtMs: number,
    code: HandlerCode,
    classes = classesOfThread,
  ) {
    const history = host.open(step => this.#turns.ended(step))
    const undo = history.undo && new UndoRun(host, clock, history)
    const calls = new RunCalls(history.hasSerializer === true, () => this.#turns.next())
    const failures = new RunFailures(classes, error => {
      host.halt(`the handler keeps catching this error: ${errorFields(error).message}`)
      this.abort(error)
    })
    const [replay, places] = [new StepReplay<Call>(history.steps), new WritePlaces(clock)]
    const namesakes = new Namesakes(history.steps)
    const parts = { replay, calls, failures, namesakes, places, undo }
    this.#run = { owner: this, host, clock, history, ...parts }
    this.#calls = calls
    this.#code = code
    this.#attempts = new StepAttempts(this.#run)
    this.#turns = new StepTurns(this.#run, this.#attempts, startedAtMs, code, {
      suspend: () => this.#suspend(),
      release: () => this.#release(),
      blocked: missing => this.#slots?.skipQueue(missing),
    })
    this.#dropped = new DroppedRuns(clock, code, {
      idleMs: () => (calls.busy.size === 0 && !undo?.isReplayed ? this.#turns.silentMs : 0),
      place: () => this.#turns.handed,
      isStopping: () => this.#attempts.isStopping,
      unwind: waits => calls.unwind(waits),
    })
    places.resumed()
    this.#turns.next()
  }

  readonly steps: Steps = {
    run: (name: string, work: Call['work'], options?: StepOptions) =>
      typeof work === 'function'
        ? this.#call({ kind: 'run', name, options }, work)
        : Promise.reject(this.#misuse(new TypeError('step.run needs a name and a function'))),
    sleep: (name, ms) => this.#call({ kind: 'sleep', name, ms }),
    sleepUntil: (name, time) => this.#call({ kind: 'sleep', name, time }),
    waitForEvent: (name, options) => this.#call({ kind: 'event', name, options }),
    waitForAnyEvent: (name: string, given: readonly string[], options?: object) => {
      // The handler may change its array before the wait is sent.
      const events = Array.isArray(given) ? [...given] : given
      return this.#call<never>({ kind: 'event', name, events, options })
    },
    invoke: (name, queue, data, options) =>
      this.#call(invocationOf({ kind: 'invoke', name, queue, data, options })),
    withLimit: (limit, work) => {
      if (typeof limit !== 'function' || typeof work !== 'function') {
        const problem = 'step.withLimit needs two functions: a limiter, and the work'
        return Promise.reject(this.#misuse(new TypeError(problem)))
      }
      if (!this.#isHeard()) return this.#calls.refusal()
      // No step starts, and an undo may need the limiter.
      const { undo } = this.#run
      if (undo && !undo.running) return new Promise(resolve => resolve(work()))
      this.#slots ??= new LimiterSlots(() => void this.#isRunning())
      return this.#slots.run(limit, work)
    },
  }

  /** These methods of the job, as the handler gets them. */
  tracking(methods: JobMethods): JobMethods {
    return methodsAmongSteps(this.#run, this.#turns, () => this.#isHeard(), { ...methods })
  }

  /** Calls the handler: to run the job, or to undo it. */
  callHandler<T>(handler: () => T, signal: AbortSignal): T | Promise<never> {
    if (this.#run.undo === undefined) return handler()
    const undone = this.#run.undo.run(handler, signal)
    return undone.finally(() => this.close()) as Promise<never>
  }

  /** The job is released in place of its next `step.run`, once the running ones are stored. */
  stop(): void {
    this.#attempts.stop()
  }

  /** No step starts from now on. */
  abort(reason: unknown): void {
    this.#calls.aborted ??= { reason }
    this.#attempts.abort(reason)
    this.#turns.next()
  }

  /**
   * Call when the handler has returned, and await it before the result ends the attempt. Rejects
   * with the refusal of a `step.invoke` that the handler has ignored.
   */
  async returned(): Promise<void> {
    const { host, failures } = this.#run
    if (!this.#isRunning()) return await this.#replaced
    // An undo must not overtake its step.
    if (this.#calls.aborted && this.#attempts.isAbortable) await this.#turns.drain(drainMs)
    this.#turns.finished()
    for (const start of this.#turns.heldStarts ?? []) start()
    // The job completes, so no other worker would run them.
    this.#attempts.resume()
    this.close()
    const ignored = [...failures.unobserved]
    for (const call of ignored) await call.checked
    const refusal = failures.ignoredRefusal(ignored)
    if (refusal === undefined) return
    host.judge(refusal.verdict)
    throw refusal.thrown
  }

  /** Call when the handler has thrown, and await it before the error ends the attempt. */
  async threw(error: unknown): Promise<void> {
    const { host, replay, failures } = this.#run
    if (!this.#isRunning()) return await this.#replaced
    this.#turns.finished()
    const { passed } = replay
    if (this.#calls.busy.size > 0) await this.#turns.drain(drainMs)
    this.close()
    host.judge(failures.verdictOn(error, passed))
  }

  /** The attempt is over. */
  close(): void {
    this.#close('ended')
  }

  #close(how: Parameters<DroppedRuns['close']>[0]): void {
    const calls = this.#calls
    if (calls.state !== 'suspended') calls.state = 'closed'
    this.#run.undo?.close()
    calls.context.close()
    this.#turns.close()
    for (const timer of calls.waiting.values()) timer?.cancel()
    this.#slots?.close()
    this.#dropped.close(calls.isSilent ? how : 'ended')
    if (!calls.isSilent) calls.settleUnserved()
  }

  #suspend(): void {
    const names = this.#calls.waitingNames
    this.#calls.isSilent = this.#calls.aborted === undefined
    this.#close('suspended')
    this.#calls.state = 'suspended'
    this.#run.host.suspend(names)
  }

  #release(): void {
    this.#calls.isSilent = !this.#sharesLock
    this.#close('released')
    this.#run.host.release()
  }

  /** The handler may have got an end too early, so nothing that it does from now on counts. */
  async #replace(patienceMs: number): Promise<void> {
    const { host } = this.#run
    const names = this.#calls.waitingNames
    await this.#turns.drain(drainMs)
    this.close()
    await host.rerun(patienceMs)
    host.suspend(names.length > 0 ? names : [this.#turns.skipped])
  }

  /** Call whenever the handler is heard from. After a suspension, it was not waiting. */
  #isRunning(): boolean {
    const [calls, turns] = [this.#calls, this.#turns]
    if (calls.state === 'suspended' && !this.#dropped.isFreed) {
      calls.state = 'closed'
      if (calls.aborted === undefined) this.#run.host.wake(Math.ceil(2 * turns.silentMs + lingerMs))
    } else if (calls.state === 'running' && runningStep(this) === undefined) {
      const nowMs = this.#run.clock.monotonicMs()
      const patienceMs = turns.missing.heard(nowMs, turns.isReacting ? 0 : nowMs - turns.handedAtMs)
      if (patienceMs !== undefined) this.#replaced = this.#replace(patienceMs)
    }
    return calls.state === 'running'
  }

  /** Whether the current code gets an answer. */
  #isHeard(): boolean {
    return this.#isRunning() || this.#calls.serves({ outer: runningStep(this) })
  }

  #misuse(error: unknown): unknown {
    return this.#run.failures.misuse(error)
  }

  #call<T>(given: StepRequest, work?: Call['work']): Promise<T> {
    const answer: Answer = Promise.withResolvers()
    const promise = answer.promise as Promise<T>
    // A replay may reject it before the handler has come to await it.
    promise.catch(() => {})
    this.#calls.context.enter()
    this.#turns.missing.begun(given.name)
    if (!this.#isHeard()) return this.#calls.refusal(given.name)
    if (this.#calls.state === 'running') this.#noteBeginning()
    if (this.#calls.aborted !== undefined) return this.#calls.refusal(given.name)
    let call: Invocation | undefined
    try {
      call = this.#begin(given, work, answer)
    } catch (thrown) {
      call = { failure: { thrown } }
      answer.reject(thrown)
    }
    if (given.kind === 'invoke' && call !== undefined) this.#run.failures.invoked(call, promise)
    return promise
  }

  #noteBeginning(): void {
    const turns = this.#turns
    const isPrompt = turns.isReacting || this.#run.places.isPrompt
    const isHandedOver = !isPrompt && this.#slots === undefined && isHandOver()
    if (isHandedOver) {
      this.#sharesLock = true
      this.#dropped.handedOver()
    }
    if (runningStep(this) === undefined) {
      const awaitedMs = isPrompt || isHandedOver ? 0 : Math.max(1, turns.silentMs)
      this.#dropped.begun(awaitedMs, this.#calls.busy.size > 0)
    }
    turns.begun()
  }

  #begin(request: StepRequest, work: Call['work'], answer: Answer): Call | undefined {
    const { replay, failures, places, undo } = this.#run
    const { name, kind } = request
    const outer = runningStep(this)
    this.#check(request, outer)
    const earlier = this.#calls.byName.get(name)
    if (earlier !== undefined) {
      if (earlier.outer === outer || earlier.outer?.name !== outer?.name) {
        throw this.#misuse(stepError(`the step name ${name} is used twice in one job`))
      }
      // The outer step is being tried again.
      earlier.outer = outer
      return void answer.resolve(earlier.promise)
    }
    // A retry of the outer step would be pointless if it got the same failures.
    const stored = replay.begin(name, outer?.isRetry ?? false)
    if (stored !== undefined && stored.kind !== kind) {
      const problem = `was step.${methodOf[stored.kind]} before, and is step.${methodOf[kind]} now`
      replay.putBack(stored)
      throw this.#misuse(stepError(`the step ${name} ${problem}; give it a new name`))
    }
    // `step.withLimit` returns its slots by itself.
    if (outer === undefined && this.#slots === undefined) {
      this.#dropped.called(name, answer, hasEnded(stored) ? undefined : this.#mayStayOpen(request))
    }
    if (undo?.holds(request, stored, answer.reject)) return undefined
    this.#place(request, stored, outer, outer === undefined ? places.begun() : undefined)
    const isRetry = outer?.isRetry || stored !== undefined || failures.hasFailed(name)
    const { promise, resolve, reject } = answer
    const call: Call = { promise, resolve, reject, request, work, outer, isRetry }
    this.#calls.byName.set(name, call)
    const held = stored === undefined && outer === undefined ? this.#turns.heldStarts : undefined
    if (hasEnded(stored)) this.#turns.ended(stored)
    else if (held === undefined) this.#attempts.start(call, stored)
    else held.push(AsyncResource.bind(() => this.#attempts.start(call, stored)))
    return call
  }

  /** Converts durations to ms. The host checks the other arguments. */
  #check(request: StepRequest, outer: Running | undefined): void {
    try {
      if ('ms' in request)
        Object.assign(request, { ms: msOf('the duration of step.sleep', request.ms) })
      if ('options' in request) Object.assign(request, { options: inMs<unknown>(request.options) })
    } catch (error) {
      throw this.#misuse(error)
    }
    if (outer === undefined) return
    if (request.kind !== 'run') warnOfInnerWait(methodOf[request.kind], outer.name)
    else if (request.options?.undo !== undefined) {
      const problem = `the step ${request.name} has an undo, but a replay skips the step ${outer.name} around it`
      throw this.#misuse(stepError(`${problem}; give the undo to the outermost step`))
    }
  }

  #mayStayOpen(request: StepRequest): CallKind | undefined {
    if (request.kind !== 'run') return 'wait'
    return request.options?.attempts !== undefined || this.#attempts.isStopping ? 'run' : undefined
  }

  /** Adds to the request where the handler is; see `StepStart`. */
  #place(
    request: StepRequest,
    stored: JobStep | undefined,
    outer: Running | undefined,
    turn: number | undefined,
  ): void {
    const namesakes = hasEnded(stored) ? undefined : this.#run.namesakes.unstored
    if (namesakes !== undefined) Object.assign(request, { namesakes })
    if (outer !== undefined) {
      // A replay skips the function of the outer step, so it must not expect the inner one.
      const given = this.#calls.byName.get(outer.name)?.request
      const { after, outerAfter = after, outer: next, around: rest = [] } = given ?? {}
      const around = next === undefined ? undefined : [next, ...rest]
      Object.assign(request, { outer: outer.name, outerAfter, around })
    } else if (!hasEnded(stored)) {
      const gapMs = Math.floor(this.#turns.silentMs) || undefined
      const code = hashOfSource(this.#code.handler)
      Object.assign(request, { after: this.#run.replay.position, gapMs, code, turn })
    }
  }
}
