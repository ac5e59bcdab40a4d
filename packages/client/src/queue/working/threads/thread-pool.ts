// Runs a job handler in a Piscina thread pool, if the user passed the handler as a module path or
// URL. Each running job has its own thread, so terminating a thread affects only one job. The
// Piscina package is not imported until it is needed.

import { isAbsolute } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MessageChannel, receiveMessageOnPort, type Worker } from 'node:worker_threads'
import { transient } from '@klamm/base'
import { type Clock, Deadline, type Timer } from '@klamm/base/env'
import { isLateResult, launchOptions, siblingUrl } from '@klamm/base/node'
import type { Piscina } from 'piscina'
import { invalid, KafkaError } from '../../../errors.ts'
import { within } from '../../../network/with-timeout.ts'
import { formatValue } from '../../../option-checks.ts'
import {
  abortGraceMs,
  maxThreadInterruptions,
  maxThreads,
  strayGraceMs,
  threadGraceMs,
  threadStartMs,
} from '../../common/limits.ts'
import type { ThreadLink } from '../../definitions/definitions.ts'
import { asError, errorFields, errorWith } from '../../errors/thrown.ts'
import type { AttemptSteps, WakeToken } from '../../steps/step-host.ts'
import type { EffectCall } from '../handler-effects.ts'
import { MissingResult } from '../job-result.ts'
import type { JobRun } from '../job-run.ts'
import type { FromThread, JobEnd, ThreadTask, ToThread, WakeMessage } from './job-thread.ts'
import { SuspendedJobs } from './suspended-jobs.ts'
import { ThreadCalls } from './thread-calls.ts'
import { applyCalls, stateOf } from './thread-effects.ts'

const idleThreadMs = 65_000
/** Less than `idleThreadMs`, or else each sleeping job would be woken again and again. */
const recentSuspensionMs = 60_000

export class ThreadPool implements AsyncDisposable {
  readonly #module: string
  readonly #clock: Clock
  readonly #onError: (error: unknown) => void
  readonly #suspended: SuspendedJobs<Worker>
  /** Undefined unless the worker is that of a definition. */
  readonly #link: ThreadLink | undefined
  /** The exits of terminated threads that are still running. */
  readonly #leftovers = new Set<Promise<unknown>>()
  #isClosed = false
  #pool: Promise<Piscina> | undefined
  #wakeJob: AttemptSteps['wakeJob'] | undefined

  /**
   * `onError` receives the errors that belong to no running job, such as that of a leftover timer.
   */
  constructor(module: unknown, clock: Clock, onError: (error: unknown) => void, link?: ThreadLink) {
    this.#link = link
    this.#module = urlOf(module)
    this.#clock = clock
    this.#onError = onError
    this.#suspended = new SuspendedJobs(clock, recentSuspensionMs)
  }

  /**
   * Imports the module up front, so that a broken module stops the worker instead of failing jobs.
   */
  async start(): Promise<void> {
    this.#pool = this.#open()
    const pool = await this.#pool
    using deadline = new Deadline(this.#clock, threadStartMs, 'importing it')
    try {
      await pool.run([this.#module, this.#link?.queue, this.#link?.names], {
        name: 'load',
        signal: deadline.signal,
      })
    } catch (error) {
      const cause = asError(deadline.signal.reason ?? error)
      const message = `cannot load the job handler ${this.#module}: ${cause.message}`
      throw new KafkaError('ERR_HANDLER', message, { cause, fatal: true })
    }
  }

  /** Resolves with the handler's result. Call `start` first. */
  async run(run: JobRun<unknown, unknown>): Promise<unknown> {
    const pool = await (this.#pool as Promise<Piscina>)
    for (let interruptions = 0; ; interruptions++) {
      run.context.signal.throwIfAborted()
      const effects: EffectCall[] = []
      const end = await this.#runOnce(pool, run, effects)
      const hasSucceeded = end.type === 'returned' || end.type === 'uncopyable'
      if (hasSucceeded && effects.length > 0) applyCalls(run.effects, effects)
      if (end.type === 'returned' && end.invalid) return new MissingResult(errorWith(end.invalid))
      if (end.type === 'returned')
        return this.#link ? this.#link.fromThread(end.result) : end.result
      if (end.type === 'suspended') return run.steps.suspend(end.names)
      if (end.type === 'uncopyable') return new MissingResult(end.error.message)
      if (end.type === 'threw' || interruptions === maxThreadInterruptions)
        throw errorWith(end.error)
      this.#onError(errorWith(end.error))
    }
  }

  /** Waits only briefly for threads that cannot be terminated yet; see `JobRun.leftovers`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    const destroyed = this.#pool?.then(pool => pool.destroy()) ?? Promise.resolve()
    const ended = Promise.allSettled([destroyed, ...this.#leftovers])
    await within(ended, this.#clock, abortGraceMs, 'ending the threads', {}).catch(() => {
      process.emitWarning(
        `a thread of ${this.#module} has not ended with its worker. In a blocking call, such as ` +
          'execSync, it keeps the process from exiting, and its job may run elsewhere meanwhile; ' +
          "use an asynchronous call with the handler's signal",
        { code: 'KLAMM_BLOCKED_THREAD' },
      )
    })
  }

  async #runOnce(
    pool: Piscina,
    run: JobRun<unknown, unknown>,
    effects: EffectCall[],
  ): Promise<JobEnd> {
    const { signal } = run.context
    const { port1: port, port2 } = new MessageChannel()
    const post = posterOf(run.job, port)
    const calls = new ThreadCalls(run, post, this.#link)
    const terminate = new AbortController()
    const terminateIn = (ms: number): Timer => this.#clock.setTimer(ms, () => terminate.abort())
    let timer = terminateIn(threadStartMs)
    let thread: Worker | undefined
    let stray: Timer | undefined
    let hasStarted = false
    let end: JobEnd | undefined
    const onMessage = (message: FromThread): void => {
      if (message.type === 'assigned') {
        thread = pool.threads.find(({ threadId }) => threadId === message.threadId)
      } else if (message.type === 'started') {
        hasStarted = true
        if (!signal.aborted) timer.cancel()
        run.started()
      } else if (message.type === 'call') {
        calls.answer(message)
      } else if (message.type === 'effects') {
        for (const call of message.calls) effects.push(call)
      } else if (message.type === 'stray') {
        this.#onError(errorWith(message.error))
        // The job may be waiting for the callback that threw, on an earlier job's connection.
        stray ??= this.#clock.setTimer(strayGraceMs, () => {
          end ??= { type: 'interrupted', error: message.error, isBroken: true }
          terminate.abort()
        })
      } else {
        end ??= message
        if (message.isBroken) terminate.abort()
      }
    }
    const onAbort = (): void => {
      post({ type: 'abort', error: errorFields(signal.reason) })
      timer.cancel()
      timer = terminateIn(threadGraceMs + (run.graceMs ?? abortGraceMs) - abortGraceMs)
    }
    port.on('message', onMessage)
    run.onStopping = transient(() => post({ type: 'stop' }))
    if (run.isStopping) run.onStopping()
    signal.addEventListener('abort', onAbort)
    const options = { name: 'run', transferList: [port2] as never, signal: terminate.signal }
    const failure = await pool.run(this.#task(run, port2, post), options).then(
      () => new Error('the thread sent no result'),
      (error: unknown) => error,
    )
    // Piscina delivers the result on a different message port, so it may arrive before the thread's
    // last messages.
    for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
      onMessage(next.message)
    }
    signal.removeEventListener('abort', onAbort)
    timer.cancel()
    stray?.cancel()
    port.close()
    calls.close()
    if (terminate.signal.aborted && thread !== undefined) run.leftovers.push(this.#leftover(thread))
    if (end?.type === 'suspended' && thread !== undefined) this.#watch(thread, run.steps.token)
    const isInterrupted = !hasStarted && !signal.aborted
    return (
      end ?? {
        type: isInterrupted ? 'interrupted' : 'threw',
        error: errorFields(failure),
        isBroken: true,
      }
    )
  }

  #leftover(thread: Worker): Promise<unknown> {
    const exit: Promise<unknown> = exitOf(thread).then(() => this.#leftovers.delete(exit))
    this.#leftovers.add(exit)
    return exit
  }

  #watch(thread: Worker, token: WakeToken): void {
    if (!this.#suspended.add(thread, token)) return
    void exitOf(thread).then(() => {
      // The store itself notices a worker that is gone.
      if (this.#isClosed) return
      for (const each of this.#suspended.take(thread)) this.#wakeJob?.(each, 0)
    })
  }

  async #open(): Promise<Piscina> {
    const { Piscina } = await import('piscina')
    const pool = new Piscina({
      ...launchOptions('job thread'),
      filename: siblingUrl('job-thread', import.meta.url).href,
      minThreads: 0,
      // Threads start on demand; the worker's concurrency limits their number.
      maxThreads,
      idleTimeout: idleThreadMs,
      // If atomics are enabled, Piscina blocks the event loop of an idle thread. That would stall
      // any connections that the job handler keeps open between jobs.
      atomics: 'disabled',
      recordTiming: false,
    })
    pool.on('message', (message: Partial<WakeMessage> | undefined) => {
      if (message?.wakesJob) this.#wakeJob?.(message.wakesJob, message.patienceMs ?? 0)
    })
    return pool.on('error', error => {
      if (!isLateResult(error)) this.#onError(error)
    })
  }

  #task(
    run: JobRun<unknown, unknown>,
    port: ThreadTask['port'],
    post: (message: ToThread) => void,
  ): ThreadTask {
    const { job, steps } = run
    const history = steps.open(step => post({ type: 'step', step }))
    this.#wakeJob = steps.wakeJob
    const {
      updateProgress: _,
      log: _log,
      write: _write,
      dependencies: _dependencies,
      data,
      ...fields
    } = job
    // Copy the bytes: sending a view to a thread would copy the whole fetch response that the view
    // points into.
    const own = data instanceof Uint8Array ? Uint8Array.from(data) : data
    return {
      module: this.#module,
      job: { ...fields, data: this.#link ? this.#link.toThread(data) : own },
      history,
      state: run.hasState ? stateOf(run.effects, this.#link?.state) : undefined,
      validations: this.#link && run.validations?.stored,
      token: steps.token,
      port,
    }
  }
}

/** Also tells the thread when the attempt is no longer the last, before the step that did it. */
function posterOf(
  job: JobRun<unknown, unknown>['job'],
  port: ThreadTask['port'],
): (message: ToThread) => void {
  // A copy lacks the getter that throws without a job store.
  let wasLast = { ...job }.isLastAttempt
  return message => {
    if (wasLast && !job.isLastAttempt) {
      wasLast = false
      port.postMessage({ type: 'progressed' } satisfies ToThread)
    }
    port.postMessage(message)
  }
}

function exitOf(thread: Worker): Promise<unknown> {
  // Node sets the id to -1 when the thread has exited.
  return new Promise(resolve => (thread.threadId < 0 ? resolve(0) : thread.once('exit', resolve)))
}

function urlOf(module: unknown): string {
  if (typeof module === 'string' && isAbsolute(module)) return pathToFileURL(module).href
  const url = typeof module === 'string' ? module : (module as URL | undefined)?.href
  if (typeof url === 'string' && url.startsWith('file:')) return url
  const forms =
    "a function, an absolute path, or a URL such as new URL('./job.js', import.meta.url)"
  throw invalid(`the handler of a worker must be ${forms}, got ${formatValue(module)}`)
}
