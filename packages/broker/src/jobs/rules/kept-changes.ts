// Cancels and signals jobs by their id. A job of an SQL outbox, a transaction, a flow or a step has
// its id before it reaches the store, so the change is kept until it does (invariant JOB-12).

import {
  addedHeader,
  type JobOperations,
  type JobRefusal,
  type JobState,
  jobLimits,
  type NewJob,
} from '@klamm/protocol/jobs'
import { deleteFact, readFact, writeFact } from '../state/id-facts.ts'
import { endReservation, findJob, isGeneratedId, unfinishedJobs } from '../state/ids.ts'
import { isFinal, type Job } from '../state/job.ts'
import type { Store } from '../state/store.ts'
import { cancelJob } from './endings.ts'
import { signalJob } from './waits.ts'

/** How long a job may take to arrive, for example while no relay of its outbox runs. */
const keptMs = 7 * 86_400_000
/** The signals that are kept for one id. They share a row, which each one rewrites. */
const maxKeptSignals = 100
/** The length of all copies of a signal, for the jobs that share an id. */
const maxCopiedLength = 8 * 1024 * 1024

/** Returns the state that the job had. */
export function cancelById(store: Store, { id, at }: JobOperations['cancel'][0]): JobState | null {
  const jobs = unfinishedJobs(store, id)
  const state = (jobs[0] ?? findJob(store, id))?.state ?? null
  endReservation(store, id)
  for (const job of jobs) cancelJob(store, job)
  if (jobs.length === 0) store.oldClients.cancellationMissed(store, id)
  if (at !== undefined) {
    const latest = Math.max(at, readFact(store, 'keptCancel', id) ?? 0)
    writeFact(store, 'keptCancel', id, latest, store.nowMs + keptMs)
  }
  return state
}

export function signalById(
  store: Store,
  { id, name, value, at }: JobOperations['signal'][0],
): boolean | 'kept' | JobRefusal {
  const jobs = unfinishedJobs(store, id)
  let [result, length]: [boolean | JobRefusal, number] = [false, 0]
  for (const job of jobs) {
    const own = length < maxCopiedLength && signalJob(store, job, name, value)
    if (own === true) length += value.length
    if (own === true || result === false) result = own
  }
  if (jobs.length > 0 || at === undefined) return result
  const isKnown = findJob(store, id) !== undefined
  const kept = readFact(store, 'keptSignals', id) ?? []
  // A second signal with a name matters only to a job that was added after the first.
  const isRepeated = kept.some(([other]) => other === name)
  const all = [...kept, [name, value, at] as const]
  const keptLength = all.reduce((sum, [, each]) => sum + each.length, 0)
  if (all.length > maxKeptSignals || keptLength > jobLimits.stepsLength) {
    if (isKnown || isRepeated) return false
    const limit = `${maxKeptSignals} signals and ${jobLimits.stepsLength * 0.75} bytes`
    const message = `job ${id} is not in the queue yet, and at most ${limit} are kept for it`
    return { refused: 'MESSAGE_TOO_LARGE', message }
  }
  writeFact(store, 'keptSignals', id, all, store.nowMs + keptMs)
  return isKnown || isRepeated ? false : 'kept'
}

/**
 * Whether a job that arrives was cancelled, and a later one with its id is unfinished. It is then
 * dropped, because it would replace that one or end its reservation.
 */
export function isCancelledWithSuccessor(store: Store, given: NewJob): boolean {
  const cancelledAt = readFact(store, 'keptCancel', given.id)
  if (cancelledAt === undefined || addedAtOf(store, given) > cancelledAt) return false
  return unfinishedJobs(store, given.id, 1).length > 0
}

/** Call for a listed job whose id its client may have known before. */
export function applyKept(store: Store, job: Job, given: NewJob): void {
  const { id } = job
  const cancelledAt = readFact(store, 'keptCancel', id)
  const signals = readFact(store, 'keptSignals', id)
  if ((cancelledAt ?? signals) === undefined || isFinal(job.state)) return
  const addedAt = addedAtOf(store, given)
  if (addedAt <= (cancelledAt ?? -1)) {
    endReservation(store, id)
    cancelJob(store, job)
  } else if (signals?.some(([, , at]) => addedAt <= at)) {
    for (const [name, value, at] of signals) if (addedAt <= at) signalJob(store, job, name, value)
    deleteFact(store, 'keptSignals', id)
  }
}

/** By its client's clock. An id that the user chose may have been changed for an earlier job. */
function addedAtOf({ textOf }: Store, { id, headers }: NewJob): number {
  const value = headers?.findLast(([key]) => key === addedHeader)?.[1]
  if (value) return Number(textOf(value))
  return isGeneratedId(id) ? 0 : Number.POSITIVE_INFINITY
}
