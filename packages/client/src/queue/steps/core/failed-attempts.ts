// Rebuilds the steps of an attempt whose failure a retry repeats. Only a replay of that attempt
// tells a renamed step in a `finally` from the step of a `catch` that the retry rightly leaves out
// (docs/internals/design/steps.md#renamed-steps). Job threads import this file.

import type { FollowedFailure, JobStep } from '@klamm/protocol/jobs'

const never = Number.POSITIVE_INFINITY
/** Bounds the replays that precede a run. */
const maxRehearsals = 5

export interface FailedAttempt extends FollowedFailure {
  /** The finished steps that began after one of its repeated failures. */
  readonly followers: ReadonlySet<JobStep>
}

/** The latest attempts in which steps have finished after a failure that is repeated. */
export function failedAttempts(steps: readonly JobStep[]): FailedAttempt[] {
  const failures = steps.flatMap(({ followed }) => followed ?? []).sort((a, b) => b.order - a.order)
  // The first failure of each attempt, the latest attempt first.
  const firsts = new Map(failures.map(failure => [failure.lastEnd, failure]))
  return [...firsts.values()].slice(0, maxRehearsals).flatMap(failure => {
    const { order: place, lastEnd } = failure
    const followers = steps.filter(
      ({ after = 0, order = never, endedAt }) =>
        after >= place && order <= lastEnd && endedAt !== undefined,
    )
    return followers.length > 0 ? { ...failure, followers: new Set(followers) } : []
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
    if (order <= attempt.lastEnd)
      return attempt.followers.has(step) ? { ...step, mayMove: undefined } : step
    const latest = followed?.findLast(({ lastEnd }) => lastEnd <= attempt.lastEnd)
    if (latest === undefined) return { name, kind, startedAt }
    const { after, thrown } = latest
    const failure = { failedAt: startedAt, order: firstOrder, error: '', thrown }
    return { name, kind, startedAt, after, gapMs, ...failure }
  })
  return [...then, ...(attempt.refused ?? [])]
}
