// The public types of job queues. Names follow BullMQ where the meaning is the same. Durations are
// in ms, and times in ms since the epoch.

import type { TransactionScope } from '../../producer/transaction/transaction.ts'
import type { Deserializer, Serde } from '../../serde/serde.ts'
import type { Duration, WithDurations } from './duration-types.ts'
import type { FurtherSteps, JobDependency, Steps } from './flow-types.ts'
import type { DataOf, Provided } from './inferred-types.ts'
import type { Queryable, SqlClient } from './outbox-types.ts'
import type { JobHold } from './replay-types.ts'
import type { Enqueue, KeyState } from './state-types.ts'

/** The names of the priorities -1, 0 and 1. */
export type JobPriority = 'high' | 'normal' | 'low'

export interface BackoffOptions {
  /** `fixed` waits `delay` before each retry; `exponential` doubles it each time. */
  readonly type: 'fixed' | 'exponential'
  readonly delay: number
  /** The maximum delay of an exponential back-off. Default: 1 hour. */
  readonly maxDelay?: number | undefined
  /** The fraction of each retry delay that is randomized, from 0 to 1. Default: 0.2. */
  readonly jitter?: number | undefined
}

/** At most `max` attempts start within `duration`, across all workers. */
export interface RateLimit {
  readonly max: number
  readonly duration: number
}

/** Limits that apply to each group of jobs on its own. False means no limit. */
export interface GroupLimits {
  /** How many of the group's jobs run at the same time, across all workers. */
  readonly concurrency?: number | false | undefined
  readonly limiter?: RateLimit | false | undefined
}

/** How long completed and cancelled jobs are kept. The oldest go first when a limit is reached. */
export interface HistoryOptions {
  /** Default: 24 hours. */
  readonly age?: number | undefined
  /** The number of jobs. Default: 100,000. */
  readonly count?: number | undefined
  /** Their size, with data, results and output. Default: 64 MiB. */
  readonly bytes?: number | undefined
}

/** Queue settings, stored in the cluster and shared by all of the queue's producers and workers. */
export interface QueueSettings {
  /** The maximum number of attempts before a job is dead-lettered, from 1 to 1000. Default: 5. */
  readonly attempts: number
  /** The delay before a retry, or false for no delay. Default: exponential, starting at 1 s. */
  readonly backoff: BackoffOptions | false
  /** A rate limit across all workers, or false for no limit. Default: false. */
  readonly limiter: RateLimit | false
  /**
   * If true, jobs with the same `key` run one at a time, in the order in which they were added.
   * Default: false.
   */
  readonly ordered: boolean
  /**
   * Gives lower priorities some turns, and creates the topics `Q.high` and `Q.low` for producers.
   * The job option `priority` does not need it. Cannot be turned off again, or combined with
   * `ordered`. Default: false.
   */
  readonly priorities: boolean
  /**
   * The number of partitions. It spreads jobs over brokers and does not limit the number of
   * workers. Can only be increased. Default: 1.
   */
  readonly partitions: number
  /** Applies when the queue is created. Default: the cluster's `default.replication.factor`. */
  readonly replicationFactor: number
  /** How long dead letters are kept. Default: until they are removed; on Apache Kafka, 14 days. */
  readonly deadLetterRetention?: number
  /** How many jobs run at the same time, across all workers. Default: no limit. */
  readonly concurrency?: number | false
  /** The limits of each group, unless `Queue.setGroup` gives it others. Default: none. */
  readonly groups?: GroupLimits
  readonly history?: HistoryOptions
  /**
   * For at least this many ms, Kafka consumers can read a job's record from the queue's topic. Jobs
   * are kept whatever its value. Default: 0, with which a record may be deleted within seconds.
   */
  readonly retention?: number
}

/** A setting that is specified replaces the stored value; an omitted setting is left unchanged. */
export type SettingOptions = { readonly [N in keyof QueueSettings]?: QueueSettings[N] | undefined }

/** The second form lets the compiler infer the argument of `serialize` from `deserialize`. */
type QueueSerde<In, Out> = Serde<In, Out> | (Serde<In> & Deserializer<Out>)

/** Options of `Kafka.queue`. */
export interface QueueOptions<
  Data = unknown,
  Result = unknown,
  ReadData = Data,
  ReadResult = Result,
  Output = unknown,
  State = unknown,
  ReadState = State,
> extends SettingOptions {
  /**
   * Whether to create the queue if it does not exist. If false, the queue must exist and no setting
   * may be given. Default: true.
   */
  readonly create?: boolean | undefined
  /**
   * The formats of job data and of results. Default: `json()`, and for results `JSON.stringify`.
   */
  readonly data?: QueueSerde<Data, ReadData> | undefined
  readonly result?: QueueSerde<Result, ReadResult> | undefined
  /** The format of the values of `job.write`. Default: `json()`. */
  readonly output?: QueueSerde<Output, Output> | undefined
  /**
   * The format of the values of `step.run` and of signals, and of the stored errors of steps, which
   * it gets as strings. Values that were stored without it stay readable. Default: JSON.
   */
  readonly steps?: Serde<never, unknown> | undefined
  /**
   * The format of the state that each key has, such as `json()`. It makes the queue `ordered`, and
   * fixes its number of partitions. Default: no state.
   */
  readonly state?: QueueSerde<State, ReadState> | undefined
  /** The table for jobs added with `db`: a name or schema.name. Default: `klamm_outbox`. */
  readonly outboxTable?: string | undefined
  /**
   * The version of your code, an integer from 1. Jobs that this object adds have it, and its
   * workers take only jobs up to it. It is not stored with the queue's settings. Default: none,
   * which is below all versions.
   */
  readonly version?: number | undefined
  /**
   * Makes jobs of the records in an ordinary topic with the queue's name, although a group consumes
   * it or it has configs of its own. This cannot be undone. Default: false.
   */
  readonly takeOver?: boolean | undefined
  /**
   * How long a job whose data the schema of `json(schema)` rejects waits for a worker that accepts
   * it. With false, it is a dead letter immediately. Default: 1 hour.
   */
  readonly schemaWait?: Duration | false | undefined
  /**
   * How long `add`, `addBulk`, `addFlow` and `signal` wait for the cluster, except with `db` or
   * `transaction`. They then reject with ERR_DELIVERY_TIMEOUT; see its `mayBeStored`. With false,
   * the client retries for 2 minutes or more. Default: 15 s.
   */
  readonly sendTimeout?: Duration | false | undefined
  /** Aborts the opening of the queue. */
  readonly signal?: AbortSignal | undefined
  /** @private False for tools: a queue in an earlier format is refused instead of migrated. */
  readonly migrates?: boolean | undefined
  /** @private Set by `defineQueue`: a hash of the definition's settings and schedulers. */
  readonly build?: string | undefined
  /** @private For `klamm queue alter`: whether the settings are overrides, where that can be. */
  readonly isOverride?: boolean | undefined
}

/** The options that stay with a job, and that `Queue.update` can change. */
export interface JobRunOptions {
  /**
   * An integer from -2,097,152 to 2,097,152, or a name. A lower number runs first, within the job's
   * group. Default: 0.
   */
  readonly priority?: JobPriority | number | undefined
  /** Replaces the queue's setting for this job. */
  readonly attempts?: number | undefined
  /** Replaces the queue's setting for this job. */
  readonly backoff?: BackoffOptions | false | undefined
  /** Replaces the worker's `timeout` for this job. */
  readonly timeout?: number | undefined
}

/** Options of one job. */
export interface JobOptions extends JobRunOptions {
  /** The job does not run before this many ms have passed. */
  readonly delay?: number | undefined
  /** The job does not run before this time. */
  readonly runAt?: Date | number | undefined
  /** The tenant. Groups take turns, and each has its own limits. Not in an `ordered` queue. */
  readonly group?: string | undefined
  /**
   * Jobs with the same key run in the order they were added. Requires the queue option `ordered`.
   */
  readonly key?: string | undefined
  /**
   * The job's id. Another job with the same id is dropped while this one is unfinished, and within
   * `dedupFor`. Default: a unique id.
   */
  readonly jobId?: string | undefined
  /**
   * The deduplication period. Another job with the same `jobId` is dropped within this period, and
   * after it until this job has finished. 0 turns deduplication off, and a new job then replaces a
   * delayed job that has the same id. With `finished`, the id is taken until the job is completed,
   * dead or cancelled. Default: 24 hours.
   */
  readonly dedupFor?: number | 'finished' | undefined
  /**
   * Merges the adds with one `jobId` into one run, with the latest data. While that job runs, they
   * merge into one more, which follows it. Not with `delay`, `runAt` or `dedupFor`.
   */
  readonly debounce?: DebounceOptions | undefined
  /**
   * Text beside the data, which handlers get as `job.headers`, and Kafka consumers as the record's
   * headers. At most 100, with 64 KiB in all. A name must not start with `klamm.`.
   */
  readonly headers?: Readonly<Record<string, string | undefined>> | undefined
}

/** When a debounced job is due. */
export interface DebounceOptions {
  /** How long after the latest add. */
  readonly wait: number
  /** At most this long after the first of the merged adds. Default: no limit. */
  readonly maxWait?: number | undefined
}

/** Options of the call that adds jobs, as opposed to the `JobOptions` of each job. */
export interface AddOptions {
  /** A transaction from a producer or a pipeline. The jobs are added only if it commits. */
  readonly transaction?: Pick<TransactionScope<never, never>, 'send'> | undefined
  /**
   * A PostgreSQL transaction. The jobs are inserted into the outbox table, as part of that
   * transaction, and `Kafka.outbox` relays them once that commits. `duplicate` is always false.
   */
  readonly db?: Queryable | SqlClient | undefined
  /** Whether `db` may be outside a transaction, as a pool is. Default: false. */
  readonly autocommit?: boolean | undefined
  /** Stops waiting for the broker's acknowledgement. The jobs may be stored anyway. */
  readonly signal?: AbortSignal | undefined
}

/** One job of `Queue.addBulk`. */
export interface BulkJob<Data = unknown> {
  readonly name: string
  readonly data: Data
  readonly opts?: JobOptions | undefined
}

/** Options of `waitUntilFinished`. */
export interface WaitOptions {
  /** Rejects with ERR_JOB_TIMEOUT after this long; the job is not affected. Default: 5 minutes. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** Called with each value that the job's handler passes to `job.updateProgress()`. */
  readonly onProgress?: ((progress: unknown) => void) | undefined
}

/** The result of `Queue.add`: the job's id, and a way to wait for its result. */
export interface AddedJob<Result = unknown> {
  readonly id: string
  readonly name: string
  /**
   * True if the job was dropped because a job with the same `jobId` had already been added. Always
   * false with `transaction` or `db`, and in a flow, whose duplicates are dropped later.
   */
  readonly duplicate: boolean
  /**
   * Resolves with the handler's result. Rejects with ERR_JOB_FAILED if the job becomes a dead
   * letter, or with ERR_JOB_CANCELLED. For a duplicate, waits for the job that was added first.
   */
  waitUntilFinished<Form extends string = 'text'>(
    options?: WithDurations<WaitOptions, Form>,
  ): Promise<Result>
}

interface JobFields {
  readonly id: string
  /** Empty for a record that another Kafka client produced without the header `klamm.name`. */
  readonly name: string
  readonly key: string | undefined
  readonly group?: string | undefined
  /** `high` for any priority below 0, and `low` for any above; `opts.priority` has the number. */
  readonly priority: JobPriority
  /** The job's own options. Missing if it has none. */
  readonly opts?: (JobRunOptions & { readonly priority?: number | undefined }) | undefined
  /** The `version` of the queue that has added the job. It is the same in every replay. */
  readonly version?: number | undefined
  /** The number of earlier attempts: 0 while the job runs for the first time. */
  readonly attemptsMade: number
}

/** The members of `Job` that a test double may omit. */
type FurtherJob<Output> = {
  readonly queueName: string
  /**
   * Whether the job has no attempts left after this one. A step that succeeds or a wait that starts
   * restores them, so it turns false, except with `attempts: 1`. An `UnrecoverableError` or a step
   * that stays failed can end the job although the handler saw false. It needs a job store.
   */
  readonly isLastAttempt: boolean
  /**
   * The option `headers`, or the headers of the record that a Kafka producer has sent, as UTF-8.
   * Of several with one name, it has the last. Klamm's own are left out.
   */
  readonly headers: Readonly<Record<string, string>>
  /**
   * Appends a value to the output that `Queue.output` reads. Resolves when the value is buffered,
   * and waits while the buffer is full. It is stored before the next step ends, or the job does.
   */
  write(value: Output): Promise<void>
}

/** A job as its handler receives it. */
export interface Job<Data = unknown, Output = unknown>
  extends JobFields,
    Provided<FurtherJob<Output>> {
  readonly data: Data
  /** When the job was added or, if it was delayed, became due. */
  readonly timestamp: number
  /** Reports any JSON value to the callers of `waitUntilFinished` and `getJobStatus`. */
  updateProgress(progress: unknown): Promise<void>
  /** Adds a line to the log that `getJob` returns: up to 1,000 lines of 4,096 characters. */
  log(text: string): Promise<void>
  /**
   * For a job of a flow, how the jobs that it depends on have ended, by their `ref`. Rejects if the
   * result of a completed one is missing, unless this job has `onDependencyFailure: 'run'`.
   */
  dependencies(): Promise<Record<string, JobDependency>>
}

/** The members of `JobContext` that a test double may omit. */
type FurtherContext<State, ReadState> = {
  /** The state of the job's key. It needs the queue option `state`. */
  readonly state: KeyState<State, ReadState>
  readonly enqueue: Enqueue
}

/** The second argument of a job handler. */
export interface JobContext<State = unknown, ReadState = State>
  extends Provided<FurtherContext<State, ReadState>> {
  /**
   * Aborts when the attempt times out, the job is cancelled, the worker loses its lock on the job,
   * or `close()` stops waiting for the handler.
   */
  readonly signal: AbortSignal
  /** Durable steps, which later attempts of the job do not repeat. */
  readonly step: Steps
}

/** Runs one attempt of a job: it returns the job's result, or throws to fail the attempt. */
export type JobHandler<
  Data = unknown,
  Result = unknown,
  Output = unknown,
  State = unknown,
  ReadState = State,
> = (job: Job<Data, Output>, context: JobContext<State, ReadState>) => Result | PromiseLike<Result>

/** A `JobHandler` as a worker calls it: with every member of its arguments. */
export type WorkerHandler<Data, Result, Output, State, ReadState> = (
  job: Job<Data, Output> & FurtherJob<Output>,
  context: JobContext<State, ReadState> &
    FurtherContext<State, ReadState> & {
      readonly step: FurtherSteps
      readonly enqueue: <J extends { readonly queueName: string }>(
        job: J,
        data: DataOf<J>,
        options?: WithDurations<JobOptions>,
      ) => void
    },
) => Result | PromiseLike<Result>

/** Options of `Queue.worker`. */
export interface WorkerOptions {
  /** How many jobs this worker runs at the same time. Default: 1. */
  readonly concurrency?: number | undefined
  /**
   * After this long, the handler's signal aborts. The attempt fails with ERR_JOB_TIMEOUT when the
   * handler has stopped, or 30 s later. Default: no limit.
   */
  readonly timeout?: number | undefined
  /** Shown, with a random suffix, beside the worker's running jobs. Default: the `clientId`. */
  readonly name?: string | undefined
  /**
   * Whether `close` returns a job to the queue before its next `step.run`, instead of waiting for
   * its end. The handler's `finally` blocks then do not run. Default: true only with `defineQueue`.
   */
  readonly stopBetweenSteps?: boolean | undefined
  /** @internal It has no effect. */
  readonly continueAfterUndo?: boolean | undefined
  /** @internal It has no effect. */
  readonly holdFailedReplays?: boolean | undefined
  /**
   * How long a completed job may wait to be stored together with other changes, up to 5 s. More
   * saves CPU time and flushes, but a job that completed this long before a crash may run again.
   * Default: 25 ms; with a `completed` listener, only while the jobs of the queue overlap.
   */
  readonly completionDelay?: number | undefined
}

/** A job of a batch. The first call of `complete` or `fail` decides its outcome. */
export interface BatchJob<Data = unknown, Result = unknown> extends Job<Data> {
  /** Completes the job with a result when the handler ends, even if the handler throws. */
  complete(result: Result): void
  /** Fails the job's attempt when the handler ends. */
  fail(error: unknown): void
}

/** Runs a batch. Returning completes the jobs that have no outcome yet, and throwing fails them. */
export type BatchHandler<Data = unknown, Result = unknown> = (
  jobs: readonly BatchJob<Data, Result>[],
  context: Pick<JobContext, 'signal'>,
) => unknown

/** Options of `Queue.batchWorker`. `concurrency` and `timeout` apply to whole batches. */
export interface BatchWorkerOptions extends WorkerOptions {
  /** The maximum number of jobs in a batch, up to 10,000. */
  readonly size: number
  /** How long the first job of a batch waits for the batch to fill. Default: 0. */
  readonly maxWait?: number | undefined
}

/** A job as returned by the methods that list jobs, such as `getWaiting()`. */
export interface StoredJob<Data = unknown> extends JobFields {
  readonly data: Data | undefined
  /** As `Job.headers`. Missing if it has none. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Why `data` is missing, if it cannot be decoded. */
  readonly dataError: string | undefined
}

/** A job that is due, as `Queue.getWaiting` reports it. */
export interface WaitingJob<Data = unknown> extends StoredJob<Data> {
  /** When the job was added or, if it was delayed, became due. */
  readonly timestamp: number
}

/** A job that is not due yet, as `Queue.getDelayed` reports it. */
export interface DelayedJob<Data = unknown> extends StoredJob<Data> {
  readonly runAt: number
  /** If the job waits for a retry: the first 500 characters of its last attempt's error. */
  readonly error?: string | undefined
}

/** A job that has failed for good, as `DeadLetters.list` reports it. */
export interface DeadLetter<Data = unknown> extends StoredJob<Data> {
  /** The error of the last attempt. */
  readonly error: string
  /**
   * The stack trace of that error, with its causes and inner errors, in at most 8 KiB. Missing if
   * the worker did not report one, for example because it died.
   */
  readonly stack?: string
  readonly failedAt: number
}

export interface ListOptions {
  /** The maximum number of entries to return, from 1 to 10,000. Default: 100. */
  readonly limit?: number | undefined
}

/** The number of jobs in each state, as `Queue.getJobCounts` reports it. */
export interface JobCounts {
  readonly waiting: number
  readonly active: number
  /**
   * The number of delayed jobs, including jobs that wait for a retry. Recurring schedules created
   * with `upsertJobScheduler` are not counted.
   */
  readonly delayed: number
  readonly dead: number
  /** The timestamp of the oldest waiting job. */
  readonly oldestWaitingAt: number | undefined
}

/** The state of one job, as `Queue.getJobStatus` reports it. */
export interface JobStatus<Result = unknown> {
  /** `pending`: the job is waiting or running, or no job event was recorded for this id. */
  readonly state: 'delayed' | 'pending' | 'completed' | 'dead' | 'cancelled'
  readonly progress?: unknown
  readonly result?: Result
  /** For a dead-lettered job, why it failed. */
  readonly error?: string
  readonly attemptsMade?: number
  /** For a delayed job, when it is due. */
  readonly runAt?: number
  /** For a pending job, why workers cannot replay it. */
  readonly held?: JobHold
}

/** When a recurring schedule adds its jobs. */
export interface RepeatOptions {
  /** A cron pattern with five fields, or six with the seconds first. */
  readonly pattern?: string | undefined
  /** Instead of `pattern`: an interval. The times are its multiples since the epoch. */
  readonly every?: number | undefined
  /**
   * With `skip`, no job is added while the scheduler's last job is unfinished. Default: `allow`.
   */
  readonly overlap?: 'allow' | 'skip' | undefined
  /** An IANA time zone. Default: UTC. */
  readonly tz?: string | undefined
  /**
   * What to do about runs that could not start, as while the cluster or workers are down: `skip`
   * keeps no job for them, `once` a single job, and `all` one job for each, up to 1,000 in a row.
   * Default: `once`.
   */
  readonly missed?: 'skip' | 'once' | 'all' | undefined
}

/** The job that a scheduler adds on each run. */
export interface JobTemplate<Data = unknown> {
  /** Default: the scheduler's id. */
  readonly name?: string | undefined
  readonly data?: Data | undefined
  readonly opts?: (JobRunOptions & Pick<JobOptions, 'key' | 'group' | 'headers'>) | undefined
}

/** A recurring schedule, as `Queue.getJobSchedulers` reports it. */
export interface JobScheduler {
  readonly id: string
  readonly name: string
  /** Empty for a scheduler with `every`. */
  readonly pattern: string
  readonly every?: number | undefined
  readonly overlap?: 'skip' | undefined
  readonly tz: string | undefined
  readonly missed: 'skip' | 'once' | 'all'
  /** The time of the next run. */
  readonly next: number
  /** Set if it comes from the option `schedulers` of a definition. */
  readonly declared?: true | undefined
  /** Set if it was declared, but the newest definition has no `schedulers`. */
  readonly undeclared?: true | undefined
  /** Set while its runs are skipped. */
  readonly paused?: true | undefined
  /** Set if it is declared, but an operator has removed it. */
  readonly removed?: true | undefined
}
