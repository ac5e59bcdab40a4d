// One call of a step: its promise and, unless it has a stored end, its execution. That starts a
// wait, or calls and retries a function and has its outcome stored. Job threads import this file.

import { AsyncResource } from 'node:async_hooks'
import type { Timer } from '@klamm/base/env'
import type { JobStep } from '@klamm/protocol/jobs'
import { isDelay } from '../errors/retry-after.ts'
import { errorFields, errorText, isUnrecoverable } from '../errors/thrown.ts'
import type { StepContext } from '../types/flow-types.ts'
import type { Call } from './core/run-machine.ts'
import { hasEnded } from './core/step-replay.ts'
import { resultOf } from './invocations.ts'
import type { Run } from './run-parts.ts'
import { readerOf } from './signal-readers.ts'
import { callStep, type Running, stepError, whenAbandonedEnd } from './step-function.ts'
import type { StepRequest } from './step-host.ts'
import { storeError } from './stored-errors.ts'

export type Work = (context: StepContext) => unknown

const maxTimerMs = 2 ** 31 - 1

export class StepCall implements Call {
  readonly name: string
  readonly kind: Call['kind']
  readonly isInner: boolean
  readonly request: StepRequest
  readonly answer: PromiseWithResolvers<unknown> = Promise.withResolvers()
  readonly #run: Run
  readonly #work: Work | undefined
  #outer: Running | undefined
  #stored: JobStep | undefined
  /** The step has failed before, or one whose function has called it. */
  #isRetry = false
  /** 0 until it has started. */
  #attempt = 0
  #isSettled = false
  /** The asynchronous context of the call, if it starts later. */
  #scope: AsyncResource | undefined
  /** The slot of a limiter that it must not start without. */
  #slot: Promise<unknown> | undefined
  #backOffTimer: Timer | undefined
  /** Set while its function is running. */
  #controller: AbortController | undefined
  /** Its latest try, which is dropped with its answer. */
  #task: Promise<void> | undefined
  /** Set if the job awaits it in place of the handler. */
  #adopter: PromiseWithResolvers<void> | undefined
  /** Set while the code that asks for its stored end must wait for it once more. */
  #withheld: PromiseWithResolvers<void> | undefined
  #failure: { readonly thrown: unknown } | undefined
  #checked: Promise<unknown> | undefined
  #begun: Promise<void> | undefined

  constructor(run: Run, request: StepRequest, work: Work | undefined, outer: Running | undefined) {
    this.name = request.name
    this.kind = request.kind
    this.isInner = outer !== undefined
    this.request = request
    this.#run = run
    this.#work = work
    this.#outer = outer
    // A replay may reject it before the handler has come to await it.
    this.answer.promise.catch(ignore)
  }

  /** The function that has made the call, unless that is the handler itself. */
  get outer(): Running | undefined {
    return this.#outer
  }

  /** Its row at the start of the run, and later its end. */
  get stored(): JobStep | undefined {
    return this.#stored
  }

  get isSettled(): boolean {
    return this.#isSettled
  }

  get isWithheld(): boolean {
    return this.#withheld !== undefined
  }

  /** What it has thrown in this run. */
  get failure(): { readonly thrown: unknown } | undefined {
    return this.#failure
  }

  /** Resolves once the host has checked its arguments or, after that, has stored its failure. */
  get checked(): Promise<unknown> | undefined {
    return this.#checked
  }

  /** Whether its function is running. */
  get isRunning(): boolean {
    return this.#controller !== undefined
  }

  /** Settles when the latest call of its function has ended. */
  get tried(): Promise<void> {
    return Promise.resolve(this.#task)
  }

  /**
   * Call if the handler has returned without awaiting it. A later error goes only to the result:
   * in the handler's code it would be an unhandled rejection, which ends the process.
   */
  adopt(): Promise<unknown> {
    if (this.#isSettled) return this.answer.promise
    this.#adopter ??= Promise.withResolvers()
    return this.#adopter.promise
  }

  /** Call with its row when it begins, and with its end. */
  matched(stored: JobStep | undefined): void {
    const { failures } = this.#run
    this.#stored = stored
    if (hasEnded(stored)) failures.ended(stored)
    this.#isRetry = this.#outer?.isRetry || stored !== undefined || failures.hasFailed(this.name)
  }

  /** The outer step is being tried again, and has repeated this call. */
  repeatedBy(call: StepCall): void {
    this.#outer = call.outer
    call.answer.resolve(this.answer.promise)
  }

  /** Call within the handler's call, unless it starts at once. */
  defer(slot: Promise<unknown> | undefined): void {
    this.#scope = new AsyncResource('KlammStep')
    // A wait that is stored has started already.
    if (this.kind === 'run' || this.#stored === undefined) this.#slot = slot
  }

  /** For a deferred call. An invalid one has no row, but stored steps may follow its error. */
  validate(): void {
    const { host, turns } = this.#run
    this.#begun = host.begin(withoutUndo(this.request))
    void turns.track(this.#begun.catch((error: unknown) => this.#rejectAsInvalid(error)))
  }

  /** Also continues a call that was parked. */
  start(): void {
    const [scope, slot] = [this.#scope, this.#slot]
    const { machine, turns } = this.#run
    if (slot !== undefined) {
      this.#slot = undefined
      void slot.then(() => machine.answers(this.isInner) && this.start())
    } else if (scope !== undefined) {
      this.#scope = undefined
      scope.runInAsyncScope(this.start, this)
    } else this.#task = turns.track(this.#attempt === 0 ? this.#begin() : this.#try())
  }

  /** Gives the handler the stored end. Returns a promise if that takes time. */
  deliver(step: JobStep): Promise<void> | undefined {
    const withheld = this.#run.host.withhold?.(step, this.request)
    if (withheld !== undefined) return withheld.then(() => this.#run.machine.ignored())
    if (step.failedAt !== undefined || (this.kind !== 'sleep' && hasEnded(step)))
      return this.#read(step)
    return void this.#resolve(undefined)
  }

  /** Set if code that asks for the outcome now must wait for this first. */
  gate(): Promise<void> | undefined {
    const { machine, turns } = this.#run
    if (!this.#isSettled || !machine.replay.withholds(this)) return this.#withheld?.promise
    turns.next()
    this.#withheld ??= Promise.withResolvers()
    return this.#withheld.promise
  }

  redeliver(): void {
    this.#withheld?.resolve()
    this.#withheld = undefined
  }

  /** For a call that the machine has not admitted. */
  refuse(thrown: unknown): void {
    this.#failure = { thrown }
    this.#isSettled = true
    this.answer.reject(thrown)
  }

  reject(error: unknown): void {
    if (!this.#run.machine.failed(this)) return
    this.#settled()
    const receiver = this.#adopter ?? this.answer
    receiver.reject(error)
  }

  abort(reason: unknown): void {
    this.#controller?.abort(reason)
    // A function that awaits this wait would keep the run from ending.
    const isInnerWait = this.kind !== 'run' && this.#outer?.owner !== undefined
    if (isInnerWait && this.#run.machine.waiting.has(this)) this.reject(reason)
  }

  cancelBackOff(): void {
    this.#backOffTimer?.cancel()
  }

  #settled(): void {
    this.#isSettled = true
    if (this.isInner) return
    this.#run.turns.settled()
    this.#run.places.atStep()
    this.#run.unawaited.ended(this, this.#run)
  }

  #resolve(value: unknown): void {
    const { machine } = this.#run
    if (!machine.answers(this.isInner)) return void machine.ignored()
    this.#settled()
    this.#task = undefined
    this.answer.resolve(value)
    this.#adopter?.resolve()
  }

  async #read(step: JobStep): Promise<void> {
    const { host, machine, failures } = this.#run
    const { request } = this
    try {
      if (step.failedAt !== undefined) throw failures.errorOf(step)
      const queue = request.kind === 'invoke' ? request.queue : undefined
      const value = await resultOf(request, host.read(step.name, queue))
      const namesEvent = 'events' in request && value !== undefined
      const received = namesEvent ? { event: step.event ?? step.name, value } : value
      if (request.kind === 'event') await readerOf(request)?.(received)
      this.#resolve(received)
    } catch (error) {
      failures.thrown(error, step)
      // The handler may try the step again, but a child's end stays what it is.
      if (step.failedAt === undefined) machine.replay.putBack(step)
      this.reject(error)
    }
  }

  async #begin(): Promise<void> {
    const { host, machine, turns } = this.#run
    const stored = this.#stored
    this.#attempt = (stored?.attemptsMade ?? 0) + 1
    const begun = this.#begun ?? host.begin(withoutUndo(this.request))
    // Both calls are made at once, so that the host has them if the handler returns without a wait.
    const prepared = this.kind === 'run' ? undefined : host.prepare(this.name)
    const preparing = prepared?.then(undefined, (thrown: unknown) => ({ thrown }))
    // The await below reports the error.
    if (this.kind === 'invoke') this.#checked = begun.catch(ignore)
    try {
      await begun
    } catch (error) {
      return this.#rejectAsInvalid(error)
    }
    const refusal = preparing && (await preparing)
    if (refusal !== undefined) {
      // A handler that has ended cannot catch the failure, so a retry must not get it.
      if (machine.phase !== 'running') return
      this.#checked = this.#fail(refusal.thrown)
      await this.#checked
    } else if (this.kind !== 'run') {
      machine.waitStarted(this)
      turns.watchSoon()
      if (machine.aborted !== undefined) this.abort(machine.aborted.reason)
      else if (machine.phase === 'draining' && this.isInner) host.watch()
    } else if (stored?.retryInMs) this.#backOff(stored.retryInMs)
    else await this.#try()
  }

  #rejectAsInvalid(error: unknown): void {
    if (this.#failure !== undefined) return
    this.#failure = { thrown: error }
    this.reject(this.#run.failures.misuse(error))
  }

  async #try(): Promise<void> {
    const { host, clock, machine, places } = this.#run
    const [request, work, attempt] = [this.request, this.#work, this.#attempt]
    if (machine.aborted !== undefined) return this.reject(machine.aborted.reason)
    if (request.kind !== 'run' || work === undefined || machine.parks(this)) return
    const { name, options } = request
    const isRetry = this.#isRetry || attempt > 1
    const owner = this.#run
    const settings = { owner, runKey: owner.key, name, attempt, isRetry, options, clock }
    try {
      if (options?.undo !== undefined) await this.#registerUndo()
      await host.trace(name, async () => {
        let value: unknown
        places.runningFunctions += 1
        this.#controller = new AbortController()
        try {
          value = await callStep(work, settings, this.#controller)
        } finally {
          this.#controller = undefined
          places.runningFunctions -= 1
        }
        try {
          await host.save(name, value)
        } catch (error) {
          // If a value cannot be stored, a retry would only repeat the effects of the step.
          const { code } = Object(error)
          const isLasting = code === 'ERR_SERIALIZATION' || code === 'MESSAGE_TOO_LARGE'
          throw isLasting ? this.#run.failures.misuse(error) : error
        }
      })
    } catch (error) {
      await this.#fail(error)
    }
  }

  async #registerUndo(): Promise<void> {
    const { host, machine } = this.#run
    await host.registerUndo(this.name)
    if (machine.aborted !== undefined) throw machine.aborted.reason
    if (machine.phase === 'closed')
      throw stepError(`the step ${this.name} has not started before the end of its handler`)
  }

  async #fail(thrown: unknown): Promise<void> {
    const { host, machine, history, failures } = this.#run
    // The abort may be why it has failed, and another run of the handler will not have that.
    if (machine.aborted !== undefined) return this.reject(thrown)
    const attempts = this.request.kind === 'run' ? this.request.options?.attempts : undefined
    const fields = errorFields(thrown)
    const isLasting = isUnrecoverable(fields) || failures.isMisuse(thrown)
    const keepsAttempt = isDelay(fields)
    const isRetried = !isLasting && (keepsAttempt || this.#attempt < (attempts ?? 1))
    this.#failure = { thrown }
    const abandoned = isRetried ? whenAbandonedEnd(this.#run) : undefined
    if (abandoned !== undefined) {
      await abandoned
      if (machine.aborted !== undefined) return this.reject(thrown)
    }
    try {
      const delayMs = await host.fail(this.name, {
        error: errorText(fields),
        thrown: storeError(thrown, host.errors, history.isUnmarked),
        fields,
        isFinal: isLasting || attempts !== undefined,
        isRetried,
      })
      if (!keepsAttempt) this.#attempt += 1
      if (isRetried) this.#backOff(delayMs ?? 0)
    } catch (error) {
      this.reject(error)
    }
  }

  #backOff(delayMs: number): void {
    const { clock, machine } = this.#run
    if (!machine.answers(this.isInner)) return void machine.ignored()
    if (delayMs === 0) return void this.start()
    const retry = AsyncResource.bind(() => {
      machine.backOffEnded(this)
      this.#backOff(Math.max(0, delayMs - maxTimerMs))
    })
    machine.waitStarted(this)
    this.#backOffTimer = clock.setTimer(delayMs, retry)
  }
}

/** A function cannot be copied between threads. Anything else is left for the host to refuse. */
function withoutUndo(request: StepRequest): StepRequest {
  if (request.kind !== 'run' || typeof request.options?.undo !== 'function') return request
  return { ...request, options: { ...request.options, undo: undefined } }
}

function ignore(): void {}
