// Rebuilds the steps of an attempt whose failure a retry repeats. Only a replay of that attempt
// tells a renamed step in a `finally` from the step of a `catch` that the retry rightly leaves out
// (docs/internals/design/steps.md#renamed-steps). Job threads import this file.

import type { FollowedFailure, JobStep, Overtaking } from '@klamm/protocol/jobs'

const never = Number.POSITIVE_INFINITY
/** Bounds the replays that precede a run. */
const maxRehearsals = 5

export interface FailedAttempt extends FollowedFailure {
  /** The steps that began after one of its repeated failures. */
  readonly followers: ReadonlySet<JobStep>
}

/** The latest attempts in which steps have finished after a failure that is repeated. */
export function failedAttempts(steps: readonly JobStep[]): FailedAttempt[] {
  const failures = steps.flatMap(({ followed }) => followed ?? []).sort((a, b) => b.order - a.order)
  // The first failure of each attempt, the latest attempt first.
  const firsts = new Map(failures.map(failure => [failure.lastEnd, failure]))
  return [...firsts.values()].slice(0, maxRehearsals).flatMap(failure => {
    const { order: place, lastEnd } = failure
    const begun = steps.filter(({ after = 0 }) => after >= place && after <= lastEnd)
    const finished = begun.filter(
      ({ order = never, endedAt }) => order <= lastEnd && endedAt !== undefined,
    )
    const waiting = begun.filter(
      ({ order = never, mayMove, kind }) => order > lastEnd && mayMove && kind !== 'run',
    )
    return finished.length > 0 ? { ...failure, followers: new Set([...finished, ...waiting]) } : []
  })
}

/**
 * Whether every replay waits for a step that comes after all followers: the job has no parallel
 * branches, and has begun a step since the retry has ended.
 */
export function hasGonePast(steps: readonly JobStep[], { lastEnd }: FailedAttempt): boolean {
  const places = steps.flatMap(({ after }) => after ?? [])
  if (new Set(places).size < places.length) return false
  return steps.some(({ after = 0, mayMove }) => after > lastEnd && !mayMove)
}

/** The steps as they were at the end of the attempt. Later ones keep only their names. */
export function stepsIn(steps: readonly JobStep[], attempt: FailedAttempt): JobStep[] {
  const then = steps.map((step): JobStep => {
    const { name, kind, startedAt, order = never, firstOrder, followed, gapMs } = step
    const isFollower = attempt.followers.has(step)
    if (order <= attempt.lastEnd) return isFollower ? { ...step, mayMove: false } : step
    if (isFollower) return { name, kind, startedAt, after: step.after, gapMs, mayMove: false }
    // A failure that this attempt has not thrown may be repeated after a later one.
    const latest = followed?.findLast(failure => failure.order <= attempt.lastEnd)
    if (latest === undefined || isLeftBehind(steps, latest, attempt.lastEnd))
      return { name, kind, startedAt }
    const { after, thrown } = latest
    const failure = { failedAt: startedAt, order: firstOrder, error: '', thrown }
    return { name, kind, startedAt, after, gapMs, mayMove: false, ...failure }
  })
  return [...then, ...(attempt.refused ?? []).map(step => ({ ...step, mayMove: false }))]
}

/**
 * For a run that undoes its job, in which no step starts: a retried step without an end fails as
 * before, because the way to the later undos passes that failure.
 */
export function withLastFailure(step: JobStep, steps: readonly JobStep[]): JobStep {
  const { startedAt, order, firstOrder, followed, error = '' } = step
  const last = order === undefined ? followed?.at(-1) : undefined
  if (last === undefined || isLeftBehind(steps, last, never)) return step
  const { after, thrown } = last
  return { ...step, after, thrown, error, failedAt: startedAt, order: firstOrder }
}

/**
 * For an `OrderTrial`: the attempt in which the first uncalled step has ended or failed, unless
 * that is not kept. Its steps also have the results that have come since, but not retried ones.
 */
export function overtakenAttempt(
  steps: readonly JobStep[],
  { uncalled }: Overtaking,
): readonly [FailedAttempt, JobStep[]] | undefined {
  const winner = steps.findLast(({ name }) => name === uncalled[0])
  const attempts = failedAttempts(steps).sort((a, b) => a.lastEnd - b.lastEnd)
  const isOf = ({ followers, lastEnd }: FailedAttempt, step: JobStep): boolean =>
    followers.has(step) || step.followed?.[0]?.lastEnd === lastEnd
  const attempt = winner && attempts.find(each => isOf(each, winner))
  if (attempt === undefined) return undefined
  const then = stepsIn(steps, attempt)
  // Two branches that throw also race, to reject a `Promise.all`, and that order need not stay.
  if (hasOtherFailure(then, attempt)) return undefined
  for (const [i, step] of steps.entries()) {
    const { name, after = 0, order = never, endedAt, error, firstOrder } = step
    if (order <= attempt.lastEnd || firstOrder !== undefined) continue
    const isOwn = after <= attempt.lastEnd
    if (uncalled.includes(name)) then[i] = { ...(then[i] as JobStep), ...(isOwn && { after }) }
    else if (endedAt !== undefined && error === undefined) then[i] = { ...step, mayMove: true }
  }
  return [attempt, then]
}

/** Whether a later attempt has gone on without the end of the step that repeats this failure. */
function isLeftBehind(steps: readonly JobStep[], failure: FollowedFailure, until: number): boolean {
  return steps.some(
    ({ after = 0, mayMove }) => !mayMove && after > failure.lastEnd && after <= until,
  )
}

/** Whether another step has failed since the call of the one whose failure is repeated. */
function hasOtherFailure(steps: readonly JobStep[], { after = 0 }: FailedAttempt): boolean {
  return steps.filter(({ error, order = 0 }) => error !== undefined && order > after).length > 1
}
