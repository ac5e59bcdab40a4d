// The durable steps of one attempt, as the job store has them: stores results and failures, starts
// waits, and passes on all ends in the order of their numbers.

import { present } from '@klamm/base'
import type { StepHold } from '@klamm/protocol/job-holds'
import {
  delayedStepError,
  type JobStep,
  jobBackoffOf,
  jobLimits,
  type Overtaking,
  type StepStart,
  type StepWait,
} from '@klamm/protocol/jobs'
import type { StepEvent } from '../../diagnostics.ts'
import { KafkaError } from '../../errors.ts'
import type { StoreHost } from '../adding/store-host.ts'
import { maxTimerMs } from '../common/limits.ts'
import { hasCode, UnrecoverableError } from '../errors/errors.ts'
import { isDelay } from '../errors/retry-after.ts'
import { type ErrorFields, stackText } from '../errors/thrown.ts'
import type { ReplaySettings } from '../options/replay-options.ts'
import { warnOfSeconds } from '../options/unit-warnings.ts'
import type { HeldJob } from '../store/claim-session.ts'
import { base64Of } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { QueueReference } from '../types/flow-types.ts'
import { holdOfFailure } from './core/failed-runs.ts'
import { failedRunOf, historyOf } from './host/replay-inputs.ts'
import { StepClaim } from './host/step-claim.ts'
import { StepEnds } from './host/step-ends.ts'
import { readValue } from './host/step-values.ts'
import { StepWaits } from './host/step-waits.ts'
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
import { askedDelayMs, checkStep } from './step-requests.ts'
import { warnOfLostParts } from './stored-errors.ts'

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

export class JobSteps extends StepClaim implements AttemptSteps {
  /** These two are for the outcome of the attempt. */
  waits: readonly StepWait[] = []
  heldAt: StepHold | undefined
  /** Set it before `open`. */
  tried: StepHistory['tried'] = 'not yet'
  methods: JobMethods | undefined
  readonly wakeJob: AttemptSteps['wakeJob']
  readonly #settings: ReplaySettings
  readonly #ends: StepEnds
  #waits: StepWaits | undefined
  /** The steps and signals of the job, for `jobLimits.steps`. */
  #count: number
  #onEnd: (step: JobStep) => void = ignore
  /** The steps with an undo whose functions may be running. */
  readonly #undoable = new Set<string>()
  /** The delay of each step that has ended with a `RetryAfterError`, by its `order`. */
  #askedDelays: Map<number, number> | undefined
  /** The last marker of a patch that this attempt has sent. It never rejects. */
  #patching: Promise<void> | undefined
  /** Undefined until the run has reported it. */
  #unreached: { readonly step: string | undefined } | undefined

  constructor(
    store: Store,
    host: StoreHost,
    held: HeldJob,
    wakeJob: AttemptSteps['wakeJob'],
    settings: ReplaySettings,
  ) {
    super(store, host, held, settings)
    this.wakeJob = wakeJob
    this.#settings = settings
    this.#count = held.job.steps?.length ?? 0
    this.#ends = new StepEnds(this, step => {
      this.begun.delete(step.name)
      this.#waits?.ended(step.name)
      this.#onEnd(step)
    })
  }

  get errors(): ReplaySettings['errors'] {
    return this.#settings.errors
  }

  get token(): WakeToken {
    return [this.held.session.partition, ...this.held.job.claim]
  }

  get isUndoableRunning(): boolean {
    return this.#undoable.size > 0
  }

  get valuesLength(): number {
    return this.#ends.valuesLength
  }

  open(onEnd: (step: JobStep) => void): StepHistory {
    if (this.#onEnd !== ignore) this.output?.restart()
    this.#onEnd = onEnd
    const format = this.store.format.steps
    const stored = this.#ends.withoutValues
    return {
      ...this.orFail(() => historyOf(this.held.job, this.#settings, stored, format)),
      hasSerializer: format.serde !== undefined,
      timeoutMs: this.run?.timeoutMs,
      tried: this.tried,
    }
  }

  async begin(request: StepRequest): Promise<void> {
    this.#begin(request)
    return this.#patching
  }

  savePatch(marker: StepStart): Promise<void> {
    const save = async (): Promise<void> => {
      this.#begin({ ...marker, kind: 'run', options: undefined })
      await this.#save(marker.name, undefined)
    }
    // `failed` ends the attempt with the error, here and in `rerun`.
    this.#patching = save().catch(this.failed).catch(ignore)
    return this.#patching
  }

  #begin(request: StepRequest): void {
    const { name } = request
    this.begun.delete(name)
    checkStep(request)
    this.output?.beginStep(name, request.turn, this.#ends.get(name) !== undefined)
    if ('time' in request) warnOfSeconds(this.store.context, 'step.sleepUntil', request.time)
    this.run?.beginning()
    if (!this.#ends.get(name) && ++this.#count > jobLimits.steps) {
      const problem = `has reached the limit of ${jobLimits.steps} steps and signals`
      throw new KafkaError('MESSAGE_TOO_LARGE', `job ${this.held.job.id} ${problem}`)
    }
    const startedAt = this.store.context.core.env.clock.wallMs()
    this.begun.set(name, { request, startedAt })
  }

  prepare(name: string): Promise<void> {
    this.#waits ??= new StepWaits(this, this.#ends)
    return this.#waits.prepare(name)
  }

  async registerUndo(name: string): Promise<void> {
    await this.send({
      op: 'registerUndo',
      claim: this.held.job.claim,
      name,
      replay: this.replay,
    }).catch(this.failed)
    this.#undoable.add(name)
  }

  async endUndo(name: string): Promise<void> {
    await this.send({ op: 'endUndo', claim: this.held.job.claim, name })
  }

  save(name: string, result: unknown): Promise<void> {
    return this.#save(name, result)
  }

  /** `checkHandler` replaces `begin` and `save`, but a marker does not wait for its turn there. */
  async #save(name: string, result: unknown): Promise<void> {
    const { job } = this.held
    const step = this.stepOf(name)
    const { kind, after, gapMs, startedAt } = step
    const plain = this.values ? this.values.store(result, name) : result
    const value = base64Of(this.store.format.steps.encode(plain, `${job.id} (step ${name})`))
    const { claim } = job
    const { order } = await this.send({ ...step, op: 'endStep', claim, value })
    this.#undoable.delete(name)
    this.run?.progressed()
    this.#ends.add({ name, kind, after, gapMs, startedAt, order, endedAt: startedAt, value })
  }

  async fail(
    name: string,
    { isRetried, fields, ...given }: FailedTry,
  ): Promise<number | undefined> {
    this.#waits?.failing(name)
    const step = this.stepOf(name)
    const begun = present(this.begun.get(name), 'a step begins before it ends')
    const options = begun.request.kind === 'run' ? begun.request.options : undefined
    const delay = askedDelayMs(fields, this.store.context.core.env.clock)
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
    if (!isRetried) warnOfLostParts(name, given.thrown)
    const format = this.store.format.steps
    if (format.serde !== undefined) {
      const job = `${this.held.job.id} (step ${name})`
      const thrown = backoff ? undefined : given.thrown
      Object.assign(
        failure,
        this.orFail(() => serializedFailure(format, job, fields, thrown)),
      )
    }
    if (isRetried && isDelay(fields))
      Object.assign(failure, { error: delayedStepError, stack: undefined })
    const { claim } = this.held.job
    const ended = this.send({ op: 'endStep', claim, ...step, failure })
    const { order, retryInMs } = await ended.catch(this.failed)
    if (backoff === undefined)
      this.#ends.add({ ...step, ...ending, order, failedAt: step.startedAt })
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

  read(name: string, queue: QueueReference | undefined): Promise<unknown> {
    return readValue(this, this.#ends.get(name), queue)
  }

  trace<T>(name: string, work: () => Promise<T>): Promise<T> {
    const { core, name: queue } = this.store.context
    const { jobStep } = core.diagnostics
    if (!jobStep.hasSubscribers) return work()
    const { id: jobId } = this.held.job
    const event: StepEvent = { clientId: core.clientId, queue, jobId, name, around: run => run() }
    return jobStep.tracePromise(() => event.around(work), event)
  }

  watch(): void {
    this.#waits?.watch()
  }

  refresh(): void {
    this.#waits?.refresh()
  }

  flush(): Promise<unknown> | undefined {
    return this.#waits?.flush()
  }

  suspend(names: readonly string[]): void {
    this.waits = names.map(name => this.#waits?.unconfirmed(name) ?? { kind: 'stored', name })
    this.run?.suspend()
  }

  release(): void {
    this.run?.release()
  }

  hold(hold: StepHold): void {
    this.heldAt = hold
    this.run?.hold(hold)
  }

  setUnreached(step: string | undefined): void {
    this.#unreached = { step }
  }

  /** The hold that takes the place of the job's end, if the attempt fails with this error. */
  holdFor(fields: ErrorFields): StepHold | undefined {
    if (this.#settings.endsFailedReplays) return undefined
    const place = { unreached: this.#unreached, last: this.#ends.last, verdict: this.verdict }
    return holdOfFailure(failedRunOf(this.held.job, this.#settings, place, fields))
  }

  extendTimeout(ms: number): void {
    this.run?.extendTimeout(ms)
  }

  wake(patienceMs: number): void {
    this.wakeJob(this.token, patienceMs)
  }

  async rerun(patienceMs: number, overtaking?: Overtaking): Promise<void> {
    const { claim } = this.held.job
    const wake = { op: 'wake', claim, patienceMs: Math.min(patienceMs, maxTimerMs) } as const
    // A leader of the last release refuses the field. The runs then ask until it is upgraded.
    const sent = overtaking && this.send({ ...wake, overtaking }).catch(() => this.send(wake))
    await (sent ?? this.send(wake)).catch(this.failed).catch(ignore)
  }

  halt(message: string): void {
    this.run?.fail(new UnrecoverableError(`job ${this.held.job.id}: ${message}`))
  }

  judge(verdict: Verdict): void {
    this.verdict = verdict
  }

  override close(): void {
    this.#waits?.close()
    super.close()
  }
}

function ignore(): void {}
