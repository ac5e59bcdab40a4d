// A job as it is added, with the limits and defaults that all requests of a job store share.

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
  /** The `uncalled` of an `Overtaking`. */
  uncalledSteps: 32,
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

/** How long a chosen id is reserved at least, by default: 24 hours. */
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
  /** Without `dedup`, its id must be new. */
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
  readonly headers?: JobPayload['headers']
  readonly rules?: JobRules | undefined
}

/** A moment of a partition: its leader's time, and the number of its last job. */
export type JobMark = readonly [at: number, lastNumber: number]

/** A job must meet all of them. */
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

export type Tagged<
  Table extends { [N in keyof Table]: [unknown, unknown] },
  Name extends keyof Table,
> = {
  [N in Name]: { readonly op: N } & Table[N][0]
}[Name]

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

/** The `retention.ms` with which clients create a dead letter topic; see `deadLetterMs`. */
export const defaultDeadLetterRetentionMs = 14 * 86_400_000

/** The `retention.ms` of `Q.job-events`, which has the progress and the results of jobs. */
export const eventRetentionMs = 3_600_000

/** The `retention.ms` of `Q.job-control`, unless a long `deadLetterRetention` needs more. */
export const defaultControlRetentionMs = 30 * 86_400_000
