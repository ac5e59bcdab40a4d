// The oldest rows of steps have no place and no number, only their times
// (docs/internals/design/steps.md#unmarked-jobs). Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'

/**
 * The finished functions among them, each with the outermost ones within whose time it has run. If
 * there are any, it may be an inner step, which no replay reaches, or have run beside them.
 */
export function unnumberedSteps(steps: readonly JobStep[]): Map<JobStep, JobStep[]> {
  const finished = steps.filter(
    ({ kind, order, endedAt }) => kind === 'run' && order === undefined && endedAt !== undefined,
  )
  const around = (step: JobStep, others: readonly JobStep[]): JobStep[] =>
    others.filter(
      other => other.startedAt <= step.startedAt && (other.endedAt ?? 0) > (step.endedAt ?? 0),
    )
  const outermost = finished.filter(step => around(step, finished).length === 0)
  return new Map(finished.map(step => [step, around(step, outermost)]))
}
