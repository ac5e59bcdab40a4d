// A job's main row, and its details. The row is written at every change of state, so whatever is
// large or rare has a row of its own.

import { assert, present } from '@klamm/base'
import type { StepHold } from '@klamm/protocol/job-holds'
import type { OutputSpan } from '@klamm/protocol/job-output'
import type {
  DescribedUndo,
  JobAddress,
  JobRules,
  JobState,
  Overtaking,
  ResultPlace,
} from '@klamm/protocol/jobs'
import { FieldReader, type Fields, jsonOf } from '../table/core/fields.ts'
import { digits } from '../table/core/key-parts.ts'
import type { Rows } from '../table/core/rows.ts'
import { kinds } from './keys.ts'

/** The job that invoked another one, and the step that waits for it. */
export interface Parent extends JobAddress {
  /** A later job may take the parent's id, but not its number. */
  readonly number: number
  readonly step: string
}

/** A list of `waiter` rows: the number of the job that has begun it, and its length. */
export type Waiters = readonly [list: number, count: number]

/** The size of a job's output, and who has written to it last. */
export interface Output {
  /** Of all values that it has ever written. */
  count: number
  length: number
  /** The length of the hashes of the values that a replay must not write again. */
  keptLength: number
  /** The highest attempt that readers were told. */
  attempt: number
  /** The last claim that has written, and whether that has ended by suspending the job. */
  start: number
  isSuspended?: boolean | undefined
  /** Missing in output that was stored below `klamm.version` 6. */
  spans?: OutputSpans
}

/** See `void-output.ts`. */
export interface OutputSpans {
  /** The job's first values, this many, are in no span. */
  readonly since: number
  /** The values outside steps that the handler has not gone past. */
  open: OutputSpan | undefined
  /** The number of the last row for a span that it has gone past, and the length of their marks. */
  passed: number
  marksLength: number
  /** The number of void spans, and their size. */
  voids: number
  readonly voided: { count: number; length: number }
  /** The size of the deleted values: those of `voids` spans, and of the next one up to `after`. */
  readonly deleted: { count: number; length: number; voids: number; after: number }
}

/** Of a job that has called a step with an undo. */
export interface Undo {
  /** The last claim that has registered an undo, and the one that was asked to stop. */
  start: number
  stopped?: number | undefined
  /** What the handler has seen in the claim `start`, and must see again to reach its undos. */
  readonly attemptsMade: number
  /** See `ClaimedJob.passed`. */
  passed?: number | undefined
  /** These two are missing while the job runs forward. */
  state?: DescribedUndo['state'] | undefined
  cause?: DescribedUndo['cause'] | undefined
}

/**
 * What few jobs have. A job without it has no detail rows. It is stored as JSON, so the names of
 * the fields are a stored format. The queue's kind may add fields of its own.
 */
export interface Extras {
  /** The job's flow, and the name by which its dependents know it. */
  flow?: { readonly id: string; readonly ref: string } | undefined
  /** What its dependencies call it in place of a chosen id, which other flows may use too. */
  alias?: string | undefined
  parent?: Parent | undefined
  /** Only then may its parent and its dependents get the result of a job that replaces it. */
  hasChosenId?: boolean | undefined
  /** It has invoked a child with a chosen id, which an erasure must not take for its own. */
  invokesChosenIds?: true | undefined
  waiters?: Waiters | undefined
  /** Its producer's record is in the topic already, so it gets none when it is first due. */
  isProduced?: boolean | undefined
  /** In a subscription: the partition of its event, and what it counts towards the size limit. */
  event?: readonly [partition: number, length: number] | undefined
  /** Set for a failure job: the id and the group of the dead job, by which an erasure finds it. */
  failureOf?: { readonly id: string; readonly group: string } | undefined
  /** The `at` of its last death that has got a failure job, or needs none. */
  handledAt?: number | undefined
  /** Set while an event is blocked, outside its key's order, because its handler has gone. */
  isSetAside?: true | undefined
  /** See `ClaimedJob.isLate`. */
  isLate?: true | undefined
  /** When a schema first rejected it, and the `Worker.hash` of the workers whose schemas have. */
  invalid?: { readonly at: number; readonly by: readonly number[] } | undefined
  /** The dependencies that the job still waits for; undefined if it has none. */
  pending?: number | undefined
  /** Set while other rows keep results for it; see `result-readers.ts`. */
  readsResults?: true | undefined
  /** For the job of a tick: the id of its scheduler, and that one's option `missed`. */
  runOf?: readonly [scheduler: string, missed: string] | undefined
  /** For the job of a scheduler with `missed: 'skip'`: when it is missed, unless it has started. */
  skipsAt?: number | undefined
  /** Its handler has asked to run later, and it has not failed, suspended or finished since. */
  isPutOff?: true | undefined
  /** Whether it runs although a dependency is dead or cancelled. */
  runsAfterFailure?: boolean | undefined
  /** The count and the length of its steps and signals, so that a limit needs no scan. */
  steps?: number | undefined
  stepsLength?: number | undefined
  /** The `order` of the last end of a step. Set once a worker has asked for numbered ends. */
  stepEnds?: number | undefined
  /** With `stepEnds`: no wait is due before this time. Missing if none has a deadline. */
  stepsDueAt?: number | undefined
  /** With `stepsDueAt`: the names of all open waits with a deadline, unless they are too many. */
  timedWaits?: readonly string[] | undefined
  /** Set if its attempt has been suspended, so that rate limits ignore its next claim. */
  hasSuspended?: boolean | undefined
  /** Set if a step was in a back-off at its last suspension. */
  retriesStep?: true | undefined
  /** The number of the last signal that came before its wait. */
  signals?: number | undefined
  /** `signals` at the last retry from a step. Those may be sent again, with other values. */
  resendable?: number | undefined
  /** How many of its waits have had an `event`. With any, a signal looks through its steps. */
  eventWaits?: number | undefined
  /** `attemptsMade` at the start of the current attempt, if progress has reset that since. */
  attemptsBefore?: number | undefined
  /** What its validations count towards their limit, if it has any. */
  validationsLength?: number | undefined
  undo?: Undo | undefined
  /** The step whose failure has killed it, and one with which its handler has reacted to that. */
  compensated?: readonly [failed: string, by: string] | false | undefined
  /** The id of the job that its parent has invoked in its place. */
  supersededBy?: string | undefined
  /** The version that its handler sees, once `rules.version` has been raised above that. */
  ownVersion?: number | undefined
  /** The last `wake`: the start that it named, and what it has left for the next one. */
  wake?: readonly [start: number, patienceMs: number, overtaking?: Overtaking] | undefined
  /** The worker in which the handler of a suspended job may yet go on, and the job's deadline. */
  watch?: readonly [worker: string, suspendedAt: number, deadline: number] | undefined
  /** The number of its next log line. */
  logLines?: number | undefined
  output?: Output | undefined
  /** The retry delay, while the job waits it out. It limits `at` after the clock has gone back. */
  backoffMs?: number | undefined
  /** The broker in whose process it has last failed, and when. */
  failedOn?: readonly [brokerId: number, atMs: number] | undefined
  /** The id of the worker in which it has last failed, until it has survived another attempt. */
  failedIn?: string | undefined
  /** How many of its runs in a row have ended because their instance fell silent. */
  silences?: number | undefined
  /** When its scheduler found that an earlier one of its jobs may have killed an instance. */
  afterCrashAt?: number | undefined
  /** It is held while it is delayed until this time. Cleared by its release or its next claim. */
  heldUntil?: number | undefined
  /** When a waiting job became due, if its `at` is earlier because of its place in the order. */
  dueAt?: number | undefined
  /** Set while a delayed, suspended or dead job of an ordered queue holds up its key. */
  holdsKey?: boolean | undefined
  /** It has completed with a change of state or with enqueued jobs, which must not be repeated. */
  hasEffects?: boolean | undefined
  /** Of its key's state when it died or was cancelled with steps, which may rest on that. */
  stateHash?: number | undefined
  /** A later job has taken its id. While it is unfinished, it has an `earlier` row. */
  isEarlier?: boolean | undefined
  /** A later job in another partition has taken its id. */
  hasYieldedId?: boolean | undefined
  /** A later job replaces it, so it gets no further attempt. */
  isReplaced?: boolean | undefined
  /** While it is waiting or active: the `Decliners` that do not get it. */
  declinedBy?: string | undefined
  /** Why the worker in `declinedBy` could not replay it. */
  stepHold?: StepHold | undefined
  /** With the error of a `stepHold`: when it was first held, and when its holders get it again. */
  holdRetry?: readonly [sinceMs: number, dueMs: number] | undefined
  /** See `ClaimedJob.replay`. */
  replay?: 'exact' | undefined
  /** Set while it waits under an order key, where it is in no section of its list. */
  isInOrder?: boolean | undefined
  /** For a debounced job: when the first of those that it has replaced was added, or it itself. */
  debouncedAt?: number | undefined
  /** The number of the debounced job that is blocked until this one has finished. */
  successor?: number | undefined
  /**
   * When it last left each state, for changes by filter. The moves of most jobs are not noted,
   * since their row tells the time: becoming due for the first time, starting and finishing.
   */
  leftAt?: Partial<Record<JobState | 'finished', number>> | undefined
}

/**
 * A copy of the row, which `saveJob` writes back. Times are wall-clock ms. While the job is in a
 * list, only `states.ts` may change `state`, `at`, `sequence` and `priority`, which make its key.
 */
export interface Job {
  /** Unique in the partition, and ascending. */
  readonly number: number
  /** The user's name for the job. Several jobs can have one id; it finds the latest. */
  readonly id: string
  /** Chooses the handler. */
  readonly name: string
  state: JobState
  /** When the store got the job. The row has the other times as differences, which are short. */
  readonly addedAt: number
  /** When the job was first due. */
  timestamp: number
  /**
   * When it entered its state. For a delayed job, when it is due; for a suspended one, its next
   * deadline, or `never`.
   */
  at: number
  /** Its place in the order of arrival. 0 puts it last when it next becomes waiting. */
  sequence: number
  /** The priority under which it waits. It follows `rules` only when the job is listed again. */
  priority: number
  /** Whether the topic has had an ordinary record for it, which it gets when it is first due. */
  hasRecord: boolean
  /** The failed attempts since it was added or retried, or has saved a step. */
  attemptsMade: number
  /** How often it has been claimed. It is never reset, so with `number` it names one claim. */
  start: number
  /** The time of the last claim. */
  startedAt: number
  /** The last start that its worker has reported an outcome for, to answer a repeated report. */
  settled: number
  /** One of `suspicions`: how likely it is that the job has crashed a worker. */
  suspicion: number
  /** The length of its payload, result and details. */
  length: number
  /** Its id's window from `addedAt`: 1 if that is only until it has finished, 0 if it has none. */
  reservedMs: number
  /** Its own options, which override the queue's. */
  rules: JobRules | undefined
  extras: Extras | undefined
  /** Not stored: the state from whose list `states.ts` has taken this copy. */
  unlistedFrom: JobState | undefined
}

/** How a job has ended. It is stored as JSON in messages and in `early` rows. */
export interface Ending {
  readonly state: 'completed' | 'dead' | 'cancelled'
  readonly result?: string | undefined
  /** The result was too large to copy. */
  readonly isResultOmitted?: boolean | undefined
  /** The result stays there until the dependent frees it. */
  readonly resultAt?: ResultPlace | undefined
  /** The job is gone: `now`, or `later` than the end that it has reported before. */
  readonly deleted?: 'now' | 'later' | undefined
  /** For the parent of a dead job; see `StepFailure.thrown`. */
  readonly thrown?: string | undefined
  readonly error?: string | undefined
}

/** A short form for extras that most jobs of a queue have. It is faster than JSON. */
export interface CompactExtras {
  /** Undefined if the extras do not fit the short form. */
  compactOf(extras: Extras, addedAt: number): Fields | undefined
  readCompact(row: FieldReader, addedAt: number): Extras | undefined
}

/** The part of a store that holds jobs. */
interface JobTable {
  readonly rows: Rows
  readonly kind: CompactExtras
}

/** Later than any due time. */
export const never = 2 ** 48 - 1

/** A row has its state as an index into this list, so new states go last. */
export const storedStates = [
  'waiting',
  'active',
  'delayed',
  'blocked',
  'suspended',
  'completed',
  'dead',
  'cancelled',
] as const

export function jobKey(number: number): string {
  return kinds.job + digits(number)
}

/** The fields are read in the order in which `saveJob` writes them. */
export function readJob({ rows, kind }: JobTable, number: number): Job | undefined {
  const text = rows.get(jobKey(number))
  if (text === undefined) return undefined
  const row = new FieldReader(text)
  const addedAt = row.integer()
  return {
    number,
    addedAt,
    state: storedStates[row.integer()] as JobState,
    timestamp: addedAt + row.integer(),
    at: addedAt + row.integer(),
    sequence: row.integer(),
    priority: row.integer(),
    hasRecord: row.integer() === 1,
    attemptsMade: row.integer(),
    start: row.integer(),
    startedAt: addedAt + row.integer(),
    settled: row.integer(),
    suspicion: row.integer(),
    length: row.integer(),
    reservedMs: row.integer(),
    id: row.text(),
    name: row.text(),
    rules: row.json(),
    extras: row.json() ?? (row.hasMore ? kind.readCompact(row, addedAt) : undefined),
    unlistedFrom: undefined,
  }
}

/** Reads only `Job.at`, which is much cheaper for a job with extras. */
export function readJobAt({ rows }: JobTable, number: number): number | undefined {
  const text = rows.get(jobKey(number))
  if (text === undefined) return undefined
  const row = new FieldReader(text)
  const addedAt = row.integer()
  // The state and the timestamp.
  row.integer()
  row.integer()
  return addedAt + row.integer()
}

/** Reads a job whose number was found in the list of a state. */
export function listedJob(table: JobTable, number: number): Job {
  return present(readJob(table, number), 'a listed job must have a row')
}

export function saveJob({ rows, kind }: JobTable, job: Job): void {
  const { addedAt, rules, extras } = job
  const integers = [
    addedAt,
    storedStates.indexOf(job.state),
    job.timestamp - addedAt,
    job.at - addedAt,
    job.sequence,
    job.priority,
    job.hasRecord ? 1 : 0,
    job.attemptsMade,
    job.start,
    job.startedAt - addedAt,
    job.settled,
    job.suspicion,
    job.length,
    job.reservedMs,
  ]
  const compact = extras && kind.compactOf(extras, addedAt)
  const texts = [job.id, job.name, jsonOf(rules), compact ? '' : jsonOf(extras)]
  rows.setFields(jobKey(job.number), integers, texts, compact)
}

export function extrasOf(job: Job): Extras {
  job.extras ??= {}
  return job.extras
}

/** The empty string for a job without a group. */
export function groupOf(job: Job): string {
  return job.rules?.group ?? ''
}

/** The job's rules as clients see them. */
export function shownRules({ rules, extras }: Job): JobRules | undefined {
  if (extras?.ownVersion === undefined) return rules
  return { ...rules, version: extras.ownVersion || undefined }
}

/** The lowest version of a worker that may take the job; 0 for any. */
export function versionOf(job: Job): number {
  return job.rules?.version ?? 0
}

/** Whether it is a debounced job that waits for the end of the one before it. */
export function isSuccessor({ state, extras }: Job): boolean {
  return state === 'blocked' && extras?.debouncedAt !== undefined
}

/** See `rules/failure-jobs.ts`. */
export function isFailureJob({ extras }: Job): boolean {
  return extras?.failureOf !== undefined
}

export function isFinal(state: JobState): state is 'completed' | 'dead' | 'cancelled' {
  return state === 'completed' || state === 'dead' || state === 'cancelled'
}

/** Writes the row of a `detailKey`, and charges the job for it. The caller saves the job. */
export function writeDetail(rows: Rows, job: Job, key: string, value: unknown): void {
  assert(key[0] === kinds.detail, 'only details are written on behalf of a job')
  assert(job.extras !== undefined, 'a job with details must have extras, or they outlive it')
  job.length -= rows.get(key)?.length ?? 0
  job.length += rows.write(key, value)
}

export function deleteDetail(rows: Rows, job: Job, key: string): void {
  assert(key[0] === kinds.detail, 'only details are deleted on behalf of a job')
  const length = rows.get(key)?.length
  if (length === undefined) return
  job.length -= length
  rows.delete(key)
}

export function deleteDetails(rows: Rows, job: Job): void {
  if (job.extras !== undefined) rows.deleteAll(kinds.detail + digits(job.number))
}

/** The job must be in no list. */
export function deleteJobRow(rows: Rows, job: Job): void {
  rows.delete(jobKey(job.number))
}
