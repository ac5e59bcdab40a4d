// The public `Queue` class. It validates arguments and delegates the work to its `OpenQueue`.

import { invalid } from '../errors.ts'
import {
  checkInteger,
  checkOneOf,
  checkOptions,
  formatKind,
  formatValue,
} from '../option-checks.ts'
import type { StoreHost } from './adding/store-host.ts'
import type { JobReceipt } from './backend/backend.ts'
import { DeadLetters } from './backend/dead-letters.ts'
import { type QueueContext, readableConfigs, readSettings } from './cluster/stored-queue.ts'
import { inMs } from './common/durations.ts'
import { maxBatchSize, maxTimerMs } from './common/limits.ts'
import { queueLink } from './definitions/definitions.ts'
import { OpenQueue } from './open-queue.ts'
import {
  checkCall,
  checkJobId,
  checkJobOptions,
  checkLabel,
  checkNames,
  checkOutputOptions,
  checkScheduler,
  jobOptionNames,
  limitOf,
  waitOptionsOf,
} from './options/options.ts'
import { replayOptionNames } from './options/replay-options.ts'
import { shortRetentions } from './options/unit-warnings.ts'
import { outputResponse } from './output/output-response.ts'
import { schedulerPrefix } from './payloads/records.ts'
import { usedBy } from './queue-references.ts'
import { requireMigrated, wasShareGroup } from './setup/migration/migration.ts'
import {
  clearOverrides,
  describeSettings,
  overrideSettings,
  removeSettings,
} from './setup/overrides.ts'
import { deleteQueue, type OpenedQueue } from './setup/setup.ts'
import type { DurationIn, WithDurations } from './types/duration-types.ts'
import type {
  DrainOptions,
  EraseOptions,
  EraseResult,
  EraseTarget,
  GroupOptions,
  GroupPage,
  JobCancelOptions,
  JobChanges,
  JobDetails,
  JobFilter,
  JobPage,
  JobRetryOptions,
  PageOptions,
  QueueSummary,
} from './types/lookup-types.ts'
import type { OutputEntry, OutputOptions, OutputRequest } from './types/output-types.ts'
import type { ReplayOptions } from './types/replay-types.ts'
import type { SettingInfo, SettingName, SettingOverrides } from './types/setting-types.ts'
import type { StateFilter, StatePage } from './types/state-types.ts'
import type {
  AddedJob,
  AddOptions,
  BatchHandler,
  BatchWorkerOptions,
  BulkJob,
  DelayedJob,
  JobCounts,
  JobOptions,
  JobScheduler,
  JobStatus,
  JobTemplate,
  ListOptions,
  QueueOptions,
  QueueSettings,
  RepeatOptions,
  WaitingJob,
  WaitOptions,
  WorkerHandler,
  WorkerOptions,
} from './types/types.ts'
import { defaultCloseMs, Worker, workerOptionNames } from './working/worker.ts'

const addOptionNames = ['transaction', 'db', 'autocommit', 'signal']
const singleAddOptionNames = [...jobOptionNames, ...addOptionNames]
const noOptions = {}

/** A backend has one type for a value, as it is read. Only a serde looks at what is written. */
function written<T>(value: unknown): T {
  return value as T
}

/**
 * A job queue. Each job runs at least once, and is retried until it completes or is dead-lettered.
 * `Data` and `Result` are written, and `ReadData` and `ReadResult` are read. They differ if a
 * schema has defaults or transforms.
 */
export class Queue<
  Data = unknown,
  Result = unknown,
  ReadData = Data,
  ReadResult = Result,
  Output = unknown,
  State = unknown,
  ReadState = State,
> implements AsyncDisposable
{
  readonly name: string
  /** The queue's topic and group id: its name, unless that cannot be the name of a topic. */
  readonly topic: string
  readonly deadLetters: DeadLetters<ReadData>
  /** Never set. It gives the type of the data to `addFlow` and `step.invoke`. */
  declare readonly '~data'?: Data
  readonly #open: OpenQueue<ReadData, ReadResult>

  /** Do not call this directly; use `kafka.queue`. Takes ownership of `context.core`. */
  constructor(
    context: QueueContext,
    host: StoreHost,
    opened: OpenedQueue,
    options: QueueOptions<ReadData, ReadResult>,
  ) {
    this.name = context.name
    this.topic = context.topics.normal
    this.#open = new OpenQueue(context, host, opened, options)
    this.deadLetters = new DeadLetters(this.#open.backend.deadLetters)
    usedBy(this.#open, this)
  }

  /**
   * True on Klamm, where every queue is a job store. On Apache Kafka it is false, and the methods
   * and options that need a store reject with ERR_UNSUPPORTED_VERSION.
   */
  get isStore(): boolean {
    return this.#open.context.isKlamm
  }

  /**
   * Adds a job, and resolves when the job is stored. A job that is added in a transaction runs only
   * after the transaction commits.
   */
  async add<Form extends string = 'text'>(
    name: string,
    data: Data,
    given?: WithDurations<JobOptions & AddOptions, Form>,
  ): Promise<AddedJob<ReadResult>> {
    const options = inMs<(JobOptions & AddOptions) | undefined>(given)
    if (options !== undefined) checkNames('a job', options, singleAddOptionNames)
    const job = { name, data, opts: options }
    checkJob(job, options ?? noOptions)
    const [receipt] = await this.#open.add(written([job]), options ?? noOptions)
    return this.#added(name, receipt as JobReceipt)
  }

  /**
   * Like `add()`, but for many jobs. If any job is invalid, none is sent. If sending fails, some of
   * the jobs may still have been stored, unless they were added in a transaction.
   */
  async addBulk<Form extends string = 'text'>(
    given: readonly WithDurations<BulkJob<Data>, Form>[],
    options: AddOptions = {},
  ): Promise<AddedJob<ReadResult>[]> {
    checkNames('addBulk', options, addOptionNames)
    if (!Array.isArray(given))
      throw invalid(`addBulk requires an array of jobs, got ${formatKind(given)}`)
    const jobs = given.map(job => inMs<BulkJob<Data>>(job))
    const names = jobs.map(job => {
      checkBulkJob(job)
      checkJob(job, options)
      return job.name
    })
    const receipts = await this.#open.add(written(jobs), options)
    return receipts.map((receipt, i) => this.#added(names[i] as string, receipt))
  }

  /**
   * Starts a worker. If the handler returns, the job is completed; if it throws, the attempt fails.
   * If `handler` is the URL or absolute path of a module, the module's default export runs in
   * worker threads.
   */
  worker<Form extends string = 'text'>(
    handler: WorkerHandler<ReadData, Result, Output, State, ReadState> | URL | string,
    given: WithDurations<WorkerOptions & ReplayOptions, Form> = {},
  ): Worker<ReadData, Result> {
    const options = inMs<WorkerOptions>(given)
    this.#open.requireOpen()
    checkNames('a worker', options, [...workerOptionNames, ...replayOptionNames])
    if (this.#open.parts.state !== undefined) this.#open.store('state')
    const { context, backend } = this.#open
    return written(this.#open.start(new Worker(context, backend, written(handler), options)))
  }

  /**
   * Starts a worker whose handler gets up to `size` jobs at a time. Each job has its own outcome
   * and attempts. A job's last retry runs in a batch of its own, so that no other job can fail it.
   */
  batchWorker<Form extends string = 'text'>(
    handler: BatchHandler<ReadData, Result>,
    given: WithDurations<BatchWorkerOptions, Form>,
  ): Worker<ReadData, Result> {
    const options = inMs<BatchWorkerOptions>(given)
    this.#open.requireOpen()
    const store = this.#open.store('batchWorker')
    if (this.#open.parts.state !== undefined) {
      throw invalid(`queue ${this.name} has state, which a batch worker cannot change; use worker`)
    }
    checkNames('a batch worker', options, ['size', 'maxWait', ...workerOptionNames])
    const { size, maxWait: maxWaitMs = 0 } = options
    checkInteger('size', size, 1, maxBatchSize)
    checkInteger('maxWait', maxWaitMs, 0, maxTimerMs)
    if (typeof handler !== 'function') {
      throw invalid(`the handler of a batch worker must be a function, got ${formatValue(handler)}`)
    }
    const batching = {
      handler: written<BatchHandler<ReadData, ReadResult>>(handler),
      size,
      maxWaitMs,
    }
    const unused = (): ReadResult => undefined as ReadResult
    const worker = new Worker(this.#open.context, store, unused, options, batching)
    return written(this.#open.start(worker))
  }

  /**
   * Cancels a job. Resolves with `removed` if the job was still delayed, in which case it never
   * runs. Otherwise resolves with `requested`: the job does not start any more, and its signal
   * aborts if it is already running. A finished job is not affected. A job whose steps have an
   * `undo` stays unfinished until they are undone.
   */
  cancel(id: string, options: JobCancelOptions | undefined): Promise<'removed' | 'requested'>
  /** Leaves the jobs that it has invoked running. */
  cancel(id: string): Promise<'removed' | 'requested'>
  async cancel(id: string, given?: JobCancelOptions): Promise<'removed' | 'requested'> {
    checkJobId(id)
    // Other values are ignored: as the callback of `map`, for example, it gets an index.
    const options = typeof given === 'object' ? (given ?? {}) : {}
    checkCall('cancel', options)
    checkOneOf('children', options.children, [true, false])
    if (id.startsWith(schedulerPrefix)) {
      throw invalid(`cannot cancel ${formatValue(id)}: it is a scheduler; use removeJobScheduler`)
    }
    if (this.#open.unprepared !== undefined) await this.#open.unprepared.started
    if (options.children)
      return await this.#open.store('the option children').control.cancel(id, true)
    return await this.#open.backend.cancel(id)
  }

  /**
   * Like `AddedJob.waitUntilFinished`, but takes a job id, so it works in any process. The result
   * remains available for as long as the queue's `history`.
   */
  async waitUntilFinished<Form extends string = 'text'>(
    id: string,
    options?: WithDurations<WaitOptions, Form>,
  ): Promise<ReadResult> {
    checkJobId(id)
    return await this.#open.backend.wait({ id }, waitOptionsOf(options))
  }

  /**
   * Yields the values that the job's handler has passed to `job.write`, and then those that it
   * writes, until the job has finished. After the last one it throws ERR_JOB_FAILED for a dead job,
   * and ERR_JOB_CANCELLED for a cancelled one. Throws ERR_JOB_NOT_FOUND for an unknown job.
   */
  async *output(
    id: string,
    options: OutputOptions = {},
  ): AsyncIterableIterator<OutputEntry<Output>> {
    checkJobId(id)
    checkOutputOptions(options)
    const { outputs } = this.#open.store('output')
    yield* outputs.entries(id, options) as AsyncIterable<OutputEntry<Output>>
  }

  /**
   * Returns `output` as server-sent events, from the request's `Last-Event-ID` on. The data of each
   * message is an `OutputEntry` as JSON, and that of the event `end` has the job's `state`. Check
   * first that the request's user may see the job.
   */
  async outputResponse(id: string, request: OutputRequest): Promise<Response> {
    const response = await outputResponse(this.#open.store('outputResponse').outputs, id, request)
    usedBy(response.body, this)
    return response
  }

  /** Returns the status of a job. `getJob` tells more, and also whether the id is unknown. */
  async getJobStatus(id: string): Promise<JobStatus<ReadResult>> {
    checkJobId(id)
    return await this.#open.backend.reader.status(id)
  }

  /**
   * Returns the latest job with this id, an unfinished one first; undefined if there is none, or
   * its history has expired.
   */
  async getJob(id: string): Promise<JobDetails<ReadData, ReadResult> | undefined> {
    checkJobId(id)
    return await this.#open.store('getJob').reader.job(id)
  }

  /** Lists jobs page by page, newest first. */
  async getJobs(filter: JobFilter = {}): Promise<JobPage<ReadData, ReadResult>> {
    return await this.#open.store('getJobs').reader.page(filter)
  }

  /** Counts the jobs in the four main states; `getSummary` has all states. */
  async getJobCounts(): Promise<JobCounts> {
    return await this.#open.backend.reader.counts()
  }

  /** Returns the counts of all states, the workers, and what holds up waiting jobs. */
  async getSummary(): Promise<QueueSummary> {
    return await this.#open.store('getSummary').reader.summary()
  }

  /** Returns the state of a key, as its last completed job has left it, or undefined. */
  async getState(key: string): Promise<ReadState | undefined> {
    checkLabel('key', key)
    return written(await this.#open.store('getState').states.get(key))
  }

  /** Lists the keys that have state page by page, in the order of the keys. */
  async getStates(filter: StateFilter = {}): Promise<StatePage<ReadState>> {
    return written(await this.#open.store('getStates').states.page(filter))
  }

  /** Reads the queue's current settings from the cluster. */
  getSettings(): Promise<QueueSettings> {
    return usedBy(readSettings(this.#open.context), this)
  }

  /** Lists the settings with their sources, and marks those that are no longer declared. */
  describeSettings(): Promise<SettingInfo[]> {
    return usedBy(describeSettings(this.#open.context), this)
  }

  /** Sets values that apply instead of those in the code, until `clearOverrides`. */
  async overrideSettings<Form extends string = 'text'>(
    settings: WithDurations<SettingOverrides, Form>,
  ): Promise<void> {
    this.#open.store('overrideSettings')
    await usedBy(overrideSettings(this.#open.context, inMs<SettingOverrides>(settings)), this)
    for (const each of shortRetentions(settings))
      this.#open.context.core.env.log.warn(each, { queue: this.name })
  }

  /** Lets the declared values apply again. Resolves with the settings that had an override. */
  async clearOverrides(names: readonly SettingName[]): Promise<SettingName[]> {
    this.#open.store('clearOverrides')
    return await usedBy(clearOverrides(this.#open.context, names), this)
  }

  /**
   * Restores the defaults of settings that the code no longer declares; overrides stay. Resolves
   * with those that had a value. Rejects if the newest definition declares one of them.
   */
  async removeSettings(names: readonly SettingName[]): Promise<SettingName[]> {
    this.#open.store('removeSettings')
    return await usedBy(removeSettings(this.#open.context, names), this)
  }

  /** Lists the due jobs that are not finished, including running ones, in the order they run. */
  async getWaiting(options: ListOptions = {}): Promise<WaitingJob<ReadData>[]> {
    return await this.#open.backend.reader.waiting(limitOf('getWaiting', options))
  }

  /** Lists delayed jobs, starting with the one that is due soonest. */
  async getDelayed(options: ListOptions = {}): Promise<DelayedJob<ReadData>[]> {
    return await this.#open.backend.reader.delayed(limitOf('getDelayed', options))
  }

  /**
   * Runs a completed, dead or cancelled job again, with all its attempts. Resolves with false if
   * the job is unknown or has not finished. Without `from`, a completed job repeats all its steps,
   * and another one those that have not ended. If its undo has failed, that continues instead.
   * A job that is `held` at a step is offered to all workers again.
   */
  async retry(id: string, options: JobRetryOptions = {}): Promise<boolean> {
    checkJobId(id)
    checkCall('retry', options)
    checkOneOf('force', options.force, [true, false])
    if (options.from !== undefined) checkLabel('from', options.from)
    const { control } = this.#open.store('retry')
    return await control.retry(id, options.from, options.force || undefined)
  }

  /** Makes a delayed job due now. Resolves with false if the job is unknown or not delayed. */
  async promote(id: string): Promise<boolean> {
    checkJobId(id)
    return await this.#open.store('promote').control.promote(id)
  }

  /**
   * Changes a job's data or options; a running attempt keeps the old ones. Resolves with false if
   * the job is unknown.
   */
  async update<Form extends string = 'text'>(
    id: string,
    given: WithDurations<JobChanges<Data>, Form>,
  ): Promise<boolean> {
    const changes = inMs<JobChanges<Data>>(given)
    checkJobId(id)
    const { control } = this.#open.store('update')
    const update = async (): Promise<boolean> => await control.update(id, written(changes))
    return await (changes?.data === undefined ? update() : this.#open.write(undefined, update))
  }

  /**
   * Deletes a job with its history. Resolves with false if the job is unknown, but frees its id
   * either way. Rejects with INVALID_RECORD_STATE while it is running.
   */
  async remove(id: string): Promise<boolean> {
    checkJobId(id)
    if (this.#open.unprepared !== undefined) await this.#open.unprepared.started
    return await this.#open.store('remove').control.remove(id)
  }

  /** Deletes all waiting and delayed jobs, or those in other states. Resolves with their number. */
  async drain(options: DrainOptions = {}): Promise<number> {
    if (this.#open.unprepared !== undefined) await this.#open.unprepared.started
    return await this.#open.store('drain').control.drain(options)
  }

  /**
   * Erases a tenant, a key or a job in any state, with its state, steps, output and dead letters.
   * Resolves when no broker's files have the data. Rejects with ERR_ERASURE_INCOMPLETE if that is
   * unknown, as while a broker is down; call it again then. The result names the copies that
   * remain, such as those in other jobs and in earlier restore points.
   */
  async erase<Form extends string = 'text'>(
    target: EraseTarget,
    options: WithDurations<EraseOptions, Form> = {},
  ): Promise<EraseResult> {
    if (this.#open.unprepared !== undefined) await this.#open.unprepared.started
    return await this.#open.store('erase').erase(target, inMs<EraseOptions>(options))
  }

  /**
   * Sends a JSON value to `step.waitForEvent(name)` of a job, which need not be waiting yet.
   * Resolves with false if the job is unknown or finished, or already has a signal of this name.
   * A job that is still in an outbox or a transaction gets the signal when it arrives.
   *
   * With `repeat`, a name may be sent many times, for `step.waitForEvent(step, { event: name })`.
   * Rejects with MESSAGE_TOO_LARGE while the job has 250 unread signals of this name.
   */
  async signal(
    id: string,
    name: string,
    value?: unknown,
    options: { readonly repeat?: boolean | undefined } = {},
  ): Promise<boolean> {
    checkJobId(id)
    checkLabel('the name of a signal', name)
    checkCall('signal', options)
    if (options.repeat !== undefined) checkOneOf('repeat', options.repeat, [true, false])
    const { control } = this.#open.store('signal')
    return await this.#open.timed(limit =>
      limit.sending(control).signal(id, name, value, options.repeat),
    )
  }

  /** Stops all workers from starting jobs, until `resume`. Jobs can still be added. */
  async pause(): Promise<void> {
    await this.#open.store('pause').control.setPaused(true)
  }

  /** Lets the workers start jobs again after `pause`. */
  async resume(): Promise<void> {
    await this.#open.store('resume').control.setPaused(false)
  }

  /** Pauses or resumes one group, or gives it limits of its own. */
  async setGroup<Form extends string = 'text'>(
    id: string,
    given: WithDurations<GroupOptions, Form>,
  ): Promise<void> {
    const options = inMs<GroupOptions>(given)
    checkLabel('the id of a group', id)
    await this.#open.store('setGroup').groups.set(id, options)
  }

  /** Lists the groups that have waiting or running jobs, or options of their own, by their id. */
  async getGroups(options: PageOptions & { readonly id?: string } = {}): Promise<GroupPage> {
    return await this.#open.store('getGroups').groups.page(options)
  }

  /**
   * Creates or replaces a scheduler, which makes the brokers add a job at each time that matches a
   * cron pattern or an interval. It is safe for every process to call this method at startup.
   */
  async upsertJobScheduler<Form extends string = 'text'>(
    id: string,
    givenRepeat: WithDurations<RepeatOptions, Form>,
    givenTemplate: WithDurations<JobTemplate<Data>, Form> = {},
  ): Promise<void> {
    const repeat = inMs<RepeatOptions>(givenRepeat)
    const template = inMs<JobTemplate<Data>>(givenTemplate)
    checkScheduler(id, repeat, template)
    await this.#open.write(
      undefined,
      async () => await this.#open.backend.setScheduler(id, repeat, written(template)),
    )
  }

  /**
   * Removes a scheduler, but not the jobs that it has already added. Resolves with false if there
   * is no such scheduler. One that a definition declares needs `force`, and then stays removed
   * until `resumeJobScheduler`.
   */
  removeJobScheduler(
    id: string,
    options: { readonly force?: boolean | undefined } | undefined,
  ): Promise<boolean>
  /** Leaves a declared scheduler unchanged. */
  removeJobScheduler(id: string): Promise<boolean>
  async removeJobScheduler(
    id: string,
    options?: { readonly force?: boolean | undefined },
  ): Promise<boolean> {
    checkLabel('the id of a scheduler', id)
    // As the callback of `map`, it gets an index.
    checkOptions('queue.removeJobScheduler', options)
    checkOneOf('force', options?.force, [true, false])
    const isRemoved = await this.#open.backend.removeScheduler(id, options?.force)
    // A declared scheduler may be waiting for the id.
    if (isRemoved) await this.#open.opened.declaring?.refresh()
    return isRemoved
  }

  /**
   * Skips a scheduler's runs until `resumeJobScheduler`, even if the code sets it again. Resolves
   * with false if there is no such scheduler.
   */
  async pauseJobScheduler(id: string): Promise<boolean> {
    checkLabel('the id of a scheduler', id)
    return await this.#open.store('pauseJobScheduler').pauseScheduler(id, true)
  }

  /** Ends a pause, or the removal of a declared scheduler. Skipped runs are not made up for. */
  async resumeJobScheduler(id: string): Promise<boolean> {
    checkLabel('the id of a scheduler', id)
    return await this.#open.store('resumeJobScheduler').pauseScheduler(id, false)
  }

  /**
   * Adds a scheduler's job now, in addition to its runs. Resolves with the job's id, or with
   * undefined if there is no such scheduler.
   */
  async runJobScheduler(id: string): Promise<string | undefined> {
    checkLabel('the id of a scheduler', id)
    return await this.#open.store('runJobScheduler').runScheduler(id)
  }

  /** Lists the schedulers. With `removed`, also the declared ones that an operator has removed. */
  async getJobSchedulers(
    options: ListOptions & { readonly removed?: boolean | undefined } = {},
  ): Promise<JobScheduler[]> {
    const limit = limitOf('getJobSchedulers', options, ['removed'])
    checkOneOf('removed', options.removed, [true, false])
    return await this.#open.backend.schedulers(limit, options.removed)
  }

  /**
   * Opening a queue in an earlier format migrates it, but may leave its dead letters and results
   * for later. This imports them, or rejects with the reason. It does nothing for any other queue.
   */
  async upgrade(): Promise<void> {
    this.#open.requireOpen()
    this.#open.store('upgrading a queue')
    const topic = { type: 'topic', name: this.topic } as const
    const [configs] = await readableConfigs(this.#open.context.core, [topic])
    if (wasShareGroup(configs)) await usedBy(requireMigrated(this.#open.context), this)
  }

  /**
   * Deletes the queue with all its jobs, and closes this object and its workers. Rejects with
   * NON_EMPTY_GROUP while other workers are connected.
   */
  async delete(): Promise<void> {
    await this.#open.closeWorkers(0)
    await deleteQueue(this.#open.context)
    await this.close({ timeoutMs: 0 })
  }

  /**
   * Closes the workers that this `Queue` object created; see `Worker.close`. Then waits until all
   * added jobs are stored, and closes the connections. Pending `waitUntilFinished` calls reject
   * with ERR_CLOSED.
   */
  async close<Form extends string = 'text'>(
    options: { readonly timeoutMs?: DurationIn<Form> | undefined } = {},
  ): Promise<void> {
    checkCall('close', options)
    const { timeoutMs = defaultCloseMs } = inMs<{ timeoutMs?: number | undefined }>(options)
    checkInteger('timeoutMs', timeoutMs, 0, maxTimerMs)
    await this.#open.close(timeoutMs)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @private */
  get [queueLink](): OpenQueue<ReadData, ReadResult> {
    return this.#open
  }

  #added(name: string, receipt: JobReceipt): AddedJob<ReadResult> {
    const { id, duplicate } = receipt
    const waitUntilFinished = async (options?: WaitOptions): Promise<ReadResult> =>
      await this.#open.backend.wait(receipt, waitOptionsOf(options))
    return { id, name, duplicate, waitUntilFinished }
  }
}

function checkBulkJob(job: BulkJob<unknown>): void {
  // A job object of the application may have a field `headers` that is undefined or inherited.
  const misplaced =
    typeof job === 'object' &&
    jobOptionNames.find(name => name !== 'headers' && name in (job ?? {}))
  if (misplaced) throw invalid(`addBulk: ${misplaced} must be set in the job's opts object`)
  checkNames('a job in addBulk', job, bulkJobNames)
  if (job.opts !== undefined) checkNames('a job', job.opts, jobOptionNames)
}

const bulkJobNames = ['name', 'data', 'opts']

function checkJob({ name, opts }: BulkJob<unknown>, { transaction }: AddOptions): void {
  checkLabel('the name of a job', name)
  if (transaction !== undefined && typeof transaction?.send !== 'function') {
    const rule = 'the tx object from producer.transaction(async tx => …)'
    throw invalid(`transaction must be ${rule}, got ${formatValue(transaction)}`)
  }
  if (opts !== undefined) checkJobOptions(opts)
}
