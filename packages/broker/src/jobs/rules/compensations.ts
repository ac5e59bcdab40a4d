// Recognises a handler that may have undone its steps in a `catch`, before it threw a failure that
// stays. A retry must not go on from there (invariant STEP-21).

import { type Job, never } from '../state/job.ts'
import { isOpen, type StepRow, stepRowsOf } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { attemptsOf } from './retries.ts'

type Compensation = readonly [failed: string, by: string]

/** `failures` have killed the job, and still have their numbers. */
export function compensationIn(
  steps: readonly StepRow[],
  failures: readonly StepRow[],
): Compensation | undefined {
  for (const { name, order = never, isFinal, child } of failures) {
    const by = (isFinal || child) && effectAfter(steps, ({ after = 0 }) => after >= order)
    if (by) return [name, by.name]
  }
  return undefined
}

export function compensationOf(store: Store, job: Job): Compensation | undefined {
  const noted = job.extras?.compensated
  if (noted !== undefined || job.state !== 'dead') return noted || undefined
  // It has died below level 6, where a failed `step.run` has lost its number and `isFinal`.
  const steps = stepRowsOf(store, job)
  const failed = steps.find(step => isOpen(step) && step.error && step.retryAt === undefined)
  const failedAt = failed?.errors?.at(-1)?.at ?? never
  const by = effectAfter(
    steps,
    ({ mayMove = false, endedAt = 0 }) => mayMove && endedAt >= failedAt,
  )
  if (failed && by && job.attemptsMade < attemptsOf(store, job)) return [failed.name, by.name]
  return compensationIn(
    steps,
    steps.filter(({ isRepeated }) => isRepeated),
  )
}

/** A step that has followed the failure, if an earlier one had left an effect to undo. */
function effectAfter(
  steps: readonly StepRow[],
  follows: (step: StepRow) => boolean,
): StepRow | undefined {
  const effects = steps.filter(
    ({ kind, error }) => (kind === 'run' || kind === 'invoke') && error === undefined,
  )
  const first = Math.min(
    ...effects.filter(step => !follows(step)).map(({ order = never }) => order),
  )
  return effects.find(step => follows(step) && (step.after ?? 0) >= first)
}
