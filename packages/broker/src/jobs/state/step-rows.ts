// The rows of a job's durable steps, their limits, and the sequence in which their ends are
// numbered. A step that has ended never changes (invariant JOB-7).

import { assert } from '@klamm/base'
import {
  delayedStepError,
  type JobRefusal,
  type JobStep,
  type JobWait,
  jobLimits,
} from '@klamm/protocol/jobs'
import { digits, quoted } from '../table/core/key-parts.ts'
import { deleteDetail, extrasOf, type Job, never, writeDetail } from './job.ts'
import { detailKey } from './keys.ts'
import type { Store } from './store.ts'

export interface StepRow extends Omit<JobStep, 'retryInMs'> {
  /** Keeps the order of steps that start in the same ms. */
  readonly index?: number | undefined
  /** Its number among the waits with `event` or `events`. The lowest open one gets a signal. */
  readonly turn?: number | undefined
  /** Set if this failed child has made the job a dead letter, so that a retry repeats it. */
  readonly isRepeated?: boolean | undefined
  /** This removed wait has passed its signal on to a new one. */
  readonly isReplaced?: boolean | undefined
  /** Its value is a child's result, which has a limit of its own. */
  readonly isUncounted?: boolean | undefined
}

/** A job's row and a response name this many waits. Any more are found by a scan of its steps. */
export const maxNamedWaits = 4

/** A failure has a key of its own, which leaves the name free for the handler to try again. */
function keyOf({ number }: Job, { name, failedAt, order = 0 }: Partial<StepRow>): string {
  const key = detailKey(number, 'step', quoted(name as string))
  return failedAt === undefined ? key : key + digits(order)
}

export function readStep({ rows }: Store, job: Job, name: string): StepRow | undefined {
  const text = rows.get(keyOf(job, { name }))
  return text === undefined ? undefined : (JSON.parse(text) as StepRow)
}

export function stepRowsOf({ rows }: Store, job: Job): StepRow[] {
  return job.extras?.steps ? rows.readAll<StepRow>(detailKey(job.number, 'step')) : []
}

export function stepsOf(store: Store, job: Job): JobStep[] | undefined {
  if (!job.extras?.steps) return undefined
  return stepRowsOf(store, job)
    .sort((a, b) => a.startedAt - b.startedAt || (a.index ?? 0) - (b.index ?? 0))
    .map(row => shownStep(store, row))
}

/** Changes a row that was just read, because each claim would otherwise copy all of a job's. */
function shownStep(store: Store, row: { -readonly [K in keyof StepRow]: StepRow[K] }): JobStep {
  row.index = undefined
  if (row.turn !== undefined) row.turn = undefined
  if (row.isRepeated !== undefined) row.isRepeated = undefined
  if (row.isReplaced !== undefined) row.isReplaced = undefined
  if (row.isUncounted !== undefined) row.isUncounted = undefined
  return row.retryAt === undefined ? row : { ...row, retryInMs: msUntil(store, row.retryAt) }
}

/** A back-off that has begun while a jump of the clock is pending includes that jump. */
function msUntil({ nowMs, pendingJumpMs }: Store, atMs: number): number {
  const leftMs = Math.max(0, atMs - nowMs)
  return leftMs > pendingJumpMs ? leftMs - pendingJumpMs : leftMs
}

/** Oldest first. */
export function openWaits(store: Store, job: Job): JobWait[] {
  return (stepsOf(store, job) ?? [])
    .filter(isAwaited)
    .map(({ name, kind, startedAt, until, retryAt, attemptsMade, error, child }) => {
      return { name, kind, startedAt, until, retryAt, attemptsMade, error, child }
    })
}

/** Writes `step` in the place of `earlier`. The caller saves the job. */
export function putStep(store: Store, job: Job, step: StepRow, earlier?: StepRow): StepRow {
  const key = keyOf(job, step)
  if (earlier !== undefined && keyOf(job, earlier) === key) charge(job, -1, -lengthOf(earlier))
  else if (earlier !== undefined) deleteStep(store, job, earlier)
  charge(job, 1, lengthOf(step))
  const row = { ...step, index: earlier?.index ?? job.extras?.steps }
  writeDetail(store.rows, job, key, row)
  return row
}

export function deleteStep({ rows }: Store, job: Job, step: StepRow): void {
  deleteDetail(rows, job, keyOf(job, step))
  charge(job, -1, -lengthOf(step))
}

/** From now on, the job's ends are numbered. Waits from before may be due already. */
export function numberEnds(job: Job): void {
  const extras = extrasOf(job)
  if (extras.stepEnds !== undefined) return
  extras.stepEnds = 0
  if (extras.steps) extras.stepsDueAt = 0
}

/** Call for each new step. A worker asks for a mode only if the job has no steps of another. */
export function keepMode(job: Job, { replay }: Pick<JobStep, 'replay'>): void {
  if (replay !== undefined) extrasOf(job).replay = replay
}

export function isNumbered(job: Job): boolean {
  return job.extras?.stepEnds !== undefined
}

/** The number of a new end; undefined if the job's ends are not numbered. */
export function nextOrder({ extras }: Job): number | undefined {
  return extras?.stepEnds === undefined ? undefined : ++extras.stepEnds
}

export function isOpen({ endedAt, failedAt }: StepRow): boolean {
  return endedAt === undefined && failedAt === undefined
}

/** An open wait, or a step whose next attempt has not ended. */
export function isAwaited(step: StepRow): boolean {
  return isOpen(step) && (step.kind !== 'run' || step.retryAt !== undefined)
}

export function endWait(
  store: Store,
  job: Job,
  step: StepRow,
  end: Pick<JobStep, 'value' | 'error' | 'thrown' | 'event'>,
): StepRow {
  assert(isOpen(step), 'a step that has ended must not change')
  const extras = extrasOf(job)
  extras.timedWaits = extras.timedWaits?.filter(name => name !== step.name)
  if (extras.timedWaits?.length === 0) extras.timedWaits = extras.stepsDueAt = undefined
  const ended = Object.assign({}, step, end, { endedAt: store.nowMs, order: nextOrder(job) })
  return putStep(store, job, ended, step)
}

/** The `attemptsMade` that the handler sees in the current attempt. */
export function attemptsSeen(job: Job): number {
  return job.extras?.attemptsBefore ?? job.attemptsMade
}

/** Progress gives the job all its attempts again. Its handler must not see that in a replay. */
export function renewAttempts(job: Job): void {
  if (job.attemptsMade > 0) extrasOf(job).attemptsBefore = job.attemptsMade
  job.attemptsMade = 0
}

/** Call for each new wait with a deadline. */
export function addDeadline(job: Job, name: string, until: number): void {
  if (!isNumbered(job)) return
  const extras = extrasOf(job)
  const others = extras.stepsDueAt === undefined ? [] : extras.timedWaits
  const names = others && [...others.filter(each => each !== name), name]
  extras.timedWaits = names && names.length <= maxNamedWaits ? names : undefined
  extras.stepsDueAt = Math.min(extras.stepsDueAt ?? never, until)
}

/**
 * Ends the waits whose deadlines have passed, earliest first, and returns them. A job with
 * numbered ends does this before each other end, so it needs a timer only while it is suspended.
 */
export function endDueWaits(store: Store, job: Job): StepRow[] {
  const { extras } = job
  if (extras === undefined) return []
  if (isNumbered(job) && (extras.stepsDueAt ?? never) > store.nowMs) return []
  const named = extras.timedWaits?.flatMap(name => readStep(store, job, name) ?? [])
  const timed = (named ?? stepRowsOf(store, job)).filter(
    step => isOpen(step) && step.until !== undefined,
  )
  timed.sort((a, b) => (a.until ?? 0) - (b.until ?? 0) || (a.index ?? 0) - (b.index ?? 0))
  const due = timed.filter(({ until = never }) => until <= store.nowMs)
  extras.timedWaits = extras.stepsDueAt = undefined
  for (const { name, until = never } of timed.slice(due.length)) addDeadline(job, name, until)
  return due.map(step => endWait(store, job, step, {}))
}

/** What a step counts towards `jobLimits.stepsLength`. */
export function lengthOf({
  value = '',
  thrown = '',
  errors = [],
  events,
  followed = [],
  isUncounted,
}: StepRow): number {
  if (isUncounted) return 0
  const failures = followed.flatMap(each => [each, ...(each.refused ?? [])])
  const kept = failures.reduce((sum, { thrown = '' }) => sum + thrown.length, 0)
  const length = value.length + thrown.length + kept + lengthOfEvents(events)
  return errors.reduce((sum, { error }) => sum + error.length, length)
}

export function lengthOfEvents(events: StepRow['events']): number {
  return events === undefined ? 0 : JSON.stringify(events).length
}

/** Counts steps and signals towards the job's limits. */
export function charge(job: Job, count: number, length: number): void {
  const extras = extrasOf(job)
  extras.steps = (extras.steps ?? 0) + count
  extras.stepsLength = (extras.stepsLength ?? 0) + length
}

export function limitRefusal(job: Job, count: number, length: number): JobRefusal | undefined {
  const { steps = 0, stepsLength = 0 } = job.extras ?? {}
  const refused = 'MESSAGE_TOO_LARGE'
  if (steps + count > jobLimits.steps) {
    return {
      refused,
      message: `job ${job.id} may have at most ${jobLimits.steps} steps and signals`,
    }
  }
  if (stepsLength + length <= jobLimits.stepsLength) return undefined
  const limit = `${jobLimits.stepsLength * 0.75} bytes`
  return { refused, message: `the steps and signals of job ${job.id} may hold at most ${limit}` }
}

/** Whether the step waits for its next attempt after a failure, and not for a delay of its own. */
export function isRetrying(step: StepRow | undefined): step is StepRow & { retryAt: number } {
  return step?.retryAt !== undefined && step.error !== delayedStepError
}
