// The public `Worker` class: its events, its concurrency and its shutdown. A `JobSource` of the
// queue's backend gets and runs the jobs.

import { once, type Timer } from '@klamm/base/env'
import { EventHub } from '../../consumer/events.ts'
import type { ClientCore } from '../../core.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { checkInteger, checkOneOf } from '../../option-checks.ts'
import { minBrokerCloseMs } from '../../share/core/limits.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { inMs } from '../common/durations.ts'
import {
  abortGraceMs,
  confirmationWaitMs,
  maxConcurrency,
  maxThreads,
  maxTimerMs,
} from '../common/limits.ts'
import {
  buildOf,
  type FailureLink,
  failureLink,
  handleOnly,
  retire,
  type ThreadLink,
  threadLink,
  waitForSchema,
  whenClosed,
  whenLoaded,
} from '../definitions/definitions.ts'
import { hasCode } from '../errors/errors.ts'
import { asError } from '../errors/thrown.ts'
import { checkCall, checkLabel } from '../options/options.ts'
import {
  checkReplayOptions,
  idleWorkerOptionNames,
  type ReplayLink,
  replayLink,
} from '../options/replay-options.ts'
import type { DurationIn } from '../types/duration-types.ts'
import type { ReplayOptions } from '../types/replay-types.ts'
import type { JobHandler, WorkerOptions } from '../types/types.ts'
import type { JobRun, Runner } from './job-run.ts'
import { jobScope } from './job-scope.ts'
import type { Backend, Batching, JobSource, WorkerEvents, WorkerParts } from './job-source.ts'
import { JobWarnings } from './job-warnings.ts'
import { ThreadPool } from './threads/thread-pool.ts'

export const defaultCloseMs = 30_000

/** How long a closing worker waits for the jobs that it has aborted to be released. */
const releaseMs = 2 * abortGraceMs

/** How long `close` can continue after its timeout. */
export const closeOverrunMs = releaseMs + minBrokerCloseMs

type Listener<Data, Result, E extends keyof WorkerEvents> = (
  ...args: WorkerEvents<Data, Result>[E]
) => unknown

/** The symbols that name the `Worker` methods that are internal to this package. */
export const start = Symbol('start')
export const destroy = Symbol('destroy')
export const hasUnconfirmedResults = Symbol('hasUnconfirmedResults')

export const workerOptionNames = [
  'concurrency',
  'timeout',
  'name',
  'stopBetweenSteps',
  ...idleWorkerOptionNames,
  'completionDelay',
]

/** Runs the jobs of a queue. Any number of workers, in any processes, can share one queue. */
export class Worker<Data = unknown, Result = unknown> implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #queueName: string
  readonly #parts: WorkerParts<Data, Result>
  readonly #source: JobSource
  readonly #threads: ThreadPool | undefined
  readonly #events: EventHub<WorkerEvents<Data, Result>>
  /**
   * `#events` passes an event's arguments as one array, so each listener is wrapped in a function
   * that spreads the array. This map holds the wrapper of each listener.
   */
  readonly #listeners = new Map<keyof WorkerEvents, Map<unknown, (args: never) => void>>()
  readonly #ready = Promise.withResolvers<void>()
  readonly #closed = Promise.withResolvers<void>()
  #readyCallers = 0
  #loading: Promise<void> | undefined
  #concurrency: number
  #isPaused = false
  #isClosing = false
  #abortAtMs = Number.POSITIVE_INFINITY
  #abortTimer: Timer | undefined

  /** Do not call this directly; use `queue.worker`. Throws ERR_INVALID_ARGUMENT. */
  constructor(
    context: QueueContext,
    backend: Backend<Data, Result>,
    handler: JobHandler<Data, Result> | URL | string,
    options: WorkerOptions &
      ReplayOptions & {
        readonly [threadLink]?: ThreadLink
        readonly [replayLink]?: ReplayLink
        readonly [failureLink]?: FailureLink | undefined
      },
    batching?: Batching<Data, Result>,
  ) {
    const { core, name: queueName } = context
    const { concurrency = 1, timeout: timeoutMs, name, stopBetweenSteps = false } = options
    checkOneOf('stopBetweenSteps', stopBetweenSteps, [true, false])
    if (timeoutMs !== undefined) checkInteger('timeout', timeoutMs, 1, maxTimerMs)
    if (name !== undefined) checkLabel('the name of a worker', name)
    checkReplayOptions(options)
    const { removedSteps, errors, completionDelay } = options
    if (completionDelay !== undefined)
      checkInteger('completionDelay', completionDelay, 0, confirmationWaitMs)
    if (errors !== undefined && typeof handler !== 'function') {
      const advice = options[threadLink] ? 'pass errors to threadHandler in' : 'export errors from'
      throw invalid(`classes cannot be sent to a thread; ${advice} the handler's module`)
    }
    const onError = (error: unknown): void => this.#report(asError(error))
    const threads =
      typeof handler === 'function'
        ? undefined
        : new ThreadPool(handler, core.env.clock, onError, options[threadLink])
    const runner: Runner<Data, Result> = run => {
      if (threads) return threads.run(run as JobRun<unknown, unknown>) as Promise<Result>
      run.started()
      return run.call(handler as JobHandler<Data, Result>)
    }
    this.#threads = threads
    this.#concurrency = this.#checked(concurrency)
    this.#core = core
    this.#queueName = queueName
    const events = new EventHub<WorkerEvents<Data, Result>>(core.env.log)
    this.#events = events
    const onReady = this.#ready.resolve
    this.#parts = {
      name,
      runner,
      onFailure: options[failureLink],
      inScope: jobScope(),
      batching,
      timeoutMs,
      stopsBetweenSteps: stopBetweenSteps,
      completionDelayMs: completionDelay,
      replay: { removedSteps, errors, ...options[replayLink] },
      events,
      warnings: new JobWarnings(core, queueName, () => !!this.#listeners.get('failed')?.size),
      onError,
      onReady,
    }
    this.#source = backend.source(this.#parts)
    this.#ready.promise.catch(() => undefined) // `#fail` reports the error.
    core.env.clock.beforeSkip?.(() => this.#ready.promise, core.scope.signal)
  }

  /** How many jobs run at the same time. Lowering the value does not interrupt running jobs. */
  get concurrency(): number {
    return this.#concurrency
  }

  set concurrency(concurrency: number) {
    this.#concurrency = this.#checked(concurrency)
    if (!this.#isClosing) this.#source.setConcurrency(this.#concurrency)
  }

  /** True between `pause` and `resume`. */
  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Stops this worker from starting new jobs. Running jobs continue. */
  pause(): void {
    this.#isPaused = true
    if (!this.#isClosing) this.#source.setPaused(true)
  }

  /** Takes jobs again after `pause`. */
  resume(): void {
    this.#isPaused = false
    if (!this.#isClosing) this.#source.setPaused(false)
  }

  /** Resolves when the worker can receive jobs. Rejects if it stops before that. */
  async waitUntilReady(): Promise<void> {
    this.#readyCallers += 1
    await this.#ready.promise
    this.#readyCallers -= 1
  }

  /** Without an `error` listener, an error that stops the worker becomes an unhandled rejection. */
  on<E extends keyof WorkerEvents>(name: E, listener: Listener<Data, Result, E>): this {
    checkOneOf('the event of a worker', name, ['completed', 'failed', 'cancelled', 'error'])
    const wrappers = this.#listeners.getOrInsert(name, new Map())
    if (wrappers.has(listener)) return this
    const wrapper = (args: WorkerEvents<Data, Result>[E]): unknown => listener(...args)
    wrappers.set(listener, wrapper)
    this.#events.on(name, wrapper)
    this.#source.listenerAdded?.()
    return this
  }

  /** Removes a listener that `on` added. */
  off<E extends keyof WorkerEvents>(name: E, listener: Listener<Data, Result, E>): this {
    const wrapper = this.#listeners.get(name)?.get(listener)
    if (wrapper !== undefined) this.#events.off(name, wrapper as () => void)
    this.#listeners.get(name)?.delete(listener)
    return this
  }

  /**
   * Stops starting new jobs, and waits for the running jobs to finish. After `timeoutMs` (default:
   * 30 s), aborts the remaining jobs and returns them to the queue. A job handler must not await
   * this method. With `stopBetweenSteps`, a job returns to the queue before its next `step.run`.
   */
  async close<Form extends string = 'text'>(
    options: { readonly timeoutMs?: DurationIn<Form> | undefined } = {},
  ): Promise<void> {
    checkCall('close', options)
    const { timeoutMs = defaultCloseMs } = inMs<{ timeoutMs?: number | undefined }>(options)
    checkInteger('timeoutMs', timeoutMs, 0, maxTimerMs)
    const { clock } = this.#core.env
    const abortAtMs = clock.monotonicMs() + timeoutMs
    if (abortAtMs < this.#abortAtMs) {
      this.#abortAtMs = abortAtMs
      this.#abortTimer?.cancel()
      this.#abortTimer = clock.setTimer(timeoutMs, () => this.#source.abortAll())
    }
    this.#isClosing = true
    const closeMs = Math.min(timeoutMs + releaseMs, maxTimerMs)
    await this.#source.close(closeMs)
    await this.#shutDown()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @private Runs the worker, and resolves when the worker has stopped. */
  async [start](): Promise<void> {
    try {
      this.#loading = this.#threads?.start()
      await this.#loading
      if (!this.#isClosing) {
        this.#source.setConcurrency(this.#concurrency)
        await this.#source.run()
      }
    } catch (error) {
      if (!this.#isClosing && !this.#core.scope.signal.aborted) this.#fail(asError(error))
    }
    await this.close()
  }

  /** @private */
  [waitForSchema](ms: number | undefined): void {
    this.#parts.schemaWaitMs = ms
  }

  /** @private Declares the names of the jobs that its handler does not release. Call it at once. */
  [handleOnly](names: readonly string[], declared?: object): void {
    const build = buildOf(names, declared, this.#parts.onFailure !== undefined)
    this.#parts.handled = { names: new Set(names), build }
  }

  /**
   * @private Undefined without threads. Rejects if their module cannot be loaded, and resolves with
   * false if the worker was closed first. Call it at once.
   */
  [whenLoaded](): Promise<boolean> | undefined {
    if (this.#loading === undefined) return undefined
    this.#readyCallers += 1
    const { promise } = this.#ready
    return Promise.race([this.#loading.catch(() => promise), promise]).then(
      () => {
        this.#readyCallers -= 1
        return !this.#isClosing
      },
      (error: unknown) => (hasCode(error, 'ERR_CLOSED') ? false : Promise.reject(error)),
    )
  }

  /** @private */
  [whenClosed](): Promise<void> {
    return this.#closed.promise
  }

  /** @private Closes a worker that another has replaced. Its running jobs finish. */
  [retire](): void {
    if (this.#isClosing) return
    const message = 'a new worker has replaced the earlier one; to run both, give each a name'
    const mayBeReload = /^(development|dev|local|test)$/.test(process.env.NODE_ENV ?? '')
    this.#core.env.log[mayBeReload ? 'info' : 'warn'](message, { queue: this.#queueName })
    // The earliest deadline of several calls applies, so a default would cut a later one short.
    void this.close({ timeoutMs: maxTimerMs })
  }

  /** @private Stops at once, without waiting for brokers. */
  async [destroy](): Promise<void> {
    this.#isClosing = true
    await this.#source.destroy()
  }

  /** @private */
  [hasUnconfirmedResults](): boolean {
    return this.#source.hasUnconfirmedResults === true
  }

  readonly #shutDown = once(async () => {
    this.#abortAtMs = Number.NEGATIVE_INFINITY
    this.#abortTimer?.cancel()
    this.#ready.reject(new KafkaError('ERR_CLOSED', 'the worker was closed', { fatal: true }))
    this.#closed.resolve()
    await this.#threads?.[Symbol.asyncDispose]()
  })

  #fail(cause: Error): void {
    const code = KafkaError.is(cause) ? cause.code : 'ERR_HANDLER'
    const message = `a worker of queue ${this.#queueName} has stopped: ${cause.message}`
    const error = new KafkaError(code, message, { cause, fatal: true })
    const isHandled = this.#readyCallers > 0 || (this.#listeners.get('error')?.size ?? 0) > 0
    this.#ready.reject(error)
    this.#report(error)
    // Raise an unhandled rejection, so that a service whose worker stopped does not look healthy.
    if (!isHandled) void Promise.reject(error)
  }

  #report(error: Error): void {
    this.#core.env.log.warn(error.message, { queue: this.#queueName })
    this.#events.emit('error', [error])
  }

  #checked(concurrency: number): number {
    checkInteger('concurrency', concurrency, 1, this.#threads ? maxThreads : maxConcurrency)
    return concurrency
  }
}
