// The `step` object of a handler, for one run from its top: checks its calls, passes them to the
// state machine, and ends the run; see docs/internals/design/steps.md#the-engine. Job threads
// import this file, so it imports almost nothing from the client.

import type { Clock } from '@klamm/base/env'
import { unknownOptionOf } from '@klamm/base/options'
import type { StepHold } from '@klamm/protocol/job-holds'
import type { JobStep, Overtaking } from '@klamm/protocol/jobs'
import { formatValue } from '../../option-checks.ts'
import { warnOnce } from '../../warn-once.ts'
import { inMs, msOf } from '../common/durations.ts'
import { observe } from '../common/observed.ts'
import { errorFields, isUnrecoverable, stackText } from '../errors/thrown.ts'
import { matcherOf, removedWaits } from '../options/replay-options.ts'
import type { StepOptions, Steps } from '../types/flow-types.ts'
import type { PatchOptions } from '../types/patch-types.ts'
import { changeOfWait } from './core/changed-waits.ts'
import { markerOf } from './core/patches.ts'
import { RunMachine } from './core/run-machine.ts'
import { unnumberedSteps } from './core/unnumbered-steps.ts'
import { invocationOf } from './invocations.ts'
import { methodsAmongSteps } from './job-methods.ts'
import { type Limiter, LimiterSlots } from './limiter-slots.ts'
import { ReportPlaces } from './report-places.ts'
import { RunFailures } from './run-failures.ts'
import type { Run } from './run-parts.ts'
import { type SignalReader, withReader } from './signal-readers.ts'
import { StepCall, type Work } from './step-call.ts'
import {
  awaitWith,
  originStep,
  runningStep,
  stepError,
  warnOfInnerWait,
  whenAbandonedEnd,
} from './step-function.ts'
import type { JobMethods, StepHistory, StepHost, StepRequest } from './step-host.ts'
import { StepTurns } from './step-turns.ts'
import { unlistedClassIn } from './stored-errors.ts'
import { UnawaitedSteps } from './unawaited-steps.ts'
import { UndoRun } from './undo-run.ts'

const methodOf = { run: 'run', sleep: 'sleep', event: 'waitForEvent', invoke: 'invoke' } as const
/** `onRunEnd` may abort what the handler awaits. That wakes its job only up to this patience. */
const cleanupWakes = { withinMs: 100, maxPatienceMs: 60_000 }
const maxPatchLength = 200
/** A function that keeps catching the abort gets no further answer, which ends its loop. */
const maxRefusals = 1_000

export class HandlerSteps implements Run {
  readonly key: symbol = Symbol()
  readonly host: StepHost
  readonly clock: Clock
  readonly history: StepHistory
  readonly machine: RunMachine<StepCall>
  readonly places: ReportPlaces = new ReportPlaces(this)
  readonly turns: StepTurns
  readonly failures: RunFailures = new RunFailures(this)
  readonly unawaited: UnawaitedSteps = new UnawaitedSteps()
  readonly undo: UndoRun | undefined
  #slots: LimiterSlots | undefined
  /** The arguments of `onRunEnd`. */
  #cleanups: (() => unknown)[] | undefined
  #patchNames: Set<string> | undefined
  #wakesFromMs = Number.NEGATIVE_INFINITY
  /** Set if functions outlast the run. Resolves when they no longer need its resources. */
  #inUse: PromiseWithResolvers<unknown> | undefined
  /** Resolves when this run has been suspended for one that replaces it. */
  #replaced: Promise<void> | undefined
  /** Whether the host takes the replay to be behind. */
  #isBehind: boolean
  #refusals = 0
  /** See `unnumberedSteps`. */
  readonly #unnumbered: (readonly [step: JobStep, around: JobStep[]])[] | undefined

  constructor(host: StepHost, clock: Clock, startedAtMs: number) {
    this.host = host
    this.clock = clock
    this.history = host.open(step => {
      this.machine.ended(step)?.matched(step)
      this.turns.next()
    })
    const { undo, steps, isUnmarked, removedSteps } = this.history
    const isRemoved = matcherOf(removedSteps)
    this.machine = new RunMachine({ ...this.history, isRemoved })
    if (isUnmarked) {
      this.#unnumbered = [...unnumberedSteps(steps)].filter(([{ name }]) => !isRemoved?.(name))
      this.#expectUnnumbered(around => around.length === 0)
    }
    for (const step of isUnmarked ? steps : []) {
      const problem = isRemoved?.(step.name) ? undefined : unlistedClassIn(step, host.errors)
      if (problem !== undefined) this.machine.holdAt(step, problem)
    }
    this.#isBehind = this.machine.unreached !== undefined
    this.undo = undo && new UndoRun(this)
    this.turns = new StepTurns(this, startedAtMs)
    this.places.atStep()
    this.turns.next()
  }

  readonly steps: Steps = {
    run: (name: string, work: Work, options?: StepOptions) =>
      typeof work === 'function'
        ? this.#call({ kind: 'run', name, options }, work)
        : Promise.reject(this.#typeError('step.run needs a name and a function')),
    sleep: (name, ms) => this.#call({ kind: 'sleep', name, ms }),
    sleepUntil: (name, time) => this.#call({ kind: 'sleep', name, time }),
    waitForEvent: (name: string, options?: object, reader?: SignalReader) =>
      this.#call<never>(withReader({ kind: 'event', name, options }, reader)),
    waitForAnyEvent: (
      name: string,
      given: readonly string[],
      options?: object,
      reader?: SignalReader,
    ) => {
      // The handler may change its array before the wait is sent.
      const events = Array.isArray(given) ? [...given] : given
      return this.#call<never>(withReader({ kind: 'event', name, events, options }, reader))
    },
    invoke: (name, queue, data, options) =>
      this.#call(invocationOf({ kind: 'invoke', name, queue, data, options })),
    patched: (name, options) => this.#patched(name, options),
    withLimit: (limit, work) => this.#withLimit(limit, work),
    onRunEnd: cleanup => {
      if (typeof cleanup !== 'function') throw this.#typeError('onRunEnd needs a function')
      this.#cleanups ??= []
      if (this.machine.answers(true)) this.#cleanups.push(cleanup)
      else void cleanUp(cleanup)
    },
  }

  get slots(): LimiterSlots | undefined {
    return this.#slots
  }

  /** These methods of the job, as the handler gets them. */
  tracking(methods: JobMethods): JobMethods {
    return methodsAmongSteps(this, methods)
  }

  /** Calls the handler: to run the job, or to undo it. */
  callHandler<T>(handler: () => T, signal: AbortSignal): T | Promise<never> {
    if (this.undo === undefined) return handler()
    return this.undo.run(handler, signal).finally(() => this.close()) as Promise<never>
  }

  /** The job is released in place of its next `step.run`, once the running ones are stored. */
  stop(): void {
    this.machine.stop()
    this.turns.next()
  }

  /** No step starts from now on. */
  abort(reason: unknown): void {
    const parked = this.machine.abort(reason)
    this.#setUnreached(this.machine.unreached)
    for (const call of parked) call.reject(reason)
    for (const call of this.machine.calls.values()) call.abort(reason)
    this.turns.next()
  }

  /**
   * Call when the handler has returned, and await it before the result ends the attempt. Rejects
   * with the error of a step that the handler has not awaited.
   */
  async returned(): Promise<void> {
    const { machine, turns } = this
    if (!this.#isRunning()) return await this.#replaced
    // The end of one step may lead to the next.
    for (let rest = this.#unawaited(); rest !== undefined; rest = this.#unawaited()) await rest
    if (!machine.returned()) await turns.completion()
    // An undo must not overtake its step, and a cancellation may be on its way.
    const isAwaited = ({ isRunning, request }: StepCall): unknown =>
      isRunning && (machine.aborted ?? (request.kind === 'run' && request.options?.undo))
    const hasDoubtful = this.unawaited.doubtful.length > 0
    if (hasDoubtful || [...machine.calls.values()].some(isAwaited)) await turns.drain()
    for (const call of machine.complete()) call.start()
    this.close()
    const ignored = [...this.unawaited.unobserved].filter(({ kind }) => kind === 'invoke')
    for (const call of ignored) await call.checked
    const refusal = this.failures.ignoredFailure([...ignored, ...this.unawaited.doubtful])
    if (refusal === undefined) return
    this.host.judge(refusal.verdict)
    throw refusal.thrown
  }

  /** Call when the handler has thrown, and await it before the error ends the attempt. */
  async threw(error: unknown): Promise<void> {
    if (!this.#isRunning()) return await this.#replaced
    // The other branches of a `Promise.all` go on, and a trial must see their calls. A rehearsal
    // must find out whether a new step stands in the place of a missing one.
    const { trial, isRehearsal } = this.history
    const goesOn = trial ?? (isRehearsal && this.machine.addedStep)
    if (goesOn && !this.machine.returned()) await this.turns.completion()
    const { passed } = this.machine.replay
    this.#setUnreached(this.failures.isFromInserted(error) ? undefined : this.machine.unreached)
    if (this.machine.isBusy) await this.turns.drain()
    this.close()
    const verdict = this.failures.verdictOn(error, passed)
    const kept = isRehearsal || this.#isBehind ? undefined : this.failures.keptBy(verdict)
    if (kept !== undefined && !isUnrecoverable(errorFields(error))) warnOfKeptFailure(kept.name)
    // The stored steps may rest on the failures before them, so a failed replay repeats none.
    this.host.judge(this.#isBehind ? { ...verdict, repeats: [] } : verdict)
    const abandoned = whenAbandonedEnd(this)
    if (abandoned !== undefined) await abandoned
  }

  /** Whether no retry can help if the handler throws this. */
  isFinal(error: unknown): boolean {
    return this.failures.verdictOn(error, 0).isFinal
  }

  /** The attempt is over. */
  close(): void {
    this.machine.close()
    this.turns.close()
    for (const call of this.machine.waiting) call.cancelBackOff()
    if (this.#cleanups || this.#slots) this.#returnResources()
  }

  suspend(): void {
    const names = this.#waitingNames
    this.machine.drop()
    this.close()
    this.host.suspend(names)
  }

  hold(hold: StepHold): void {
    this.machine.drop()
    this.close()
    this.host.hold(hold)
  }

  skipped(): void {
    this.#setUnreached(this.machine.unreached)
    this.turns.unblocked()
  }

  release(): void {
    this.close()
    this.host.release()
  }

  rerun(step: string, patienceMs: number, overtaking?: Overtaking): void {
    const names = this.#waitingNames
    const replace = async (): Promise<void> => {
      this.close()
      await this.host.rerun(patienceMs, overtaking)
      this.host.suspend(names.length > 0 ? names : [step])
    }
    this.#replaced = replace()
  }

  onActivity(): boolean {
    if (this.#isRunning()) return true
    const isInner = runningStep(this) !== undefined
    if (isInner) this.#inUse?.resolve(undefined)
    return this.machine.answers(isInner)
  }

  refusal(): Promise<never> {
    const { machine, turns } = this
    const isInFunction = runningStep(this) !== undefined && machine.rejects(true)
    if (isInFunction && ++this.#refusals <= maxRefusals) {
      const refusal = Promise.reject(machine.aborted?.reason)
      // The reason of the abort is reported as the end of the attempt.
      refusal.catch(() => {})
      return refusal
    }
    machine.ignored()
    turns.next()
    return new Promise(() => {})
  }

  /** Like an await of the handler, it never settles if the run ends. */
  #unawaited(): Promise<void> | undefined {
    if (this.machine.aborted !== undefined) return undefined
    return this.unawaited.outcome()?.then(
      // The code after those steps gets a turn to call further ones.
      () => this.turns.track(this.clock.sleep(0)),
      async (error: unknown) => {
        await this.threw(error)
        throw error
      },
    )
  }

  /** Waits for the running functions, unless one may never get its answer. */
  #returnResources(): void {
    const calls = [...this.machine.calls.values()]
    const running = calls.filter(call => call.isRunning)
    if (running.length > 0 && !calls.some(call => call.isInner && !call.isSettled)) {
      this.#inUse ??= Promise.withResolvers()
      void Promise.allSettled(running.map(call => call.tried)).then(this.#inUse.resolve)
    }
    if (this.#cleanups?.length && this.history.patienceMs > cleanupWakes.maxPatienceMs)
      this.#wakesFromMs = this.clock.monotonicMs() + cleanupWakes.withinMs
    const cleanUpAll = (): void => {
      while (this.#cleanups?.length) void cleanUp(this.#cleanups.pop())
    }
    if (this.#inUse === undefined) cleanUpAll()
    else void this.#inUse.promise.then(cleanUpAll)
    this.#slots?.close(this.#inUse?.promise)
  }

  /** Not called for each step, because that would be a message between threads. */
  #setUnreached(step: string | undefined): void {
    if (this.undo !== undefined || (step === undefined && !this.#isBehind)) return
    this.#isBehind = step !== undefined
    this.host.setUnreached(step)
  }

  get #waitingNames(): string[] {
    return [...this.machine.waiting].map(({ name }) => name)
  }

  /** Call whenever the handler does something. If its run was dropped, it was only slow. */
  #isRunning(): boolean {
    const { machine } = this
    if (machine.phase === 'running') return true
    if (this.clock.monotonicMs() >= this.#wakesFromMs && machine.continued())
      this.host.wake(this.turns.nextPatienceMs)
    return false
  }

  #typeError(problem: string): unknown {
    return this.failures.misuse(new TypeError(problem))
  }

  #misuse(problem: string): unknown {
    return this.failures.misuse(stepError(problem))
  }

  #withLimit<T>(limit: Limiter, work: () => T | PromiseLike<T>): Promise<T> {
    if (typeof limit !== 'function' || typeof work !== 'function') {
      const problem = 'step.withLimit needs two functions: a limiter, and the work'
      return Promise.reject(this.#typeError(problem))
    }
    if (!this.onActivity()) return this.refusal()
    // No step starts, and an undo may need the limiter.
    if (this.undo && !this.undo.running) return new Promise(resolve => resolve(work()))
    this.#slots ??= new LimiterSlots(
      () => void this.#isRunning(),
      () => this.turns.unblocked(),
    )
    return this.#slots.run(limit, work)
  }

  #patched(patch: string, options: PatchOptions = {}): boolean {
    const { machine, turns } = this
    const problem = patchProblem(patch, options)
    if (problem !== undefined) throw this.#misuse(problem)
    if (runningStep(this) !== undefined || this.undo?.running)
      throw this.#misuse(
        `a replay skips a step's function, so call step.patched('${patch}') before it`,
      )
    if (this.#isRunning()) turns.begun()
    const name = markerOf(patch)
    const branch = machine.patched(name, options)
    const { missing, mayBeBehind } = machine.replay
    const isLate = machine.calls.size > 0 && !this.#patchNames?.has(patch)
    const isDoubtful = isLate && mayBeBehind && missing === undefined && this.undo === undefined
    if (branch === 'old' && isDoubtful && options.enabled !== false) warnOfLatePatch(patch)
    this.#patchNames = (this.#patchNames ?? new Set()).add(patch)
    if (machine.unreached === undefined) this.#setUnreached(undefined)
    if (branch === 'store') {
      const gapMs = Math.floor(turns.gapMs) || undefined
      void turns.track(this.host.savePatch({ name, after: machine.replay.position, gapMs }))
    }
    return branch !== 'old'
  }

  #call<T>(request: StepRequest, work?: Work): Promise<T> {
    const { machine } = this
    const call = new StepCall(this, request, work, runningStep(this))
    const turn = call.isInner ? undefined : this.places.begun()
    if (turn !== undefined) request.turn = turn
    if (call.kind === 'invoke' || !call.isInner) {
      this.unawaited.unobserved.add(call)
      const onObserved = (): void => {
        this.unawaited.unobserved.delete(call)
        if (runningStep(this) !== undefined) this.#awaitedInside(call)
      }
      const onHandled = (isCatch: boolean): void => this.unawaited.handled(call, isCatch)
      const ends = call.kind === 'run' ? this.unawaited.chains : undefined
      const gate = machine.replay.mayReorder ? () => this.#gateOf(call) : undefined
      const onJoined =
        machine.replay.retries &&
        ((settle: object, isCaught: boolean): void => {
          if (machine.replay.joined(settle, call, isCaught ? undefined : call.name))
            this.turns.next()
        })
      observe(call.answer.promise, { onObserved, onHandled, ends, gate, onJoined })
    }
    if (!this.onActivity()) return this.refusal()
    if (machine.phase === 'running') this.turns.begun()
    if (machine.aborted !== undefined) return this.refusal()
    if (call.outer !== undefined && call.kind === 'run') awaitWith(call.outer, call.answer.promise)
    try {
      this.#check(call)
      this.#begin(call)
      if (call.kind === 'run' && !call.isInner) this.unawaited.begun(call)
    } catch (thrown) {
      call.refuse(thrown)
    }
    return call.answer.promise as Promise<T>
  }

  /** A step's function must not wait for the order, because other ends may be waiting for it. */
  #gateOf(call: StepCall): Promise<void> | undefined {
    if (runningStep(this) === undefined) return call.gate()
    this.#awaitedInside(call)
    return undefined
  }

  #awaitedInside(call: StepCall): void {
    if (call.isInner || (call.isSettled && !call.isWithheld)) return
    this.machine.awaitedInside()
    this.turns.next()
  }

  /** Converts durations to ms. The host checks the other arguments. */
  #check({ request, name, outer }: StepCall): void {
    const given: { name: string; ms?: number; options?: unknown } = request
    try {
      if ('ms' in request) given.ms = msOf('the duration of step.sleep', request.ms)
      if (given.options !== undefined) given.options = inMs<unknown>(given.options)
    } catch (error) {
      throw this.failures.misuse(error)
    }
    if (this.undo?.running) throw stepError(`an undo must not call a step, but calls ${name}`)
    if (outer === undefined) return
    if (request.kind !== 'run') warnOfInnerWait(methodOf[request.kind], outer.name)
    else if (request.options?.undo !== undefined) {
      const problem = `the step ${name} has an undo, but a replay skips the step ${outer.name} around it`
      throw this.#misuse(`${problem}; give the undo to the outermost step`)
    }
  }

  #begin(call: StepCall): void {
    const { machine } = this
    const { name, kind, outer } = call
    const earlier = machine.calls.get(name)
    if (earlier !== undefined) {
      const isRepeated = earlier.outer !== outer && earlier.outer?.name === outer?.name
      if (isRepeated) return void earlier.repeatedBy(call)
      throw this.#misuse(`the step name ${name} is used twice in one job`)
    }
    this.#checkWait(call)
    if (machine.isHeld && !call.isInner) return void machine.ignored()
    // A retry of the outer step would be pointless if it got the same failures.
    const stored = machine.replay.begin(name, outer?.isRetry ?? false)
    if (stored !== undefined && stored.kind !== kind) {
      const problem = `was step.${methodOf[stored.kind]} before, and is step.${methodOf[kind]} now`
      machine.mismatched(stored)
      throw this.#misuse(`the step ${name} ${problem}; give it a new name`)
    }
    if (this.#unnumbered && stored === undefined && kind === 'run' && !call.isInner && !this.undo) {
      // Only a prompt answer to a later end shows that this call is not in a branch beside them.
      const isOpen = (step: JobStep): boolean => machine.calls.get(step.name)?.isSettled !== true
      this.#expectUnnumbered(around => !this.turns.isReacting || around.some(isOpen))
    }
    if (machine.hasDueUndo(call, stored)) this.undo?.found(call.request)
    const hasLimiter = this.#slots !== undefined
    if (!call.isInner)
      machine.replay.retries?.timed(name, stored, this.turns.isReacting, hasLimiter)
    const admission = machine.begin(call, stored, hasLimiter)
    if (machine.unreached === undefined) this.#setUnreached(undefined)
    call.matched(stored)
    if (machine.isUndoing) this.undo?.endReplay()
    const isNew = stored === undefined
    if (admission === 'ignore' && isNew && !machine.isUndoing) call.validate()
    if (admission === 'replay' || admission === 'ignore') return void this.turns.next()
    if (admission !== 'insert') this.#place(call)
    if (isNew && call.request.kind === 'event')
      call.request.replaces = removedWaits(this.history, machine.calls)
    const slot = this.#slots?.awaitedSlot
    if (admission === 'defer' || slot !== undefined) call.defer(slot)
    if (admission !== 'defer') call.start()
    else if (isNew) call.validate()
  }

  #expectUnnumbered(isDue: (around: JobStep[]) => boolean): void {
    const { replay } = this.machine
    const uncalled = (this.#unnumbered ?? []).filter(([step]) => replay.peek(step.name) === step)
    replay.expect(uncalled.filter(([, around]) => isDue(around)).map(([step]) => step))
  }

  #checkWait({ request, name, isInner }: StepCall): void {
    if (request.kind !== 'event' || this.undo !== undefined) return
    const { machine } = this
    const stored = machine.replay.peek(name)
    const wanted = [request.events ?? request.options?.event ?? name].flat()
    const change = stored && changeOfWait(stored, wanted, machine.replay.passed)
    if (stored === undefined || change === undefined) return
    // A run cannot be held while a step's function is running.
    if (isInner) warnOnce('KLAMM_WAIT_CHANGED', change, wanted.join())
    else machine.holdAt(stored, change)
  }

  /** Adds to the request where the handler is; see `StepStart`. */
  #place({ request }: StepCall): void {
    // A function may go on after its step has failed, and a replay skips that part too.
    const outer = originStep(this.key)
    if (outer === undefined) {
      const { position, retries } = this.machine.replay
      const gapMs = Math.max(Math.floor(this.turns.gapMs), retries?.minGapMs ?? 0) || undefined
      Object.assign(request, { after: position, gapMs, namesakes: this.machine.notes })
      return
    }
    // A replay skips the function of the outer step, so it must not expect the inner one.
    const given = this.machine.calls.get(outer.name)?.request
    const failedAfter = given === undefined ? this.machine.replay.position : undefined
    const { after, outerAfter = after ?? failedAfter, outer: next, around: rest = [] } = given ?? {}
    const around = next === undefined ? undefined : [next, ...rest]
    Object.assign(request, { outer: outer.name, outerAfter, around })
  }
}

function warnOfKeptFailure(step: string): void {
  warnOnce(
    'KLAMM_STEP_STAYS_FAILED',
    `the step ${step} does not run again, because the handler has caught its error and called ` +
      'another step; if it should be retried, pass its error as the cause of the one that you throw',
    step,
  )
}

function warnOfLatePatch(patch: string): void {
  warnOnce(
    'KLAMM_PATCH_PLACE',
    `step.patched('${patch}') returns false for a job that may be new, because it has stored steps ` +
      "after a failure; make that call before the handler's first step",
    patch,
  )
}

/** The call returns at once, so the host cannot check its arguments. */
function patchProblem(name: unknown, options: unknown): string | undefined {
  if (typeof name !== 'string' || name === '' || name.length > maxPatchLength)
    return `the name of a patch must have 1 to ${maxPatchLength} characters, got ${formatValue(name)}`
  const { enabled = true, impliedBy = '' } = Object(options)
  const hasTypes = typeof enabled === 'boolean' && typeof impliedBy === 'string'
  if (Object(options) === options && hasTypes) return unknownOptionOf('step.patched', options)
  const rule = '{ enabled?: boolean, impliedBy?: string }'
  return `the options of step.patched must be ${rule}, got ${formatValue(options)}`
}

/** The outcome of the run is decided, so an error can only be reported. */
async function cleanUp(cleanup: (() => unknown) | undefined): Promise<void> {
  try {
    await cleanup?.()
  } catch (error) {
    const detail = stackText(errorFields(error), 1_000)
    const message = 'a function that a job handler has passed to onRunEnd has failed'
    process.emitWarning(message, { code: 'KLAMM_RUN_END', detail })
  }
}
