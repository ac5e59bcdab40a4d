// The bodies of the job store's requests and responses, which travel as JSON; see
// docs/reference/job-store.md. Times are in ms since the epoch, and durations in ms. Optional
// fields are left out, never null.

import type { BullmqCommand, BullmqQuery, BullmqWait } from './bullmq.ts'
import type {
  Declarations,
  Declarer,
  Replaced,
  SchedulerChange,
  SchedulerProblem,
} from './declarations.ts'
import type {
  EraseProgress,
  EraseRequest,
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
  CrashHold,
  HeldJobs,
  InvalidJobs,
  JobHold,
  QueueHold,
  StepHold,
  Stuck,
  UnhandledJobs,
} from './job-holds.ts'
import type { OutputAnswer, OutputRead, OutputWrite, WrittenOutput } from './job-output.ts'
import type { StatisticsSpan, StoreStatistics } from './job-statistics.ts'
import type { EventHandlers, SubscriptionSummary, TopicPosition } from './subscriptions.ts'

/** Bytes as base64 text. */
export type Base64 = string

/** Large data of a job, in memory. It stands for its base64, which is what JSON makes of it. */
export interface JobBytes {
  readonly bytes: Uint8Array
  /** Of the base64. */
  readonly length: number
  toJSON(): Base64
}

export type JobData = Base64 | JobBytes

/**
 * `blocked` jobs wait for their dependencies, and `suspended` jobs for a step. The last three
 * states are final, until a job is retried.
 */
export const jobStates = [
  'waiting',
  'active',
  'delayed',
  'blocked',
  'suspended',
  'completed',
  'dead',
  'cancelled',
] as const
export type JobState = (typeof jobStates)[number]

export const jobLimits = {
  /** The body of a request, in UTF-16 units. */
  requestLength: 8 * 1024 * 1024,
  /** The operations, outcomes or ids of one request, and the jobs of one response. */
  items: 1_000,
  /** A job's data, result, progress or signal, before base64. */
  payloadBytes: 1_048_576,
  /** All validations of a job together, in base64. */
  validationsLength: 2_097_152,
  /** Names, groups and other labels. An id may have four times as many characters. */
  labelLength: 256,
  priority: 2_097_152,
  attempts: 1_000,
  version: 2 ** 48 - 1,
  /** The failed attempts that a job remembers; older ones are dropped. */
  keptAttempts: 20,
  errorLength: 4_096,
  stackLength: 8_192,
  logLines: 1_000,
  logLineLength: 4_096,
  /** The steps and signals of one job, and the size of their values as base64. */
  steps: 1_000,
  stepsLength: 4 * 1024 * 1024,
  /** The unread signals of one name. Far below `steps`, so that the job has room to handle them. */
  unreadSignals: 250,
  /** The `events` of one wait. */
  waitEvents: 32,
  /** The failures that a step remembers, the length of each, and that of `StepFailure.thrown`. */
  stepErrors: 10,
  stepErrorLength: 500,
  namesakes: 32,
  thrownLength: 32_768,
  /** Short, because each step of a job may have one, beside `stepsLength`. */
  stepStackLength: 2_048,
  /** The jobs that one job enqueues, and their length as JSON. */
  enqueued: 1_000,
  enqueuedLength: 4 * 1024 * 1024,
  /** The further jobs of its key that one claim may carry. */
  followers: 255,
  flowJobs: 1_000,
  flowEdges: 5_000,
  /** The jobs that one worker holds in one partition. */
  capacity: 100_000,
  waitMs: 60_000,
} as const

/** The numeric priorities of the named ones. A lower number runs first. */
export const namedPriorities = { high: -1, normal: 0, low: 1 } as const

/** The header that says when a job was added, by its client's clock. */
export const addedHeader = 'klamm.added'

/** The `addedHeader` of an earlier job with the id, which this one replaces and may overtake. */
export const replacesHeader = 'klamm.replaces'

/** On a job that is dead for its wrong options: the id that it would have had. */
export const givenIdHeader = 'klamm.given.id'

/** How long a chosen id is reserved by default: 24 hours. */
export const defaultDedupMs = 86_400_000

export interface JobBackoff {
  readonly delayMs: number
  /** The delay doubles with each attempt up to this. A fixed back-off has `delayMs` here. */
  readonly maxDelayMs: number
  readonly jitter: number
}

interface BackoffOption {
  readonly type: 'fixed' | 'exponential'
  readonly delay: number
  readonly maxDelay?: number | undefined
  readonly jitter?: number | undefined
}

/** Applies the defaults to the option `backoff`. */
export function jobBackoffOf(backoff: BackoffOption | false): JobBackoff {
  const given: BackoffOption = backoff || { type: 'fixed', delay: 0 }
  const { type, delay, maxDelay = Math.max(delay, 3_600_000), jitter = 0.2 } = given
  return { delayMs: delay, maxDelayMs: type === 'fixed' ? delay : maxDelay, jitter }
}

/** A job's own options. In a produced record they are the JSON of the header `klamm.rules`. */
export interface JobRules {
  readonly priority?: number | undefined
  /** The tenant or, in an ordered queue, the key. */
  readonly group?: string | undefined
  readonly attempts?: number | undefined
  readonly backoff?: JobBackoff | undefined
  /** Enforced by the worker. */
  readonly timeoutMs?: number | undefined
  /** Only a worker with this `version` or a higher one gets the job. */
  readonly version?: number | undefined
}

export type JobHeader = readonly [key: string, value: Base64 | null]

export interface JobPayload<Data = Base64> {
  /** Null for a produced record without a value. */
  readonly data: Data | null
  /** The record's key, and those of its headers that the store does not interpret. */
  readonly key?: Base64 | undefined
  readonly headers?: readonly JobHeader[] | undefined
}

export interface JobDebounce {
  readonly waitMs: number
  readonly maxWaitMs?: number | undefined
}

export interface NewJob extends JobPayload<JobData> {
  readonly id: string
  readonly name: string
  readonly rules?: JobRules | undefined
  readonly runAt?: number | undefined
  /**
   * Set if the user chose the id. The job is dropped if an earlier one has reserved the id.
   * - A number above 0 reserves it for that long, and while the job has not been due yet.
   * - `finished` reserves it until the job has finished.
   * - 0 drops nothing, ends a reservation, and replaces a job with the id that is delayed or
   *   waits for a retry. Any other unfinished job with the id gets no further attempt.
   */
  readonly dedup?: number | 'finished' | undefined
  /**
   * Makes it safe to send an `add` again, whatever has happened to the job or its id since: the
   * partition drops later ones with this token for that many ms.
   */
  readonly once?: readonly [token: string, ms: number] | undefined
  /**
   * For `add`, in place of `runAt` and with `dedup` 0. The job replaces one with its id that has
   * not started, and is blocked while one that has started is unfinished. It is due after `waitMs`,
   * but at most `maxWaitMs` after the first of the jobs that it replaces was added.
   */
  readonly debounce?: JobDebounce | undefined
}

export interface JobAddress {
  readonly topic: string
  readonly partition: number
  readonly id: string
}

export interface FlowNode {
  readonly ref: string
  readonly topic: string
  readonly partition: number
  /**
   * The count from which the client has computed `partition`. If the topic has more, a job with a
   * group goes to the partition of that group.
   */
  readonly partitions?: number | undefined
  /** Without `dedup`, which needs `klamm.version` 6, its id must be new. */
  readonly job: NewJob
  /** Indexes of earlier nodes. */
  readonly dependsOn: readonly number[]
  /** Whether the job runs although a dependency is dead or cancelled. Otherwise it is dead too. */
  readonly runsAfterFailure?: boolean | undefined
}

/** Names one attempt: the job's number in its partition, and how often it has been claimed. */
export type Claim = readonly [job: number, start: number]

export interface JobRate {
  readonly max: number
  readonly windowMs: number
}

/** Replaces the queue's defaults for one group. A limit of 0 means none. */
export interface GroupRules {
  readonly concurrency?: number | undefined
  readonly rate?: JobRate | undefined
  readonly isPaused?: boolean | undefined
}

export interface SchedulerDefinition {
  readonly id: string
  /** Exactly one of `pattern` and `everyMs`, whose ticks are multiples of it since the epoch. */
  readonly pattern?: string | undefined
  readonly timeZone?: string | undefined
  readonly everyMs?: number | undefined
  readonly missed: 'skip' | 'once' | 'all'
  /** If set, a tick adds nothing while the scheduler's last job has not finished. */
  readonly skipsOverlap?: boolean | undefined
  readonly name: string
  readonly data: Base64 | null
  /** Needs `klamm.version` 6. */
  readonly headers?: JobPayload['headers']
  readonly rules?: JobRules | undefined
}

/** A moment of a partition: its leader's time, and the number of its last job. */
export type JobMark = readonly [at: number, lastNumber: number]

/** A job must meet all of them. Those from `error` on need `klamm.version` 5. */
export interface JobCriteria {
  readonly name?: string | undefined
  readonly group?: string | undefined
  /**
   * Text that the job must contain: in its id, its name, its error with the causes, a step that it
   * waits for, or its data as UTF-8.
   */
  readonly search?: string | undefined
  /** The id of an `ErrorGroup`. */
  readonly error?: string | undefined
  /** Only these jobs, in the order of their numbers. */
  readonly numbers?: readonly number[] | undefined
  /** Leaves out the jobs that were added, or have entered the selected states, after it. */
  readonly mark?: JobMark | undefined
}

export interface JobSelection extends JobCriteria {
  readonly states: readonly JobState[]
}

export const jobActions = ['retry', 'promote', 'cancel', 'remove'] as const
export type JobAction = (typeof jobActions)[number]

/** The operations of AlterJobs, and their results. */
export interface JobOperations {
  /**
   * False for a duplicate. `partitions` is the count from which the client has computed this
   * partition; if the topic has more, the job is refused with INVALID_PARTITIONS. With
   * `intent`, the result is null, and nothing is added, unless the id still has that intent.
   */
  add: [
    {
      readonly job: NewJob
      readonly partitions?: number | undefined
      readonly intent?: string | undefined
    },
    boolean | null,
  ]
  /**
   * Announces that a job with the id is about to be added to this partition. Returns the id's
   * intent, which is `token` unless it has one already.
   */
  intend: [{ readonly id: string; readonly token: string }, string]
  /**
   * Ends the intents of the ids, so that no job which this operation has missed is added later.
   * Returns whether each is reserved. Refused with INVALID_PARTITIONS while the partition knows of
   * fewer than `partitions`, because it would accept jobs that were checked in too few. From
   * `klamm.version` 7, null stands for an id that is free, but whose latest job is here.
   */
  contest: [
    { readonly ids: readonly string[]; readonly partitions: number },
    readonly (boolean | null)[],
  ]
  /**
   * For each id, the number of the latest unfinished job with it, or 0. Changes nothing. With
   * `orLatest`, which needs `klamm.version` 7, the id's latest job counts in any state.
   */
  unfinished: [
    { readonly ids: readonly string[]; readonly orLatest?: boolean | undefined },
    readonly number[],
  ]
  /**
   * The id's latest job, if it is here, and this partition's latest unfinished one.
   * Changes nothing. Needs `klamm.version` 7.
   */
  locate: [
    { readonly id: string },
    { readonly latest?: LocatedJob | undefined; readonly unfinished?: LocatedJob | undefined },
  ]
  /** A job in another partition has taken the id from this one. Needs `klamm.version` 7. */
  yieldId: [{ readonly id: string; readonly number: number }, true]
  /**
   * Replaces the job with this id and number by one that another partition has got. `at` is the
   * `addedHeader` of that one, and needs `klamm.version` 6. From level 7, it includes `yieldId`,
   * and the earlier jobs with the id.
   */
  replace: [
    { readonly id: string; readonly number: number; readonly at?: number | undefined },
    true,
  ]
  /**
   * Sent to the partition of the id before a job with it is deduplicated and added to the partition
   * `target`. False while another token holds the id for another target. Without `target`, it ends
   * the token's hold; otherwise that ends after 5 minutes. A client that uses intents gives
   * `takesOver`. If that is true, it gets the hold of any other such client.
   */
  hold: [
    {
      readonly id: string
      readonly token: string
      readonly target?: number | undefined
      readonly takesOver?: boolean | undefined
    },
    boolean,
  ]
  /**
   * Sent to the partition of any of its nodes, which stores all of them in one commit. If a node
   * has `partitions`, the result is the partition of each node.
   */
  flow: [{ readonly id: string; readonly nodes: readonly FlowNode[] }, true | readonly number[]]
  /**
   * The state before; null for an unknown id. An active job is cancelled at once, and its worker is
   * told. Also ends the reservation of the id. With `at`, the time by the client's clock, it also
   * cancels the jobs that were added until then and reach the partition later. `children`,
   * which needs `klamm.version` 6, passes it on to the jobs that the job has invoked, and theirs.
   */
  cancel: [
    {
      readonly id: string
      readonly at?: number | undefined
      readonly children?: boolean | undefined
    },
    JobState | null,
  ]
  /**
   * Deletes a job with its history, and ends the reservation of its id. False if it is unknown or
   * not in the state `only`. Refused for an active job. `addedAt`, which needs `klamm.version` 7,
   * is the time of a job with the id that the client has added to a transaction or an outbox.
   */
  remove: [
    {
      readonly id: string
      readonly only?: JobState | undefined
      readonly addedAt?: number | undefined
      /** As for `update`. */
      readonly number?: number | undefined
      /** Leaves all but the id's latest job in the queue. Needs `klamm.version` 7. */
      readonly ifLatest?: boolean | undefined
    },
    boolean,
  ]
  /**
   * Makes a finished job waiting, with all its attempts. False if it is in another state. Refused
   * if it would wait for a dependency that was deleted. With `from`, it forgets that step and the
   * later ones, and keeps the others; it is refused if the job has no such step.
   */
  retry: [
    {
      readonly id: string
      readonly only?: JobState | undefined
      readonly from?: string | undefined
      /** Skips a failed undo, or goes on after a compensation. Needs `klamm.version` 6. */
      readonly force?: boolean | undefined
    },
    boolean,
  ]
  /** Makes a delayed job due now. False if it is in another state. The fields: see `update`. */
  promote: [
    {
      readonly id: string
      readonly number?: number | undefined
      readonly ifLatest?: boolean | undefined
    },
    boolean,
  ]
  /**
   * False for an unknown id. `rules` are merged, but a version is only raised. `runAt` needs a
   * waiting or delayed job.
   */
  update: [
    {
      readonly id: string
      readonly data?: Base64 | undefined
      readonly rules?: Omit<JobRules, 'group'> | undefined
      readonly runAt?: number | undefined
      /** The job that `locate` has found. False if it is gone. Needs `klamm.version` 7. */
      readonly number?: number | undefined
      /** False unless the id's latest job is here, and unfinished. Needs `klamm.version` 7. */
      readonly ifLatest?: boolean | undefined
    },
    boolean,
  ]
  /**
   * Removes or retries some of the jobs in a state that were added (or, if finished, ended) no
   * later than `until`, which defaults to now. Repeat with the returned `until` and `cursor` while
   * there is a cursor.
   */
  bulk: [
    {
      readonly action: 'remove' | 'retry'
      readonly state: Exclude<JobState, 'active'>
      readonly group?: string | undefined
      readonly until?: number | undefined
      readonly cursor?: string | undefined
      /** Asks for `reason`. Needs `klamm.version` 6. */
      readonly explains?: boolean | undefined
    },
    {
      readonly count: number
      readonly until: number
      readonly cursor?: string | undefined
      /** Why the first job that was skipped could not be retried. */
      readonly reason?: string | undefined
    },
  ]
  /**
   * Changes some of the selected jobs, oldest first. Repeat while there is a cursor. `failed`
   * counts the refusals, and `reason` is the first. A job that the action does not fit is skipped.
   */
  change: [
    {
      readonly action: JobAction
      readonly selection: JobSelection
      readonly cursor?: string | undefined
    },
    {
      readonly done: number
      readonly failed: number
      readonly reason?: string | undefined
      readonly cursor?: string | undefined
    },
  ]
  /**
   * Deletes some of the jobs, in any state, with their schedulers, rules and state. Repeat while
   * there is a cursor. This one and the next need `klamm.version` 6.
   */
  erase: [EraseRequest, EraseProgress]
  /** Deletes rows of the query `related`, whose jobs are gone. */
  forgetRelated: [{ readonly keys: readonly string[] }, true]
  /** Has the log deleted below the offset. Returns the queue's dead letter topic. */
  reclaim: [{ readonly offset: number }, { readonly deadLetterTopic?: string | undefined }]
  /**
   * Declares a build's handlers to partition 0 of a subscription's queue. False if the subscription
   * is new and `from` is missing. This one and the next need `klamm.version` 7, and are refused
   * with INVALID_PARTITIONS if the leader knows the topic with another id or partition count.
   */
  subscribe: [
    {
      readonly handlers: EventHandlers
      readonly from?: TopicPosition | undefined
      /** From level 8: it only completes the declaration of a known build. */
      readonly amends?: boolean | undefined
    },
    boolean,
  ]
  /** Moves a subscription in its topic. False if the queue is none. */
  replay: [{ readonly from: TopicPosition }, boolean]
  /** From level 8. Without `events`, it delivers all that have a handler, or drops all. */
  passedOver: [
    { readonly action: 'deliver' | 'drop'; readonly events?: readonly string[] | undefined },
    { readonly count: number },
  ]
  pause: [{ readonly isPaused: boolean }, true]
  /** Replaces the group's rules, apart from those in `keeps`. */
  setGroup: [
    {
      readonly group: string
      readonly rules: GroupRules
      readonly keeps?: readonly (keyof GroupRules)[] | undefined
    },
    true,
  ]
  setScheduler: [{ readonly scheduler: SchedulerDefinition }, true]
  /**
   * Sent to partition 0, which has the scheduler set in the partition of its group or id, and
   * removed from all others. Returns the sequence for the query `delivered`; 0 if that is done.
   */
  placeScheduler: [{ readonly scheduler: SchedulerDefinition }, number]
  /** A declared scheduler needs `force`. That and the next three need `klamm.version` 7. */
  removeScheduler: [{ readonly id: string; readonly force?: boolean | undefined }, boolean]
  /** Sent to partition 0. Replaces the declared schedulers, if `mayReplace` allows it. */
  declareSchedulers: [
    {
      readonly by: Declarer
      /** Missing if the definition has no such option. */
      readonly schedulers?: readonly SchedulerDefinition[] | undefined
      /** Further ones, which the client could not encode. They stay unchanged. */
      readonly invalid?: readonly SchedulerProblem[] | undefined
      /** The ids that have a scheduler outside partition 0. */
      readonly elsewhere?: readonly string[] | undefined
      readonly hasWorker?: boolean | undefined
    },
    {
      readonly changes: readonly SchedulerChange[]
      readonly problems: readonly SchedulerProblem[]
    },
  ]
  /** Sent to partition 0, and then to that of the scheduler. Resuming also undoes `force`. */
  pauseScheduler: [{ readonly id: string; readonly isPaused: boolean }, true]
  /** Adds the scheduler's job now. False if the partition has no such scheduler. */
  runScheduler: [{ readonly id: string; readonly jobId: string }, boolean]
  /**
   * False if the job is unknown or finished, or has a signal of that name already. With `at`, as
   * for `cancel`, it is kept for a job that comes later; the result is `kept` if the id is unknown.
   */
  signal: [
    {
      readonly id: string
      readonly name: string
      readonly value: Base64
      readonly at?: number | undefined
      /** From level 6: its name may have been used before. Unique, to recognize its kept copies. */
      readonly repeat?: string | undefined
    },
    boolean | 'kept',
  ]
  /** This one and the next two are false if the claim is not valid any more. */
  progress: [{ readonly claim: Claim; readonly value: Base64 }, boolean]
  /**
   * From level 7. Stores what a worker's schema has made of a value, for `ClaimedJob.validations`.
   * `index` counts those of the claim.
   */
  keepValidation: [
    { readonly claim: Claim; readonly index: number; readonly value: Base64 },
    boolean,
  ]
  log: [{ readonly claim: Claim; readonly text: string }, boolean]
  /** Appends to the job's output. Needs `ClaimJobsResult.numbersSteps`. False as for `log`. */
  write: [OutputWrite & { readonly claim: Claim }, boolean]
  /** Saves the result of `step.run`. A saved step never changes. */
  step: [
    {
      readonly claim: Claim
      readonly name: string
      readonly value: Base64
      readonly startedAt: number
    },
    boolean,
  ]
  /**
   * Like `step`, but it also stores failures, and returns the number of the end. This one and the
   * next two need `ClaimJobsResult.numbersSteps`, and are false if the claim is not valid any more.
   */
  endStep: [
    StepStart & {
      readonly claim: Claim
      readonly kind: JobStep['kind']
      readonly startedAt: number
      readonly value?: Base64 | undefined
      readonly failure?: StepFailure | undefined
    },
    (
      | {
          readonly order?: number | undefined
          readonly retryInMs?: number | undefined
          /** See `ClaimJobsResult.stopping`. */
          readonly isStopping?: boolean | undefined
        }
      | false
    ),
  ]
  /**
   * Precedes each call of the function of a step that has an undo. This one and the next need
   * `klamm.version` 6, and are false if the claim is not valid for them.
   */
  registerUndo: [{ readonly claim: Claim } & Pick<StepStart, 'name' | 'replay'>, boolean]
  /** The undo of the step has succeeded. */
  endUndo: [{ readonly claim: Claim; readonly name: string }, boolean]
  /**
   * Starts waits while the attempt goes on, and ends those that are due. Returns the number of the
   * job's last end, the time until a wait may be due next, and the first few of the waits that it
   * has ended, each with the number of its end.
   */
  startWaits: [
    { readonly claim: Claim; readonly waits: readonly StepWait[] },
    (
      | {
          readonly ends: number
          readonly dueInMs?: number | undefined
          readonly due?: readonly (readonly [name: string, order: number])[] | undefined
          /** Set if the disk is too full for new jobs. Only the other waits have started. */
          readonly noSpace?: JobRefusal | undefined
        }
      | false
    ),
  ]
  /** The handler went on after this claim had suspended or held its job, which must run again. */
  wake: [{ readonly claim: Claim; readonly patienceMs: number }, boolean]
  /**
   * Adds a dead letter from before the queue was a store as a dead job. False if one with this or a
   * higher offset of the `source` was added before.
   */
  importDead: [
    {
      readonly source: string
      readonly offset: number
      readonly job: NewJob
      readonly attemptsMade: number
      readonly failedAt: number
      readonly error: string
      readonly stack?: string | undefined
    },
    boolean,
  ]
  /** Only in a BullMQ queue. The result is a `BullmqResult` or a `BullmqDenial`. */
  bullmq: [{ readonly command: BullmqCommand }, object]
  /** Between brokers: records of one of the queue's other topics. Returns the next offset. */
  feed: [{ readonly source: string; readonly message: string }, number | null]
  /** Between brokers: an entry of another partition's outbox. */
  deliver: [{ readonly source: string; readonly sequence: number; readonly message: string }, true]
}

type Tagged<Table extends { [N in keyof Table]: [unknown, unknown] }, Name extends keyof Table> = {
  [N in Name]: { readonly op: N } & Table[N][0]
}[Name]

export type JobOperation<N extends keyof JobOperations = keyof JobOperations> = Tagged<
  JobOperations,
  N
>

/** An operation that was refused has changed nothing. */
export interface JobRefusal {
  readonly refused:
    | 'INVALID_REQUEST'
    | 'MESSAGE_TOO_LARGE'
    | 'INVALID_RECORD_STATE'
    | 'INVALID_PARTITIONS'
    | 'KAFKA_STORAGE_ERROR'
  readonly message: string
}

export interface AlterJobsBody {
  /**
   * A session has one request in flight to a partition, each with a higher sequence. The leader
   * answers a repeated one with the stored results, for 15 minutes.
   */
  readonly session?: string | undefined
  readonly sequence?: number | undefined
  /** They take effect in order, and in one commit. */
  readonly operations: readonly JobOperation[]
}

/**
 * The results in the order of the operations. There may be fewer, but at least one: the others were
 * not applied, and are to be sent in the next request.
 */
export type AlterJobsResult = readonly (JobOperations[keyof JobOperations][1] | JobRefusal)[]

/** Where a handler was when it began a step. A replay keeps to that. */
export interface StepStart {
  readonly name: string
  /** The `order` of the last end that the handler had got, or 0. An inserted step has none. */
  readonly after?: number | undefined
  /** The time since then, which the handler has spent outside steps. */
  readonly gapMs?: number | undefined
  /** A hash of the handler's source, by which a replay sees a deploy. Needs `klamm.version` 6. */
  readonly code?: number | undefined
  /** In place of those three: the step whose function has begun it. */
  readonly outer?: string | undefined
  /** With `outer`: the `after` of the outermost step, which has no row until it ends. */
  readonly outerAfter?: number | undefined
  /** The steps around `outer`, if any, innermost first. Needs `klamm.version` 6. */
  readonly around?: readonly string[] | undefined
  /**
   * The classes that an earlier error did not match despite their names. An entry joins with dots:
   * the failure's `order`, the index among the error and its causes, the index of the name among
   * its classes, the hash of the tested class, and its index among the tested ones with that hash.
   * The store does not read them. Needs `klamm.version` 7.
   */
  readonly namesakes?: readonly string[] | undefined
  /** Sets `ClaimedJob.replay`, and is not stored with the step. Needs `klamm.version` 7. */
  readonly replay?: 'exact' | undefined
}

export function stepStartOf(step: StepStart): StepStart {
  const { name, after, gapMs, code, outer, outerAfter, around, namesakes } = step
  return { name, after, gapMs, code, outer, outerAfter, around, namesakes }
}

export interface StepFailure {
  readonly error: string
  /** What the worker needs to throw the error again. The store does not read it. */
  readonly thrown?: string | undefined
  /** With `backoff`: the error's causes and stack trace, for searches. */
  readonly stack?: string | undefined
  /** A retry of the job does not repeat the step. */
  readonly isFinal?: boolean | undefined
  /** For a step with an undo: the function itself has thrown, so this call needs none. */
  readonly needsNoUndo?: boolean | undefined
  /** If set, the step has not ended: it is tried again after this back-off. */
  readonly backoff?: JobBackoff | undefined
}

/** What a job waits for. The first request with a name fixes its deadline or child. */
export type StepWait = StepStart &
  (
    | {
        readonly kind: 'sleep'
        readonly ms: number
        /** A time that takes the place of `ms`. */
        readonly until?: number | undefined
      }
    | {
        readonly kind: 'event'
        readonly ms?: number | undefined
        /** From level 6: it takes the next signal of this name, in place of its own name. */
        readonly event?: string | undefined
        /** From level 7: removed waits. It takes the place of those that share an event with it. */
        readonly replaces?: readonly string[] | undefined
        /** From level 7, in place of `event`: it takes the next signal with any of these names. */
        readonly events?: readonly string[] | undefined
      }
    | {
        readonly kind: 'invoke'
        readonly topic: string
        readonly partition: number
        /** As in `FlowNode`. */
        readonly partitions?: number | undefined
        readonly job: NewJob
      }
    /** A wait that has started, or the back-off of a step. */
    | { readonly kind: 'stored' }
  )

/** A job for the store of any queue. The fields are those of `FlowNode`. */
export type EnqueuedJob = Pick<FlowNode, 'topic' | 'partition' | 'partitions' | 'job'>

/** The new state of a job's key. Null deletes it. */
export interface StateChange {
  readonly value: Base64 | null
  readonly ttlMs?: number | undefined
}

export interface StoredState {
  readonly key: string
  readonly value: Base64
  readonly updatedAt: number
  readonly expiresAt?: number | undefined
}

/** The order key of a record whose key is not text is this, and its bytes in hexadecimal. */
export const binaryKeyPrefix = 'hex:'

export type JobOutcome = { readonly claim: Claim } & (
  | {
      readonly is: 'completed'
      readonly result?: Base64 | undefined
      /** Why the result is missing. It is the `error` of the completed job and of its event. */
      readonly error?: string | undefined
      /** These two take effect in the commit that completes the job. They need level 5. */
      readonly state?: StateChange | undefined
      readonly enqueued?: readonly EnqueuedJob[] | undefined
    }
  | {
      readonly is: 'failed'
      readonly error: string
      readonly stack?: string | undefined
      /** From level 6: as in `StepFailure`, for the parent of a job that dies. */
      readonly thrown?: string | undefined
      readonly passed?: ClaimedJob['passed']
      /** No further attempt. */
      readonly isFinal?: boolean | undefined
      /** From level 8: a schema has rejected the job, which waits this long for another one. */
      readonly schemaWaitMs?: number | undefined
      /** From level 7: replaces the back-off before the next attempt. */
      readonly retryAfterMs?: number | undefined
      /** The `order` of each failed step that a retry repeats. */
      readonly repeats?: readonly number[] | undefined
    }
  /** The job returns to the queue without using an attempt. */
  | {
      readonly is: 'released'
      /** The handler was never called, so the claim does not count towards rate limits. */
      readonly isUnstarted?: boolean | undefined
      /** The job is delayed for this long, and others pass it. Brokers before 0.4.0 refuse it. */
      readonly delayMs?: number | undefined
      /**
       * Why no worker with this `build` can run the job: it has no `handler` for its name. The
       * job waits for another build, and `delayMs` applies only if the store cannot record that.
       * Needs `klamm.version` 7.
       */
      readonly lacks?: 'handler' | undefined
      /** Like `lacks`, but the job waits for another worker of any build. Needs `since`. */
      readonly held?: StepHold | undefined
      readonly passed?: ClaimedJob['passed']
    }
  /** The job is waiting again as soon as one of `waits` has ended. */
  | { readonly is: 'suspended'; readonly waits: readonly StepWait[] }
)

/**
 * Reports outcomes, renews all of the worker's claims, and claims jobs. A request ends the wait of
 * the worker's previous one. A worker that is silent for `lockMs`, or for 5 s after its connection
 * has closed, loses its claims. A new leader grants a full `lockMs`.
 */
export interface ClaimJobsBody {
  /** Unique for the life of the worker. */
  readonly worker: string
  /** Higher in each request, repeated ones too. A request that was overtaken does nothing. */
  readonly sequence: number
  /** Shown with the worker's jobs. */
  readonly label?: string | undefined
  /** The highest `JobRules.version` that it takes, the same in each request. Default: 0. */
  readonly version?: number | undefined
  /**
   * A 32-bit hash of all that decides which jobs it declines with `lacks`. It gets no job that a
   * worker with the same hash has declined. Needs `klamm.version` 7.
   */
  readonly build?: number | undefined
  /**
   * When the worker started, in µs, which also tells it from the others. Only a worker that sends
   * it gets exact jobs. Needs `klamm.version` 7.
   */
  readonly since?: number | undefined
  /** Repeating an outcome is safe. */
  readonly outcomes?: readonly JobOutcome[] | undefined
  /** The leader adds claims until the worker has this many in the partition. */
  readonly capacity: number
  /** Jobs with a higher suspicion are left for other workers. Default: no limit. */
  readonly maxSuspicion?: number | undefined
  /**
   * How long to wait if there is nothing to respond with. If it exceeds `outcomeWaitMs`, the
   * confirmation of outcomes that have waited for a commit may wait that long for a job.
   */
  readonly waitMs?: number | undefined
  /**
   * How long completions may wait for another commit of the broker. Needs `klamm.version` 7.
   * Without it, they may wait `waitMs` for a commit of their partition, if its jobs overlap.
   */
  readonly outcomeWaitMs?: number | undefined
  /**
   * All claims of the worker in this partition, apart from `outcomes`. The leader releases the
   * others, whose responses were lost. Give it in every request that waits or follows a failed one,
   * but only if no other request of the worker is outstanding.
   */
  readonly held?: readonly Claim[] | undefined
  /**
   * Only in a queue with state. Each job comes with the state of its key, and with up to this many
   * `followers`, which may exceed the capacity.
   */
  readonly followers?: number | undefined
  /** Whether it knows `ClaimedJob.undo` and `stopping`. Needs `klamm.version` 6. */
  readonly canUndo?: boolean | undefined
  /** Whether the worker wants `skipped`. */
  readonly wantsSkipped?: boolean | undefined
  /** The worker's last request: all its remaining claims are released. */
  readonly leaves?: boolean | undefined
}

/** A name occurs once for each failure that the handler has got, and at most once otherwise. */
export interface JobStep extends StepStart {
  readonly kind: 'run' | 'sleep' | 'event' | 'invoke'
  readonly startedAt: number
  /** Missing while the job waits for the step, and if it has `failedAt`. */
  readonly endedAt?: number | undefined
  /** When its function failed for good. A worker of 0.3.0 takes the step as not ended. */
  readonly failedAt?: number | undefined
  /** The number of its end or failure among those of the job, from 1. */
  readonly order?: number | undefined
  /** It began after a failure that a retry repeats, so a replay may begin it later, or never. */
  readonly mayMove?: boolean | undefined
  /** See `StepWait`. With `events`, `event` is the one that has ended the wait. */
  readonly event?: string | undefined
  readonly events?: readonly string[] | undefined
  readonly until?: number | undefined
  /** Missing for a sleep, a wait that timed out, and a child without a result. */
  readonly value?: Base64 | undefined
  /** Why the step has failed, or why the child is dead or cancelled. */
  readonly error?: string | undefined
  readonly thrown?: StepFailure['thrown']
  readonly stack?: StepFailure['stack']
  readonly isFinal?: StepFailure['isFinal']
  /** The last failures of its function, oldest first. */
  readonly errors?: readonly { readonly at: number; readonly error: string }[] | undefined
  /** How many of its own attempts have failed, and when the next one is due. */
  readonly attemptsMade?: number | undefined
  readonly retryAt?: number | undefined
  /** The time until `retryAt`, by the leader's clock. */
  readonly retryInMs?: number | undefined
  readonly child?: JobAddress | undefined
}

/** A step that a job waits for. A `run` waits for its next attempt. */
export type JobWait = Pick<
  JobStep,
  'name' | 'kind' | 'startedAt' | 'until' | 'retryAt' | 'error' | 'child'
>

/** A step that is undone if its job is cancelled or fails for good. */
export interface StepUndo {
  readonly name: string
  /** The `order` of its result. Without one: 0.5 above that of the last end before its call. */
  readonly rank: number
  /** Counts the attempts of the undo, from 1. */
  readonly attempt: number
}

export interface DescribedUndo {
  readonly state: 'running' | 'done' | 'failed'
  readonly cause: 'cancelled' | 'failed'
  /** With the part `steps`, in the order in which they are undone. */
  readonly steps?:
    | readonly {
        readonly name: string
        readonly state: 'pending' | 'done' | 'failed' | 'skipped'
      }[]
    | undefined
}

export interface ClaimedJob extends JobPayload<JobData> {
  readonly claim: Claim
  readonly id: string
  readonly name: string
  readonly rules?: JobRules | undefined
  /** When the job was added or, if it was delayed, became due. */
  readonly timestamp: number
  readonly attemptsMade: number
  /** `attemptsMade` at the start of this attempt, if progress has reset that since. */
  readonly attemptsBefore?: number | undefined
  /** One of `suspicions`, unless it is none. */
  readonly suspicion?: number | undefined
  readonly steps?: readonly JobStep[] | undefined
  /** The `order` of its last end. Missing if its ends are not numbered. */
  readonly stepEnds?: number | undefined
  /** Set if its first step was stored in this mode. */
  readonly replay?: 'exact' | undefined
  /** If set, no step may start. The worker undoes these in order, and then reports `completed`. */
  readonly undo?: readonly StepUndo[] | undefined
  /** The steps that have an undo but no result, as after a crash in their functions. */
  readonly interrupted?: readonly string[] | undefined
  /**
   * From level 8, for the undos of a job that is not exact: the `order` of the last end after which
   * its handler has called a step or has thrown at once. An outcome sets it.
   */
  readonly passed?: number | undefined
  /** From the `wake` that has led to this claim. */
  readonly patienceMs?: number | undefined
  readonly output?: WrittenOutput | undefined
  /** The lines in its log. */
  readonly logLines?: number | undefined
  readonly hasDependencies?: boolean | undefined
  /** The state of its key, if it has any and the worker has given `followers`. */
  readonly state?: Base64 | undefined
  /**
   * Set for a follower: the number of the job before it, which is earlier in the response. It runs
   * after that one, with the state that it leaves. Its outcome is stale unless that has completed.
   */
  readonly follows?: number | undefined
  /** A failure would make the job a dead letter. Brokers before 0.4.0 do not tell. */
  readonly isLastAttempt?: boolean | undefined
  /** The job is held with an `error`, so another failure of its replay holds it at once. */
  readonly hasFailedReplay?: boolean | undefined
  /** The job runs again after a lost attempt, although its limit is one attempt. */
  readonly hasOneAttempt?: boolean | undefined
  /** The values of `keepValidation`, the oldest first. */
  readonly validations?: readonly Base64[] | undefined
  /** About how many groups took turns, if there were several in one of several partitions. */
  readonly groups?: number | undefined
  /** An event that was passed over, so later ones with its key may have run. */
  readonly isLate?: true | undefined
}

export interface ClaimJobsResult {
  /** For each outcome, the state that it led to; `stale` if its claim was not valid. */
  readonly outcomes: readonly (JobState | 'stale' | 'stopped' | JobRefusal)[]
  readonly jobs: readonly ClaimedJob[]
  /** Claims that the worker has lost. `cancelled` ones count towards `capacity` no longer. */
  readonly revoked: readonly (readonly [...Claim, reason: 'cancelled' | 'lost'])[]
  /** Jobs that had been due, and were cancelled while no worker had them. Each comes once. */
  readonly skipped?: readonly ClaimedJob[] | undefined
  /** The numbers of the worker's jobs of which a wait has ended. This is only a hint. */
  readonly stepped?: readonly number[] | undefined
  /**
   * Claims whose jobs are to be undone. They stay valid only to store the ends of running steps.
   * Any outcome ends one, and gets the answer `stopped` if an undo is left.
   */
  readonly stopping?: readonly Claim[] | undefined
  /** Whether the cluster's feature level allows `endStep` and all that comes with it. */
  readonly numbersSteps?: boolean | undefined
  /** The worker gets no jobs, because the queue has state and the request had no `followers`. */
  readonly needsState?: boolean | undefined
  readonly lockMs: number
}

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

export interface JobDependency extends FlowLink {
  /** Missing until the dependency has finished. */
  readonly state?: 'completed' | 'dead' | 'cancelled' | undefined
  readonly result?: Base64 | undefined
  /** The result was too large to copy to all dependents; it is with the dependency. */
  readonly isResultOmitted?: boolean | undefined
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
/** `replay` needs `klamm.version` 8, and `enqueued` a broker of 0.7.0. */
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
  /** The lowest version of a worker that may take it, if that is above `rules.version`. */
  readonly minWorkerVersion?: number | undefined
  /** With the part `replay`: the job's mode, and the signals that no step has taken yet. */
  readonly replay?:
    | {
        readonly isExact: boolean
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
  /** With the part `dependencies`, in a BullMQ queue: the job's options there, as JSON. */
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
  /** How many of the delayed jobs wait for a retry. */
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
  /** Why jobs wait until somebody acts. Brokers before 0.4.0 do not say. */
  readonly stuck?: Stuck | undefined
  /** The active jobs that are silent for long, and not known to take so long. Missing for 0. */
  readonly overdue?: number | undefined
  /** With workers: the waiting jobs above all their versions, and the highest version. */
  readonly tooNew?: { readonly jobs: number; readonly version: number } | undefined
  /** With workers: the waiting jobs that none of them has a handler for. */
  readonly unhandled?: UnhandledJobs | undefined
  readonly invalid?: InvalidJobs | undefined
  readonly held?: HeldJobs | undefined
  /** Only in partition 0. */
  readonly replaced?: Replaced | undefined
  /** The first of them, while no instance may run them. Brokers before 0.7.0 do not say. */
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
   * latest job is here. Needs `klamm.version` 7.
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
  /** From `klamm.version` 7, once all brokers have purged. Null except on the controller. */
  purged: [PurgeRequest, RecordedPurge | null]
  /** Sent to any broker, which sends `messages` to all stores. */
  links: [Record<never, never>, QueueLinks]
  messages: [{ readonly to: string }, StoreMessages]
  /** From `klamm.version` 7: the jobs that have got data from erased ones. */
  related: [RelatedRequest, RelatedPage]
  /** The key in `Q.later` of the job's latest retry from before the upgrade. */
  retryKey: [{ readonly id: string }, string | null]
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
   * cursor, and add up the results. Needs `klamm.version` 5, as does the operation `change`.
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
      /** With `byError`, since 0.5.0: how many of the jobs other jobs need, and some of those. */
      readonly needed?:
        | { readonly jobs: number; readonly by: readonly Pick<JobAddress, 'topic' | 'id'>[] }
        | undefined
      readonly mark: JobMark
      readonly cursor?: string | undefined
    },
  ]
  dependencies: [PageQuery & { readonly id: string }, Page<JobDependency>]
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
  /** With `build`, it is also a heartbeat. Needs `klamm.version` 7. */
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

/** The `retention.ms` with which clients create a dead letter topic: 14 days. */
export const defaultDeadLetterRetentionMs = 14 * 86_400_000

/** The `retention.ms` of `Q.job-events`, which has the progress and results of a legacy queue. */
export const eventRetentionMs = 3_600_000

/** The `retention.ms` of `Q.job-control`, unless a long `deadLetterRetention` needs more. */
export const defaultControlRetentionMs = 30 * 86_400_000

/** Whether this is a later request of a bulk action, which the leader runs as background work. */
export function continuesBulkAction(operation: JobOperation): boolean {
  if (operation.op === 'erase') return operation.cursor !== undefined
  if (operation.op === 'bulk' || operation.op === 'change') return operation.cursor !== undefined
  if (operation.op !== 'bullmq') return false
  return operation.command.do === 'clean' && operation.command.cursor !== undefined
}
