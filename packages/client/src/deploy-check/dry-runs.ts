// Gives a stored job to a worker's own `Attempt`, on a store that keeps nothing, and returns the
// outcome that the worker would report. A run ends where the function of a step would be called.

import { AsyncLocalStorage } from 'node:async_hooks'
import { holdText } from '@klamm/protocol/job-holds'
import type { JobOutcome } from '@klamm/protocol/jobs'
import { levels, newestLevel } from '@klamm/protocol/levels'
import type { ClientCore } from '../core.ts'
import { dryRunHook, endDryRun, type QueueCode } from '../define/deploy-link.ts'
import { handlerOfAll, readSignal } from '../define/handlers.ts'
import { stepValues } from '../define/replay.ts'
import { jsonData, outputSerdeOver, serdeOf } from '../define/serdes.ts'
import type { JobMiddleware } from '../define/types.ts'
import { isModule, replayLinkOf } from '../define/workers.ts'
import type { AnyStore } from '../queue/adding/store-host.ts'
import { prepareJob } from '../queue/backend/preparing.ts'
import { ClusterLevel } from '../queue/common/cluster-level.ts'
import { escapedTopicOf, isPlainName, topicsOf } from '../queue/common/topics.ts'
import { definedSerde } from '../queue/definitions/defined-serdes.ts'
import { definedOf, threadLink } from '../queue/definitions/definitions.ts'
import { asError } from '../queue/errors/thrown.ts'
import { withErrors } from '../queue/options/replay-options.ts'
import { Payloads } from '../queue/payloads/records.ts'
import type { JobSteps } from '../queue/steps/job-steps.ts'
import type { HeldJob } from '../queue/store/claim-session.ts'
import { bytesOf, JobFormat } from '../queue/store/job-format.ts'
import type { Store } from '../queue/store/store.ts'
import type { QueueReference } from '../queue/types/flow-types.ts'
import type { ErrorList } from '../queue/types/replay-types.ts'
import type { JobHandler } from '../queue/types/types.ts'
import { Attempt, type AttemptContext } from '../queue/working/attempt.ts'
import type { Runner } from '../queue/working/job-run.ts'
import { singleRun } from '../queue/working/runs.ts'
import type { StoredJob, StoredQueue } from './stored-work.ts'

export interface WorkerCode extends QueueCode {
  readonly handlers: unknown
  readonly errors?: ErrorList | undefined
  readonly context?: object | undefined
  readonly batch?: boolean | undefined
}

export type Forecast = readonly [
  outcome: 'held' | 'rejected' | 'failed' | 'skipped' | 'unchecked' | 'change' | 'note',
  message: string,
]

type Context = AttemptContext<unknown, unknown>

interface DryRun {
  /** The first call decides. The promise never settles. */
  end(forecast?: Forecast): Promise<never>
}

const current = new AsyncLocalStorage<DryRun>()
let hasHook = false
const nothing = async (): Promise<void> => {}
/** In place of the job's kept validations, which no query returns: each value finds one. */
const allAccepted = { length: 1, findLast: () => ({ input: '' }) }

export class DryRuns {
  readonly store: Store
  readonly #code: WorkerCode
  readonly #timeoutMs: number
  /** Applies the schema, and calls no handler. */
  readonly #validating: Context
  /** Undefined for a thread's module, which has its middleware built in. */
  readonly #replaying: Context | undefined

  constructor(core: ClientCore, code: WorkerCode, queue: StoredQueue, timeoutMs: number) {
    const { target, kinds, handlers, context } = code
    this.store = storeOf(core, code, queue.topic)
    this.#code = code
    this.#timeoutMs = timeoutMs
    const contextFor = (given: unknown, use?: JobMiddleware[]) =>
      contextOf(this.store, code, queue, handlerOfAll(target.name, kinds, given, use))
    this.#validating = contextFor(() => current.getStore()?.end())
    const isThread = isModule(handlers) || threadLink in Object(handlers)
    const use: JobMiddleware[] | undefined = context && [(_job, _base, next) => next(context)]
    this.#replaying = isThread ? undefined : contextFor(handlers, use)
    installHook()
  }

  /** Undefined if the job would continue. */
  async forecast({ job, status }: StoredJob): Promise<Forecast | undefined> {
    if (this.#code.batch && (job.replay || job.undo))
      return ['held', 'a batch worker takes no job with exact steps or undos']
    const replaying = job.replay && this.#replaying
    const given = replaying ? job : { ...job, steps: undefined, undo: undefined, replay: undefined }
    const context = replaying ?? this.#validating
    const [forecast, isFromSchema] = await this.#run(context, given, false)
    const hasStarted = job.steps || job.undo || job.attemptsMade > 0 || status === 'active'
    if (forecast && isFromSchema && hasStarted && !(await this.#run(context, given, true))[0])
      return ['unchecked', `it continues only if an earlier schema has accepted it: ${forecast[1]}`]
    if (forecast || replaying || !(job.steps || job.undo)) return forecast
    return job.replay
      ? ['unchecked', "a thread's module is not replayed; pass the handlers of its threadHandler"]
      : ['unchecked', "only the steps of jobs with replay: 'exact' can be replayed"]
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

  async #run(
    context: Context,
    stored: StoredJob['job'],
    wasAccepted: boolean,
  ): Promise<[Forecast | undefined, isFromSchema: boolean]> {
    const { format, context: queue } = this.store
    const { promise, resolve } = Promise.withResolvers<Forecast | undefined>()
    let [hasEnded, isFromSchema] = [false, false]
    let prepared: ReturnType<typeof singleRun> | undefined
    const end: DryRun['end'] = forecast => {
      hasEnded = true
      resolve(forecast)
      return new Promise(() => {})
    }
    const dryRun = { end }
    // The last attempt shows how a failure that repeats would end.
    const job = { ...stored, claim: [0, 1], isLastAttempt: true } as const
    const report = (_: HeldJob, outcome: JobOutcome) => end(forecastOf(outcome, job.id))
    const session = only<HeldJob['session']>({ partition: 0, numbersSteps: true, report })
    const held = { job, session, holder: undefined, revoked: undefined }
    const start = async (): Promise<void> => {
      await prepareJob(format, bytesOf(job.data), bytesOf(job.state))
      await format.steps.prepareJob(job)
      const attempt = new Attempt(context, held)
      if (attempt.job === undefined || hasEnded) return
      if (wasAccepted) Object.assign(attempt.validations ?? {}, { stored: allAccepted })
      if (job.replay) disarm(attempt, dryRun)
      const endAttempt = attempt.end.bind(attempt)
      attempt.end = how => {
        const { isFromSchema: isMarked, code } = Object('error' in how && how.error)
        isFromSchema = isMarked === true || code === 'ERR_SERIALIZATION'
        if (!hasEnded) endAttempt(how)
      }
      prepared = singleRun(context, attempt, nothing)
      prepared.start()
    }
    const timer = queue.core.env.clock.setTimer(this.#timeoutMs, () =>
      end(['unchecked', `the handler or schema of ${job.name} hangs for ${this.#timeoutMs} ms`]),
    )
    current.run(dryRun, start).catch(error => end(['failed', asError(error).message]))
    const forecast = await promise
    timer.cancel()
    // This calls the functions of `onRunEnd`.
    current.run(dryRun, () => prepared?.run.suspend())
    return [forecast, isFromSchema]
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

/** Replaces all that would call the function of a step or undo, or send something. */
function disarm({ steps, effects, held: { job } }: Attempt<unknown, unknown>, run: DryRun): void {
  const ifInserted = (name: string): Promise<never> | undefined =>
    steps.begun.has(name) && steps.stepOf(name).after === undefined
      ? run.end(['unchecked', `the step ${name} in addedSteps has to run before the stored ones`])
      : undefined
  const dependencies = async () =>
    job.hasDependencies ? await run.end(['unchecked', 'the handler reads job.dependencies()']) : {}
  effects.enqueue = () => {}
  Object.assign(steps, {
    ...{ registerUndo: nothing, endUndo: nothing, savePatch: nothing },
    methods: { log: nothing, write: nothing, updateProgress: nothing, dependencies },
    async prepare(name) {
      const request = steps.begun.get(name)?.request
      const isNew = !job.steps?.some(step => step.name === name)
      // Only a stored failure would show whether the handler catches it.
      if (isNew && request?.kind === 'invoke' && request.dataError !== undefined)
        await run.end(['unchecked', `the step ${name} would fail: ${request.dataError}`])
      await ifInserted(name)
    },
    trace: name => (job.undo ? (nothing() as Promise<never>) : (ifInserted(name) ?? run.end())),
  } satisfies Partial<JobSteps>)
}

function forecastOf(outcome: JobOutcome, id: string): Forecast | undefined {
  // Jobs with the same problem get the same text.
  const general = (text: string): string => text.replaceAll(`job ${id}`, 'the job')
  if (outcome.is === 'failed')
    return [outcome.schemaWaitMs === undefined ? 'failed' : 'rejected', general(outcome.error)]
  if (outcome.is !== 'released') return undefined
  return ['held', outcome.held ? general(holdText(outcome.held).cause) : 'the worker returns it']
}

/** A stand-in with the members that a dry run uses. */
function only<T>(members: Partial<T>): T {
  return members as T
}

/** It has no leaders, no producer and no connections, so nothing can be sent. */
function storeOf({ env, scope, options }: ClientCore, code: QueueCode, topic: string): Store {
  const { name, defined } = code.target
  const { state } = code.values
  const [serde, topics] = [definedSerde(name, defined)?.serde, topicsOf(topic)]
  const stateSerde = state && serdeOf(serde, () => state.schema)
  const parts = {
    data: new Payloads('data', topic, serdeOf(code.data ?? serde ?? jsonData)),
    results: new Payloads('result', topics.events, serdeOf(serde)),
    output: new Payloads('output value', `${topic}.output`, outputSerdeOver(serde)),
    stepValues: serde && new Payloads('step value', `${topic}.steps`, serde),
    state: stateSerde && new Payloads('state', `${topic}.state`, stateSerde),
  }
  const isOrdered = defined.hasState || defined.options.ordered
  const order = { isOrdered, isExpected: isOrdered === true, isDeclared: isOrdered === true }
  const core = { env, scope, options, diagnostics: { consumerProcess: {} } } as ClientCore
  const level = new ClusterLevel(core, newestLevel)
  const { version } = defined.options
  const accept = async () => true as never
  return only<Store>({
    context: { core, openCore: () => core, name, topics, level, isKlamm: true, version },
    format: new JobFormat(parts, topic, order),
    operations: only<Store['operations']>({ run: accept, runPastLimit: accept }),
  })
}

function contextOf(
  store: Store,
  code: WorkerCode,
  { level }: StoredQueue,
  handler: JobHandler,
): Context {
  const runner: Runner<unknown, unknown> = run => run.call(handler)
  const errors = withErrors(code.replay.errors, code.errors)
  const replay = { ...replayLinkOf(code.kinds, code.defaults), errors, values: stepValues }
  const schemaWaitMs = level >= levels.deploys ? code.schemaWaitMs : undefined
  const warnings = only<Context['worker']['warnings']>({ postponed: nothing })
  const worker = only<Context['worker']>({
    runner,
    replay,
    schemaWaitMs,
    warnings,
    onError: nothing,
  })
  const host = only<Context['host']>({
    withStores: async (queues, _, work) =>
      await work(queues.map(queue => only<AnyStore>({ results: resultsOf(queue) }))),
  })
  return only<Context>({ store, worker, host, wakeJob: nothing })
}

function resultsOf(queue: QueueReference): Payloads<unknown> {
  const name = typeof queue === 'string' ? queue : queue.name
  const { events } = topicsOf(isPlainName(name) ? name : escapedTopicOf(name))
  return new Payloads('result', events, serdeOf(definedSerde(name, definedOf(queue))?.serde))
}
