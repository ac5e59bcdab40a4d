// One attempt of a job: calls the handler, enforces the timeout and owns the abort signal. This
// class decides how the attempt ends, and does no I/O.

import type { Clock, Timer } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import { abortGraceMs, longGraceMs } from '../common/limits.ts'
import { type RunLink, runLink } from '../definitions/definitions.ts'
import { asError } from '../errors/thrown.ts'
import { HandlerSteps } from '../steps/handler-steps.ts'
import type { AttemptSteps, JobMethods } from '../steps/step-host.ts'
import type { Steps } from '../types/flow-types.ts'
import type { Job, JobContext, JobHandler } from '../types/types.ts'
import { type EffectHost, effectsOver, type HandlerEffects } from './handler-effects.ts'
import { MissingResult } from './job-result.ts'
import { inOwnResource } from './job-scope.ts'

/** Why an attempt was aborted instead of being ended by its handler. `failed` is for its steps. */
type AbortCause = 'timeout' | 'cancelled' | 'lockLost' | 'closing' | 'failed'

export type RunEnd<Result> =
  | { readonly type: 'returned'; readonly result: Result }
  /** The handler waits for a step, and starts again when that has ended. */
  | { readonly type: 'suspended' }
  | {
      readonly type: 'threw' | AbortCause
      readonly error: Error
      /** With `closing`: this worker cannot run the job, which waits this long for another. */
      readonly delayMs?: number | undefined
    }

/**
 * A function that calls a job's handler, in the current thread or in a worker thread. It must call
 * `run.started()` just before it calls the handler.
 */
export type Runner<Data, Result> = (run: JobRun<Data, Result>) => Result | PromiseLike<Result>

export interface RunSettings {
  readonly clock: Clock
  readonly timeoutMs: number | undefined
  /** Returns the same host in each call. */
  steps(): AttemptSteps
  effects(): EffectHost
  readonly hasState?: boolean
  validations?(): RunLink['validations']
  readonly canDelay?: boolean
  /** Whether this run undoes the job. */
  readonly undoes?: boolean
  readonly hasSteps?: boolean
  isUndoableRunning?(): boolean
  /** Whether the end of the attempt would let the next job of its key start. */
  holdsKey?(): boolean
}

/**
 * A job context that creates its abort signal on first use, because an AbortController costs more
 * than all other processing of an empty job.
 */
class LazyContext implements JobContext {
  declare readonly state: JobContext['state']
  declare readonly enqueue: JobContext['enqueue']
  declare readonly step: Steps
  declare readonly signal: AbortSignal
  readonly #steps: () => HandlerSteps
  readonly #run: { openEffects(): HandlerEffects }
  #controller: AbortController | undefined

  /** They are own properties, so that `{ ...context }` has them. */
  static readonly #members = Object.entries({
    signal(this: LazyContext) {
      this.#controller ??= new AbortController()
      return this.#controller.signal
    },
    step(this: LazyContext) {
      return this.#steps().steps
    },
    state(this: LazyContext) {
      return this.#run.openEffects().state
    },
    enqueue(this: LazyContext) {
      return this.#run.openEffects().enqueue
    },
  } satisfies Record<keyof JobContext, unknown>).map(
    ([name, get]) => [name, { get, enumerable: true, configurable: true }] as const,
  )

  constructor(steps: () => HandlerSteps, run: { openEffects(): HandlerEffects }) {
    this.#steps = steps
    this.#run = run
    for (const [name, member] of LazyContext.#members) Object.defineProperty(this, name, member)
  }

  static runOf(context: JobContext): JobRun<unknown, unknown> {
    return (context as LazyContext).#run as JobRun<unknown, unknown>
  }

  get [runLink](): unknown {
    return this.#run
  }

  static abort(context: LazyContext, reason: Error): void {
    context.#controller ??= new AbortController()
    context.#controller.abort(reason)
  }
}

/** For `checkHandler`, which observes and interrupts the runs of its worker. */
export const { runOf } = LazyContext

export class JobRun<Data, Result> implements RunLink {
  readonly job: Job<Data>
  /**
   * The exits of this attempt's terminated threads. A thread in a blocking call, such as
   * `execSync`, exits only when the call returns, and it keeps its slot until then. So does a
   * handler that outlasts its attempt, for a limited time.
   */
  readonly leftovers: Promise<unknown>[] = []
  /** What an aborted handler gets to stop, if that is more than usual. */
  graceMs: number | undefined
  /** Whether the worker is closing, and the listener of a handler in a thread for that. */
  isStopping = false
  onStopping: (() => void) | undefined
  onEnded: RunLink['onEnded']
  readonly #context: LazyContext
  readonly #settings: RunSettings
  readonly #onEnd: (end: RunEnd<Result>) => void
  #state: 'new' | 'running' | 'ended' = 'new'
  #aborted: RunEnd<Result> | undefined
  /** The timeout, and after an abort the grace period. */
  #timer: Timer | undefined
  /** Resolves the leftover of a handler that has outlasted its attempt. */
  #onSettled: (() => void) | undefined
  #startedAtMs: number | undefined
  #isClosing = false
  /** Undefined until a handler in this thread uses its `step` object. */
  #handlerSteps: HandlerSteps | undefined
  #handlerEffects: HandlerEffects | undefined

  constructor(job: Job<Data>, settings: RunSettings, onEnd: (end: RunEnd<Result>) => void) {
    this.job = job
    this.#context = new LazyContext(() => this.#openSteps(), this)
    this.#settings = settings
    this.#onEnd = onEnd
  }

  get context(): JobContext {
    return this.#context
  }

  get hasEnded(): boolean {
    return this.#state === 'ended'
  }

  get steps(): AttemptSteps {
    return this.#settings.steps()
  }

  get undoes(): boolean {
    return this.#settings.undoes === true
  }

  get validations(): RunLink['validations'] {
    return this.#settings.validations?.()
  }

  get hasState(): boolean {
    return this.#settings.hasState === true
  }

  get effects(): EffectHost {
    return this.#settings.effects()
  }

  openEffects(): HandlerEffects {
    this.#handlerEffects ??= effectsOver(this.effects, () => this.#handlerSteps)
    return this.#handlerEffects
  }

  /** Runs the handler. Does nothing if the attempt has already been aborted. */
  start(runner: Runner<Data, Result>): void {
    if (this.#state !== 'new') return
    this.#state = 'running'
    try {
      void Promise.resolve(inOwnResource(() => runner(this))).then(
        result => {
          const end = (): void => this.#settled({ type: 'returned', result })
          if (this.#handlerSteps === undefined) return end()
          const fail = (error: unknown): void =>
            this.#settled({ type: 'threw', error: asError(error) })
          void this.#handlerSteps.returned().then(end, fail)
        },
        (error: unknown) => this.#threw(error),
      )
    } catch (error) {
      this.#threw(error)
    }
  }

  /** For a runner in this thread. */
  call(handler: JobHandler<Data, Result>): Result | PromiseLike<Result> {
    const { job, context } = this
    if (this.#settings.undoes !== true) {
      const handled = handler(job, context)
      // Its stored steps are missing also if the handler never reads `step`.
      if (!this.#settings.hasSteps || this.#handlerSteps !== undefined) return handled
      return Promise.resolve(handled).then(result => {
        this.#openSteps()
        return result
      })
    }
    return this.#openSteps().callHandler(() => handler(job, context), context.signal)
  }

  /**
   * Starts the job's timeout. Called just before the handler, so that the timeout excludes the time
   * needed to start a thread.
   */
  started(): void {
    const { clock, timeoutMs } = this.#settings
    if (timeoutMs === undefined) return
    this.#startedAtMs = clock.monotonicMs()
    this.#timeOutIn(timeoutMs)
  }

  extendTimeout(ms: number): void {
    const { clock, timeoutMs } = this.#settings
    if (timeoutMs === undefined || this.#startedAtMs === undefined) return
    this.#startedAtMs += ms
    this.#timeOutIn(Math.max(0, this.#startedAtMs + timeoutMs - clock.monotonicMs()))
  }

  stopBetweenSteps(): void {
    this.isStopping = true
    this.#handlerSteps?.stop()
    this.onStopping?.()
  }

  #timeOutIn(ms: number): void {
    const { clock, timeoutMs } = this.#settings
    if (this.#aborted !== undefined || this.#state === 'ended') return
    this.#timer?.cancel()
    this.#timer = clock.setTimer(ms, () => {
      const message = `job ${this.job.id} took longer than its timeout of ${timeoutMs} ms`
      this.abort('timeout', new KafkaError('ERR_JOB_TIMEOUT', message))
    })
  }

  /**
   * Aborts this attempt to run the job. A running handler gets a grace period to stop. The attempt
   * counts as aborted even if the handler returns normally, because the handler may have stopped
   * before its work was done.
   */
  abort(type: AbortCause, error: Error): void {
    if (this.#state === 'ended') return
    this.#isClosing ||= type === 'closing'
    if (this.#aborted !== undefined) {
      if (type === 'closing' && this.graceMs === undefined) this.#endIn(abortGraceMs)
      return
    }
    const end = { type, error }
    this.#aborted = end
    if (this.#state === 'new') {
      this.#end(end)
      return
    }
    const keepsClaim = type !== 'lockLost' && type !== 'closing'
    if (keepsClaim && this.#settings.isUndoableRunning?.()) this.graceMs = longGraceMs
    // Only the claim keeps other workers from the job, its key and its place in the queue's limits.
    this.#endIn(type === 'timeout' ? longGraceMs : (this.graceMs ?? abortGraceMs))
    this.#handlerSteps?.abort(error)
    LazyContext.abort(this.#context, error)
  }

  /** Like a suspension, this does not abort the handler. */
  release(error: Error, delayMs?: number): void {
    // Other queues cannot delay a job that is released, so its attempt fails there.
    if (delayMs !== undefined && this.#settings.canDelay !== true) return
    this.#end({ type: 'closing', error, delayMs })
  }

  isFinal(error: unknown): boolean {
    return this.#handlerSteps?.isFinal(error) === true
  }

  withoutResult(error: Error): unknown {
    return new MissingResult(error)
  }

  suspend(): void {
    this.#end({ type: 'suspended' })
  }

  /** Ends an aborted attempt without waiting for the rest of its grace period. */
  skipGracePeriod(): void {
    if (this.#aborted !== undefined) this.#end(this.#aborted)
  }

  /** For a worker that has closed: no slot is left to keep for a handler that ignores its abort. */
  stopWaiting(): void {
    this.#onSettled?.()
  }

  #openSteps(): HandlerSteps {
    if (this.#handlerSteps !== undefined) return this.#handlerSteps
    const { clock } = this.#settings
    const startedAtMs = this.#startedAtMs ?? clock.monotonicMs()
    const steps = new HandlerSteps(this.steps, clock, startedAtMs)
    this.#handlerSteps = steps
    if (this.isStopping) steps.stop()
    // The job is not suspended while the handler awaits one of its methods.
    const host = this.steps
    if (host.methods === undefined) Object.assign(this.job, steps.tracking(this.job as JobMethods))
    else host.methods = steps.tracking(host.methods)
    if (this.#onSettled !== undefined) steps.turns.whenStuck(this.#onSettled)
    if (this.#state === 'ended') steps.close()
    else if (this.#aborted !== undefined) steps.abort(this.#context.signal.reason)
    return steps
  }

  #threw(thrown: unknown): void {
    const end = (): void => this.#settled({ type: 'threw', error: asError(thrown) })
    if (this.#handlerSteps === undefined) end()
    else void this.#handlerSteps.threw(thrown).then(end, end)
  }

  /** Ends the aborted attempt if its handler has not stopped by then. */
  #endIn(graceMs: number): void {
    const { clock } = this.#settings
    this.#timer?.cancel()
    this.#timer = clock.setTimer(graceMs, () => {
      const { type } = this.#aborted ?? {}
      if (
        (type === 'cancelled' || type === 'lockLost' || type === 'failed') &&
        graceMs < longGraceMs &&
        this.#onSettled === undefined
      ) {
        const { promise, resolve } = Promise.withResolvers<void>()
        const limit = (clock.background ?? clock).setTimer(longGraceMs - graceMs, resolve)
        this.#onSettled = resolve
        this.#handlerSteps?.turns.whenStuck(resolve)
        this.leftovers.push(promise.then(() => limit.cancel()))
        if (!this.#isClosing && this.#settings.holdsKey?.()) {
          this.#handlerSteps?.close()
          return void promise.then(() => this.skipGracePeriod())
        }
      }
      this.skipGracePeriod()
    })
  }

  /** The handler has returned or thrown, or its thread is being terminated. */
  #settled(end: RunEnd<Result>): void {
    this.#onSettled?.()
    if (this.#aborted?.type !== 'timeout' || this.leftovers.length === 0) this.#end(end)
    else void Promise.all(this.leftovers).then(() => this.#end(end))
  }

  #end(end: RunEnd<Result>): void {
    if (this.#state === 'ended') return
    this.#state = 'ended'
    this.#handlerSteps?.close()
    this.#timer?.cancel()
    this.#onEnd(this.#aborted ?? end)
    const last = this.#aborted ?? end
    this.onEnded?.('error' in last && last.type !== 'closing' ? last.error : undefined)
  }
}
