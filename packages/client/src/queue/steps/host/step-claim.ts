// Sends the operations of steps under a job's claim, and ends the attempt if one fails.

import { present } from '@klamm/base'
import type { StepHold } from '@klamm/protocol/job-holds'
import {
  type JobOperation,
  type JobOperations,
  type JobStep,
  type StepStart,
  stepStartOf,
} from '@klamm/protocol/jobs'
import type { StoreHost } from '../../adding/store-host.ts'
import { hasCode, isDenied, lockLostError } from '../../errors/errors.ts'
import { asError } from '../../errors/thrown.ts'
import type { ReplaySettings } from '../../options/replay-options.ts'
import type { JobReports } from '../../output/job-reports.ts'
import type { HeldJob } from '../../store/claim-session.ts'
import type { Store } from '../../store/store.ts'
import type { StepRequest, Verdict } from '../step-host.ts'
import { isUnmarked } from './replay-inputs.ts'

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

export interface Begun {
  readonly request: StepRequest
  readonly startedAt: number
}

export class StepClaim {
  run: StepRun | undefined
  verdict: Verdict | undefined
  /** Undefined until the handler has reported output, a log line or progress. */
  output: JobReports | undefined
  /** Set if the job before this one with its key is not known to have completed. */
  lostTurn: Error | undefined
  readonly store: Store
  readonly host: StoreHost
  readonly held: HeldJob
  /** The mark that each new step sets on the job. An unmarked job stays so. */
  readonly replay: StepStart['replay']
  /** Undefined if the values are stored as they are. */
  readonly values: ReplaySettings['values']
  /** The steps that have begun in this attempt, until they end. */
  readonly begun = new Map<string, Begun>()
  #isClosed = false
  #ended: AbortController | undefined

  constructor(store: Store, host: StoreHost, held: HeldJob, settings: ReplaySettings) {
    this.store = store
    this.host = host
    this.held = held
    this.replay = isUnmarked(held.job) ? undefined : 'exact'
    this.values = this.replay && settings.values
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Aborts when the attempt ends. */
  get ended(): AbortSignal {
    this.#ended ??= new AbortController()
    if (this.#isClosed) this.#ended.abort()
    return this.#ended.signal
  }

  close(): void {
    this.#isClosed = true
    this.#ended?.abort()
  }

  stepOf(name: string): StepStart & Pick<JobStep, 'kind' | 'startedAt'> {
    const { request, startedAt } = present(this.begun.get(name), 'a step begins before it ends')
    return { ...stepStartOf(request), kind: request.kind, startedAt, replay: this.replay }
  }

  /** A refusal has stored nothing, and is the step's error. Any other failure ends the attempt. */
  async send<N extends 'endStep' | 'startWaits' | 'wake' | 'registerUndo' | 'endUndo'>(
    operation: JobOperation<N> & { readonly op: N },
  ): Promise<Exclude<JobOperations[N][1], false>> {
    const { job, session, turn } = this.held
    // A step may rest on the state that the job before this one has left.
    if (turn !== undefined && !(await turn)) {
      this.lostTurn = lockLostError(job.id, 'the job before it with its key has not completed')
      this.failed(this.lostTurn)
    }
    // A step that is stored without its output would never write that again.
    if (this.output?.failure !== undefined) this.failed(this.output.failure)
    const { name, failure } = operation as Partial<JobOperations['endStep'][0]>
    const step = operation.op === 'registerUndo' ? undefined : name
    this.output?.keep({ step, hasFailed: !!failure, isConcurrent: this.begun.size > 1 })
    const result = await this.store.operations
      .runPastLimit<N>(session.partition, operation)
      .catch(error => (isRefused(error) ? Promise.reject(error) : this.failed(error)))
    if (result === false) this.failed(lockLostError(job.id, 'its step was not stored'))
    if ((result as { isStopping?: boolean }).isStopping) this.run?.stop()
    return result as Exclude<JobOperations[N][1], false>
  }

  /** The handler must not act on something that a later run of it would not see. */
  readonly failed = (error: unknown): never => {
    if (isRefused(error) || isDenied(error)) this.verdict ??= { repeats: [], isFinal: true }
    this.run?.fail(asError(error))
    throw error
  }

  /** For the serializer: another worker may have a key that this one lacks. */
  orFail<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      return this.failed(error)
    }
  }
}

function isRefused(error: unknown): boolean {
  return hasCode(error, 'MESSAGE_TOO_LARGE', 'ERR_INVALID_ARGUMENT', 'INVALID_RECORD_STATE')
}
