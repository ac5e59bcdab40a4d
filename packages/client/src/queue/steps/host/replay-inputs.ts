// What a host of steps derives from a stored job and its worker's settings. A dry run of
// `checkDeploy` uses the same functions, so that it decides as a worker does.

import type { ClaimedJob, JobStep } from '@klamm/protocol/jobs'
import { type ErrorFields, errorText, isUnrecoverable } from '../../errors/thrown.ts'
import { matcherOf, type ReplaySettings } from '../../options/replay-options.ts'
import type { StepFormat } from '../../store/step-format.ts'
import {
  type FailedAttempt,
  failedAttempts,
  hasGonePast,
  overtakenAttempt,
  stepsIn,
  withLastFailure,
} from '../core/failed-attempts.ts'
import { type FailedRun, sourceOf } from '../core/failed-runs.ts'
import { maxTrialHoldMs } from '../core/order-trial.ts'
import { lastEndOf, StepReplay } from '../core/step-replay.ts'
import type { StepHistory, Verdict } from '../step-host.ts'

type Job = Omit<ClaimedJob, 'claim' | 'data'> & Pick<StepHistory, 'isRehearsal' | 'trial'>

/** How far a run has got. */
export interface RunPlace {
  /** The argument of `setUnreached`. Undefined until the run has reported it. */
  unreached: { readonly step: string | undefined } | undefined
  /** The step that has ended last, apart from failures. */
  last: JobStep | undefined
  verdict: Verdict | undefined
}

/** See docs/internals/design/steps.md#unmarked-jobs. */
export function isUnmarked({ replay, steps }: Job): boolean {
  return replay === undefined && !!steps?.length
}

/** Whether an earlier run has stored a step or registered an undo. */
export function hasSteps({ replay, steps, undo }: Job): boolean {
  return (replay ?? undo ?? steps?.[0]) !== undefined
}

export function historyOf(
  job: Job,
  settings: ReplaySettings,
  stored: readonly JobStep[],
  format: StepFormat,
): StepHistory {
  const { id, patienceMs = 0, undo, interrupted, isRehearsal, trial } = job
  const replayed = undo ? stored.map(step => withLastFailure(step, stored)) : stored
  const steps = replayed.map(step => format.withThrown(step, id))
  const { removedSteps } = settings.changesOf?.(job.name) ?? settings
  const given = { interrupted, patienceMs, undo, isRehearsal, trial }
  return { steps, isUnmarked: isUnmarked(job), removedSteps, ...given }
}

/**
 * For each failed attempt to replay before the job runs: the forms that the job may have
 * had in it, because `isLastAttempt` is not stored. The job is held if all forms of one are.
 */
export function rehearsalsOf<Given extends Job>(job: Given): Given[][] {
  const { steps, undo } = job
  if (steps === undefined || undo !== undefined) return []
  const attempts = failedAttempts(steps).filter(attempt => !hasGonePast(steps, attempt))
  return attempts.map(attempt => formsOf(job, attempt, stepsIn(steps, attempt)))
}

/** The same for the `OrderTrial` that the job's last run has asked for. */
export function trialsOf<Given extends Job>(job: Given, wallMs: number): Given[] {
  const { steps = [], undo, overtaking: trial } = job
  const own = steps.filter(({ name, firstOrder }) => firstOrder ?? name === trial?.end)
  const isDue = trial && !undo && wallMs - (lastEndOf(own)?.endedAt ?? 0) < maxTrialHoldMs
  const found = isDue && overtakenAttempt(steps, trial)
  return found ? formsOf({ ...job, trial }, ...found) : []
}

function formsOf<Given extends Job>(job: Given, attempt: FailedAttempt, steps: JobStep[]): Given[] {
  const then = { ...job, steps, attemptsBefore: attempt.attemptsMade, isRehearsal: true }
  return [false, true].map(isLastAttempt => ({ ...then, isLastAttempt }))
}

export function failedRunOf(
  job: Job,
  settings: ReplaySettings,
  place: RunPlace,
  fields: ErrorFields,
): FailedRun {
  const { name, steps = [], undo } = job
  const { removedSteps } = settings.changesOf?.(name) ?? settings
  // A schema, a middleware or a thread may fail before the handler has called any step.
  const first = undo ? undo[0] : new StepReplay(steps, matcherOf(removedSteps)).missing
  return {
    unreached: place.unreached ? place.unreached.step : first?.name,
    lastStep: place.last?.name,
    undoes: undo !== undefined,
    cause: causeOf(fields, place),
    isUnmarked: isUnmarked(job),
    error: errorText(fields),
  }
}

function causeOf(fields: ErrorFields, { verdict }: RunPlace): FailedRun['cause'] {
  // A signal or a child's result cannot be read. No deploy changes a step's final failure.
  const isStored = verdict?.isFromStep && verdict.isFinal
  if (fields.properties.code === 'ERR_SERIALIZATION' && !isStored) return 'schema'
  if (verdict?.isFromStep) return isUnrecoverable(fields) ? 'unrecoverable' : 'other'
  if (fields.properties.isFromSchema === true) return 'schema'
  return isUnrecoverable(fields) ? 'unrecoverable' : sourceOf(fields.name)
}
