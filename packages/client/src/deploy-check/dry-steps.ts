// The host of a dry run's steps. It replays those that the job has got past, calls no function of a
// step or undo, and stores nothing.

import { present } from '@klamm/base'
import { holdText, type StepHold } from '@klamm/protocol/job-holds'
import type { JobStep } from '@klamm/protocol/jobs'
import { stepValues } from '../define/replay.ts'
import { matcherOf, type ReplaySettings } from '../queue/options/replay-options.ts'
import { lastEndOf } from '../queue/steps/core/step-replay.ts'
import { historyOf, isUnmarked, type RunPlace } from '../queue/steps/host/replay-inputs.ts'
import { childError } from '../queue/steps/host/step-values.ts'
import { resultOf } from '../queue/steps/invocations.ts'
import type {
  AttemptSteps,
  JobMethods,
  StepHistory,
  StepRequest,
  Verdict,
  WakeToken,
} from '../queue/steps/step-host.ts'
import { checkStep } from '../queue/steps/step-requests.ts'
import { bytesOf } from '../queue/store/job-format.ts'
import type { StepFormat } from '../queue/store/step-format.ts'
import type { QueueReference } from '../queue/types/flow-types.ts'
import { resultsOf } from './dry-store.ts'
import type { StoredJob } from './stored-work.ts'

export type Forecast = readonly [
  outcome: 'held' | 'rejected' | 'failed' | 'skipped' | 'unchecked' | 'change' | 'note',
  message: string,
]

/** The first call of `end` or `fail` decides. Their promises never settle. */
export interface DryRun {
  /** Without a forecast, the job would continue. */
  end(forecast?: Forecast): Promise<never>
  fail(error: unknown): Promise<never>
  /** Applies the signal's schema. */
  readSignal(step: JobStep, value: unknown): Promise<unknown>
}

export class DrySteps implements AttemptSteps {
  readonly token: WakeToken = [0, 0, 0]
  readonly errors: AttemptSteps['errors']
  readonly place: RunPlace
  methods: JobMethods
  readonly #job: StoredJob['job']
  readonly #format: StepFormat
  readonly #settings: ReplaySettings
  readonly #run: DryRun
  /** The current step of each name. */
  readonly #steps: ReadonlyMap<string, JobStep>
  readonly #begun = new Map<string, StepRequest>()
  /** The handler has begun a step that it still has after the ends up to this. */
  readonly #passed: number

  constructor(job: StoredJob['job'], format: StepFormat, settings: ReplaySettings, run: DryRun) {
    const { steps = [], name } = job
    const current = steps.filter(({ failedAt }) => failedAt === undefined)
    const isRemoved = matcherOf(settings.changesOf?.(name)?.removedSteps)
    const kept = steps.filter(step => !isRemoved?.(step.name))
    const dependencies = async () =>
      job.hasDependencies
        ? await run.end(['unchecked', 'the handler reads job.dependencies()'])
        : {}
    this.errors = settings.errors
    this.place = { unreached: undefined, verdict: undefined, last: lastEndOf(steps) }
    this.methods = { log: nothing, write: nothing, updateProgress: nothing, dependencies }
    this.#job = job
    this.#format = format
    this.#settings = settings
    this.#run = run
    this.#steps = new Map(current.map(step => [step.name, step]))
    this.#passed = Math.max(0, ...kept.map(step => step.after ?? step.outerAfter ?? 0))
  }

  open(): StepHistory {
    const stored = (this.#job.steps ?? []).map(step => ({ ...step, value: undefined }))
    return historyOf(this.#job, this.#settings, stored, this.#format)
  }

  async begin(request: StepRequest): Promise<void> {
    checkStep(request)
    this.#begun.set(request.name, request)
  }

  async prepare(name: string): Promise<void> {
    const request = present(this.#begun.get(name), 'a step begins before it is prepared')
    const isNew = !this.#job.steps?.some(step => step.name === name)
    // Only a stored failure would show whether the handler catches it.
    if (isNew && request.kind === 'invoke' && request.dataError !== undefined)
      await this.#run.end(['unchecked', `the step ${name} would fail: ${request.dataError}`])
  }

  /** Every function of a step or undo is called through this. */
  async trace<T>(name: string): Promise<T> {
    if (this.#job.undo) return undefined as T
    await this.prepare(name)
    return await this.#run.end()
  }

  async read(name: string, queue: QueueReference | undefined): Promise<unknown> {
    const { id } = this.#job
    const { kind, value, error, child } = present(
      this.#steps.get(name),
      'a step ends before it is read',
    )
    if (error !== undefined && child !== undefined) throw childError(child, error)
    if (value === undefined) return undefined
    if (kind === 'event' && value === '') return true
    if (queue !== undefined) {
      const results = resultsOf(queue)
      await results.prepareDecoding(bytesOf(value))
      return results.decode(bytesOf(value), child?.id ?? id)
    }
    try {
      await this.#format.prepareDecoding([{ kind, value }])
      const stored = this.#format.decode(bytesOf(value), `${id} (step ${name})`)
      return isUnmarked(this.#job) ? stored : stepValues?.restore(stored)
    } catch (error) {
      return await this.#run.fail(error)
    }
  }

  /** The code after such an end may have effects that are still due. Only its value is read. */
  withhold(step: JobStep, request: StepRequest): Promise<void> | undefined {
    if (this.#job.undo !== undefined || this.#isPassed(step)) return undefined
    if (step.error !== undefined) return nothing()
    return this.#valueOf(step, request).then(nothing, this.#run.fail)
  }

  #isPassed({ name, after, order, endedAt = 0 }: JobStep): boolean {
    // The ends that 0.3.0 has stored have no number.
    if (order === undefined)
      return [...this.#steps.values()].some(next => next.name !== name && next.startedAt >= endedAt)
    // An inserted step has ended after the steps that follow it.
    return order <= this.#passed || (after === undefined && this.place.unreached === undefined)
  }

  #valueOf(step: JobStep, request: StepRequest): Promise<unknown> {
    switch (request.kind) {
      case 'run':
      case 'sleep':
        return this.read(step.name, undefined)
      case 'invoke':
        return resultOf(request, this.read(step.name, request.queue))
      case 'event':
        return this.read(step.name, undefined).then(
          value => value !== undefined && this.#run.readSignal(step, value),
        )
    }
  }

  hold(hold: StepHold): void {
    void this.#run.end(['held', hold.error ?? holdText(hold).cause])
  }

  setUnreached(step: string | undefined): void {
    this.place.unreached = { step }
  }

  judge(verdict: Verdict): void {
    this.place.verdict = verdict
  }

  readonly suspend = (): void => void this.#run.end()
  readonly release = (): void => void this.#run.end(['held', 'the worker returns it'])
  readonly halt = (message: string): void => void this.#run.end(['failed', message])
  readonly rerun = (): Promise<never> =>
    this.#run.end(['unchecked', 'the replay waits for a limiter'])
  readonly fail = (name: string): Promise<never> =>
    this.#run.end(['unchecked', `the step ${name} would fail`])
  readonly save: Ignored = nothing
  readonly savePatch: Ignored = nothing
  readonly registerUndo: Ignored = nothing
  readonly endUndo: Ignored = nothing
  readonly watch: Ignored = nothing
  readonly extendTimeout: Ignored = nothing
  readonly wake: Ignored = nothing
  readonly wakeJob: Ignored = nothing
}

type Ignored = () => Promise<void>

export async function nothing(): Promise<void> {}
