// One claimed job in a worker: builds the handler's `job`, reports how the attempt ended, and emits
// the worker's event once the leader has answered.

import { assert, present } from '@klamm/base'
import {
  type JobOperation,
  type JobOutcome,
  type JobRefusal,
  jobLimits,
} from '@klamm/protocol/jobs'
import { invalid, KafkaError } from '../../errors.ts'
import { formatKind } from '../../option-checks.ts'
import { isSchemaRejection } from '../../serde/validation.ts'
import { dependenciesOf } from '../adding/flows.ts'
import type { StoreHost } from '../adding/store-host.ts'
import { heldDelayMs, portableDelayMs } from '../common/limits.ts'
import { fieldsWithObjects } from '../errors/error-copies.ts'
import { hasCode, heldError, lockLostError } from '../errors/errors.ts'
import { isDelay } from '../errors/retry-after.ts'
import {
  asError,
  type ErrorFields,
  errorFields,
  errorText,
  isUnrecoverable,
  markOversize,
  stackText,
} from '../errors/thrown.ts'
import { JobReports } from '../output/job-reports.ts'
import type { WritePlace } from '../output/write-place.ts'
import { storeForParent, withCodeOnly } from '../steps/child-errors.ts'
import { hasSteps } from '../steps/host/replay-inputs.ts'
import { JobSteps } from '../steps/job-steps.ts'
import type { JobMethods } from '../steps/step-host.ts'
import { askedDelayMs } from '../steps/step-requests.ts'
import type { Answer, HeldJob, Holder } from '../store/claim-session.ts'
import { base64Of } from '../store/job-format.ts'
import { isRefusal, refusalError } from '../store/operations.ts'
import type { Store } from '../store/store.ts'
import type { Job } from '../types/types.ts'
import { decodeJob } from './decoded-job.ts'
import { isFailureJob } from './failure-runs.ts'
import { JobEffects } from './job-effects.ts'
import { encodeResult, reportedResult } from './job-result.ts'
import type { RunEnd } from './job-run.ts'
import type { WorkerParts } from './job-source.ts'
import { JobValidations } from './job-validations.ts'
import type { KeyRuns } from './key-runs.ts'
import type { RevokedRuns } from './revoked-runs.ts'

export interface AttemptContext<Data, Result> {
  readonly store: Store<Data, Result>
  readonly host: StoreHost
  readonly worker: WorkerParts<Data, Result>
  readonly wakeJob: JobSteps['wakeJob']
  /** Undefined unless the worker's jobs have state. */
  readonly keyRuns: KeyRuns | undefined
  readonly revokedRuns: RevokedRuns
  /** Called once for a job whose handler has ended, if the disk has no space for what it adds. */
  onDiskFull(held: HeldJob, length: number, error: Error): void
  /** Called once for each attempt, when nothing more happens to it. */
  onSettled(held: HeldJob): void
}

export class Attempt<Data, Result> implements Holder {
  readonly held: HeldJob
  /** Undefined if the job's data cannot be decoded, in which case the attempt has ended. */
  readonly job: Job<Data> | undefined
  onRevoked: (reason: 'cancelled' | 'lost') => void = ignore
  readonly #context: AttemptContext<Data, Result>
  #steps: JobSteps | undefined
  #effects: JobEffects | undefined
  #output: JobReports | undefined
  #validations: JobValidations | undefined
  #hasWriteFailed = false
  /** Progress and log lines on their way. The outcome waits for them, because it ends the claim. */
  #writes: Promise<unknown> | undefined
  /** How the handler ended. A failure to store what it has left replaces that. */
  #end: RunEnd<Result> | undefined
  /** A refused outcome is sent again as a failure, but only once. */
  #wasRefused = false
  #hasMetFullDisk = false
  /** A schema has rejected the job, and the leader decides whether that is a failure. */
  #isInvalid = false
  /** Set if the handler has thrown a `DelayedError`. */
  #delayMs: number | undefined

  constructor(context: AttemptContext<Data, Result>, held: HeldJob) {
    this.#context = context
    this.held = held
    held.holder = this
    try {
      this.job = this.#decode()
    } catch (error) {
      // Decoding would fail in the same way on every attempt, but maybe not in another build.
      if (isSchemaRejection(Object(error).cause)) Object(error).isFromSchema = true
      this.#end = { type: 'threw', error: error as Error }
      if (held.revoked === undefined) this.#fail(error, true)
    }
  }

  get steps(): JobSteps {
    const { store, host, wakeJob, worker } = this.#context
    this.#steps ??= new JobSteps(store, host, this.held, wakeJob, worker.replay)
    this.#steps.output = this.#output
    this.#steps.methods ??= this.#methods
    return this.#steps
  }

  get hasResult(): boolean {
    return this.#end?.type === 'returned' || this.#end?.type === 'threw'
  }

  get hasFailed(): boolean {
    const type = this.#end?.type
    return type === 'threw' || type === 'timeout' || type === 'failed'
  }

  get effects(): JobEffects {
    const { store, host, worker } = this.#context
    if (this.#effects !== undefined) return this.#effects
    this.#effects = new JobEffects(store, host, this.held, worker.onError)
    // The first use may come from a timer that the handler has left behind.
    if (this.#end?.type === 'returned') void this.#effects.finish()
    return this.#effects
  }

  get validations(): JobValidations {
    const { format } = this.#context.store
    this.#validations ??= new JobValidations(format.steps, this.held.job, async () => {
      this.saveValidations()
      await this.#writes
      if (this.#end === undefined && this.held.revoked === undefined) return
      throw lockLostError(this.held.job.id, 'its claim has ended')
    })
    return this.#validations
  }

  /** Call when the job may run again. Without them, that run only depends on its schemas. */
  saveValidations(): void {
    for (const operation of this.#validations?.take() ?? []) this.#write(operation).catch(ignore)
  }

  /** Progress gives a job its attempts again, so this one is the last only if it has no others. */
  progressed(): void {
    const { attemptsMade, hasOneAttempt } = this.held.job
    if (attemptsMade > 0 && !hasOneAttempt) Reflect.set(this.job ?? {}, 'isLastAttempt', false)
  }

  end(end: RunEnd<Result>): void {
    assert(this.#end === undefined, 'an attempt ends once')
    if (end.type !== 'returned') this.saveValidations()
    const isConcurrent = (this.#steps?.waits.length ?? 0) > 1
    const suspension = end.type === 'suspended' ? { isConcurrent } : undefined
    const written = this.#output?.end(suspension, this.#steps?.heldAt !== undefined)
    this.#end = end
    if (written !== undefined) this.#writes = Promise.all([this.#writes, written])
    const flushed =
      end.type === 'returned' && this.held.job.undo === undefined
        ? both(this.#effects?.finish(), this.#steps?.flush())
        : undefined
    const invoked = flushed?.catch((error: unknown) => {
      this.#end = { type: 'threw', error: asError(error) }
    })
    const writes = invoked === undefined ? this.#writes : Promise.all([invoked, this.#writes])
    if (invoked === undefined) this.#steps?.close()
    if (writes === undefined) this.#report(end)
    else void writes.then(() => this.#report(this.#end ?? end))
  }

  onStepped(): void {
    this.#steps?.refresh()
  }

  onDiskFull(refusal: JobRefusal, length: number): void {
    if (this.#hasMetFullDisk) return
    this.#hasMetFullDisk = true
    const { store, keyRuns, onDiskFull } = this.#context
    const { id, data, state } = this.held.job
    keyRuns?.answered(this.held, refusal)
    const message = `job ${id} goes on when there is space for the jobs that it has enqueued or invoked: ${refusal.message}`
    const error = refusalError(store.context.name, { ...refusal, message })
    const own = (data?.length ?? 0) + (state?.length ?? 0) + this.steps.valuesLength
    onDiskFull(this.held, length + own, error)
  }

  onAnswer(answer: Answer): void {
    const { worker, onSettled } = this.#context
    const { job, held } = this
    const end = present(this.#end, 'only an attempt that has ended gets an answer')
    this.#context.keyRuns?.answered(held, answer)
    if (isRefusal(answer) && !this.#wasRefused) {
      this.#onRefusal(answer)
      return
    }
    onSettled(held)
    if (isFailureJob(held.job)) {
      this.#reportFailureRun(end, answer)
      return
    }
    if (job === undefined) {
      worker.onError('error' in end ? end.error : undefined)
      return
    }
    // The last run of an undo reports a cancellation. A failure has been reported before it began.
    if (answer === 'stopped' || (answer === 'dead' && held.job.undo && end.type === 'returned'))
      return
    if (held.precedesListeners && (answer === 'completed' || answer === 'unknown')) return
    const isLost = typeof answer !== 'string' || answer === 'stale' || answer === 'unknown'
    if (answer === 'cancelled' || (isLost && held.revoked === 'cancelled')) {
      worker.events.emit('cancelled', [job])
    } else if (end.type === 'returned' && !isLost) {
      worker.events.emit('completed', [job, reportedResult(end.result)])
    } else if (end.type === 'returned' || (end.type === 'suspended' && isLost)) {
      const why =
        answer === 'unknown' ? 'the broker has not confirmed its end' : 'its claim has ended'
      worker.events.emit('failed', [job, lockLostError(job.id, why)])
    } else if (this.#isInvalid && 'error' in end && answer !== 'dead') {
      const message = `job ${job.id} waits for a worker whose schema accepts it: ${end.error.message}`
      worker.warnings.postponed({ message })
    } else if (end.type !== 'suspended' && end.type !== 'closing') {
      worker.warnings.failed(job, end.error, answer === 'dead', true)
      worker.events.emit('failed', [job, end.error])
    }
  }

  /** The worker's events about jobs are not for failure jobs, whose listeners expect other data. */
  #reportFailureRun(end: RunEnd<Result>, answer: Answer): void {
    if (end.type !== 'threw' && end.type !== 'timeout') return
    const { warnings, events } = this.#context.worker
    const { id } = this.held.job
    if (this.#isInvalid) {
      const problem = `job ${id} waits for a worker whose schema accepts it`
      warnings.postponed({ message: `${problem}: ${end.error.message}` })
      return
    }
    const fate =
      answer === 'dead' ? `and job ${id} is now a dead letter` : `and job ${id} tries again`
    const message = `onFailure has failed, ${fate}: ${end.error.message}`
    warnings.onFailureFailed(message, id)
    events.emit('error', [new KafkaError('ERR_HANDLER', message, { cause: end.error })])
  }

  #onRefusal(refusal: JobRefusal): void {
    this.#wasRefused = true
    if (this.#delayMs !== undefined) {
      // The leader is of an earlier release. The job runs early and asks again, but does not fail.
      const delayMs = Math.min(this.#delayMs, portableDelayMs)
      this.#send({ claim: this.held.job.claim, is: 'released', delayMs }, 0)
      return
    }
    const error = refusalError(this.#context.store.context.name, refusal)
    this.#end = { type: 'threw', error }
    this.#fail(error, refusal.refused !== 'INVALID_PARTITIONS')
  }

  #decode(): Job<Data> {
    const { format, context } = this.#context.store
    const { job } = this.held
    // A failure job runs also if its data cannot be decoded.
    const source = isFailureJob(job) ? { job, data: ignore } : this.held
    return decodeJob(format, context.name, source, () => this.#methods)
  }

  get #reports(): JobReports {
    this.#output ??= new JobReports(this.#context.store, this.held, {
      sendLine: text => this.#write({ op: 'log', claim: this.held.job.claim, text }),
      onError: this.#context.worker.onError,
      onFailure: error => this.#steps?.run?.fail(error),
    })
    if (this.#steps !== undefined) this.#steps.output = this.#output
    return this.#output
  }

  get #methods(): JobMethods {
    if (this.#steps?.methods !== undefined) return this.#steps.methods
    const { store, host, worker } = this.#context
    const { job: claimed, session } = this.held
    const { id, claim } = claimed
    return {
      updateProgress: async (progress, place) => {
        const value = base64Of(store.format.progress.encode(progress, id))
        if (!this.#reports.takesProgress(place)) return
        const sent = this.#write({ op: 'progress', claim, value }).catch(worker.onError)
        await this.#reports.awaited(sent, place)
      },
      log: (text, place) => this.#log(text, place),
      write: (value, place) => this.#writeOutput(value, place),
      dependencies: async () =>
        claimed.hasDependencies
          ? await dependenciesOf(store, host, session.partition, claimed, this.steps.ended)
          : {},
    }
  }

  /** Also emits a failure, so that a handler need not await its log lines. */
  #log(text: string, place: WritePlace | undefined): Promise<void> {
    const write = async (): Promise<void> => {
      const { id } = this.held.job
      if (typeof text !== 'string') throw invalid(`job.log needs a string, got ${formatKind(text)}`)
      if (text.length <= jobLimits.logLineLength) return await this.#reports.log(text, place)
      const size = `has ${text.length} characters, but the limit is ${jobLimits.logLineLength}`
      throw new KafkaError('MESSAGE_TOO_LARGE', `a log line of job ${id} ${size}`)
    }
    const written = write()
    written.catch(this.#context.worker.onError)
    return written
  }

  /** Also emits the first failure, because a handler need not await its writes. */
  #writeOutput(value: unknown, place: WritePlace | undefined): Promise<void> {
    const { worker } = this.#context
    const write = async (): Promise<void> => {
      if (this.#end !== undefined) {
        throw invalid(`job.write was called after the attempt of job ${this.held.job.id} had ended`)
      }
      return this.#reports.write(value, place)
    }
    const written = write()
    written.catch((error: unknown) => {
      markOversize(error)
      if (this.#hasWriteFailed || hasCode(error, 'ERR_JOB_CANCELLED', 'ERR_LOCK_LOST')) return
      this.#hasWriteFailed = true
      worker.onError(error)
    })
    return written
  }

  async #write(operation: JobOperation<'progress' | 'log' | 'keepValidation'>): Promise<void> {
    if (this.#end !== undefined || this.held.revoked !== undefined) return
    const written = this.#context.store.operations.run(this.held.session.partition, operation)
    // Operations finish in order, so the last one stands for all.
    const writes = written.catch(ignore).then(() => {
      if (this.#writes === writes) this.#writes = undefined
    })
    this.#writes = writes
    await written
  }

  #report(given: RunEnd<Result>): void {
    // Its readers would take an output with a gap for the whole.
    const lost = 'error' in given ? undefined : this.#output?.failure
    let end = lost === undefined ? given : { type: 'threw' as const, error: lost }
    // Its claim may be valid, if only an answer was lost. It is not to blame, so it is released.
    const lostTurn = this.held.revoked === undefined ? this.#steps?.lostTurn : undefined
    if (lostTurn !== undefined) end = { type: 'closing', error: lostTurn }
    this.#end = end
    const { store, worker } = this.#context
    const { id, claim } = this.held.job
    this.#steps?.close()
    const isStopped = end.type === 'cancelled' && this.held.revoked === undefined
    if (isStopped) this.#send({ claim, is: 'released' }, 0)
    else if (end.type === 'cancelled' || end.type === 'lockLost') this.onAnswer('stale')
    else if (end.type === 'closing' && end.delayMs !== undefined) {
      worker.warnings.postponed(end.error)
      const isUnknown = worker.handled?.names.has(this.held.job.name) === false
      const lacks = isUnknown ? 'handler' : undefined
      const held = this.#steps?.heldAt
      const why = held === undefined ? ({ isUnstarted: true, lacks } as const) : { held }
      this.#send({ claim, is: 'released', delayMs: end.delayMs, ...why }, held?.step.length ?? 0)
    } else if (end.type === 'closing') this.#send({ claim, is: 'released' }, 0)
    else if (end.type === 'suspended') {
      const { waits } = this.steps
      this.#send({ claim, is: 'suspended', waits }, JSON.stringify(waits).length)
    } else if (end.type !== 'returned') this.#fail(end.error, false)
    else if (end.result === undefined) this.#complete({ claim, is: 'completed' }, 0)
    else {
      const { value, error } = encodeResult(store.format.results, id, end.result, worker.onError)
      const result = value && base64Of(value)
      this.#complete({ claim, is: 'completed', result, error }, result?.length ?? 6_000)
    }
  }

  #complete(outcome: JobOutcome & { readonly is: 'completed' }, length: number): void {
    if (this.#effects === undefined || this.held.job.undo !== undefined) this.#send(outcome, length)
    else {
      const { change: state, enqueued, length: more } = this.#effects
      this.#send(Object.assign(outcome, { state, enqueued }), length + more)
    }
  }

  #fail(thrown: unknown, isFinal: boolean): void {
    const fields = errorFields(thrown, this.#context.worker.replay.errors)
    const error = errorText(fields).slice(0, jobLimits.errorLength)
    const stack = stackText(fields)
    const { claim } = this.held.job
    const verdict = this.#steps?.verdict
    const { core } = this.#context.store.context
    const schemaWaitMs = fields.properties.isFromSchema
      ? this.#context.worker.schemaWaitMs
      : undefined
    const delayMs = askedDelayMs(fields, core.env.clock)
    const outcome = {
      thrown: undefined as string | undefined,
      error,
      stack,
      isFinal: isFinal || isUnrecoverable(fields) || verdict?.isFinal || undefined,
      retryAfterMs: this.#steps?.retryDelayMs(delayMs) ?? delayMs,
      schemaWaitMs,
      repeats: verdict?.repeats.length ? verdict.repeats : undefined,
    }
    if (!outcome.isFinal && isDelay(fields)) {
      this.#delay(outcome)
      return
    }
    this.#isInvalid = outcome.schemaWaitMs !== undefined
    const mayDie = outcome.isFinal || this.held.job.isLastAttempt
    if ((mayDie || this.held.job.hasFailedReplay) && this.#holds(fields)) return
    if (verdict?.isFinal) Reflect.set(this.job ?? {}, 'isLastAttempt', true)
    if (mayDie) {
      outcome.thrown = storeForParent(
        this.#context.store.format.steps.serde
          ? withCodeOnly(fields)
          : fieldsWithObjects(thrown, this.#context.worker.replay.errors),
      )
    }
    this.#send({ claim, is: 'failed', ...outcome }, JSON.stringify(outcome).length)
  }

  /** Like a suspension, this is no failure, and the worker emits no event. */
  #delay({ retryAfterMs = 0, repeats }: Partial<JobOutcome & { readonly is: 'failed' }>): void {
    const delayMs = Math.max(1, retryAfterMs)
    this.#delayMs = delayMs
    this.#end = { type: 'suspended' }
    const outcome = { claim: this.held.job.claim, is: 'released', delayMs, repeats } as const
    this.#send(outcome, JSON.stringify(outcome).length)
  }

  /** Returns true if the job is held, because its replay has failed. */
  #holds(fields: ErrorFields): boolean {
    const { id, claim } = this.held.job
    const steps = hasSteps(this.held.job) ? this.steps : this.#steps
    const held = this.#wasRefused ? undefined : steps?.holdFor(fields)
    if (held === undefined) return false
    this.#context.worker.warnings.postponed(heldError(id, held))
    Reflect.set(this.job ?? {}, 'isLastAttempt', false)
    this.#send({ claim, is: 'released', delayMs: heldDelayMs, held }, JSON.stringify(held).length)
    return true
  }

  #send(outcome: JobOutcome, length: number): void {
    this.held.session.report(this.held, outcome, length)
    this.#context.keyRuns?.ended(this.held, outcome)
  }
}

function both<T extends Promise<unknown> | undefined>(a: T, b: T): Promise<unknown> | undefined {
  return a === undefined ? b : Promise.all([a, b])
}

function ignore(): void {}
