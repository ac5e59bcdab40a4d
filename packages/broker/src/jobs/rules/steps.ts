// Durable steps: saved results, and what a suspended job waits for. A step that has ended never
// changes (invariant JOB-7).

import { assert } from '@klamm/base'
import { type JobRefusal, type JobStep, jobLimits, type StepWait } from '@klamm/protocol/jobs'
import {
  deleteDetail,
  extrasOf,
  isFinal,
  type Job,
  never,
  readJob,
  saveJob,
  writeDetail,
} from '../state/job.ts'
import { detailKey } from '../state/keys.ts'
import { type Message, post } from '../state/outbox.ts'
import { lengthChanged, moveJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { quoted } from '../table/core/key-parts.ts'
import { sizeRefusal } from './adding.ts'

/** `index` keeps the order of steps that start in the same ms. */
type StoredStep = JobStep & { readonly index: number }

function stepKey({ number }: Job, name: string): string {
  return detailKey(number, 'step', quoted(name))
}

export function stepsOf({ rows }: Store, job: Job): JobStep[] | undefined {
  if (!job.extras?.steps) return undefined
  return rows
    .readAll<StoredStep>(detailKey(job.number, 'step'))
    .sort((a, b) => a.startedAt - b.startedAt || a.index - b.index)
    .map(({ index: _, ...step }) => step)
}

/** Saves the result of `step.run`. Progress gives the job all its attempts again. */
export function saveStep(
  store: Store,
  job: Job,
  { name, value, startedAt }: Pick<JobStep, 'name' | 'startedAt'> & { readonly value: string },
): true | JobRefusal {
  assert(job.state === 'active', 'only a running job saves a step')
  if (store.rows.get(stepKey(job, name)) !== undefined) return true
  const refusal = limitRefusal(job, 1, value.length)
  if (refusal !== undefined) return refusal
  addStep(store, job, { name, kind: 'run', startedAt, endedAt: store.nowMs, value })
  job.attemptsMade = 0
  saveJob(store, job)
  return true
}

/** Why an active job cannot be suspended with these waits. */
export function waitsRefusal(
  store: Store,
  job: Job,
  waits: readonly StepWait[],
): JobRefusal | undefined {
  const added = waits.filter(({ name }) => store.rows.get(stepKey(job, name)) === undefined)
  for (const wait of added) {
    const tooLarge = wait.kind === 'invoke' ? sizeRefusal(store, wait.job) : undefined
    if (tooLarge !== undefined) return tooLarge
  }
  return limitRefusal(job, added.length, 0)
}

/** Starts the waits that are new. If one has ended meanwhile, the job is waiting at once. */
export function suspendJob(store: Store, job: Job, waits: readonly StepWait[]): void {
  let deadline = never
  for (const wait of waits) {
    const step = store.rows.read<JobStep>(stepKey(job, wait.name)) ?? startWait(store, job, wait)
    deadline = Math.min(deadline, step.endedAt === undefined ? (step.until ?? never) : 0)
  }
  if (deadline > store.nowMs) moveJob(store, job, 'suspended', deadline)
  else resumeJob(store, job)
}

/** Ends the steps whose deadlines have passed, and makes the job waiting. */
export function resumeJob(store: Store, job: Job): void {
  for (const step of store.rows.readAll<StoredStep>(detailKey(job.number, 'step'))) {
    if (isOpen(step) && (step.until ?? never) <= store.nowMs) endStep(store, job, step, {})
  }
  moveJob(store, job, 'waiting')
}

/** A signal that comes before its step is kept for it. */
export function signalJob(
  store: Store,
  job: Job,
  name: string,
  value: string,
): boolean | JobRefusal {
  const { rows } = store
  const signalKey = detailKey(job.number, 'signal', quoted(name))
  const step = rows.read<StoredStep>(stepKey(job, name))
  if (isFinal(job.state) || rows.get(signalKey) !== undefined) return false
  if (step !== undefined && (step.kind !== 'event' || !isOpen(step))) return false
  const refusal = limitRefusal(job, step === undefined ? 1 : 0, value.length)
  if (refusal !== undefined) return refusal
  if (step !== undefined) endWait(store, job, step, { value })
  else {
    charge(job, 1, value.length)
    writeDetail(rows, job, signalKey, value)
    saveJob(store, job)
  }
  return true
}

export function childEnded(store: Store, { parent, id, end }: Message & { kind: 'child' }): void {
  const job = readJob(store, parent.number)
  // A dead or cancelled parent keeps the end for its retry.
  if (job?.id !== parent.id || job.state === 'completed') return
  const step = store.rows.read<StoredStep>(stepKey(job, parent.step))
  // After a retry, the step may have another child.
  if (step?.child?.id !== id || !isOpen(step)) return
  const error =
    end.state === 'completed'
      ? (end.error ?? limitRefusal(job, 0, end.result?.length ?? 0)?.message)
      : (end.error ?? 'the job was cancelled')
  const before = job.length
  endWait(store, job, step, error === undefined ? { value: end.result } : { error })
  lengthChanged(store, job, before)
}

/** For a retry: a completed job starts afresh, and another one repeats its failed steps. */
export function reopenSteps({ rows }: Store, job: Job): void {
  assert(isFinal(job.state), 'only a finished job may lose a saved step')
  const wasCompleted = job.state === 'completed'
  if (!job.extras?.steps) return
  for (const step of rows.readAll<StoredStep>(detailKey(job.number, 'step'))) {
    if (!wasCompleted && step.error === undefined) continue
    deleteDetail(rows, job, stepKey(job, step.name))
    charge(job, -1, -(step.value?.length ?? 0))
  }
}

function startWait(store: Store, job: Job, wait: StepWait): JobStep {
  const { rows, nowMs } = store
  const { name, kind } = wait
  const step = { name, kind, startedAt: nowMs }
  // Reaching a new step is progress, as in `saveStep`.
  job.attemptsMade = 0
  if (wait.kind === 'invoke') {
    const parent = { ...store.address, id: job.id, number: job.number, step: name }
    const { topic, partition } = wait
    post(store, wait, { kind: 'job', job: wait.job, links: { parent } })
    return addStep(store, job, { ...step, child: { topic, partition, id: wait.job.id } })
  }
  const signalKey = detailKey(job.number, 'signal', quoted(name))
  const value = kind === 'event' ? rows.read<string>(signalKey) : undefined
  if (value === undefined) {
    const until = wait.ms === undefined ? undefined : Math.min(nowMs + wait.ms, never)
    return addStep(store, job, { ...step, until })
  }
  deleteDetail(rows, job, signalKey)
  charge(job, -1, -value.length)
  return addStep(store, job, { ...step, endedAt: nowMs, value })
}

function addStep({ rows }: Store, job: Job, step: JobStep): JobStep {
  charge(job, 1, step.value?.length ?? 0)
  writeDetail(rows, job, stepKey(job, step.name), { ...step, index: job.extras?.steps })
  return step
}

type StepEnd = Pick<JobStep, 'value' | 'error'>

function endWait(store: Store, job: Job, step: StoredStep, end: StepEnd): void {
  endStep(store, job, step, end)
  if (job.state === 'suspended') resumeJob(store, job)
  else saveJob(store, job)
}

function endStep({ rows, nowMs }: Store, job: Job, step: StoredStep, end: StepEnd): void {
  assert(isOpen(step), 'a step that has ended must not change')
  charge(job, 0, end.value?.length ?? 0)
  writeDetail(rows, job, stepKey(job, step.name), { ...step, ...end, endedAt: nowMs })
}

function isOpen(step: JobStep): boolean {
  return step.endedAt === undefined
}

function charge(job: Job, count: number, length: number): void {
  const extras = extrasOf(job)
  extras.steps = (extras.steps ?? 0) + count
  extras.stepsLength = (extras.stepsLength ?? 0) + length
}

function limitRefusal(job: Job, count: number, length: number): JobRefusal | undefined {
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
