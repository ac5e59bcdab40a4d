// The jobs and groups (tenants) of queues that are job stores. Times are in ms since the epoch, and
// durations in ms. Other queues respond with ERR_UNSUPPORTED_VERSION, except that their dead jobs
// can be searched, oldest first. A parameter that a route does not know is refused.

import type { FlowJob } from '@klamm/inspect/state/types'
import type { EventPosition } from '@klamm/protocol/subscriptions'
import type { JobData, Limits, QueueSettings, StoredJobState } from './queues.ts'

/**
 * GET /api/v1/queues/:name/search?state=&order=&cursor=&limit= and a JobFilter -> JobPage
 *
 * `order` is `newest` (default) or `oldest`. `limit` is 50 by default, up to 500. A search that
 * takes long ends with a short or empty page that has a cursor.
 */
export interface JobPage {
  readonly items: readonly ListedJob[]
  readonly cursor: string | null
}

export interface ListedJob {
  readonly id: string
  /** In a listing. Unlike the id, it names one job. */
  readonly ref?: string | undefined
  readonly name: string
  readonly state: StoredJobState
  /** The tenant or, in an ordered queue, the key. */
  readonly group: string | null
  readonly priority: number
  readonly attemptsMade: number
  readonly addedAt: number
  /** When it became due, is due, started, began to wait or finished, depending on its state. */
  readonly time: number
  readonly worker: string | null
  readonly data: JobData | null
  readonly dataError: string | null
  readonly error: string | null
  readonly stack: string | null
  /** The most attempts of any of its steps. */
  readonly stepAttempts: number
  /** It is delayed by a `DelayedError`. */
  readonly isPutOff?: boolean | undefined
  /** The first steps that a suspended job waits for. */
  readonly waitsFor?: readonly Omit<Step, 'value'>[] | undefined
}

export interface JobLink {
  readonly queue: string
  readonly id: string
}

/** GET /api/v1/queues/:name/job?id= -> JobDetail */
export type { EventPosition }

/** A job that an event or another job has led to. It has either a state or a note on why not. */
export interface LinkedJob extends JobLink {
  readonly name?: string
  readonly state?: StoredJobState
  readonly note?: string | undefined
}

export interface JobDetail extends ListedJob {
  /** The jobs that it has invoked and enqueued, and why some may be missing. */
  readonly added: { readonly items: readonly LinkedJob[]; readonly problem?: string | undefined }
  /** In a subscription: the record that became this job. */
  readonly event?: EventPosition | undefined
  readonly startedAt: number | null
  readonly version?: number | undefined
  /**
   * `version`: a waiting job has a version above that of all connected workers.
   * `quorum`: a delayed job that may have killed an instance waits for one that may be lost.
   */
  readonly heldBy?: 'version' | 'quorum' | undefined
  /** For a job that calls `onFailure`: the id of the job that has died. */
  readonly failureOf?: string | undefined
  /** No connected worker has a handler for its name. */
  readonly unhandled?: boolean | undefined
  /** Why workers cannot replay it. */
  readonly held?: { readonly cause: string; readonly remedy: string } | undefined
  readonly minWorkerVersion?: number | undefined
  /** As `getJob` has it. */
  readonly undo?:
    | {
        readonly state: 'running' | 'done' | 'failed'
        readonly cause: 'cancelled' | 'failed'
        readonly steps?: readonly { readonly name: string; readonly state: string }[] | undefined
      }
    | undefined
  /** The job's own options, which replace those of the queue and the worker. */
  readonly options: {
    readonly attempts?: number | undefined
    readonly backoff?: QueueSettings['backoff'] | undefined
    readonly timeout?: number | undefined
  }
  readonly headers: JobData | null
  readonly progress: JobData | null
  readonly result: JobData | null
  readonly attempts: readonly Attempt[]
  readonly log: readonly { readonly at: number; readonly text: string }[]
  readonly steps: readonly Step[]
  readonly output: JobOutput
  readonly flow: { readonly id: string; readonly ref: string } | null
  readonly parent: JobLink | null
  /** Set in a BullMQ queue, where `parent` waits for this job. */
  readonly bullmq?: { readonly options: JobData; readonly isInFlow: boolean } | undefined
}

/** The start of what the job has written. */
export interface JobOutput {
  /** The values of each attempt and step. Strings are joined, and any other value is a line. */
  readonly parts: readonly {
    readonly attempt: number
    readonly step: string | null
    readonly text: string
  }[]
  readonly isTruncated: boolean
}

/** An attempt that failed. */
export interface Attempt {
  readonly startedAt: number
  readonly endedAt: number
  readonly worker: string
  readonly error: string
  readonly stack?: string | undefined
}

export interface Step {
  readonly name: string
  readonly kind: 'run' | 'sleep' | 'event' | 'invoke'
  readonly startedAt: number
  readonly endedAt?: number | undefined
  readonly until?: number | undefined
  readonly value: JobData | null
  readonly error?: string | undefined
  readonly stack?: string | undefined
  readonly errors?: readonly { readonly at: number; readonly error: string }[] | undefined
  readonly attempts?: number | undefined
  readonly retryAt?: number | undefined
  /** It waits because of a `DelayedError`, and has no `error`. */
  readonly isPutOff?: boolean | undefined
  /** The option `event` of a `waitForEvent`, or the event that has ended a `waitForAnyEvent`. */
  readonly event?: string | undefined
  /** The events of a `waitForAnyEvent`. */
  readonly events?: readonly string[] | undefined
  readonly child?: JobLink | undefined
}

/** GET /api/v1/queues/:name/flow?id= -> Flow. The jobs that are connected to the job `id`. */
export interface Flow {
  /** Sorted by depth. */
  readonly jobs: readonly FlowJob[]
}

/**
 * POST /api/v1/queues/:name/job. Responds with CONFLICT if the job's state does not allow the
 * action, and with NOT_FOUND if there is no such job.
 */
export type JobRequest = { readonly id: string } & (
  | { readonly action: 'promote' | 'remove' }
  /** `children` are the jobs that it has invoked, and theirs. */
  | { readonly action: 'cancel'; readonly children?: boolean }
  | { readonly action: 'retry'; readonly from?: string | undefined; readonly force?: boolean }
  /** `value` is JSON text. */
  | { readonly action: 'signal'; readonly name: string; readonly value?: string | undefined }
  | {
      readonly action: 'update'
      /** Stored as it is. */
      readonly data?: string | undefined
      readonly priority?: number | undefined
      readonly attempts?: number | undefined
      /** In ms, or a duration such as `30s`. */
      readonly timeout?: number | string | undefined
      readonly runAt?: number | undefined
    }
)

/** POST /api/v1/queues/:name/pause */
export interface PauseRequest {
  readonly isPaused: boolean
}

/** POST /api/v1/queues/:name/drain, with `states` and an optional `group`. */
export interface DrainResponse {
  readonly removed: number
}

/** GET /api/v1/queues/:name/groups?id=&cursor= -> JobGroupPage. `id` selects one group. */
export interface JobGroupPage {
  readonly items: readonly JobGroup[]
  readonly cursor: string | null
}

/** A limit is missing if that of the queue applies. */
export interface JobGroup extends Limits {
  readonly id: string
  readonly waiting: number
  readonly active: number
  readonly paused: boolean
  readonly heldBy?: 'pause' | 'concurrency' | 'rate' | 'order' | 'version' | undefined
}

/** POST /api/v1/queues/:name/groups. An omitted field stays; null returns to the queue's limit. */
export interface JobGroupRequest {
  readonly id: string
  readonly concurrency?: Limits['concurrency'] | null
  readonly limiter?: { readonly max: number; readonly duration: number | string } | false | null
  readonly paused?: boolean | undefined
}

/** GET /api/v1/queues/:name/states?prefix=&cursor= -> KeyStatePage */
export interface KeyStatePage {
  readonly items: readonly KeyState[]
  readonly cursor: string | null
}

export interface KeyState {
  readonly key: string
  readonly value: JobData | null
  readonly updatedAt: number
  readonly expiresAt: number | null
}

export type { FlowJob }
