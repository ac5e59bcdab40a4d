// Finds the finished steps whose effect a new step may repeat under another name, although a
// replay does not otherwise wait for them (docs/internals/design/steps.md#renamed-steps).

import type { JobStep } from '@klamm/protocol/jobs'
import { failedAttempts } from './failed-attempts.ts'

/** The steps for which `isFirst` holds, and all that began after the end of one of them. */
function chainFrom(steps: readonly JobStep[], isFirst: (step: JobStep) => boolean): Set<JobStep> {
  const [chain, ends] = [new Set<JobStep>(), new Set<number | undefined>()]
  for (const step of steps.toSorted((a, b) => (a.after ?? 0) - (b.after ?? 0))) {
    if (!isFirst(step) && !ends.has(step.after)) continue
    chain.add(step)
    ends.add(step.order)
  }
  return chain
}

/**
 * The steps that began after a failure which a retry repeats, apart from those that the failure
 * itself has led to, as in a `catch`, and those that a rehearsal has looked for.
 */
export function besideFailures(steps: readonly JobStep[]): JobStep[] {
  const movable = steps.filter(({ mayMove }) => mayMove)
  if (movable.length === 0) return []
  // A failure that is repeated has lost its number.
  const ends = new Set(steps.map(({ order }) => order))
  const caused = chainFrom(movable, ({ after, gapMs }) => !ends.has(after) && gapMs === undefined)
  for (const { followers } of failedAttempts(steps)) for (const step of followers) caused.add(step)
  return movable.filter(step => step.error === undefined && !caused.has(step))
}

/** The movable steps that began together with this one, and those that have followed them. */
export function followersOf(steps: readonly JobStep[], first: JobStep): Set<JobStep> {
  const movable = steps.filter(({ mayMove }) => mayMove)
  return chainFrom(movable, ({ after }) => after === first.after)
}
