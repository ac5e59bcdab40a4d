// The oldest rows of steps have no place and no number, only their times
// (docs/internals/design/steps.md#unmarked-jobs). Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'

/**
 * The finished functions among them that a replay must call. One that has run within the time of
 * another may be its inner step, which no replay reaches.
 */
export function unnumberedSteps(steps: readonly JobStep[]): JobStep[] {
  const finished = steps.filter(
    ({ kind, order, endedAt }) => kind === 'run' && order === undefined && endedAt !== undefined,
  )
  const mayBeInner = (step: JobStep): boolean =>
    finished.some(
      other =>
        other !== step &&
        other.startedAt <= step.startedAt &&
        (other.endedAt ?? 0) >= (step.endedAt ?? 0),
    )
  return finished.filter(step => !mayBeInner(step))
}
