// What the console, the CLI and Klamm's own client do to the jobs of a BullMQ queue. It follows
// BullMQ's rules, so that parents, deduplication keys and listeners learn of it.

import { noToken } from '@klamm/protocol/bullmq'
import type { EraseRequest } from '@klamm/protocol/job-erasure'
import type { JobOperation, JobRefusal, JobRules } from '@klamm/protocol/jobs'
import { scanRows } from '../../rules/erasing.ts'
import type { OperationResult } from '../../state/adapters.ts'
import { findJob } from '../../state/ids.ts'
import { isFinal, type Job } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { moveJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { endJob, revive } from './attempts.ts'
import { promote } from './claiming.ts'
import { pause, runCommand } from './commands.ts'
import { eraseEvents } from './events.ts'
import { fieldsOf } from './fields.ts'
import { applyMessages } from './messages.ts'
import { isPendingIteration } from './relations.ts'
import { discard } from './removal.ts'
import { removeScheduler } from './schedulers.ts'

const unsupported: readonly JobOperation['op'][] = [
  'setGroup',
  'setScheduler',
  'placeScheduler',
  'declareSchedulers',
  'pauseScheduler',
  'runScheduler',
  'importDead',
  'importEnded',
  'endMigration',
  'subscribe',
  'signal',
  'replace',
]

/** Returns undefined for an operation that works as in any queue. */
export function applyAsBullmq(store: Store, operation: JobOperation): OperationResult | undefined {
  const { op } = operation
  if (op === 'bullmq') return runCommand(store, operation.command)
  if (unsupported.includes(op)) {
    const message = `${op} does not work on a BullMQ queue; use BullMQ's API`
    return { refused: 'INVALID_REQUEST', message }
  }
  if (op === 'add') return refusalOfRules(operation.job.rules)
  if (op === 'update') return refusalOfRules(operation.rules)
  if (op === 'removeScheduler') return removeScheduler(store, operation.id)
  if (op === 'erase') return eraseAsBullmq(store, operation)
  if (op === 'pause') {
    pause(store, operation.isPaused)
    return true
  }
  if (op !== 'cancel' && op !== 'remove' && op !== 'promote') return undefined
  const job = findJob(store, operation.id)
  if (job === undefined) return op === 'cancel' ? null : false
  const { id, state } = job
  if (op === 'promote') {
    if (state === 'delayed') promote(store, job)
    return state === 'delayed'
  }
  if (isPendingIteration(store, job) && !isFinal(state)) return schedulerRefusal(job)
  if (op === 'remove') return undefined
  // BullMQ has no cancelled jobs.
  if (!isFinal(state)) {
    const failure = { reason: 'the job was cancelled' }
    fieldsOf(job).lock = undefined
    // With the attempt that this uses, a delayed job would leave its list as a retry.
    if (state === 'delayed') moveJob(store, job, 'blocked')
    endJob(store, job, { id, token: noToken, now: store.nowMs, failure, attempts: 0 })
    applyMessages(store)
  }
  return state
}

/** Removes the jobs and then their events, and leaves the other rows to the rules. */
function eraseAsBullmq(store: Store, request: EraseRequest): OperationResult | undefined {
  const { by, values, cursor } = request
  if (by !== 'id') {
    const message = `the jobs of a BullMQ queue have no ${by}; erase them by their ids`
    return { refused: 'INVALID_REQUEST', message }
  }
  const ids = new Set(values)
  if (cursor?.[0] === kinds.event) {
    const next = scanRows(store, cursor, (key, row) => eraseEvents(store, key, row, ids))
    return { count: 0, cursor: next ?? kinds.job }
  }
  if (cursor !== undefined) return undefined
  const jobs = [...ids].flatMap(id => findJob(store, id) ?? [])
  const pending = jobs.find(job => isPendingIteration(store, job) && !isFinal(job.state))
  if (pending !== undefined) return schedulerRefusal(pending)
  for (const { id } of jobs) {
    // Removing a child changes its parent.
    const job = findJob(store, id)
    if (job !== undefined) removeAsBullmq(store, job)
  }
  return { count: jobs.length, cursor: kinds.event }
}

function schedulerRefusal({ id }: Job): JobRefusal {
  const message = `job ${id} is the next one of a scheduler; remove the scheduler instead`
  return { refused: 'INVALID_RECORD_STATE', message }
}

/** BullMQ's workers would not follow them. */
function refusalOfRules(rules: JobRules = {}): JobRefusal | undefined {
  if ((rules.attempts ?? rules.backoff ?? rules.timeoutMs) === undefined) return undefined
  const message =
    "a job of a BullMQ queue takes its attempts, back-off and timeout only from BullMQ's API"
  return { refused: 'INVALID_REQUEST', message }
}

/** Returns false for a job that must stay. */
export function removeAsBullmq(store: Store, job: Job): boolean {
  if (isPendingIteration(store, job) && !isFinal(job.state)) return false
  discard(store, job, 'removed')
  applyMessages(store)
  return true
}

/** A job of one of Klamm's flows is left to the rules, which know its dependencies. */
export function retryAsBullmq(store: Store, job: Job): true | undefined {
  if (job.extras?.pending !== undefined) return undefined
  revive(store, job, { resetsMade: true, resetsStarted: true })
  applyMessages(store)
  return true
}
