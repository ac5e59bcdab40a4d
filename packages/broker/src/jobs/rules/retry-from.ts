// Which steps of a finished job a retry from one of them forgets.

import type { JobRefusal } from '@klamm/protocol/jobs'
import { deleteDetail, type Job, never } from '../state/job.ts'
import { detailKey } from '../state/keys.ts'
import { post } from '../state/outbox.ts'
import { reopenOutput } from '../state/output.ts'
import { charge, deleteStep, isOpen, type StepRow, stepRowsOf } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { quoted } from '../table/core/key-parts.ts'
import { reopenSteps } from './steps.ts'

const maxNamedSteps = 20

export function unknownStep(store: Store, job: Job, from: string): JobRefusal | undefined {
  const names = new Set(inOrder(store, job).map(({ name }) => name))
  if (names.has(from)) return undefined
  const shown = [...names].slice(0, maxNamedSteps).map(quoted).join(', ')
  const more = names.size > maxNamedSteps ? ` and ${names.size - maxNamedSteps} more` : ''
  const known = names.size === 0 ? 'it has no steps' : `its steps are ${shown}${more}`
  return {
    refused: 'INVALID_REQUEST',
    message: `job ${job.id} has no step ${quoted(from)}; ${known}`,
  }
}

/** In place of `reopenSteps`. The job must be in no list. */
export function reopenFrom(store: Store, job: Job, from: string): void {
  const forgotten = forgottenSteps(inOrder(store, job), from)
  const ends = stepRowsOf(store, job).filter(({ name }) => forgotten.has(name))
  reopenOutput(store, job, Math.min(...ends.map(({ order = never }) => order)))
  if (job.state !== 'completed') reopenSteps(store, job)
  for (const step of stepRowsOf(store, job).filter(({ name }) => forgotten.has(name))) {
    const { child } = step
    deleteStep(store, job, step)
    // The step invokes another job, which must not run beside this one.
    if (child && isOpen(step)) post(store, child, { kind: 'keptCancel', id: child.id, at: never })
  }
  // A signal that no step has taken was meant for a later one.
  for (const [key, text] of store.rows.under(detailKey(job.number, 'signal'))) {
    deleteDetail(store.rows, job, key)
    charge(job, -1, -(JSON.parse(text) as string).length)
  }
  Object.assign(job.extras ?? {}, { hasSuspended: undefined })
}

function inOrder(store: Store, job: Job): StepRow[] {
  return stepRowsOf(store, job).sort(
    (a, b) => a.startedAt - b.startedAt || (a.index ?? 0) - (b.index ?? 0),
  )
}

/**
 * The step, those around and inside it, and those that began after it had ended. One that ran
 * beside it cannot depend on it, and is kept.
 */
function forgottenSteps(steps: readonly StepRow[], from: string): Set<string> {
  const outers = new Map(steps.map(({ name, outer }) => [name, outer]))
  const around = new Set([from])
  for (const name of around) around.add(outers.get(name) ?? name)
  const whole = new Set([from])
  for (const name of around) {
    const at = steps.findIndex(step => step.name === name)
    // A step whose function was interrupted has no row.
    const first = steps[at] ?? steps.find(({ outer }) => outer === name)
    const outer = steps[at]?.outer
    const start = steps.indexOf(first as StepRow)
    for (const [i, step] of steps.entries()) {
      if (step.outer === outer && follows(step, first as StepRow, i > start)) whole.add(step.name)
    }
  }
  for (const name of whole) {
    for (const step of steps) if (step.outer === name) whole.add(step.name)
  }
  return new Set([...around, ...whole])
}

/** Inner steps, and those of workers before 0.4.0, do not record what they began after. */
function follows(step: StepRow, earlier: StepRow, isListedLater: boolean): boolean {
  if (step.name === earlier.name) return false
  if (step.after === undefined) return isListedLater
  if (earlier.order !== undefined) return step.after >= earlier.order
  if (earlier.after !== undefined) return step.after > earlier.after
  // `earlier` is a failure that a retry repeats anyway.
  return isListedLater && step.mayMove === true
}
