// The row that every commit writes: the store's counters, and the positions of its long tasks. It
// is stored as JSON, so the names of the fields are a stored format. Only a field's owner assigns
// it; see `keys.ts`.

import type { InvalidJobs } from '@klamm/protocol/job-holds'
import type { JobState } from '@klamm/protocol/jobs'
import type { SubscriptionNotices } from '@klamm/protocol/subscriptions'
import type { Rows } from '../table/core/rows.ts'
import { kinds } from './keys.ts'
import type { Starts } from './rate-window.ts'

/** The queue's kind may add fields of its own. */
export interface Meta {
  // Owner: state/meta.ts
  /** Since the partition became a store. `failed` counts attempts. */
  readonly totals: Record<'added' | 'completed' | 'failed' | 'dead', number>
  /** The number of schedulers. */
  schedulers: number
  /** Whether no job may start. */
  isPaused: boolean
  /** The log must be deleted up to this offset. Missing once it is; see `demandReclaim`. */
  reclaimBelow?: number | undefined
  /** The last clone of the cluster for which the store was paused. */
  cloneId?: string | undefined

  // Owner: state/states.ts
  /** The length of each state's list (invariant JOB-2). */
  readonly counts: Record<JobState, number>
  /** The delayed jobs that have failed before. */
  retrying: number
  /** The suspended jobs with `Extras.retriesStep`. Missing if there is none. */
  retryingSteps?: number | undefined
  /** The number of `held` rows. Missing if there is none. */
  held?: number | undefined
  /** The jobs with `Extras.invalid`. Missing if there is none. */
  invalid?: InvalidJobs | undefined
  /** The size of the completed and cancelled jobs. */
  historyLength: number
  /** The last `Job.sequence`. */
  sequence: number

  // Owner: state/payloads.ts
  /** The size of the data in the log that rows refer to. Missing if there is none. */
  referencedBytes?: number | undefined

  // Owner: state/result-readers.ts
  /** The length of the results that have outlasted their jobs. Missing if there is none. */
  keptResultsLength?: number | undefined

  // Owner: state/groups.ts
  /** The last `Group.turn`. */
  turn: number

  // Owner: state/key-state.ts
  /** The number of keys with state. */
  states?: number | undefined

  // Owner: state/versions.ts
  /** Set once a waiting job or a state has had a version. Other stores save the look-ups. */
  hasVersions?: boolean | undefined

  // Owner: state/declined.ts
  /** The number of waiting jobs for each `Extras.declinedBy`. Missing if there is none. */
  declined?: Record<string, number> | undefined

  // Owner: state/subscription.ts
  /** Set if a topic feeds the queue. */
  subscription?: Subscription | undefined

  // Owner: state/id-facts.ts
  /** Set with the first fact. Most stores never have one, and save the look-ups. */
  hasNotes?: boolean | undefined
  /** The length of the rows of kept signals. */
  keptLength?: number | undefined

  // Owner: rules/kept-copies.ts
  /** Set with the first kept change. */
  kept?: KeptCopies | undefined

  // Owner: rules/dependencies.ts
  /** The sequence of the last message that tells a dependent of a retry. */
  retrySequence?: number | undefined

  // Owner: state/outbox.ts
  /** The number of messages in the outbox. */
  outbox: number
  /** The sequence of the last message. */
  message: number

  // Owner: rules/adding.ts
  /** The last job number. */
  job: number

  // Owner: rules/claiming.ts
  /** The number of claims so far, which says when a lower priority has its turn. */
  claims: number
  /** The starts that count for the queue's rate limit. */
  readonly starts: Starts

  // Owner: rules/leases.ts
  /** By `Worker.hash`: the wall time at which the lease ends of a worker that is not connected. */
  unheard?: Readonly<Record<number, number>> | undefined

  // Owner: rules/crash-holds.ts
  /** The last instances on which a worker has closed properly after a failure, oldest first. */
  closed?: readonly (readonly [brokerId: number, atMs: number])[] | undefined

  // Owner: rules/effects.ts
  /** Set once a job has enqueued another. From then on, a full outbox keeps jobs from starting. */
  hasEnqueued?: boolean | undefined

  // Owner: rules/failure-jobs.ts
  /** Set by the first worker with an `onFailure` handler. */
  failures?: Failures | undefined

  // Owner: rules/last-error.ts
  /** The first line of the latest failure, for operators. */
  lastError?: { readonly at: number; readonly error: string } | undefined
  /** When a job that had failed last got past a step. Below `lastError.at` if that came later. */
  recoveredAt?: number | undefined
  /** When the last back-off of a step ends. */
  stepRetryAt?: number | undefined

  // Owner: rules/upkeep.ts
  /** The time of the last commit, with a pending jump. If in the future, the clock was ahead. */
  clockMs: number
  /** The rules that the groups' places in the rotation reflect. */
  groupRules: string
  /** The next keys of the scans that are under way. */
  readonly sweeps: { groups?: string | undefined; clock?: string | undefined }

  // Owner: rules/erasing.ts
  /** Set if a user has removed jobs since `aging` was last set. */
  hasRemoved?: true | undefined
  /** A time after a removal, and the end of the log then. The log below is deleted later. */
  aging?: readonly [atMs: number, offset: number] | undefined
  /** When that deletion was last demanded. The brokers then rewrite their files. */
  agedAt?: number | undefined

  // Owner: rules/repair.ts
  /** The pass and the next key of a repair that is under way. */
  repair?: string | undefined
  /** Where the log of the last repair begins. A table that was built from earlier is wrong. */
  repairedFrom?: number | undefined

  // Owner: serving/intake.ts
  /** The produced records before this offset have become jobs, or wait for their transaction. */
  intakeOffset: number

  // Owner: serving/reclaimer.ts
  /** Every row, and the data that it refers to, has been logged at or after this offset. */
  completeFrom: number
  /** While all rows are being logged again: the offset at which that began, and the next key. */
  relog?: { readonly from: number; key: string } | undefined

  // Owner: migration/take-over.ts
  /** The step of a migration from a share group that is under way. */
  upgrade?: 'state' | 'jobs' | undefined

  // Owner: events/core/events.ts
  /** Until when events are written to `Q.job-events`, and the earlier ones that are still to be. */
  events?: { readonly untilMs: number; missed?: MissedEvents | undefined } | undefined
}

export interface Subscription {
  topicId: string
  /** Rises whenever offsets may be read again: after a replay, a new topic or a truncation. */
  generation: number
  /** By partition: the next offset, and the leader epoch of the record before it or -1. */
  offsets: number[]
  epochs: number[]
  /** The unfinished jobs by partition, their total, and the length of their payloads. */
  readonly unfinished: number[]
  jobs: number
  length: number
  /** The replays that have gone backwards. Each runs the rows of an outbox once more. */
  rewinds?: number | undefined
  /** The latest events in a row that were dead letters for lack of a name. */
  nameless?: number | undefined
  skipped?: SubscriptionNotices['skipped']
  /** All of `skipped` are also passed over, so the notice ends with their delivery. */
  remembersSkipped?: true | undefined
  forgotten?: SubscriptionNotices['forgotten']
  /** The jobs with `Extras.isSetAside`, which do not count as unfinished. */
  setAside?: { readonly name: string; count: number; isDropped?: true }[] | undefined
  /** The `EventHandlers.deadHoldsKey` of the last process to subscribe. */
  deadHoldsKey?: boolean | undefined
  heldKeys?: SubscriptionNotices['heldKeys']
  reset?: SubscriptionNotices['reset']
  /** See `SubscriptionSummary.missed`. */
  missed?: { readonly count: number; readonly at: number } | undefined
}

interface Failures {
  /** Each death from this time on gets a failure job. */
  readonly since: number
  /** The part of `totals.dead` that needs no further scan. */
  deaths: number
  /** While the dead jobs are scanned for those without a failure job: the next key. */
  scan?: string | undefined
}

interface KeptCopies {
  /** This many partitions have all kept changes, or will get them from the outbox. */
  partitions: number
  /** The next key to copy to the partition after those. */
  key?: string | undefined
  /** The sequence of the last copy. */
  sequence: number
}

interface MissedEvents {
  /** The jobs that have finished in this span have no event yet. */
  readonly fromMs: number
  readonly toMs: number
  /** The next key in the list of completed jobs, and then in that of cancelled ones. */
  key: string
}

/** The part of a store that holds the row. */
interface MetaTable {
  readonly rows: Rows
  readonly meta: Meta
}

/** The meta row of a partition that becomes a store. */
export function firstMeta(logStartOffset: number, logEndOffset: number): Meta {
  return {
    counts: noCounts(),
    totals: { added: 0, completed: 0, failed: 0, dead: 0 },
    retrying: 0,
    schedulers: 0,
    outbox: 0,
    historyLength: 0,
    job: 0,
    sequence: 0,
    turn: 0,
    message: 0,
    claims: 0,
    isPaused: false,
    starts: [],
    clockMs: 0,
    groupRules: '',
    sweeps: {},
    intakeOffset: logStartOffset,
    completeFrom: logEndOffset,
  }
}

export function noCounts(): Record<JobState, number> {
  const unfinished = { waiting: 0, active: 0, delayed: 0, blocked: 0, suspended: 0 }
  return { ...unfinished, completed: 0, dead: 0, cancelled: 0 }
}

/** Undefined before the first commit. */
export function readMeta(rows: Rows): Meta | undefined {
  return rows.read<Meta>(kinds.meta)
}

/** A commit happens only if a row has changed. So call this after a change of nothing else. */
export function saveMeta({ rows, meta }: MetaTable): void {
  rows.write(kinds.meta, meta)
}

export function countTotal({ meta }: MetaTable, total: keyof Meta['totals']): void {
  meta.totals[total] += 1
}

export function countSchedulers({ meta }: MetaTable, step: 1 | -1): void {
  meta.schedulers += step
}

/** Needs no commit: until one stores it, every leader does the same. */
export function pauseForClone({ meta }: MetaTable, cloneId: string | undefined): void {
  if (cloneId === undefined || cloneId === meta.cloneId) return
  meta.cloneId = cloneId
  meta.isPaused = true
}

export function setPaused({ meta }: MetaTable, isPaused: boolean): void {
  meta.isPaused = isPaused
}

/**
 * Has the log deleted below `offset`, whatever its size and retention. An offset beyond the end of
 * the log stands for the end after this commit.
 */
export function demandReclaim(store: MetaTable, offset: number): void {
  const highest = Math.max(store.meta.reclaimBelow ?? 0, offset)
  store.meta.reclaimBelow = Math.min(highest, Number.MAX_SAFE_INTEGER)
  saveMeta(store)
}

/** Call between commits. Limits the demand to the log, and ends it once it is met. */
export function settleReclaimDemand(
  store: MetaTable,
  log: { readonly logStartOffset: number; readonly logEndOffset: number },
): void {
  const { meta } = store
  if (meta.reclaimBelow === undefined) return
  if (meta.reclaimBelow <= log.logStartOffset) meta.reclaimBelow = undefined
  else if (meta.reclaimBelow > log.logEndOffset) meta.reclaimBelow = log.logEndOffset
  else return
  saveMeta(store)
}
