// What a job does in the commit that completes it: it changes the state of its key, and enqueues
// jobs. Only the valid claim completes a job, so both happen once (invariant STATE-1).

import type { JobOutcome, JobRefusal, StepWait } from '@klamm/protocol/jobs'
import { extrasOf, groupOf, type Job, listedJob } from '../state/job.ts'
import { changeState, hasStateRow, stateHash } from '../state/key-state.ts'
import { waitingPrefix } from '../state/keys.ts'
import { type Message, post } from '../state/outbox.ts'
import { otherPartitionOf } from '../state/placement.ts'
import { raiseVersion } from '../state/states.ts'
import { type StepRow, stepRowsOf } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { rowUpTo, stateVersion } from '../state/versions.ts'
import { numberAt, quoted } from '../table/core/key-parts.ts'
import { noteEnqueued } from './related-jobs.ts'

type Completion = JobOutcome & { readonly is: 'completed' }

const outdated =
  'has saved steps, and the state of its key has changed since they ran; retry it with the option ' +
  'from and the first step that depends on the state, or add a new job'

export function effectsRefusal(store: Store, job: Job, given: Completion): JobRefusal | undefined {
  if (given.state === undefined) return undefined
  const key = groupOf(job)
  if (!store.rules.hasState) return refusal(job, 'cannot set state, because its queue has none')
  if (key === '') return refusal(job, 'has no key, so it has no state')
  // Jobs that were ahead of a retried one may have changed the state after the retry.
  if (hasStateChanged(store, job)) return refusal(job, outdated)
  if (store.rules.partitionCount === 1 || hasStateRow(store, key)) return undefined
  if (otherPartitionOf(store, job.rules) === undefined) return undefined
  const problem = 'is not in the partition of its key, because it is older than the option state'
  return refusal(job, `${problem}; add it again`)
}

/**
 * For an operator's retry, which keeps the results of steps. One that was computed from an older
 * state would undo what the key's other jobs have done since. With `from`, the operator decides.
 */
export function outdatedRefusal(store: Store, job: Job): JobRefusal | undefined {
  const isOutdated = mayRestOnState(store, job, undefined) && hasStateChanged(store, job)
  return isOutdated ? refusal(job, outdated) : undefined
}

/** Call before the steps of a retried job are reopened. */
export function reopenState(store: Store, job: Job, from?: string): void {
  if (job.extras?.stateHash === undefined || mayRestOnState(store, job, from)) return
  job.extras.stateHash = undefined
}

function mayRestOnState(store: Store, job: Job, from: string | undefined): boolean {
  if (job.extras?.stateHash === undefined || from !== undefined) return false
  const hasResult = ({ kind, value, error }: StepRow): boolean =>
    kind === 'invoke' ? error === undefined : kind === 'run' && Boolean(value)
  return job.state !== 'completed' && stepRowsOf(store, job).some(hasResult)
}

function hasStateChanged(store: Store, job: Job): boolean {
  const before = job.extras?.stateHash
  return before !== undefined && before !== stateHash(store, groupOf(job))
}

/** The caller completes the job. */
export function applyEffects(
  store: Store,
  job: Job,
  { state, enqueued }: Completion,
  version: number,
): void {
  if (state === undefined && enqueued === undefined) return
  extrasOf(job).hasEffects = true
  if (state !== undefined) changeState(store, groupOf(job), state, version)
  if (enqueued !== undefined) store.meta.hasEnqueued = true
  noteEnqueued(store, job, enqueued ?? [])
  for (const each of enqueued ?? []) post(store, each, { kind: 'job', job: each.job, links: {} })
}

/** Whether the message of an outbox is a job that a handler has enqueued. */
export function isEnqueuedJob(text: string): boolean {
  const message = JSON.parse(text) as Message
  return message.kind === 'job' && Object.keys(message.links).length === 0
}

/**
 * A key waits for the version of its state anyway. Raising its first job makes it show among the
 * jobs that are too new. Call at the end of a change, when nobody holds a copy of that job.
 */
export function raiseFirstJobs(store: Store): void {
  if (!store.meta.hasVersions || !store.rules.hasState) return
  for (const { name, version } of store.groups.values()) {
    if (version === undefined) continue
    const [, first] = rowUpTo(store, waitingPrefix(name), version) ?? []
    if (first === undefined) continue
    raiseVersion(store, listedJob(store, numberAt(first)), stateVersion(store, name))
  }
}

/** A job holds its key until it ends, so a child with that key could not start before. */
export function deadlockRefusal(store: Store, job: Job, wait: StepWait): JobRefusal | undefined {
  if (wait.kind !== 'invoke' || wait.topic !== store.address.topic) return undefined
  if (wait.job.id === job.id) {
    const problem = `invokes its own jobId in the step ${quoted(wait.name)}`
    return refusal(job, `${problem}, and would wait for itself; use enqueue`)
  }
  if (!store.rules.hasState || wait.job.rules?.group !== groupOf(job)) return undefined
  const problem = `invokes a job with its own key in the step ${quoted(wait.name)}`
  return refusal(job, `${problem}, which could not start before this job ends; use enqueue`)
}

function refusal({ id }: Job, problem: string): JobRefusal {
  return { refused: 'INVALID_RECORD_STATE', message: `job ${id} ${problem}` }
}
