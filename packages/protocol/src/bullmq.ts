// The commands and queries by which BullMQ runs on a job store; see docs/reference/job-store.md.
// BullMQ's workers decide on retries and cron times, and their clock says when a job is due: `now`
// is always the caller's time. Locks, rate limits and deduplication expire by the broker's clock.

/** Bytes as base64 text. */
type Base64 = string

export const bullmqLimits = {
  optionsLength: 64 * 1024,
  /** The reason of a failure, and its stack traces as JSON. The backend cuts them to fit. */
  reasonLength: 64 * 1024,
  stacktraceLength: 256 * 1024,
  logLines: 10_000,
  logLineLength: 64 * 1024,
  /** A job takes log lines, and copies of its children's results, up to this length in all. */
  jobLength: 16 * 1024 * 1024,
  flowJobs: 20_000,
  children: 100_000,
  eventLength: 1024 * 1024,
  metaLength: 2_048,
  dataPoints: 100_000,
  /** The workers and listeners of one queue. */
  clients: 10_000,
  /** A client is forgotten this long after its last `present`. */
  presenceMs: 15_000,
} as const

export const bullmqStates = [
  'wait',
  'prioritized',
  'active',
  'delayed',
  'waiting-children',
  'completed',
  'failed',
] as const
export type BullmqState = (typeof bullmqStates)[number]
export type FinishedState = 'completed' | 'failed'

/** A parent's view of its children. `ignored` ones have failed without failing it. */
export const childSets = ['unprocessed', 'processed', 'ignored', 'failed'] as const
export type ChildSet = (typeof childSets)[number]

/** The token of a caller that neither takes nor checks a lock. */
export const noToken = '0'

export interface BullmqParent {
  readonly topic: string
  readonly id: string
  /** BullMQ's qualified names of the parent's queue and of the child's. */
  readonly queue: string
  readonly childQueue: string
  /** Without it, the parent keeps waiting for a child that has failed. */
  readonly onFailure?: 'fail' | 'continue' | 'ignore' | 'remove' | undefined
}

export interface Deduplication {
  readonly id: string
  /** Without it, the key lasts until its job has finished. */
  readonly ttl?: number | undefined
  readonly extend?: boolean | undefined
  readonly replace?: boolean | undefined
  readonly reschedule?: boolean | undefined
  readonly keepLastIfActive?: boolean | undefined
}

export interface BullmqFailure {
  readonly reason?: string | undefined
  /** A JSON array. */
  readonly stacktrace?: string | undefined
}

export interface NewBullmqJob {
  /** Default: the queue's next number. */
  readonly id?: string | undefined
  readonly name: string
  readonly data: Base64
  /** JSON, which the broker does not read. */
  readonly options: string
  readonly timestamp: number
  readonly delay?: number | undefined
  readonly priority?: number | undefined
  readonly lifo?: boolean | undefined
  readonly deduplication?: Deduplication | undefined
  readonly schedulerId?: string | undefined
  /** The caller must have checked that a parent in another queue exists. */
  readonly parent?: BullmqParent | undefined
  /** A job that has this id already gets the parent, which can then read its result. */
  readonly mayAdopt?: boolean | undefined
  /** If a job has this id already, its parent has this key and does not exist any more. */
  readonly lostParent?: string | undefined
}

/** What a job that is copied from another system has done there. */
export interface BullmqPast {
  /** The queue takes one copy with this token, for `keepMs`. */
  readonly token: string
  readonly keepMs: number
  readonly attemptsMade: number
  readonly attemptsStarted: number
  readonly progress?: Base64 | undefined
  readonly failure?: BullmqFailure | undefined
  readonly processedOn?: number | undefined
  readonly failedOn?: number | undefined
  readonly completed?: { readonly on: number; readonly result: Base64 } | undefined
  readonly processedBy?: string | undefined
  readonly deduplicationId?: string | undefined
  /** With `keepLastIfActive`: the job to add when this one has finished. Its parent is ignored. */
  readonly next?: NewBullmqJob | undefined
  /** For a delayed job. */
  readonly dueAt?: number | undefined
  readonly stalls?: number | undefined
  readonly deferredFailure?: string | undefined
  readonly logs?: readonly string[] | undefined
  /** Copy a parent before its children: they do not tell it that they exist. */
  readonly children?: readonly (BullmqChild & { readonly set: ChildSet })[] | undefined
  readonly waitsForChildren?: boolean | undefined
  /** It is its scheduler's next job, and is left out if that has another one here. */
  readonly isPending?: boolean | undefined
}

export interface BullmqNode {
  readonly topic: string
  readonly job: NewBullmqJob & { readonly id: string }
  readonly hasChildren?: boolean | undefined
  /** Set by a broker: the parent, in another queue, counts this child already. */
  readonly isAttached?: boolean | undefined
}

export interface Claimer {
  /** Unique, and shown as the worker of its jobs. */
  readonly worker: string
  readonly name?: string | undefined
  readonly token: string
  readonly lockMs: number
  readonly limiter?: { readonly max: number; readonly duration: number } | undefined
}

export interface BullmqScheduler {
  readonly id: string
  readonly name: string
  readonly data: Base64
  /** The JSON of the template's options. */
  readonly options: string
  readonly pattern?: string | undefined
  readonly tz?: string | undefined
  readonly every?: number | undefined
  readonly offset?: number | undefined
  readonly limit?: number | undefined
  readonly startDate?: number | undefined
  readonly endDate?: number | undefined
}

export interface StoredScheduler extends BullmqScheduler {
  /** The time and the id of its pending job. */
  readonly next: number
  readonly jobId: string
  readonly iterations: number
}

/** A scheduler's next job. The broker computes `at` if the scheduler has an interval. */
export interface Iteration extends Pick<NewBullmqJob, 'options' | 'priority' | 'lifo'> {
  readonly at?: number | undefined
}

interface Held {
  readonly id: string
  readonly token: string
}

interface Ending extends Held {
  readonly now: number
  readonly failure?: BullmqFailure | undefined
  /** Also claims the next job. */
  readonly claimer?: Claimer | undefined
}

interface Batch {
  readonly ids: readonly string[]
  /** Repeat the command with it. */
  readonly cursor?: string | undefined
}

/** The commands and their values. */
export interface BullmqCommands {
  /** The id of the job, or of the one that it duplicates. With `past`, null for a repeat. */
  add: [{ readonly job: NewBullmqJob; readonly past?: BullmqPast | undefined }, string | null]
  /** Parents come before their children. Results are null for the nodes of other queues. */
  flow: [{ readonly nodes: readonly BullmqNode[] }, (string | BullmqDenial | null)[]]
  claim: [{ readonly now: number; readonly claimer: Claimer }, null]
  finish: [
    Ending & {
      /** Missing for a job that has failed. */
      readonly result?: Base64 | undefined
      readonly attempts: number
      /** Of the jobs in the same state: how many to keep, and for how many seconds. */
      readonly keep?:
        | Readonly<Partial<Record<'count' | 'age' | 'limit', number | undefined>>>
        | undefined
      /** Counts the job in BullMQ's metrics. */
      readonly dataPoints?: number | undefined
    },
    null,
  ]
  /** Without `failure`, this one and the next use no attempt. */
  delay: [Ending & { readonly delay: number }, null]
  retry: [Ending & { readonly lifo?: boolean | undefined }, null]
  /** Puts the job first in the queue. The value is what is left of the rate limit's window. */
  release: [Held, number]
  /** False if the job has no unprocessed child, or `child` is not one. */
  waitForChildren: [Held & { readonly child?: string | undefined }, boolean]
  /** Handles the first `count` locks. `lost` has the ids of those that the caller no longer has. */
  extend: [
    { readonly locks: readonly Held[]; readonly ms: number },
    { readonly lost: readonly string[]; readonly count: number },
  ]
  /** Makes stalled jobs waiting, at most once per interval. */
  sweep: [
    {
      readonly maxStalls: number
      readonly intervalMs: number
      readonly cursor?: string | undefined
    },
    Batch,
  ]
  revive: [
    {
      readonly id: string
      readonly state: FinishedState
      readonly lifo?: boolean | undefined
      readonly resetsMade?: boolean | undefined
      readonly resetsStarted?: boolean | undefined
    },
    null,
  ]
  /** Makes the first jobs of a state waiting. True if there may be more. */
  reviveAll: [
    { readonly state: FinishedState | 'delayed'; readonly count: number; readonly until: number },
    boolean,
  ]
  promote: [{ readonly id: string }, null]
  changeDelay: [{ readonly id: string; readonly now: number; readonly delay: number }, null]
  changePriority: [{ readonly id: string; readonly priority: number; readonly lifo: boolean }, null]
  updateData: [{ readonly id: string; readonly data: Base64 }, null]
  progress: [{ readonly id: string; readonly value: Base64 }, null]
  /** Appends `text`, and keeps the last `keep` lines. The value is their number. */
  log: [{ readonly id: string; readonly text?: string; readonly keep?: number | undefined }, number]
  /** `ask` removes only a job without children. Children that have a lock stay. */
  remove: [
    { readonly id: string; readonly children: 'keep' | 'remove' | 'ask' },
    'removed' | 'locked' | 'hasChildren',
  ]
  removeUnprocessedChildren: [{ readonly id: string }, null]
  /** Makes a child a job without a parent. */
  detach: [{ readonly id: string }, null]
  /** Removes jobs that are no younger than `until`, apart from locked ones and schedulers'. */
  clean: [
    {
      readonly state: BullmqState
      readonly until?: number | undefined
      readonly limit: number
      readonly cursor?: string | undefined
    },
    Batch,
  ]
  /** Removes some of all that a paused queue has. True if there is more. */
  obliterate: [{ readonly force: boolean }, boolean]
  pause: [{ readonly isPaused: boolean }, null]
  /** Null removes a field. The value counts the fields that were added or removed. */
  setMeta: [{ readonly fields: readonly (readonly [string, string | null])[] }, number]
  /** Holds all limited workers for this long; 0 ends the window. True if there was one. */
  holdLimiter: [{ readonly ms: number }, boolean]
  removeDeduplication: [{ readonly id: string; readonly jobId?: string | undefined }, boolean]
  /** The id and the delay of the next job. */
  setScheduler: [
    { readonly now: number; readonly scheduler: BullmqScheduler; readonly next: Iteration },
    readonly [id: string, delay: number],
  ]
  /** Adds the next job, if `after` is the scheduler's latest one. */
  advanceScheduler: [
    { readonly now: number; readonly id: string; readonly after: string; readonly next: Iteration },
    string | null,
  ]
  /**
   * Continues the other system's numbers, and its rate limit's window. False if the queue has had
   * jobs before its first import.
   */
  importQueue: [
    {
      readonly keepMs: number
      readonly lastId: number
      readonly limiter?: readonly [count: number, leftMs: number] | undefined
    },
    boolean,
  ]
  /** Stores a deduplication key that expires, and can outlast its job, unless it is in use. */
  importKey: [{ readonly id: string; readonly jobId: string; readonly ttl: number }, null]
  /** Stores a scheduler without its job. False for a repeat, or if its id is in use. */
  importScheduler: [
    Pick<BullmqPast, 'token' | 'keepMs'> & { readonly scheduler: StoredScheduler },
    boolean,
  ]
  removeScheduler: [{ readonly id: string }, boolean]
  /** `fields` has names and values in turns. The value is the event's id. */
  publish: [{ readonly fields: readonly string[]; readonly keep?: number | undefined }, string]
  trimEvents: [{ readonly keep: number }, number]
  /** The id of the last event. It is a command, so that later commands do not overtake it. */
  listen: [Record<never, never>, string]
}

type Tagged<Tag extends string, Table extends { [N in keyof Table]: unknown[] }, Name> = {
  [N in keyof Table]: { readonly [T in Tag]: N } & Table[N][0]
}[Name & keyof Table]

export type BullmqCommand<N = keyof BullmqCommands> = Tagged<'do', BullmqCommands, N>

/** Why a command has changed nothing. */
export interface BullmqDenial {
  readonly denied:
    | 'noJob'
    | 'noLock'
    | 'otherLock'
    | 'otherState'
    | 'pendingChildren'
    | 'failedChildren'
    | 'noParent'
    | 'otherParent'
    | 'schedulerJob'
    | 'idTaken'
    | 'slotsTaken'
    | 'notPaused'
    | 'activeJobs'
}

export interface Claimed<Job = BullmqJob> {
  readonly job?: Job | undefined
  /** How long the rate limit holds the worker. */
  readonly limitedMs?: number | undefined
  readonly dueAt?: number | undefined
}

export interface BullmqResult<Value = unknown, Job = BullmqJob> {
  readonly value: Value
  readonly claimed?: Claimed<Job> | undefined
  /** The command has effects in these queues, which the wait for `delivery` awaits. */
  readonly sent?: { readonly sequence: number; readonly topics: readonly string[] } | undefined
}

export interface BullmqJobState {
  readonly state: BullmqState
  readonly isLocked?: boolean | undefined
  readonly parent?: BullmqParent | undefined
  readonly children?: Readonly<Record<ChildSet, number>> | undefined
}

export interface BullmqJob extends BullmqJobState {
  readonly id: string
  readonly name: string
  readonly data: Base64 | null
  /** Missing for a job that BullMQ has not added. */
  readonly options?: string | undefined
  readonly timestamp: number
  readonly delay: number
  readonly priority: number
  readonly attemptsMade: number
  readonly attemptsStarted: number
  readonly stalls?: number | undefined
  readonly processedOn?: number | undefined
  readonly processedBy?: string | undefined
  readonly finishedOn?: number | undefined
  /** The worker that gets the job fails it with this reason. */
  readonly deferredFailure?: string | undefined
  readonly deduplicationId?: string | undefined
  readonly schedulerId?: string | undefined
  /** The delay with which its scheduler has added it. */
  readonly firstDelay?: number | undefined
  readonly progress?: Base64 | undefined
  readonly result?: Base64 | undefined
  readonly failure?: BullmqFailure | undefined
}

export interface BullmqChild {
  readonly topic: string
  readonly queue: string
  readonly id: string
  /** The result as base64, or the reason of a failure. Missing if the parent had no room for it. */
  readonly value?: string | undefined
}

export interface BullmqMetrics {
  count: number
  /** When the last data point was added, and the count then. */
  lastMs: number
  lastCount: number
}

export interface BullmqOverview {
  readonly counts: Readonly<Record<BullmqState | 'schedulers', number>>
  readonly fields: readonly (readonly [string, string])[]
  readonly isPaused: boolean
  /** The sequence of the last message for another queue. */
  readonly lastMessage: number
  readonly limiter?: { readonly count: number; readonly leftMs: number } | undefined
}

export interface BullmqClient {
  readonly id: string
  /** What Redis would have as the name of the connection. */
  readonly name: string
  /** Only for a worker. */
  readonly concurrency?: number | undefined
}

interface Slice {
  readonly skip: number
  readonly limit: number
}

/** The queries and their results. */
export interface BullmqQueries {
  job: [{ readonly id: string }, BullmqJob | null]
  state: [{ readonly id: string }, BullmqJobState | null]
  overview: [Record<never, never>, BullmqOverview]
  /** The topics that have yet to get messages of this queue. */
  outbox: [Record<never, never>, string[]]
  priority: [{ readonly priority: number }, number]
  /**
   * Ids in the order in which their jobs start, are due, or have ended. The work per query is
   * bounded: go on with the cursor, and what is left to skip. `before` limits delayed jobs.
   */
  range: [
    Slice & {
      readonly state: BullmqState | 'schedulers'
      readonly isBack?: boolean | undefined
      readonly before?: number | undefined
      readonly cursor?: string | undefined
    },
    Batch & { readonly skipped: number },
  ]
  /** This one and the next may have fewer items than `limit`, but at least one if there is any. */
  logs: [Slice & { readonly id: string }, { readonly items: string[]; readonly count: number }]
  children: [
    Slice & { readonly id: string; readonly set: ChildSet; readonly key?: string | undefined },
    { readonly items: BullmqChild[]; readonly count: number },
  ]
  deduplicated: [{ readonly id: string }, string | null]
  scheduler: [{ readonly id: string }, StoredScheduler | null]
  /** The points are counts per minute, newest first. */
  metrics: [{ readonly state: FinishedState }, (BullmqMetrics & { points: number[] }) | null]
}

export type BullmqQuery<N = keyof BullmqQueries> = Tagged<'get', BullmqQueries, N>

/** A request ends the wait of its client's previous one. */
interface Waiter {
  readonly client: string
  readonly waitMs: number
}

/** The requests about what a leader keeps only in memory, or that wait. */
export interface BullmqWaits {
  /** 0 if a job may be claimable; a due time if that is before `before`; otherwise null. */
  job: [Waiter & { readonly before: number }, number | null]
  events: [Waiter & { readonly after: string }, (readonly [id: string, fields: string[]])[]]
  /** Whether the messages of a result's `sent` have all arrived. */
  delivery: [Waiter & NonNullable<BullmqResult['sent']>, boolean]
  /** Replaces the clients of one process. */
  present: [{ readonly process: string; readonly clients: readonly BullmqClient[] }, null]
  clients: [Record<never, never>, readonly BullmqClient[]]
}

export type BullmqWait<N = keyof BullmqWaits> = Tagged<'for', BullmqWaits, N>
