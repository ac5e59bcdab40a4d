// Runs a stored job in a worker's own `JobRun`, with hosts that keep nothing, and returns the
// outcome that the worker would report.

import { AsyncLocalStorage } from 'node:async_hooks'
import { holdText } from '@klamm/protocol/job-holds'
import type { ClientCore } from '../core.ts'
import { dryRunHook, endDryRun, type QueueCode } from '../define/deploy-link.ts'
import { handlerOfAll, readSignal } from '../define/handlers.ts'
import type { JobMiddleware } from '../define/types.ts'
import { isModule, replayLinkOf } from '../define/workers.ts'
import { prepareJob } from '../queue/backend/preparing.ts'
import { threadLink } from '../queue/definitions/definitions.ts'
import { asError, type ErrorFields, errorFields, errorText } from '../queue/errors/thrown.ts'
import { matcherOf, type ReplaySettings, withErrors } from '../queue/options/replay-options.ts'
import { holdOfFailure } from '../queue/steps/core/failed-runs.ts'
import { failedRunOf, hasSteps, rehearsalsOf } from '../queue/steps/host/replay-inputs.ts'
import { base64Of, bytesOf } from '../queue/store/job-format.ts'
import type { ErrorList } from '../queue/types/replay-types.ts'
import type { JobHandler } from '../queue/types/types.ts'
import { decodeJob } from '../queue/working/decoded-job.ts'
import { type EffectHost, noStateError } from '../queue/working/handler-effects.ts'
import { JobRun, type RunSettings } from '../queue/working/job-run.ts'
import { type DryRun, DrySteps, type Forecast, nothing } from './dry-steps.ts'
import { type DryStore, dryStoreOf } from './dry-store.ts'
import { type StoredJob, type StoredQueue, undoOf } from './stored-work.ts'

export interface WorkerCode extends QueueCode {
  readonly handlers: unknown
  readonly errors?: ErrorList | undefined
  readonly context?: object | undefined
  readonly batch?: boolean | undefined
}

type Job = StoredJob['job']
type Outcome = readonly [forecast: Forecast | undefined, isFromSchema: boolean]

/** A replay may wait 91 s for a step that a `catch` of an earlier attempt has run. */
const skippedStepMs = 120_000

const current = new AsyncLocalStorage<DryRun>()
let hasHook = false

export class DryRuns {
  readonly store: DryStore
  readonly #code: WorkerCode
  readonly #settings: ReplaySettings
  readonly #timeoutMs: number
  readonly #waitsForSchema: boolean
  /** Applies the schema, and calls no handler. */
  readonly #validating: JobHandler
  /** Undefined for a thread's module, which has its middleware built in. */
  readonly #replaying: JobHandler | undefined

  constructor(core: ClientCore, code: WorkerCode, queue: StoredQueue, timeoutMs: number) {
    const { target, kinds, handlers, context } = code
    const errors = withErrors(code.replay.errors, code.errors)
    const isThread = isModule(handlers) || threadLink in Object(handlers)
    const use: JobMiddleware[] | undefined = context && [(_job, _base, next) => next(context)]
    this.store = dryStoreOf(core, code, queue.topic)
    this.#code = code
    this.#settings = { ...replayLinkOf(kinds), errors }
    this.#timeoutMs = timeoutMs
    this.#waitsForSchema = code.schemaWaitMs !== undefined
    this.#validating = handlerOfAll(target.name, kinds, () => current.getStore()?.end(), [])
    this.#replaying = isThread ? undefined : handlerOfAll(target.name, kinds, handlers, use)
    installHook()
  }

  /** Undefined if the job would continue. */
  async forecast({ job, status }: StoredJob): Promise<Forecast | undefined> {
    if (this.#code.batch && hasSteps(job))
      return ['held', 'a batch worker takes no job with steps or undos']
    const replaying = hasSteps(job) && this.#replaying
    const given = replaying ? job : { ...job, steps: undefined, undo: undefined, replay: undefined }
    const isRemoved = matcherOf(this.#code.kinds.get(job.name)?.replay.removedSteps)
    const renamed = replaying && (await this.#rehearse(replaying, job))
    if (renamed) return renamed
    // Without a stored step to stop at, the handler might run to its end.
    const hasStop = job.undo || job.steps?.some(({ name }) => !isRemoved?.(name))
    const handler = (hasStop && replaying) || this.#validating
    const [forecast, isFromSchema] = await this.#run(handler, given, false)
    const hasStarted = job.steps || job.undo || job.attemptsMade > 0 || status === 'active'
    if (forecast && isFromSchema && hasStarted && !(await this.#run(handler, given, true))[0])
      return ['unchecked', `it continues only if an earlier schema has accepted it: ${forecast[1]}`]
    if (forecast || replaying || !hasSteps(job)) return forecast
    return [
      'unchecked',
      "a thread's module is not replayed; pass the handlers of its threadHandler",
    ]
  }

  /** Replays the job as after a cancellation. Call only if `forecast` has found nothing. */
  async forecastUndos({ job, undos = [] }: StoredJob): Promise<Forecast | undefined> {
    // A replay need not reach the other steps, even with unchanged code.
    const undo = (job.steps ?? [])
      .filter(step => (step.order ?? step.retryAt) && !step.mayMove && undos.includes(step.name))
      .map(({ name }) => undoOf(name, job))
    if (job.undo || undo.length === 0 || this.#replaying === undefined) return undefined
    const [forecast] = await this.#run(this.#replaying, { ...job, undo }, true)
    return forecast && [forecast[0], `if it fails or is cancelled, ${forecast[1]}`]
  }

  async forecastSignals({ job, signals = [] }: StoredJob): Promise<Forecast | undefined> {
    const { steps } = this.store.format
    for (const [name, value] of job.undo ? [] : signals) {
      const values = this.#code.kinds.get(job.name)?.signals.get(name)
      try {
        await steps.prepareDecoding([{ kind: 'event', value }])
        if (values)
          await readSignal(
            values,
            value === '' || steps.decode(bytesOf(value), job.id),
            undefined,
            name,
          )
      } catch (error) {
        return ['rejected', asError(error).message.replaceAll(`job ${job.id}`, 'the job')]
      }
    }
    return undefined
  }

  async forecastState(key: string, value: string): Promise<Forecast | undefined> {
    try {
      await this.store.format.state?.prepareDecoding(bytesOf(value))
      return void this.store.format.state?.decode(bytesOf(value), key)
    } catch (error) {
      return ['failed', asError(error).message.replace(`key ${key}`, 'a key')]
    }
  }

  async #rehearse(handler: JobHandler, job: Job): Promise<Forecast | undefined> {
    for (const forms of rehearsalsOf(job)) {
      let forecast: Forecast | undefined
      for (const form of forms) {
        ;[forecast] = await this.#run(handler, form, true)
        if (forecast?.[0] !== 'held') break
      }
      if (forecast !== undefined) return forecast
    }
    return undefined
  }

  async #run(handler: JobHandler, job: Job, assumesAccepted: boolean): Promise<Outcome> {
    const { format, context: queue } = this.store
    const { clock } = queue.core.env
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    let [hasEnded, run]: [boolean, JobRun<unknown, unknown> | undefined] = [false, undefined]
    const end = (found?: Forecast, isFromSchema = false): Promise<never> => {
      hasEnded = true
      // Jobs with the same problem get the same text.
      resolve([found && [found[0], found[1].replaceAll(`job ${job.id}`, 'the job')], isFromSchema])
      return new Promise(() => {})
    }
    const dryRun: DryRun = {
      end,
      fail: error =>
        'isRehearsal' in job ? end() : end(...this.#outcomeOf(errorFields(error), job, steps)),
      readSignal: async ({ name, event = name }, value) => {
        const values = this.#code.kinds.get(job.name)?.signals.get(event)
        return values && (await readSignal(values, value, run?.context, name))
      },
    }
    const steps: DrySteps = new DrySteps(job, format.steps, this.#settings, dryRun)
    const effects = dryEffects(this.store, job)
    const settings: RunSettings = {
      clock,
      timeoutMs: undefined,
      steps: () => steps,
      effects: () => effects,
      validations: () => ({ stored: [], assumesAccepted, add: nothing, save: nothing }),
      undoes: job.undo !== undefined,
      hasSteps: hasSteps(job),
    }
    const start = async (): Promise<void> => {
      // The last attempt shows how a failure that repeats would end.
      const isLastAttempt = !('isRehearsal' in job) || job.isLastAttempt
      const claimed = { ...job, claim: [0, 1], isLastAttempt } as const
      await prepareJob(format, bytesOf(job.data), bytesOf(job.state))
      await format.steps.prepareJob(claimed)
      const decoded = decodeJob(format, queue.name, { job: claimed }, () => steps.methods)
      run = new JobRun(
        decoded,
        settings,
        how => void ('error' in how ? dryRun.fail(how.error) : end()),
      )
      if (!hasEnded) run.start(own => own.call(handler))
    }
    const maySkip = job.steps?.some(({ mayMove }) => mayMove) === true
    const timeoutMs = Math.max(this.#timeoutMs, maySkip ? skippedStepMs : 0)
    const timer = clock.setTimer(timeoutMs, () =>
      end(['unchecked', `the handler or schema of ${job.name} hangs for ${timeoutMs} ms`]),
    )
    current.run(dryRun, start).catch(dryRun.fail)
    const outcome = await promise
    timer.cancel()
    // This calls the functions of `onRunEnd`.
    current.run(dryRun, () => run?.suspend())
    return outcome
  }

  #outcomeOf(fields: ErrorFields, job: Job, { place }: DrySteps): Outcome {
    const failed = failedRunOf(job, this.#settings, place, fields)
    const hold = holdOfFailure(failed)
    const waits = this.#waitsForSchema && fields.properties.isFromSchema === true
    const forecast: Forecast = hold
      ? ['held', holdText(hold).cause]
      : [waits ? 'rejected' : 'failed', errorText(fields)]
    return [forecast, failed.cause === 'schema']
  }
}

/** It stays, because a handler's timers may outlast the check. */
function installHook(): void {
  if (hasHook) return
  hasHook = true
  const ofOtherCopy = dryRunHook[endDryRun]
  dryRunHook[endDryRun] = () => {
    const run = current.getStore()
    const message = 'the handler uses a queue or topic between steps; move that into step.run'
    void run?.end(['unchecked', message])
    return run !== undefined || ofOtherCopy?.() === true
  }
}

function dryEffects({ format }: DryStore, job: Job): EffectHost {
  const key = job.rules?.group ?? ''
  let [stored, value]: [string | undefined, unknown] = [job.state, undefined]
  const values = (): NonNullable<typeof format.state> => {
    if (format.state === undefined) throw noStateError()
    return format.state
  }
  const change = (next?: string): void => {
    stored = next
    value = undefined
  }
  return {
    read() {
      if (stored !== undefined) value ??= values().decode(bytesOf(stored), key)
      return value
    },
    set: next => change(base64Of(values().encode(next, key))),
    delete: () => change(),
    enqueue: nothing,
  }
}
