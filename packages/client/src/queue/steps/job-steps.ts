// The durable steps of one attempt, as the job store has them: stores results and failures, starts
// waits, and passes on all ends in the order of their numbers.
//
// A store below `klamm.version` 5 numbers nothing. It gets only results, and the waits of a job
// that suspends; failures and back-offs then stay in memory.

import { backoffMs, present } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import type { HoldReason, StepHold } from '@klamm/protocol/job-holds'
import {
  type JobBackoff,
  type JobOperation,
  type JobOperations,
  type JobStep,
  jobBackoffOf,
  jobLimits,
  type StepStart,
  type StepWait,
  stepStartOf,
} from '@klamm/protocol/jobs'
import type { StepEvent } from '../../diagnostics.ts'
import { KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import { within } from '../../network/with-timeout.ts'
import { withHeaders } from '../adding/job-adder.ts'
import type { StoreHost } from '../adding/store-host.ts'
import { levels } from '../common/cluster-level.ts'
import { checkedDataOf } from '../common/definitions.ts'
import {
  hasCode,
  isDenied,
  lockLostError,
  needsLevel,
  requireReplayLevel,
  requireUndoLevel,
  UnrecoverableError,
} from '../common/errors.ts'
import { fullDiskBackoff, lateInvokeMs, maxTimerMs, stepPollMs } from '../common/limits.ts'
import { whenPrepared } from '../common/preparing.ts'
import type { ReplaySettings } from '../common/replay-options.ts'
import { asError, markOversize, stackText } from '../common/thrown.ts'
import { queueNameOf } from '../common/topics.ts'
import type { JobReports } from '../output/job-reports.ts'
import type { HeldJob } from '../store/claim-session.ts'
import { base64Of, bytesOf } from '../store/job-format.ts'
import { maxOperationsLength } from '../store/operations.ts'
import type { Store } from '../store/store.ts'
import type { QueueReference } from '../types/flow-types.ts'
import { serializedFailure } from './serialized-failures.ts'
import type {
  AttemptSteps,
  FailedTry,
  JobMethods,
  StepHistory,
  StepRequest,
  Verdict,
  WakeToken,
} from './step-host.ts'
import { askedDelayMs, checkStep, timedWaitOf } from './step-requests.ts'

/** What the steps need of the run of their handler. */
export interface StepRun {
  readonly timeoutMs: number | undefined
  /** A step begins that has no stored end. */
  beginning(): void
  /** The store has given the job all its attempts again. */
  progressed(): void
  suspend(): void
  /** Aborts the handler, because the job is to be undone. */
  stop(): void
  release(): void
  hold(held: StepHold): void
  extendTimeout(ms: number): void
  /** Aborts the handler, and fails the attempt. */
  fail(error: Error): void
}

interface Begun {
  readonly request: StepRequest
  readonly startedAt: number
  failures: number
}

/** The codes of the failures of a step whose function has not thrown. */
const mayHaveEffect: readonly unknown[] = [
  'ERR_JOB_TIMEOUT',
  'ERR_SERIALIZATION',
  'MESSAGE_TOO_LARGE',
]

const defaultBackoff = { type: 'exponential', delay: 1_000 } as const

/** Retries until the queue is closed. If the worker is gone before, the store wakes the job. */
export function wakerOf({ operations }: Store): AttemptSteps['wakeJob'] {
  return function wake([partition, ...claim], patienceMs) {
    const operation = { op: 'wake', claim, patienceMs: Math.min(patienceMs, maxTimerMs) } as const
    operations.runPastLimit(partition, operation).catch((error: unknown) => {
      if (hasCode(error, 'ERR_DELIVERY_TIMEOUT')) wake([partition, ...claim], patienceMs)
    })
  }
}

export class JobSteps implements AttemptSteps {
  run: StepRun | undefined
  /** For the outcome of the attempt. */
  waits: readonly StepWait[] = []
  verdict: Verdict | undefined
  heldAt: StepHold | undefined
  /** Undefined until the handler has reported output, a log line or progress. */
  output: JobReports | undefined
  methods: JobMethods | undefined
  /** Set if the job before this one with its key is not known to have completed. */
  lostTurn: Error | undefined
  readonly wakeJob: AttemptSteps['wakeJob']
  readonly #store: Store
  readonly #host: StoreHost
  readonly #held: HeldJob
  readonly #isNumbered: boolean
  readonly #settings: ReplaySettings
  readonly #replay: StepHistory['replay']
  /** The current step of each name, and the failures that have left their names free. */
  readonly #steps = new Map<string, JobStep>()
  readonly #failures: JobStep[] = []
  /** The steps and signals of the job, for `jobLimits.steps`. */
  #count: number
  readonly #begun = new Map<string, Begun>()
  /** The waits that the store has not confirmed, and those of them that have not been sent. */
  readonly #unconfirmed = new Map<string, StepWait>()
  #unsent: StepWait[] = []
  #waitsLength = 0
  readonly #openWaits = new Set<string>()
  /** The `order` of the last end that was passed on, and the ends that have come too early. */
  #lastEnd: number
  readonly #early = new Map<number, JobStep>()
  /** The highest `order` that the store is known to have. */
  #storedEnd = 0
  #onEnd: (step: JobStep) => void = ignore
  readonly #preparing = new Set<Promise<unknown>>()
  /** The errors of invocations that could not be prepared, until they are stored as failures. */
  readonly #refusals = new Map<string, unknown>()
  /** The steps with an undo whose functions may be running. */
  readonly #undoable = new Set<string>()
  #isWatching = false
  #isReading = false
  #poll: Timer | undefined
  #isClosed = false
  #ended: AbortController | undefined
  /** The delay of each step that has ended with a `RetryAfterError`, by its `order`. */
  #askedDelays: Map<number, number> | undefined

  constructor(
    store: Store,
    host: StoreHost,
    held: HeldJob,
    wakeJob: AttemptSteps['wakeJob'],
    settings: ReplaySettings,
  ) {
    const { steps = [], stepEnds } = held.job
    this.#store = store
    this.#host = host
    this.#held = held
    this.#settings = settings
    this.#replay = held.job.replay ?? (steps.length === 0 ? settings.replay : undefined)
    this.wakeJob = held.session.numbersSteps || stepEnds !== undefined ? wakeJob : ignore
    this.#isNumbered = this.wakeJob !== ignore
    if (this.#isNumbered) store.context.level.raise(5)
    this.#count = steps.length
    this.#lastEnd = stepEnds ?? 0
    for (const step of steps) this.#keep(step)
  }

  get errors(): ReplaySettings['errors'] {
    return this.#settings.errors
  }

  get token(): WakeToken {
    return [this.#held.session.partition, ...this.#held.job.claim]
  }

  get isUndoableRunning(): boolean {
    return this.#undoable.size > 0
  }

  get valuesLength(): number {
    return [...this.#steps.values()].reduce((sum, { value = '' }) => sum + value.length, 0)
  }

  /** Aborts when the attempt ends. */
  get ended(): AbortSignal {
    this.#ended ??= new AbortController()
    if (this.#isClosed) this.#ended.abort()
    return this.#ended.signal
  }

  open(onEnd: (step: JobStep) => void): StepHistory {
    if (this.#onEnd !== ignore) this.output?.restart()
    this.#onEnd = onEnd
    const { patienceMs = 0, undo } = this.#held.job
    const format = this.#store.format.steps
    const stored = [...this.#failures, ...this.#steps.values()].map(withoutValue)
    const steps = this.#orFail(() => stored.map(step => format.withThrown(step, this.#held.job.id)))
    return {
      steps,
      replay: this.#replay,
      removedSteps:
        this.#settings.removedStepsOf?.(this.#held.job.name) ?? this.#settings.removedSteps,
      hasSerializer: format.serde !== undefined,
      patienceMs,
      undo,
      timeoutMs: this.run?.timeoutMs,
    }
  }

  async begin(request: StepRequest): Promise<void> {
    const { name } = request
    this.#begun.delete(name)
    if (request.turn !== undefined) this.output?.claim(request.turn)
    checkStep(request)
    this.run?.beginning()
    if (!this.#steps.has(name) && ++this.#count > jobLimits.steps) {
      const problem = `has reached the limit of ${jobLimits.steps} steps and signals`
      throw new KafkaError('MESSAGE_TOO_LARGE', `job ${this.#held.job.id} ${problem}`)
    }
    const startedAt = this.#store.context.core.env.clock.wallMs()
    if (!this.#store.context.level.has('undo'))
      Object.assign(request, { around: undefined, code: undefined })
    if (request.namesakes && !this.#store.context.level.has('namesakes'))
      Object.assign(request, { namesakes: undefined })
    this.#begun.set(name, { request, startedAt, failures: 0 })
  }

  prepare(name: string): Promise<void> {
    const prepared = this.#prepare(name)
    if (this.#begun.get(name)?.request.kind !== 'invoke') return prepared
    this.#preparing.add(prepared)
    prepared.catch((error: unknown) => this.#refusals.set(name, markOversize(error)))
    return prepared.finally(() => this.#preparing.delete(prepared))
  }

  async registerUndo(name: string): Promise<void> {
    await requireUndoLevel(this.#store.context, 'the undo of a step').catch(this.#failed)
    await this.#send({
      op: 'registerUndo',
      claim: this.#held.job.claim,
      name,
      replay: this.#replay,
    }).catch(this.#failed)
    this.#undoable.add(name)
  }

  async endUndo(name: string): Promise<void> {
    await this.#send({ op: 'endUndo', claim: this.#held.job.claim, name })
  }

  async save(name: string, result: unknown): Promise<void> {
    const { job } = this.#held
    const step = this.#stepOf(name)
    const { kind, after, gapMs, code, startedAt } = step
    const value = base64Of(this.#store.format.steps.encode(result, `${job.id} (step ${name})`))
    const { claim } = job
    const stored = this.#isNumbered
      ? await this.#send({ op: 'endStep', claim, ...step, value })
      : await this.#send({ op: 'step', claim, name, value, startedAt })
    this.#undoable.delete(name)
    if (this.#isNumbered) this.run?.progressed()
    const order = stored === true ? this.#lastEnd + 1 : stored.order
    this.#add({ name, kind, after, gapMs, code, startedAt, order, endedAt: startedAt, value })
  }

  async fail(
    name: string,
    { isRetried, fields, ...given }: FailedTry,
  ): Promise<number | undefined> {
    this.#refusals.delete(name)
    const step = this.#stepOf(name)
    const begun = present(this.#begun.get(name), 'a step begins before it ends')
    const options = begun.request.kind === 'run' ? begun.request.options : undefined
    const delay = askedDelayMs(fields, this.#store.context.core.env.clock)
    const asked = delay === undefined ? undefined : ({ type: 'fixed', delay, jitter: 0 } as const)
    const backoff = isRetried
      ? jobBackoffOf(asked ?? options?.backoff ?? defaultBackoff)
      : undefined
    const ending = { ...given, error: given.error.slice(0, jobLimits.errorLength) }
    const stack = backoff && stackText(fields, jobLimits.stepStackLength)
    const keepsUndo = options?.undoOnError || mayHaveEffect.includes(fields.properties.code)
    const needsNoUndo = (this.#undoable.delete(name) && !keepsUndo) || undefined
    const failure = {
      ...(backoff === undefined ? ending : { error: ending.error, stack, backoff }),
      needsNoUndo,
    }
    const format = this.#store.format.steps
    if (format.serde !== undefined) {
      const job = `${this.#held.job.id} (step ${name})`
      const thrown = backoff ? undefined : given.thrown
      Object.assign(
        failure,
        this.#orFail(() => serializedFailure(format, job, fields, thrown)),
      )
    }
    if (!this.#isNumbered && backoff !== undefined) return await this.#backOff(begun, backoff)
    const { claim } = this.#held.job
    const { order, retryInMs } = this.#isNumbered
      ? await this.#send({ op: 'endStep', claim, ...step, failure }).catch(this.#failed)
      : { order: this.#lastEnd + 1, retryInMs: undefined }
    if (backoff === undefined) this.#add({ ...step, ...ending, order, failedAt: step.startedAt })
    if (backoff === undefined && delay !== undefined && order !== undefined) {
      this.#askedDelays ??= new Map()
      this.#askedDelays.set(order, delay)
    }
    return retryInMs
  }

  /** The longest of `ownMs` and the delays asked for by the steps that a retry repeats. */
  retryDelayMs(ownMs: number | undefined): number | undefined {
    const asked = this.verdict?.repeats.flatMap(order => this.#askedDelays?.get(order) ?? []) ?? []
    return asked.length === 0 ? ownMs : Math.max(ownMs ?? 0, ...asked)
  }

  async read(name: string, queue: QueueReference | undefined): Promise<unknown> {
    const { id } = this.#held.job
    const { kind, value, error, child } = present(
      this.#steps.get(name),
      'a step ends before it is read',
    )
    if (error !== undefined && child !== undefined) {
      const message = `job ${child.id} in queue ${queueNameOf(child.topic)} failed: ${error}`
      throw new KafkaError('ERR_JOB_FAILED', message)
    }
    if (value === undefined) return undefined
    // A timeout is undefined, so a signal without a value is not.
    if (kind === 'event' && value === '') return true
    if (queue === undefined) {
      const { context, format } = this.#store
      if (format.steps.prepares) {
        const prepare = () => format.steps.prepareDecoding([{ kind, value }])
        await whenPrepared(context, prepare, { signal: this.ended })?.catch(this.#failed)
      }
      return this.#orFail(() => format.steps.decode(bytesOf(value), `${id} (step ${name})`))
    }
    const decoded = this.#host.withStores([queue], 'step.invoke', async ([store]) => {
      const prepare = () => store?.results.prepareDecoding(bytesOf(value))
      await whenPrepared(this.#store.context, prepare, { signal: this.ended })
      return store?.results.decode(bytesOf(value), child?.id ?? id)
    })
    // Only a result that cannot be decoded is the same failure in every run.
    return await decoded.catch((error: unknown) =>
      hasCode(error, 'ERR_SERIALIZATION') ? Promise.reject(error) : this.#failed(error),
    )
  }

  trace<T>(name: string, work: () => Promise<T>): Promise<T> {
    const { core, name: queue } = this.#store.context
    const { jobStep } = core.diagnostics
    if (!jobStep.hasSubscribers) return work()
    const { id: jobId } = this.#held.job
    const event: StepEvent = { clientId: core.clientId, queue, jobId, name, around: run => run() }
    return jobStep.tracePromise(() => event.around(work), event)
  }

  watch(): void {
    this.#isWatching = this.#isNumbered
    this.refresh()
  }

  /** Sends the new waits, and asks whether any wait has ended. */
  refresh(): void {
    if (!this.#isWatching || this.#isClosed || this.#openWaits.size === 0) return
    this.#poll?.cancel()
    this.#startWaits().then(({ ends, dueInMs = stepPollMs, due = [] }) => {
      if (this.#isClosed) return
      const { clock } = this.#store.context.core.env
      this.#poll?.cancel()
      this.#poll = clock.setTimer(Math.min(dueInMs, stepPollMs), () => this.refresh())
      for (const [name, order] of due) {
        // The others are read from the store.
        if (!this.#openWaits.has(name) || order !== this.#lastEnd + 1) break
        const { kind, after, gapMs, code, startedAt } = this.#stepOf(name)
        this.#add({ name, kind, after, gapMs, code, startedAt, order, endedAt: startedAt })
      }
      this.#catchUp(ends)
    }, ignore)
  }

  /**
   * For a handler that has returned: adds the jobs that it has invoked without awaiting them.
   * Rejects if one of them cannot be added.
   */
  flush(): Promise<unknown> | undefined {
    const isInvoking = (): boolean =>
      [...this.#unconfirmed.values()].some(({ kind }) => kind === 'invoke')
    const isDue = this.#preparing.size > 0 || this.#refusals.size > 0 || isInvoking()
    if (!this.#isNumbered || !isDue) return undefined
    const { clock } = this.#store.context.core.env
    const what = `preparing a step.invoke that job ${this.#held.job.id} has not awaited`
    return within(Promise.allSettled(this.#preparing), clock, lateInvokeMs, what).then(() => {
      for (const error of this.#refusals.values()) throw error
      return this.#startInvoked()
    })
  }

  suspend(names: readonly string[]): void {
    this.waits = names.map(name => this.#unconfirmed.get(name) ?? { kind: 'stored', name })
    this.run?.suspend()
  }

  release(): void {
    this.run?.release()
  }

  hold(step: string, reason: HoldReason): void {
    this.heldAt = { step, reason }
    this.run?.hold(this.heldAt)
  }

  extendTimeout(ms: number): void {
    this.run?.extendTimeout(ms)
  }

  wake(patienceMs: number): void {
    this.wakeJob(this.token, patienceMs)
  }

  async rerun(patienceMs: number): Promise<void> {
    const { claim } = this.#held.job
    const wake = { op: 'wake', claim, patienceMs: Math.min(patienceMs, maxTimerMs) } as const
    await this.#send(wake).catch(this.#failed).catch(ignore)
  }

  halt(message: string): void {
    this.run?.fail(new UnrecoverableError(`job ${this.#held.job.id}: ${message}`))
  }

  judge(verdict: Verdict): void {
    this.verdict = this.#isNumbered ? verdict : { ...verdict, repeats: [] }
  }

  close(): void {
    this.#isClosed = true
    this.#poll?.cancel()
    this.#ended?.abort()
  }

  #stepOf(name: string): StepStart & Pick<JobStep, 'kind' | 'startedAt'> {
    const { request, startedAt } = present(this.#begun.get(name), 'a step begins before it ends')
    return { ...stepStartOf(request), kind: request.kind, startedAt, replay: this.#replay }
  }

  /** A refusal has stored nothing, and is the step's error. Any other failure ends the attempt. */
  async #send<N extends 'step' | 'endStep' | 'startWaits' | 'wake' | 'registerUndo' | 'endUndo'>(
    operation: JobOperation<N> & { readonly op: N },
  ): Promise<Exclude<JobOperations[N][1], false>> {
    const { job, session, turn } = this.#held
    // A step may rest on the state that the job before this one has left.
    if (turn !== undefined && !(await turn)) {
      this.lostTurn = lockLostError(job.id, 'the job before it with its key has not completed')
      this.#failed(this.lostTurn)
    }
    // A step that is stored without its output would never write that again.
    if (this.output?.failure !== undefined) this.#failed(this.output.failure)
    const { name, failure } = operation as Partial<JobOperations['endStep'][0]>
    const step = operation.op === 'registerUndo' ? undefined : name
    this.output?.keep({ step, hasFailed: !!failure, isConcurrent: this.#begun.size > 1 })
    const result = await this.#store.operations
      .runPastLimit<N>(session.partition, operation)
      .catch(error => (isRefused(error) ? Promise.reject(error) : this.#failed(error)))
    if (result === false) this.#failed(lockLostError(job.id, 'its step was not stored'))
    if ((result as { isStopping?: boolean }).isStopping) this.run?.stop()
    return result as Exclude<JobOperations[N][1], false>
  }

  /** The handler must not act on something that a later run of it would not see. */
  readonly #failed = (error: unknown): never => {
    if (isRefused(error) || isDenied(error)) this.verdict ??= { repeats: [], isFinal: true }
    this.run?.fail(asError(error))
    throw error
  }

  /** For the serializer: another worker may have a key that this one lacks. */
  #orFail<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      return this.#failed(error)
    }
  }

  /** Waits for disk space, for as long as the claim is valid. */
  async #startInvoked(): Promise<void> {
    const { env, scope } = this.#store.context.core
    for (let refusals = 1; ; refusals++) {
      // A request that is under way may still be refused.
      this.#unsent = [...this.#unconfirmed.values()]
      const { noSpace } = await this.#startWaits()
      if (noSpace === undefined) return
      this.#held.holder?.onDiskFull?.(noSpace, this.#waitsLength)
      const delayMs = backoffMs(fullDiskBackoff, refusals, env.random)
      await pause(env.clock, delayMs, { closed: scope.signal })
    }
  }

  /** An invocation that a full disk refuses goes with the next request, or with the outcome. */
  async #startWaits(): Promise<Exclude<JobOperations['startWaits'][1], false>> {
    const waits = this.#unsent
    this.#unsent = []
    const { claim } = this.#held.job
    const result = await this.#send({ op: 'startWaits', claim, waits }).catch(this.#failed)
    if (waits.length > 0 && result.noSpace === undefined) this.run?.progressed()
    for (const wait of waits) {
      if (result.noSpace !== undefined && wait.kind === 'invoke') this.#unsent.push(wait)
      else if (this.#unconfirmed.delete(wait.name)) this.#waitsLength -= JSON.stringify(wait).length
    }
    return result
  }

  #add(step: JobStep): void {
    const { order = 0 } = step
    if (order > this.#lastEnd + 1) this.#early.set(order, step)
    let next = order === this.#lastEnd + 1 ? step : undefined
    for (; next !== undefined; next = this.#early.get(this.#lastEnd + 1)) {
      this.#early.delete(++this.#lastEnd)
      this.#keep(next)
      this.#begun.delete(next.name)
      this.#openWaits.delete(next.name)
      this.#onEnd(withoutValue(next))
    }
    this.#catchUp(order)
  }

  #keep(step: JobStep): void {
    if (step.failedAt === undefined) this.#steps.set(step.name, step)
    else {
      this.#failures.push(step)
      if (this.#steps.get(step.name)?.order === undefined && this.#begun.has(step.name)) {
        this.#steps.delete(step.name)
      }
    }
  }

  /** Reads the ends that others have caused, if the store has some that have not been passed on. */
  #catchUp(storedEnd: number): void {
    this.#storedEnd = Math.max(this.#storedEnd, storedEnd)
    if (this.#storedEnd <= this.#lastEnd || this.#isReading || this.#isClosed) return
    const { job, session } = this.#held
    const read = async (): Promise<void> => {
      const query = { op: 'steps', claim: job.claim, after: this.#lastEnd } as const
      const steps = await this.#store.leaders.query(session.partition, query)
      if (steps === null) throw lockLostError(job.id, 'its steps could not be read')
      for (const step of steps) this.#add(step)
      this.#isReading = false
      this.#catchUp(0)
    }
    this.#isReading = true
    read().catch((error: unknown) => this.run?.fail(asError(error)))
  }

  async #backOff(begun: Begun, { delayMs, maxDelayMs }: JobBackoff): Promise<0> {
    const ms = Math.min(delayMs * 2 ** begun.failures++, maxDelayMs)
    await this.#store.context.core.env.clock.sleep(ms, this.ended)
    return 0
  }

  async #prepare(name: string): Promise<void> {
    const { request, startedAt = 0 } = this.#begun.get(name) ?? {}
    if (request === undefined || request.kind === 'run') return
    const { level } = this.#store.context
    if (request.kind === 'event' && request.options?.event !== undefined && !level.has('replay')) {
      await requireReplayLevel(level, 'the option event of step.waitForEvent')
    }
    if ('events' in request && !level.has('anyEvent') && !(await level.reaches(levels.anyEvent))) {
      throw needsLevel('anyEvent', 'step.waitForAnyEvent')
    }
    if (!this.#steps.has(name) || !this.#isNumbered) {
      const wait =
        request.kind === 'invoke'
          ? await this.#invocationOf(request)
          : timedWaitOf(request, startedAt, this.#isNumbered)
      this.#await(
        this.#isNumbered
          ? Object.assign(wait, stepStartOf(request), { replay: this.#replay })
          : wait,
      )
    }
    if (this.#steps.get(name)?.endedAt === undefined) this.#openWaits.add(name)
  }

  #await(wait: StepWait): void {
    const length = this.#waitsLength + JSON.stringify(wait).length
    const limit = maxOperationsLength / 2
    if (length > limit) {
      const problem = `invokes jobs with more than ${limit} bytes at once, with their data in base64`
      throw new KafkaError('MESSAGE_TOO_LARGE', `job ${this.#held.job.id} ${problem}`)
    }
    this.#waitsLength = length
    this.#unconfirmed.set(wait.name, wait)
    this.#unsent.push(wait)
  }

  #invocationOf(request: Extract<StepRequest, { kind: 'invoke' }>): Promise<StepWait> {
    const { name, options: opts = {}, data, dataError } = request
    if (dataError !== undefined) throw new KafkaError('ERR_SERIALIZATION', dataError)
    return this.#host.withStores([request.queue], 'step.invoke', async ([store]) => {
      const { adder } = present(store, 'each queue has a store')
      await adder.whenSerializable({ signal: this.ended })
      const checked = checkedDataOf(request.queue)
      const job = adder.prepare({
        name: opts.name ?? name,
        data: checked ? await checked : data,
        opts,
      })
      const headers = await adder.traced(1, async headers => headers)
      return {
        kind: 'invoke' as const,
        name,
        ...adder.placeOf(job),
        job: withHeaders(job, headers),
      }
    })
  }
}

function withoutValue(step: JobStep): JobStep {
  return step.value === undefined ? step : { ...step, value: undefined }
}

function isRefused(error: unknown): boolean {
  return hasCode(error, 'MESSAGE_TOO_LARGE', 'ERR_INVALID_ARGUMENT', 'INVALID_RECORD_STATE')
}

function ignore(): void {}
