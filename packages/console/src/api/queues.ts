// Job queues. Times are in ms since the epoch, and durations in ms. The query parameter `queue`
// replaces `:name`, for names that cannot be part of a path. jobs.ts has the routes of job stores.

import type { Throughput } from '@klamm/inspect/state/core/statistics'
import type { OverdueJobs, StuckQueue } from '@klamm/inspect/state/core/stuck-text'
import type { LastFailure, SubscriptionState } from '@klamm/inspect/state/types'
import type { QueueHold } from '@klamm/protocol/job-holds'

export interface JobCounts {
  readonly waiting: number
  /** Always 0 on Apache Kafka, where running jobs count as waiting. */
  readonly active: number
  /** Includes jobs that wait for a retry. */
  readonly delayed: number
  /** This and `blocked` only in a job store. */
  readonly suspended?: number | undefined
  readonly blocked?: number | undefined
  readonly dead: number
  readonly oldestWaitingAt: number | null
}

/**
 * GET /api/v1/queues?activity=&search=&sort=&page=&pageSize= -> Page<QueueSummary>
 *
 * Sorts by `name` (the default), `waiting`, `active`, `delayed`, `suspended`, `blocked`, `dead`,
 * the throughput of `completed` jobs or `failed` attempts, or `attention` for failing queues first.
 * Any order but by name reads queues for a few seconds, and the next request reads on.
 */
export interface QueueSummary {
  readonly name: string
  readonly counts: JobCounts | null
  readonly workers: number | null
  readonly isPaused?: boolean | undefined
  readonly isBullmq?: boolean | undefined
  readonly stuck?: StuckQueue | undefined
  readonly overdue?: OverdueJobs | undefined
  /** The health warnings that `stuck` does not cover. */
  readonly warnings?: readonly string[] | undefined
  /** This and `throughput` only with `activity=true`. See `QueueFinding.kind`. */
  readonly failures?: 'dying' | 'failing' | undefined
  /** Null if it is unknown, as without a job store. */
  readonly throughput?: Throughput | null | undefined
  /** Why a field is null, such as a missing ACL. */
  readonly error: string | null
}

/**
 * GET /api/v1/queues/:name -> QueueDetail. Unless the queue is a job store, its workers are the
 * members of the share group that has the same name.
 */
export interface QueueDetail extends QueueSummary {
  readonly settings: QueueSettings | null
  /** Present if a topic feeds the queue. */
  readonly subscription?: SubscriptionState | undefined
  readonly lastFailure?: LastFailure | undefined
  /** Present for a job store, and null if its state could not be read. */
  readonly store?: StoreState | null | undefined
}

export interface StoreState {
  readonly counts: Readonly<Record<StoredJobState, number>>
  readonly heldBy?: QueueHold | undefined
  /** The waiting jobs above the versions of all workers, and their highest version. */
  readonly tooNew?: { readonly jobs: number; readonly version: number } | undefined
  /** The waiting jobs that no worker has a handler for, also if `stuck` has another reason. */
  readonly unhandled?: StuckQueue | undefined
  /** The same for those that workers cannot replay. */
  readonly held?: StuckQueue | undefined
  readonly bytes: number
  /** The parts of `bytes` that no limit of the history frees. Missing if 0. */
  readonly deadBytes?: number | undefined
  readonly keptResultBytes?: number | undefined
  /** The number of keys with state. Missing if the queue keeps none. */
  readonly states?: number | undefined
  /** Set if BullMQ runs the queue: the limits in effect. Most other settings do not apply then. */
  readonly bullmq?: Limits | undefined
  readonly workers: readonly {
    readonly name: string
    readonly active: number
    readonly version?: number | undefined
  }[]
}

export type StoredJobState =
  JobState | 'active' | 'blocked' | 'suspended' | 'completed' | 'cancelled'

export interface RateLimit {
  readonly max: number
  readonly duration: number
}

/** False means no limit. */
export interface Limits {
  readonly concurrency?: number | false | undefined
  readonly limiter?: RateLimit | false | undefined
}

export interface QueueSettings {
  readonly attempts: number
  readonly backoff:
    | false
    | {
        readonly type: 'fixed' | 'exponential'
        readonly delay: number
        readonly maxDelay?: number | undefined
        readonly jitter?: number | undefined
      }
  readonly limiter: false | RateLimit
  readonly ordered: boolean
  readonly priorities: boolean
  readonly partitions: number
  readonly replicationFactor: number
  readonly deadLetterRetention?: number
  readonly retention?: number | undefined
  readonly concurrency?: number | false | undefined
  readonly groups?: Limits | undefined
  readonly history?: { readonly [Limit in 'age' | 'count' | 'bytes']?: number | undefined }
}

/**
 * The states by which the jobs of any queue are listed. A job is also listed as `waiting` while it
 * runs and, unless the queue is a job store, during a retry backoff of up to a minute.
 */
export type JobState = 'waiting' | 'delayed' | 'dead'

/** GET /api/v1/queues/:name/jobs?state=&limit= -> JobList. `limit` is 50 by default, up to 500. */
export interface JobList {
  /** Waiting and delayed jobs in the order in which they run; dead letters oldest first. */
  readonly items: readonly Job[]
  readonly hasMore: boolean
}

export interface Job {
  readonly id: string
  readonly name: string
  readonly key: string | null
  readonly priority: 'high' | 'normal' | 'low'
  readonly attemptsMade: number
  /**
   * The meaning of this time depends on the job's state:
   * - `waiting`: when the job became due.
   * - `delayed`: when the job will be due.
   * - `dead`: when the job failed.
   */
  readonly time: number
  /** Null if a dead letter's payload was not kept; `dataError` then has the reason. */
  readonly data: JobData | null
  readonly dataError: string | null
  /** The error of the last attempt of a dead letter, or of a delayed job that is a retry. */
  readonly error: string | null
  /** For a dead letter: the error's stack trace, with its causes and inner errors. */
  readonly stack: string | null
}

export interface JobData {
  /** The payload's first 16 KiB: as text (usually JSON), or in base64 if it is not UTF-8. */
  readonly text: string
  readonly encoding: 'utf8' | 'base64'
  /** The size of the whole payload. */
  readonly bytes: number
  readonly isTruncated: boolean
}

/** GET /api/v1/queues/:name/schedulers?limit=&removed= -> SchedulerList */
export interface SchedulerList {
  readonly items: readonly Scheduler[]
  readonly hasMore: boolean
}

export interface Scheduler {
  readonly id: string
  readonly name: string
  /** A cron pattern; empty if there is an interval. */
  readonly pattern: string
  readonly every?: number | undefined
  readonly tz: string | null
  readonly next: number
  /** This and the next three as in the client's `JobScheduler`. */
  readonly declared?: boolean | undefined
  readonly undeclared?: boolean | undefined
  readonly paused?: boolean | undefined
  readonly removed?: boolean | undefined
}

/** POST /api/v1/queues/:name/scheduler -> SchedulerResponse. `resume` also undoes a removal. */
export interface SchedulerRequest {
  readonly id: string
  readonly action: 'pause' | 'resume' | 'remove' | 'run'
}

export interface SchedulerResponse {
  /** For `run`. */
  readonly jobId?: string | undefined
}

/** GET /api/v1/queues/:name/settings -> SettingList */
export interface SettingList {
  readonly items: readonly Setting[]
}

export type SettingValue = number | boolean | RateLimit | QueueSettings['backoff']

/** As the client's `SettingInfo`. */
export interface Setting {
  readonly name: string
  readonly value: SettingValue
  readonly source: 'default' | 'code' | 'override' | 'stored'
  readonly declared?: SettingValue | undefined
  readonly declaredBy?: string | undefined
  readonly undeclared: boolean
  readonly problem?: string | undefined
}

/**
 * POST /api/v1/queues/:name/setting. `set` works like `klamm queue alter`, with the value of the
 * client's option. `clear` ends an override; `remove` restores the default.
 */
export type SettingRequest = { readonly name: string } & (
  | { readonly action: 'clear' | 'remove' }
  | { readonly action: 'set'; readonly value: unknown }
)

// POST /api/v1/queues/:name/redrive, with at most 500 `ids` or `all: true` -> { redriven }

/** POST /api/v1/queues/:name/cancel -> CancelResponse. At most 500 ids. */
export interface CancelRequest {
  readonly ids: readonly string[]
}

export interface CancelResponse {
  /**
   * The result for each job:
   * - `removed`: the job was a delayed job, and will never run.
   * - `requested`: a worker will skip or abort the job. Until then, the job is listed as waiting.
   */
  readonly results: readonly { readonly id: string; readonly result: 'removed' | 'requested' }[]
}

export type { LastFailure, StuckQueue }
