// Checks the stored work of one queue or subscription: first by the brokers' rules for which worker
// gets it, and then in a dry run of that worker.

import {
  awaitsHandler,
  type Subscribers,
  schedulerTicks,
  verdictOn,
} from '@klamm/broker/deploy-rules'
import type { ClientCore } from '@klamm/client/internal'
import {
  DryRuns,
  declarationChanges,
  type Entry,
  type Forecast,
  type StoredJob,
  type StoredQueue,
  type WorkerCode,
} from '@klamm/client/internal/deploy-check'
import { failureJobName } from '@klamm/protocol/jobs'
import type { Findings } from './findings.ts'

type Scheduler = Extract<Entry, { type: 'scheduler' }>['scheduler']

export class QueueCheck {
  readonly #code: WorkerCode
  readonly #queue: StoredQueue
  readonly #runs: DryRuns
  readonly #findings: Findings
  readonly #add: (forecast: Forecast | undefined, subject?: string | number) => void
  /** As they are once the deploy has ended. Undefined for a queue. */
  readonly #subscribers: Subscribers | undefined
  /** Only those that a definition declares, because there may be any number of others. */
  readonly #schedulers = new Map<string, Scheduler>()

  constructor(
    core: ClientCore,
    code: WorkerCode,
    queue: StoredQueue,
    findings: Findings,
    timeoutMs: number,
  ) {
    const { subscriber, kinds, target } = code
    this.#code = code
    this.#queue = queue
    this.#findings = findings
    this.#runs = new DryRuns(core, code, queue, timeoutMs)
    this.#add = (forecast, subject) => forecast && findings.add(target.name, forecast, subject)
    this.#subscribers = subscriber && {
      current: [{ ...subscriber, events: [...kinds.keys()], sequence: 1 }],
      ...{ lost: [], former: [], hasWorker: true, unnamed: subscriber.unnamed ?? '' },
      everHandled: queue.subscription?.events ?? subscriber.known ?? [],
    }
  }

  async take(entry: Entry): Promise<void> {
    if (entry.type === 'state') {
      const gap = this.#code.values.state?.validates ? undefined : 'the state has no schema'
      this.#conclude(entry.key, await this.#runs.forecastState(entry.key, entry.value), gap)
    } else if (entry.type === 'scheduler') await this.#takeScheduler(entry.scheduler)
    else if (entry.type === 'job' && entry.job.name === failureJobName) {
      // `onFailure` gets any data.
      if (!this.#code.hasOnFailure) this.#add(['held', 'the build has no onFailure'], entry.job.id)
    } else if (entry.type === 'job') {
      const forecast =
        (await this.#forecast(entry)) ??
        (await this.#runs.forecastSignals(entry)) ??
        (await this.#runs.forecastUndos(entry))
      const gap = this.#gapIn(entry)
      if (forecast?.[0] === 'unchecked') this.#findings.counts.unchecked += 1
      if (forecast === undefined && gap !== undefined) this.#findings.counts.inPart += 1
      this.#conclude(entry.job.id, forecast, gap)
    }
  }

  #conclude(id: string, forecast: Forecast | undefined, gap: string | undefined): void {
    if (forecast !== undefined) this.#add(forecast, id)
    else if (gap !== undefined) this.#findings.addPartial(this.#code.target.name, gap, id)
  }

  /** Why a dry run cannot show that the build understands all that the job has stored. */
  #gapIn({ job, signals = [], undos }: StoredJob): string | undefined {
    const name = job.name || (this.#subscribers?.unnamed ?? '')
    const kind = this.#code.kinds.get(name)
    const unvalidated = signals.filter(([signal]) => !kind?.signals.get(signal)?.validates)
    const gaps = [
      job.data && !kind?.data.validates && 'its data has no schema',
      ...new Set(unvalidated.map(([signal]) => `its signal ${signal} has no schema`)),
      job.hasDependencies && 'the results of its dependencies are not read',
      job.steps && 'its remaining steps and undos may misread the stored results',
      job.steps && !job.undo && !undos && 'reading its undos needs a newer sample',
    ].filter(Boolean)
    return gaps.length > 0 ? `"${name}": ${gaps.join('; ')}` : undefined
  }

  /** Call after the last entry. */
  async finish(): Promise<void> {
    const [code, queue, { store }] = [this.#code, this.#queue, this.#runs]
    for await (const each of declarationChanges(
      store,
      code,
      queue,
      this.#schedulers,
      schedulerTicks,
    ))
      this.#add(each)
    if (this.#lacksState) this.#add(lacksState)
    const { events = [], notices } = queue.subscription ?? {}
    for (const name of events) this.#add(this.#withoutHandler(name, true))
    let others = notices?.passedOver?.count ?? 0
    for (const { name, count } of notices?.passedOver?.names ?? []) {
      const what = `the passed-over events "${name}"`
      others -= count
      if (code.kinds.has(name)) {
        const fate = this.#subscribers?.current[0]?.deliversLate
          ? 'be delivered'
          : 'wait for an operator'
        const unread: Forecast = ['unchecked', `reading ${what} needs a newer sample`]
        this.#add(queue.hasPassedOver ? ['change', `${what} would ${fate}`] : unread, count)
      } else if (code.subscriber?.skips?.includes(name))
        this.#add(['change', `${what} would be forgotten`], count)
      else this.#add(['note', `${what} would still have no handler`], count)
    }
    if (others > 0 && !queue.hasPassedOver)
      this.#add(['unchecked', 'further passed-over events are not read'], others)
  }

  get #lacksState(): boolean {
    return this.#queue.hasState === true && !this.#code.target.defined.hasState
  }

  async #takeScheduler(scheduler: Scheduler): Promise<void> {
    const { id, isDeclared, nextAt: timestamp } = scheduler
    if (isDeclared || this.#code.schedulers?.has(id)) this.#schedulers.set(id, scheduler)
    if (isDeclared) return
    const job = { ...scheduler, timestamp, attemptsMade: 0 }
    const entry: StoredJob = { type: 'job', status: 'delayed', job }
    const [found, gap] = [await this.#forecast(entry), this.#gapIn(entry)]
    this.#conclude(id, found && [found[0], `the jobs of a scheduler: ${found[1]}`], gap)
  }

  async #forecast(stored: StoredJob): Promise<Forecast | undefined> {
    const { job, status, error, minVersion = job.rules?.version ?? 0 } = stored
    const name = job.name || (this.#subscribers?.unnamed ?? '')
    const { version = 0 } = this.#code.target.defined.options
    const unhandled = this.#withoutHandler(name, status === 'unread')
    if (unhandled !== undefined) return unhandled
    if (error !== undefined) return ['failed', error]
    if (this.#lacksState) return lacksState
    if (minVersion > version)
      return ['held', `it needs version ${minVersion}, and the build has ${version || 'none'}`]
    return await this.#runs.forecast({ ...stored, job: { ...job, name } })
  }

  #withoutHandler(name: string, isUnread: boolean): Forecast | undefined {
    const subscribers = this.#subscribers
    if (this.#code.kinds.has(name)) return undefined
    const problem = `"${name}" would have no handler`
    if (subscribers === undefined) return ['held', problem]
    if (name === '') return ['failed', 'a record has no event name; set defaultEvent']
    if (!isUnread && !awaitsHandler(name, subscribers)) return ['failed', problem]
    // An event that has become a job has had a handler.
    const known = isUnread ? subscribers : { ...subscribers, everHandled: [name] }
    return verdictOn(name, known) === 'skip'
      ? ['change', `the build ignores "${name}"`]
      : ['skipped', `${problem}; if that is intended, list it in skip`]
  }
}

const lacksState: Forecast = ['held', 'the queue has state, and the definition has none']
