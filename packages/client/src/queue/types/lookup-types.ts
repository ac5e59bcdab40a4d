// The public types for looking up and changing jobs and groups. Durations are in ms, and times in
// ms since the epoch.

import type { QueueHold, Stuck } from '@klamm/protocol/job-holds'
import type { JobDependency, JobReference } from './flow-types.ts'
import type { JobHold } from './replay-types.ts'
import type {
  JobOptions,
  JobRunOptions,
  ListOptions,
  QueueSettings,
  RateLimit,
  StoredJob,
} from './types.ts'

/**
 * A `delayed` job waits for its time or for a retry, a `blocked` one for its dependencies or,
 * if it is debounced, for the job before it, and a `suspended` one for a step.
 * The last three states are final, unless the job is retried.
 */
export type JobState =
  'waiting' | 'active' | 'delayed' | 'blocked' | 'suspended' | 'completed' | 'dead' | 'cancelled'

/** A job as `Queue.getJobs` lists it. */
export interface JobInfo<Data = unknown, Result = unknown> extends StoredJob<Data> {
  readonly state: JobState
  readonly addedAt: number
  /** When the job was added or, if it was delayed, became due. */
  readonly timestamp: number
  /** When a delayed job is due. */
  readonly runAt?: number | undefined
  /** The start of the current or last attempt. */
  readonly startedAt?: number | undefined
  readonly finishedAt?: number | undefined
  /**
   * `version`: a waiting job has a version above that of all connected workers.
   * `quorum`: a delayed job that may have killed an instance waits for one that may be lost.
   */
  readonly heldBy?: 'version' | 'quorum' | undefined
  /** True if it is waiting, and no connected worker has a handler for its name. */
  readonly unhandled?: boolean | undefined
  /** Set if it is waiting for a worker that can replay it. */
  readonly held?: JobHold | undefined
  /** @private For the console: it is delayed by a `DelayedError`. */
  readonly isPutOff?: true | undefined
  /** @private For the console: the id of the dead job for which it calls `onFailure`. */
  readonly failureOf?: string | undefined
  /** The lowest version of a worker that may take it, if steps or state have raised that. */
  readonly minWorkerVersion?: number | undefined
  /** Set once the job has been cancelled or has failed for good with steps that have an `undo`. */
  readonly undo?: UndoInfo | undefined
  /** The name of the worker that runs an active job. */
  readonly worker?: string | undefined
  /** The first 4 steps that a suspended job waits for. A `run` waits for its next attempt. */
  readonly waitsFor?: readonly StepInfo[] | undefined
  /** Of the last failed attempt, or why the job is dead. */
  readonly error?: string | undefined
  readonly stack?: string | undefined
  readonly progress?: unknown
  readonly result?: Result | undefined
  /** Why the result of a completed job is missing. */
  readonly resultError?: string | undefined
  readonly flow?: { readonly id: string; readonly ref: string } | undefined
  /** The job that added this one with `step.invoke`. */
  readonly parent?: JobReference | undefined
}

/** How far the steps of a job have been undone. */
export interface UndoInfo {
  /** While it is `running`, the job is unfinished. If it has `failed`, the job is dead. */
  readonly state: 'running' | 'done' | 'failed'
  readonly cause: 'cancelled' | 'failed'
  /** Only from `getJob`. In the order in which they are undone. */
  readonly steps?:
    | readonly {
        readonly name: string
        readonly state: 'pending' | 'done' | 'failed' | 'skipped'
      }[]
    | undefined
}

/** An attempt that failed. */
export interface FailedAttempt {
  readonly startedAt: number
  readonly endedAt: number
  readonly worker: string
  readonly error: string
  readonly stack?: string | undefined
}

/** A durable step of a job. */
export interface StepInfo {
  readonly name: string
  readonly kind: 'run' | 'sleep' | 'event' | 'invoke'
  readonly startedAt: number
  /** Missing while the job waits for the step. */
  readonly endedAt?: number | undefined
  /** The end of a sleep, or the timeout of a wait. */
  readonly until?: number | undefined
  readonly value?: unknown
  /** Why the step or its last attempt has failed, or why the invoked job has no result. */
  readonly error?: string | undefined
  /** While it is retried: the stack trace and the causes of `error`, cut to 2,048 characters. */
  readonly stack?: string | undefined
  /** The last 10 failures of its function, oldest first, each cut to 500 characters. */
  readonly errors?: readonly { readonly at: number; readonly error: string }[] | undefined
  /** When its next attempt is due. */
  readonly retryAt?: number | undefined
  /** The option `event` of a `waitForEvent`, or the event that has ended a `waitForAnyEvent`. */
  readonly event?: string | undefined
  /** The events of a `waitForAnyEvent`. */
  readonly events?: readonly string[] | undefined
  readonly child?: JobReference | undefined
}

/** A job as `Queue.getJob` returns it. */
export interface JobDetails<Data = unknown, Result = unknown> extends JobInfo<Data, Result> {
  /** The last 20 attempts that failed, oldest first. */
  readonly attempts: readonly FailedAttempt[]
  readonly log: readonly { readonly at: number; readonly text: string }[]
  /** In the order of their start. A step that the handler has tried again is listed each time. */
  readonly steps: readonly StepInfo[]
  /** The jobs of its flow that this job waits for, without their results. */
  readonly dependencies: readonly JobDependency[]
  /** The jobs of its flow that wait for this job. */
  readonly dependents: readonly (JobReference & { readonly ref: string })[]
  /** @private In a BullMQ queue: the job's options there, as JSON. */
  readonly bullmqOptions?: string | undefined
}

/** Options of a listing that has pages. */
export interface PageOptions extends ListOptions {
  /** The cursor of the previous page, from a call with the same other options. */
  readonly cursor?: string | undefined
}

/** Options of `Queue.getJobs`. A job is listed if it passes all filters. */
export interface JobFilter extends PageOptions {
  readonly state?: JobState | undefined
  readonly name?: string | undefined
  readonly group?: string | undefined
  /**
   * Text to find in the id, the name, the data, the error with its causes, or an awaited step; or a
   * whole group or key.
   */
  readonly search?: string | undefined
  /**
   * With a `state`, delayed jobs are sorted by their due time, finished jobs by their end, and
   * waiting jobs by when they became so. Otherwise the time of adding counts. Default: `newest`.
   */
  readonly order?: 'newest' | 'oldest' | undefined
}

/**
 * One page of `Queue.getJobs`. With a filter, a page that is not the last can be short or empty.
 */
export interface JobPage<Data = unknown, Result = unknown> {
  readonly jobs: readonly JobInfo<Data, Result>[]
  /** Undefined on the last page. */
  readonly cursor: string | undefined
}

/** The changes of `Queue.update`. `delay` and `runAt` need a waiting or delayed job. */
export interface JobChanges<Data = unknown>
  extends JobRunOptions,
    Pick<JobOptions, 'delay' | 'runAt'> {
  readonly data?: Data | undefined
}

/** Options of `Queue.retry`. */
export interface JobRetryOptions {
  /**
   * The name of a step. It runs again, and so do the steps that began after it had ended. The
   * others keep their results.
   */
  readonly from?: string | undefined
  /**
   * Skips the undo that has failed. Or retries a job although its handler has run a step after the
   * failure, or its parent has invoked another job in its place.
   */
  readonly force?: boolean | undefined
}

/** Options of `Queue.cancel`. */
export interface JobCancelOptions {
  /** Also cancels the jobs that it has added with `step.invoke`, and theirs. Default: false. */
  readonly children?: boolean | undefined
}

/** Options of `Queue.drain`. */
export interface DrainOptions {
  /** Default: `waiting` and `delayed`. */
  readonly states?: readonly Exclude<JobState, 'active'>[] | undefined
  /** Removes only the jobs of this group. */
  readonly group?: string | undefined
}

/**
 * The changes of `Queue.setGroup`. An omitted option stays as it is, false means no limit, and null
 * returns to the queue's setting `groups`.
 */
export interface GroupOptions {
  readonly concurrency?: number | false | null | undefined
  readonly limiter?: RateLimit | false | null | undefined
  readonly paused?: boolean | undefined
}

/** A group that has waiting or running jobs, or options of its own. */
export interface GroupInfo {
  /** Empty for the jobs without a group. */
  readonly id: string
  readonly waiting: number
  readonly active: number
  /** Missing if the queue's setting applies. */
  readonly concurrency?: number | false | undefined
  /** Missing if the queue's setting applies. */
  readonly limiter?: RateLimit | false | undefined
  readonly paused: boolean
  /** Why its waiting jobs do not start. `order`: an earlier job with this key has not finished. */
  readonly heldBy?: 'pause' | 'concurrency' | 'rate' | 'order' | 'version' | undefined
}

/** One page of `Queue.getGroups`. */
export interface GroupPage {
  readonly groups: readonly GroupInfo[]
  /** Undefined on the last page. */
  readonly cursor: string | undefined
}

/** The state of a whole queue, as `Queue.getSummary` reports it. */
export interface QueueSummary {
  /** For each state, the number of jobs that `getJobs` lists. */
  readonly counts: Readonly<Record<JobState, number>>
  /** The delayed jobs that wait for a retry, and the suspended ones that wait for a step's. */
  readonly retrying: number
  readonly oldestWaitingAt: number | undefined
  /** When the next delayed job is due. */
  readonly nextDueAt: number | undefined
  readonly paused: boolean
  /**
   * Why waiting jobs do not start: a `pause`, the queue's `concurrency` or `rate`, or their
   * `version`. `groups`: each of their groups is paused or at its limit.
   * `state`: no worker has that option. `outbox`: too many enqueued jobs have not been delivered.
   */
  readonly heldBy: QueueHold | undefined
  /** @private Why jobs wait until somebody acts. */
  readonly stuck?: Stuck | undefined
  /** @private The active jobs that seem to hang. Missing if there are none. */
  readonly overdue?: number | undefined
  /**
   * The waiting jobs whose `version` is above that of all connected workers, and the highest of
   * their versions. Missing if there is no such job, or no worker.
   */
  readonly tooNew?: { readonly jobs: number; readonly version: number } | undefined
  /**
   * The waiting jobs for whose names no connected worker of a definition has a handler, and up to
   * 10 of those names. Missing if there is no such job, or no worker.
   */
  readonly unhandled?:
    | {
        readonly jobs: number
        readonly names: readonly { readonly name: string; readonly jobs: number }[]
      }
    | undefined
  /** With `schemaWait`: the jobs that a schema has rejected. Missing if there is none. */
  readonly invalid?: { readonly waiting: number; readonly dead: number } | undefined
  /** The jobs that wait for a worker that can replay them, and up to 10 causes, by job name. */
  readonly held?:
    | {
        readonly jobs: number
        readonly steps: readonly (JobHold & { readonly name: string; readonly jobs: number })[]
      }
    | undefined
  /**
   * Up to five jobs that may have killed an instance, while no other instance may run them.
   * `promote` releases one. From `until`, in ms since the epoch, it runs on any instance.
   */
  readonly heldAfterCrash?:
    | readonly { readonly id: string; readonly name: string; readonly until: number }[]
    | undefined
  /** Since the queue was created or migrated. `failed` counts attempts, also those of steps. */
  readonly totals: Readonly<Record<'added' | 'completed' | 'failed' | 'dead', number>>
  readonly lastError: { readonly at: number; readonly error: string } | undefined
  /** The number of keys with state. Missing if the queue keeps no state. */
  readonly states?: number | undefined
  /** The size of the stored jobs, on one replica. */
  readonly bytes: number
  /** About how much of that the dead letters have. Missing without any. */
  readonly deadBytes?: number | undefined
  /** How much of it are results that have left the history, and stay for jobs of their flows. */
  readonly keptResultBytes?: number | undefined
  /** The connected workers, each with the number of its running jobs. */
  readonly workers: readonly {
    readonly name: string
    readonly active: number
    readonly version?: number | undefined
  }[]
  /** @private Set if BullMQ runs the queue. It has the limits that are in effect. */
  readonly bullmq?: Pick<QueueSettings, 'concurrency' | 'limiter'> | undefined
}

/** The jobs that `Queue.erase` erases. A list may have up to 1,000 items. */
export type EraseTarget =
  | { readonly group: string | readonly string[]; readonly key?: never; readonly id?: never }
  | { readonly key: string | readonly string[]; readonly group?: never; readonly id?: never }
  | { readonly id: string | readonly string[]; readonly group?: never; readonly key?: never }

/** Options of `Queue.erase`. */
export interface EraseOptions {
  /**
   * Rejects with ERR_ERASURE_INCOMPLETE after this long. Default: after an hour without progress.
   */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /**
   * An erasure deletes all records that consumers of the queue's topic can read, also of other
   * jobs. If the topic has a retention, `erase` rejects unless this is true.
   */
  readonly ignoreRetention?: boolean | undefined
  /**
   * Also erases the jobs that the erased ones have invoked or enqueued, in any queue, and theirs in
   * turn.
   */
  readonly children?: boolean | undefined
  /** Called with a description of each thing that the erasure waits for, when that changes. */
  readonly onProgress?: ((pending: readonly string[]) => void) | undefined
}

/** The result of `Queue.erase`. */
export interface EraseResult {
  /** How many jobs this call has deleted. Copies of jobs that were deleted earlier do not count. */
  readonly jobs: number
  /** The ids of the brokers, each of which has confirmed that its files no longer have the data. */
  readonly brokers: readonly number[]
  /** Where copies of the data may remain. Missing if the erasure has found no such place. */
  readonly remaining?: readonly {
    /**
     * - `children`: jobs that erased ones have invoked or enqueued
     * - `results`: jobs that have waited for erased ones, and keep their results or errors
     * - `log`: a queue that has exchanged jobs with this one, whose log could not be purged
     * - `topic`: the topic that feeds this subscription
     * - `backup`: the restore points from before the erasure
     * - `unchecked`: a place that the erasure could not examine
     */
    readonly kind: 'children' | 'results' | 'log' | 'topic' | 'backup' | 'unchecked'
    /** What remains, and how to erase it. */
    readonly message: string
    readonly queue?: string
    /** The jobs in `queue`, for `children` and `results`. */
    readonly ids?: readonly string[]
    readonly topic?: string
  }[]
}
