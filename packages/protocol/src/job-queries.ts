// The body of DescribeJobs: each query with its arguments and its result.

import type { BullmqQuery, BullmqWait } from './bullmq.ts'
import type { Declarations } from './declarations.ts'
import type { StoredState } from './job-claims.ts'
import type {
  PurgeProgress,
  PurgeRequest,
  QueueLinks,
  RecordedPurge,
  RelatedJob,
  RelatedPage,
  RelatedRequest,
  StoreMessages,
} from './job-erasure.ts'
import type { ErrorGroup } from './job-errors.ts'
import type {
  Base64,
  Claim,
  GroupRules,
  JobAddress,
  JobCriteria,
  JobMark,
  JobPayload,
  JobRate,
  JobRules,
  JobSelection,
  JobState,
  SchedulerDefinition,
  Tagged,
} from './job-fields.ts'
import type {
  CrashHold,
  HeldJobs,
  InvalidJobs,
  JobHold,
  QueueHold,
  Stuck,
  UnhandledJobs,
} from './job-holds.ts'
import type { OutputAnswer, OutputRead } from './job-output.ts'
import type { StatisticsSpan, StoreStatistics } from './job-statistics.ts'
import type { DescribedUndo, JobStep, JobWait } from './job-steps.ts'
import type { PassedRanges, SubscriptionSummary } from './subscriptions.ts'

export interface JobAttempt {
  readonly startedAt: number
  readonly endedAt: number
  readonly worker: string
  readonly error: string
  readonly stack?: string | undefined
}

export interface FlowLink extends JobAddress {
  readonly ref: string
}

/** Where a result is stored: the partition, the number of its job, and the start that made it. */
export type ResultPlace = readonly [partition: number, number: number, start: number]

export interface JobDependency extends FlowLink {
  /** Missing until the dependency has finished. */
  readonly state?: 'completed' | 'dead' | 'cancelled' | undefined
  readonly result?: Base64 | undefined
  /** The result was too large to copy to all dependents; it is with the dependency. */
  readonly isResultOmitted?: boolean | undefined
  /** Where an omitted result stays for this job. Brokers before 0.10.0 do not keep it. */
  readonly resultAt?: ResultPlace | undefined
  /** The dependency has not completed, and never will. */
  readonly isDeleted?: boolean | undefined
  /** The dependency has been retried since this end, when the job had started already. */
  readonly isRetried?: boolean | undefined
  readonly error?: string | undefined
}

export const jobParts = [
  'data',
  'result',
  'progress',
  'attempts',
  'log',
  'steps',
  'dependencies',
  'dependents',
] as const

export type JobPart = (typeof jobParts)[number] | 'replay' | 'enqueued'

/** The fields from `payload` on are present if their `JobPart` was requested and the job has it. */
export interface DescribedJob {
  readonly id: string
  readonly name: string
  readonly state: JobState
  readonly rules?: JobRules | undefined
  readonly addedAt: number
  readonly timestamp: number
  readonly attemptsMade: number
  /** For a delayed job. */
  readonly runAt?: number | undefined
  /** Of the current or last attempt. */
  readonly startedAt?: number | undefined
  readonly finishedAt?: number | undefined
  /**
   * `version`: a waiting job has a version above that of all connected workers.
   * `quorum`: a delayed job that may have killed an instance waits for one that may be lost.
   */
  readonly heldBy?: 'version' | 'quorum' | undefined
  /** It is waiting, and no connected worker has a handler for its name. */
  readonly unhandled?: boolean | undefined
  readonly held?: JobHold | undefined
  /** It is delayed by a `DelayedError`. */
  readonly isPutOff?: true | undefined
  /** For a failure job: the id of the dead job. */
  readonly failureOf?: string | undefined
  /** The lowest version of a worker that may take it, if that is above `rules.version`. */
  readonly minWorkerVersion?: number | undefined
  /** With the part `replay`: the job's mode, and the signals that no step has taken yet. */
  readonly replay?:
    | {
        readonly isExact: boolean
        /** The steps with a pending undo. */
        readonly undos?: readonly string[] | undefined
        readonly signals: readonly (readonly [name: string, value: Base64])[]
      }
    | undefined
  readonly undo?: DescribedUndo | undefined
  /** The label of an active job's worker. */
  readonly worker?: string | undefined
  /** Of the last failed attempt, or why the job is dead. Missing once the job has completed. */
  readonly error?: string | undefined
  readonly stack?: string | undefined
  /** For a suspended job, if any part was requested: its first open waits, oldest first. */
  readonly waits?: readonly JobWait[] | undefined
  readonly flow?: { readonly id: string; readonly ref: string } | undefined
  /** The job that invoked this one or, in a BullMQ queue, its parent. */
  readonly parent?: JobAddress | undefined
  /** With the part `data` or `dependencies`, in a BullMQ queue: the job's options, as JSON. */
  readonly bullmqOptions?: string | undefined
  readonly payload?: JobPayload | undefined
  readonly result?: Base64 | undefined
  readonly progress?: Base64 | undefined
  readonly attempts?: readonly JobAttempt[] | undefined
  readonly log?: readonly (readonly [at: number, text: string])[] | undefined
  /** In the order of their start. */
  readonly steps?: readonly JobStep[] | undefined
  /** Without their results, which the query `dependencies` pages through. */
  readonly dependencies?: readonly JobDependency[] | undefined
  readonly dependents?: readonly FlowLink[] | undefined
  readonly enqueued?: readonly RelatedJob[] | undefined
  /** From `find`: it has finished, and a later job in another partition has taken its id. */
  readonly isOutdated?: boolean | undefined
}

export interface LocatedJob {
  readonly number: number
  readonly addedAt: number
}

export interface DescribedGroup {
  readonly group: string
  readonly waiting: number
  readonly active: number
  readonly rules?: GroupRules | undefined
  /** Why its waiting jobs do not start. */
  readonly heldBy?: 'pause' | 'concurrency' | 'rate' | 'order' | 'version' | undefined
}

export interface DescribedScheduler extends SchedulerDefinition {
  readonly nextAt: number
  readonly isDeclared?: true | undefined
  /** The newest definition has no `schedulers`, and the declaring build has not been seen since. */
  readonly isOmitted?: true | undefined
  /** While it is set, ticks add no job. */
  readonly override?: 'paused' | 'removed' | undefined
}

export interface StoreSummary {
  readonly counts: Readonly<Record<JobState, number>>
  /** The delayed jobs that wait for a retry, and the suspended ones that wait for a step's. */
  readonly retrying: number
  readonly oldestWaitingAt?: number | undefined
  readonly nextDueAt?: number | undefined
  readonly isPaused: boolean
  /** Set if BullMQ runs the queue. Its delayed jobs become waiting when a worker asks for one. */
  readonly isBullmq?: boolean | undefined
  /** For such a queue: the lower of BullMQ's global limits and Klamm's. */
  readonly limits?:
    | { readonly concurrency?: number | undefined; readonly rate?: JobRate | undefined }
    | undefined
  /** Why no waiting job may start now. */
  readonly heldBy?: QueueHold | undefined
  /** Why jobs wait until somebody acts. */
  readonly stuck?: Stuck | undefined
  /** The active jobs that are silent for long, and not known to take so long. Missing for 0. */
  readonly overdue?: number | undefined
  /** With workers: the waiting jobs above all their versions, and the highest version. */
  readonly tooNew?: { readonly jobs: number; readonly version: number } | undefined
  /** With workers: the waiting jobs that none of them has a handler for. */
  readonly unhandled?: UnhandledJobs | undefined
  readonly invalid?: InvalidJobs | undefined
  readonly held?: HeldJobs | undefined
  /** The first of them, while no instance may run them. */
  readonly heldAfterCrash?: readonly CrashHold[] | undefined
  /** Set in partition 0 of a queue that a topic feeds. */
  readonly subscription?: SubscriptionSummary | undefined
  readonly schedulers: number
  /** The number of keys with state. Missing unless the queue has `klamm.state`. */
  readonly states?: number | undefined
  /** Messages for other partitions and the dead letter topic that are not delivered yet. */
  readonly outbox: number
  /** Since the partition became a store. `failed` counts attempts. */
  readonly totals: Readonly<Record<'added' | 'completed' | 'failed' | 'dead', number>>
  /** Left out for a user who may not read the topic. */
  readonly lastError?: { readonly at: number; readonly error: string } | undefined
  /** When a job that had failed last got past a step. */
  readonly recoveredAt?: number | undefined
  /** The size of the store's rows. */
  readonly bytes: number
  /** About how much of that the dead letters have. Missing without any. */
  readonly deadBytes?: number | undefined
  /** How much of it are results that have left the history, and stay for their dependents. */
  readonly keptResultBytes?: number | undefined
  /** The first 1,000 workers. */
  readonly workers: readonly {
    readonly label: string
    readonly capacity: number
    readonly active: number
    readonly version?: number | undefined
  }[]
}

export interface PageQuery {
  readonly limit: number
  readonly cursor?: string | undefined
}

/** The work per request is bounded, so a page can be short or empty and still have a cursor. */
export interface Page<Item> {
  readonly items: readonly Item[]
  readonly cursor?: string | undefined
}

export interface JobEvent {
  readonly id: string
  /** Null if the id is unknown when the watch starts. The watch ends with a final state. */
  readonly state: JobState | null
  readonly progress?: Base64 | undefined
  readonly result?: Base64 | undefined
  readonly error?: string | undefined
  readonly attemptsMade?: number | undefined
  /** Of a dead job: the fields of its error, as its worker has sent them. */
  readonly thrown?: string | undefined
  /** For a debounced job, and one that has ended while a debounced one was blocked behind it. */
  readonly number?: number | undefined
  readonly hasSuccessor?: boolean | undefined
}

/** The queries of DescribeJobs, and their results. */
export interface JobQueries {
  summary: [Record<never, never>, StoreSummary]
  /** Null before `klamm.version` 5. */
  statistics: [{ readonly span: StatisticsSpan }, StoreStatistics | null]
  /**
   * The latest unfinished job with each id, or else the latest one. There may be fewer results than
   * ids, but at least one.
   */
  find: [
    { readonly ids: readonly string[]; readonly parts?: readonly JobPart[] | undefined },
    readonly (DescribedJob | null)[],
  ]
  /** For each id, whether `add` would drop a job with it. */
  reserved: [{ readonly ids: readonly string[] }, readonly boolean[]]
  /**
   * For each id, what has reserved it: a record of `Q.later`, or a job that came in another way.
   * `waiting`: nothing has, but a job of `Q.later` is not due yet. `used`: neither, but the id's
   * latest job is here.
   */
  holders: [
    { readonly ids: readonly string[] },
    readonly ('inbox' | 'other' | 'waiting' | 'used' | null)[],
  ]
  /** Whether the queue's other partitions have this one's messages up to the sequence. */
  delivered: [{ readonly sequence: number }, boolean]
  /** Asked of partition 0: whether that many partitions have the kept cancellations and signals. */
  keptIn: [{ readonly partitions: number }, boolean]
  /** Whether the dependents of this partition's jobs know of all retries so far. */
  retriesReported: [Record<never, never>, boolean]
  /** Sent to every broker, which takes erased jobs out of its logs and files. */
  purge: [PurgeRequest, PurgeProgress]
  /** Once all brokers have purged. Null except on the controller. */
  purged: [PurgeRequest, RecordedPurge | null]
  /** Sent to any broker, which sends `messages` to all stores. */
  links: [Record<never, never>, QueueLinks]
  messages: [{ readonly to: string }, StoreMessages]
  /** The jobs that have got data from erased ones. */
  related: [RelatedRequest, RelatedPage]
  /** Whether the partition has had the operation `endMigration`. */
  migrated: [Record<never, never>, boolean]
  /**
   * Waiting jobs are listed by when they became so, delayed jobs by due time, finished jobs by
   * their end, and the others by when they were added. `run` lists waiting jobs by group and then
   * in the order in which they start. An item's `cursor` continues after it.
   */
  list: [
    PageQuery &
      JobCriteria & {
        readonly state?: JobState | undefined
        readonly order?: 'oldest' | 'newest' | 'run' | undefined
        readonly parts?: readonly JobPart[] | undefined
      },
    Page<DescribedJob & { readonly cursor: string; readonly number?: number | undefined }>,
  ]
  /**
   * Counts some of the selected jobs. Repeat with the returned `mark` and `cursor` while there is a
   * cursor, and add up the results.
   */
  count: [
    {
      readonly selection: JobSelection
      readonly byError?: boolean | undefined
      readonly cursor?: string | undefined
    },
    {
      readonly counts: Readonly<Partial<Record<JobState, number>>>
      readonly errors: readonly ErrorGroup[]
      /** With `byError`: how many of the jobs other jobs need, and some of those. */
      readonly needed?:
        | { readonly jobs: number; readonly by: readonly Pick<JobAddress, 'topic' | 'id'>[] }
        | undefined
      readonly mark: JobMark
      readonly cursor?: string | undefined
    },
  ]
  /** `number` tells the job from others with its id. Brokers before 0.10.0 refuse it. */
  dependencies: [
    PageQuery & { readonly id: string; readonly number?: number | undefined },
    Page<JobDependency> & { readonly runsAfterFailure?: boolean | undefined },
  ]
  /** The result at a `ResultPlace`, also if its job has left the history. */
  result: [{ readonly id: string; readonly number: number }, Base64 | null]
  /** The steps of a claimed job whose `order` is above `after`. Null for a claim that has ended. */
  steps: [{ readonly claim: Claim; readonly after: number }, readonly JobStep[] | null]
  /** There may be fewer answers than reads, but at least one. */
  output: [{ readonly reads: readonly OutputRead[] }, readonly OutputAnswer[]]
  /** The groups that have waiting or active jobs or rules, by name; or only `group`. */
  groups: [
    PageQuery & { readonly group?: string | undefined },
    Page<DescribedGroup & { readonly cursor: string }>,
  ]
  schedulers: [PageQuery, Page<DescribedScheduler>]
  /** With `build`, it is also a heartbeat. */
  declarations: [
    { readonly build?: string | undefined; readonly ids?: readonly string[] | undefined },
    Declarations,
  ]
  state: [{ readonly key: string }, StoredState | null]
  /** In the order of the UTF-8 of the keys as JSON. */
  states: [
    PageQuery & { readonly prefix?: string | undefined },
    Page<StoredState & { readonly cursor: string }>,
  ]
  /** A subscription's first period after the one with this number. */
  passedRanges: [{ readonly after: number }, PassedRanges | null]
  /** This one and the next only in a BullMQ queue. There may be fewer answers, but at least one. */
  bullmq: [{ readonly queries: readonly BullmqQuery[] }, readonly unknown[]]
  bullmqWait: [{ readonly wait: BullmqWait }, unknown]
  /**
   * Changes the ids that a watcher follows, and waits for their events: one for the current state
   * of each added id, and one for each progress and end. A request ends the wait of the previous
   * one. After a failed request, or if `isNew` is unexpected, use a new watcher and add all ids.
   */
  watch: [
    {
      readonly watcher: string
      readonly add?: readonly string[] | undefined
      readonly remove?: readonly string[] | undefined
      /** The watcher also gets an event when a job has written output. */
      readonly wantsOutput?: boolean | undefined
      readonly waitMs: number
    },
    { readonly isNew: boolean; readonly events: readonly JobEvent[] },
  ]
}

export type JobQuery<N extends keyof JobQueries = keyof JobQueries> = Tagged<JobQueries, N>
