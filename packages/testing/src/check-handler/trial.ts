// One job of a handler that is being checked. The worker and the broker make all decisions. A trial
// stands in for the outside world, and ends the steps one at a time in the order of its subclass.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { Job, JobContext, JobHandler, Steps } from '@klamm/client'
import {
  definedOf,
  type FailedTry,
  runOf,
  type StepRequest,
  toStored,
} from '@klamm/client/internal'
import type { CheckHandlerOptions } from './check-handler.ts'
import type { CheckQueues } from './check-queues.ts'
import { asInWorker } from './defined-jobs.ts'
import { checkedJob, type Effects, notingEffects } from './handler-arguments.ts'
import type { Pace } from './paced-broker.ts'

export interface Check extends CheckQueues {
  readonly handler: JobHandler
  readonly options: CheckHandlerOptions
}

export type TrialEnd =
  | { readonly is: 'returned'; readonly result: unknown; readonly effects: Effects }
  | { readonly is: 'threw'; readonly error: unknown }
  | { readonly is: 'cancelled'; readonly undone: readonly string[] }
  | { readonly is: 'stopped'; readonly why: string }

export type Outcome = { readonly value: unknown } | { readonly failure: FailedTry }
export type Work = (...args: unknown[]) => unknown
export type TimedWait = Extract<StepRequest, { kind: 'sleep' | 'event' }>
type Run = ReturnType<typeof runOf>

export interface OpenStep {
  readonly request: StepRequest
  /** Set once the step can end. A `run` stores `outcome` in place of its own. */
  end?: ((outcome?: Outcome) => unknown) | undefined
  /** Since when it can end, as `Trial.nowMs`. For a timer that lies ahead. */
  dueMs: number
  isTimer?: boolean
  outcome?: Outcome
  thrown?: unknown
}

/** With this patience, a job that waits is not suspended. */
const patienceMs = 2 ** 31
/** The virtual time in which the broker and the worker must have reacted. */
const reactionMs = 600_000

const inStep = new AsyncLocalStorage<{ owner: Run | undefined }>()

export abstract class Trial implements Pace {
  protected readonly check: Check
  protected readonly open = new Map<string, OpenStep>()
  protected skippedMs = 0
  readonly #id: string
  /** The run that is being observed. Undefined between two runs, and during undos. */
  #run: Run | undefined
  #end: TrialEnd | undefined
  /** The step whose end is on its way through the broker. */
  #ending: string | undefined
  /** When something last happened, in the handler's time and in the broker's. */
  #heardAt = { handlerMs: 0, brokerMs: 0 }
  readonly #running = new Set<object>()
  #hasUndos = false
  readonly #children = new Map<string, () => void>()
  /** By event, the names of the waits that have begun. */
  readonly #readers = new Map<string, string[]>()

  constructor(check: Check) {
    this.check = check
    this.#id = `checked-${check.handlers.size}`
    check.handlers.set(this.#id, (job, context) => this.#handle(job, context))
  }

  get isBusy(): boolean {
    return this.#running.size > 0
  }

  /** The names in `signals` and `events` that no wait has asked for, if another got no value. */
  get misnamedSignals(): string[] {
    const { signals, events } = this.check.options
    const given = Object.keys({ ...signals, ...events })
    const isUnanswered = [...this.#readers.keys()].some(name => !given.includes(name))
    return isUnanswered ? given.filter(name => !this.#readers.has(name)) : []
  }

  run(): Promise<TrialEnd> {
    this.#heard()
    return this.check.broker.settle(this.#runJob(), this)
  }

  onIdle(): boolean {
    const { handlerMs, monotonicMs } = this.check.broker
    if (this.#run === undefined || this.#ending !== undefined) {
      if (monotonicMs - this.#heardAt.brokerMs > reactionMs)
        throw new Error('checkHandler: the job does not end')
      return this.#end === undefined || !this.#hasUndos
    }
    const [step, outcome] = this.next(handlerMs - this.#heardAt.handlerMs) ?? []
    if (step?.end === undefined) return false
    const { end, request } = step
    this.#heard()
    this.#ending = request.name
    step.end = undefined
    Promise.resolve(end(outcome)).catch(error => this.stop(`the step '${request.name}': ${error}`))
    return true
  }

  /** The step to end now, if any. */
  protected abstract next(silentMs: number): readonly [OpenStep, (Outcome | undefined)?] | undefined
  /** The duration that the broker gets for a wait. */
  protected abstract durationOf(wait: TimedWait): number
  protected abstract callHandler(call: () => unknown): unknown
  /** These two are not called for a step inside another. `text` must be the same in every run. */
  protected abstract onCall(text: string): void
  protected abstract workOf(name: string, work: Work): Work
  protected abstract onEnd(step: OpenStep): void

  protected get nowMs(): number {
    return this.check.broker.handlerMs + this.skippedMs
  }

  /** Ends the run as a closing worker does, or else fails the job. */
  protected interrupt(cause: 'closing' | 'failed' = 'closing'): void {
    const run = this.#leave()
    run?.abort(cause, abortReason())
    run?.skipGracePeriod()
  }

  protected stop(why: string): void {
    this.#end ??= { is: 'stopped', why }
    this.interrupt('failed')
  }

  async #runJob(): Promise<TrialEnd> {
    const { jobs, handlers, options } = this.check
    const [id, wait] = [this.#id, { timeoutMs: 2 ** 31 - 1 }]
    if (options.state !== undefined) {
      handlers.set(`${id} state`, (_, { state }) => state.set(options.state))
      await (await jobs.add(`${id} state`, null, { key: id })).waitUntilFinished(wait)
    }
    const added = await jobs.add(id, null, { key: id, jobId: id })
    const error = await added.waitUntilFinished(wait).catch((error: unknown) => error)
    this.#leave()
    for (const finish of this.#children.values()) finish()
    const end = this.#end
    if (end?.is === 'stopped' || (end?.is === 'returned' && !(error instanceof Error))) return end
    const { undo, error: why } = (await jobs.getJob(id)) ?? {}
    if (end === undefined || end.is === 'returned' || undo?.state === 'failed')
      return { is: 'threw', error: new Error(why?.replaceAll(id, 'checked')) }
    return end.is === 'threw' ? end : { ...end, undone: undo?.steps?.map(({ name }) => name) ?? [] }
  }

  async #handle(given: Job, context: JobContext): Promise<unknown> {
    const { handler, options, others } = this.check
    const [job, run, effects] = [checkedJob(given, options), runOf(context), {}]
    if (this.#end !== undefined) {
      // This run undoes the job.
      this.#answerChildren(run)
      return await asInWorker(handler, options)(job, notingEffects(context, others, effects))
    }
    this.#observe(run)
    const step = this.#noting(context.step, run)
    const own = { ...notingEffects(context, others, effects), step }
    try {
      const result = await this.callHandler(() => asInWorker(handler, this.check.options)(job, own))
      if (this.#run !== run) return undefined
      this.#end = { is: 'returned', result, effects }
      this.#leave()
      return undefined
    } catch (error) {
      if (this.#run !== run) throw error
      this.#end = { is: 'threw', error }
      // Only undos need the steps that are still running.
      if (this.#hasUndos) this.#leave()
      else this.interrupt('failed')
      throw error
    }
  }

  #noting(steps: Steps, run: Run): Steps {
    const noted = Object.entries(steps).map(([method, call]) => {
      const noteAndCall = (name: string, ...rest: unknown[]): unknown => {
        if (this.#run !== run || inStep.getStore()?.owner === run) return call(name, ...rest)
        const data = method === 'invoke' ? `, …, ${JSON.stringify(rest[1], withBigInts)}` : ''
        this.#heard()
        this.onCall(`step.${method}('${name}'${data})`)
        if (method === 'run' && typeof rest[0] === 'function') {
          const work = this.workOf(name, rest[0] as Work)
          this.#hasUndos ||= Object(rest[1]).undo !== undefined
          rest[0] = (...args: unknown[]) => this.#callWork(run, () => work(...args))
        }
        return call(name, ...rest)
      }
      return [method, method === 'withLimit' || method === 'onRunEnd' ? call : noteAndCall]
    })
    return Object.fromEntries(noted)
  }

  async #callWork(run: Run, work: () => unknown): Promise<unknown> {
    const call = { owner: run as Run | undefined }
    this.#running.add(call)
    try {
      return await inStep.run(call, work)
    } finally {
      call.owner = undefined
      this.#running.delete(call)
    }
  }

  /** Steps in between the `step` object of a run and the attempt that stores its steps. */
  #observe(run: Run): void {
    const host = run.steps
    const { open, begin, trace, save, fail } = host
    this.#run = run
    this.#heard()
    this.#answerChildren(run)
    host.open = onEnd => {
      const history = open.call(host, step => {
        const isObserved = this.#run === run
        // The handler must take no further step while the cancellation is on its way.
        if (isObserved && step.name === this.check.options.cancelAfter) this.#cancel(run, step.name)
        else if (this.#end?.is !== 'cancelled') onEnd(step)
        if (this.#run === run) this.#ended(step.name)
      })
      return { ...history, patienceMs }
    }
    host.begin = async request => {
      // The host validates the handler's arguments at once, and uses them later.
      const used = { ...request }
      const begun = begin.call(host, used)
      const step: OpenStep = { request, dueMs: this.nowMs }
      Object.assign(used, this.#prepare(step, run))
      await begun
      if (this.#run === run) this.open.set(request.name, step)
    }
    host.trace = <T>(name: string, work: () => Promise<T>) => {
      const [traced, step = {}] = [trace.call(host, name, work), this.open.get(name)]
      traced.catch((thrown: unknown) => Object.assign(step, { thrown }))
      return traced as Promise<T>
    }
    const store = async (name: string, own: Outcome): Promise<undefined> => {
      const outcome = (await this.#turn(run, name, own)) ?? own
      if ('value' in outcome) await save.call(host, name, outcome.value)
      else await fail.call(host, name, outcome.failure)
    }
    host.save = (name, value) => store(name, { value })
    host.fail = (name, failure) =>
      failure.isRetried ? fail.call(host, name, failure) : store(name, { failure })
  }

  async #turn(run: Run, name: string, outcome: Outcome): Promise<Outcome | undefined> {
    const step = this.#run === run ? this.open.get(name) : undefined
    // A step whose value was refused comes back as a failure.
    if (step !== undefined && this.#ending === name) this.#ending = undefined
    const chosen = await new Promise<Outcome | undefined>(end => {
      if (step === undefined) end(undefined)
      else Object.assign(step, { end, outcome, dueMs: this.nowMs, isTimer: false })
    })
    run.context.signal.throwIfAborted()
    return chosen
  }

  /** Sets how a wait ends, and returns the arguments that replace the handler's. */
  #prepare(step: OpenStep, run: Run): object {
    const { broker, jobs, others } = this.check
    const { request } = step
    const { name } = request
    if (request.kind === 'run') return { options: { ...request.options, backoff: false } }
    if (request.kind === 'invoke') {
      const [jobName, finish] = this.#childOf(name, definedOf(request.queue) !== undefined)
      step.end = Object.hasOwn(this.check.options.invoked ?? {}, name)
        ? finish
        : () => this.stop(`give the result of the step '${name}' in invoked`)
      return { queue: others, options: { name: jobName } }
    }
    const given = request.kind === 'event' ? request.options?.event : undefined
    const kept = given === undefined ? {} : { event: given }
    const events = 'events' in request && Array.isArray(request.events) ? request.events : []
    const event = events.find(each => this.#signalOf(name, each)) ?? events[0] ?? given
    const signal = request.kind === 'event' ? this.#signalOf(name, event) : undefined
    if (signal !== undefined) {
      const options = { repeat: event !== undefined }
      step.end = () => jobs.signal(this.#id, event ?? name, signal.value, options)
      return { options: kept }
    }
    const ms = this.durationOf(request)
    const time = broker.wallMs + ms
    Object.assign(step, { isTimer: true, dueMs: this.nowMs + ms })
    if (request.kind === 'event' && request.options?.timeout === undefined) return {}
    step.end = () => {
      broker.skipTo(time)
      run.steps.watch()
    }
    if (request.kind === 'event') return { options: { ...kept, timeout: ms } }
    return 'ms' in request ? { ms } : { time }
  }

  #signalOf(name: string, event = name): { readonly value: unknown } | undefined {
    const { signals = {}, events = {} } = this.check.options
    const readers = this.#readers.get(event) ?? []
    if (!readers.includes(name)) this.#readers.set(event, [...readers, name])
    const index = readers.includes(name) ? readers.indexOf(name) : readers.length
    const once = Object.hasOwn(signals, event) ? [signals[event]] : []
    const values = (Object.hasOwn(events, event) && events[event]) || once
    return index < values.length ? { value: values[index] } : undefined
  }

  #childOf(name: string, isDefined: boolean): [jobName: string, finish: () => void] {
    const { invoked = {} } = this.check.options
    const jobName = `${this.#id} child ${this.#children.size}`
    // A replay adds no second job.
    const known = this.#children.get(name)
    if (known !== undefined) return [jobName, known]
    const { promise, resolve } = Promise.withResolvers<void>()
    const result = invoked[name]
    this.#children.set(name, resolve)
    this.check.handlers.set(jobName, () =>
      promise.then(() =>
        result instanceof Error ? Promise.reject(result) : isDefined ? toStored(result) : result,
      ),
    )
    return [jobName, resolve]
  }

  /** The error of a child must not have its id, which differs between trials. */
  #answerChildren({ steps: host }: Run): void {
    const { others, options } = this.check
    const { read } = host
    host.read = (name, queue) =>
      read.call(host, name, queue && others).catch((error: Error) => {
        const given = options.invoked?.[name]
        if (given instanceof Error) error.message = `job ${name} failed: ${given.message}`
        throw error
      })
  }

  #ended(name: string): void {
    const step = this.open.get(name)
    this.open.delete(name)
    this.#heard()
    if (this.#ending === name) this.#ending = undefined
    if (step !== undefined) this.onEnd(step)
  }

  #cancel(run: Run, name: string): void {
    const step = this.open.get(name)
    this.#end = { is: 'cancelled', undone: [] }
    this.#leave()
    if (step !== undefined) this.onEnd(step)
    void this.check.jobs.cancel(this.#id).then(() => {
      run.abort('cancelled', abortReason())
      run.skipGracePeriod()
    })
  }

  #leave(): Run | undefined {
    const run = this.#run
    this.#run = this.#ending = undefined
    for (const { outcome, end } of this.open.values()) if (outcome !== undefined) end?.()
    this.open.clear()
    this.#running.clear()
    this.#heard()
    return run
  }

  #heard(): void {
    const { handlerMs, monotonicMs } = this.check.broker
    this.#heardAt = { handlerMs, brokerMs: monotonicMs }
  }
}

export function withBigInts(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}` : value
}

function abortReason(): Error {
  return Object.assign(new Error('checkHandler has ended this run'), { code: 'ERR_ABORTED' })
}
