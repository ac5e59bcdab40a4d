// Cancels and signals jobs by their id. A job of an SQL outbox, a transaction, a flow or a step has
// its id before it reaches the store, so the change is kept until it does (invariant JOB-12).

import {
  type JobOperations,
  type JobRefusal,
  type JobState,
  jobLimits,
  type NewJob,
} from '@klamm/protocol/jobs'
import { addedAtOf, storedAddedAt } from '../state/added-at.ts'
import { deleteFact, endOfFact, type KeptSignal, readFact, writeFact } from '../state/id-facts.ts'
import { endReservation, findJob, unfinishedJobs } from '../state/ids.ts'
import { isFinal, type Job } from '../state/job.ts'
import { postToOtherPartitions } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { cancelJob } from './endings.ts'
import { noteKept } from './kept-copies.ts'
import { signalJob } from './waits.ts'

/** How long a job may take to arrive, for example while no relay of its outbox runs. */
export const keptMs = 7 * 86_400_000
/** The signals that are kept for one id. They share a row, which each one rewrites. */
const maxKeptSignals = 100
/** The length of a partition's kept signals with their ids and names. */
const maxKeptLength = 64 * 1024 * 1024
/** The length of all copies of a signal, for the jobs that share an id. */
const maxCopiedLength = 8 * 1024 * 1024

/** Returns the state that the job had. */
export function cancelById(store: Store, { id, at }: JobOperations['cancel'][0]): JobState | null {
  const jobs = unfinishedJobs(store, id)
  const state = (jobs[0] ?? findJob(store, id))?.state ?? null
  endReservation(store, id)
  for (const job of jobs) cancelJob(store, job)
  if (jobs.length === 0) store.otherTopics.cancellationMissed(store, id)
  if (at !== undefined) {
    const latest = Math.max(at, readFact(store, 'keptCancel', id) ?? 0)
    writeFact(store, 'keptCancel', id, latest, store.nowMs + keptMs)
    noteKept(store)
  }
  return state
}

/** When the kept cancellation of the id arrived, by the store's clock. */
export function cancelledAtMs(store: Store, id: string): number | undefined {
  const endMs = endOfFact(store, 'keptCancel', id)
  return endMs && endMs - keptMs
}

export function signalById(
  store: Store,
  { id, name, value, at, repeat }: JobOperations['signal'][0],
): boolean | 'kept' | JobRefusal {
  const jobs = unfinishedJobs(store, id)
  let [result, length]: [boolean | JobRefusal, number] = [false, 0]
  for (const job of jobs) {
    const own = length < maxCopiedLength && signalJob(store, job, name, value, !!repeat)
    if (own === true) length += value.length
    if (own === true || result === false) result = own
  }
  if (jobs.length > 0 || at === undefined) return result
  const isKnown = findJob(store, id) !== undefined
  const kept = readFact(store, 'keptSignals', id) ?? []
  const signal: KeptSignal = repeat === undefined ? [name, value, at] : [name, value, at, repeat]
  // A new partition may get partition 0's copy of this signal before the client's call.
  const isCopied = kept.some(each => isSameCall(each, signal) && each[1] === value)
  if (isCopied) return isKnown ? false : 'kept'
  // A second signal with a name matters only to a job that was added after the first.
  const isRepeated = repeat === undefined && kept.some(([other]) => other === name)
  const all = [...kept, signal]
  const keptLength = all.reduce((sum, [, each]) => sum + each.length, 0)
  const isIdFull = all.length > maxKeptSignals || keptLength > jobLimits.stepsLength
  if (isIdFull || (store.meta.keptLength ?? 0) + value.length > maxKeptLength) {
    if (isKnown || isRepeated) return false
    const limit = isIdFull
      ? `${maxKeptSignals} signals and ${jobLimits.stepsLength * 0.75} bytes are kept for it`
      : `${maxKeptLength * 0.75} bytes of signals are kept for all such jobs`
    const message = `job ${id} is not in the queue, and at most ${limit}; signal it once it is there`
    return { refused: 'MESSAGE_TOO_LARGE', message }
  }
  writeFact(store, 'keptSignals', id, all, store.nowMs + keptMs)
  noteKept(store)
  return isKnown || isRepeated ? false : 'kept'
}

function isSameCall([name, , at, repeat]: KeptSignal, other: KeptSignal): boolean {
  return name === other[0] && at === other[2] && repeat === other[3]
}

/** Takes a copy from another partition. */
export function cancelCopied(store: Store, id: string, at: number): void {
  if (at <= (readFact(store, 'keptCancel', id) ?? -1)) return
  writeFact(store, 'keptCancel', id, at, store.nowMs + keptMs)
  for (const job of unfinishedJobs(store, id)) {
    if (storedAddedAt(store, job) > at) continue
    if (findJob(store, id)?.number === job.number) endReservation(store, id)
    cancelJob(store, job)
  }
}

export function signalCopied(store: Store, id: string, signal: KeptSignal): void {
  const kept = readFact(store, 'keptSignals', id) ?? []
  if (kept.some(each => isSameCall(each, signal))) return
  const all = [...kept, signal].sort((a, b) => a[2] - b[2])
  writeFact(store, 'keptSignals', id, all, store.nowMs + keptMs)
  const [job] = unfinishedJobs(store, id, 1)
  if (job !== undefined) applySignals(store, job, storedAddedAt(store, job))
}

/** Frees the signals from this span of time, which have reached their job. */
export function dropSignals(store: Store, id: string, from: number, to: number): void {
  const left = readFact(store, 'keptSignals', id)?.filter(([, , at]) => at < from || at > to) ?? []
  if (left.length === 0) deleteFact(store, 'keptSignals', id)
  else writeFact(store, 'keptSignals', id, left, store.nowMs + keptMs)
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
  } else applySignals(store, job, addedAt)
}

function applySignals(store: Store, job: Job, from: number): void {
  const { id } = job
  const signals = readFact(store, 'keptSignals', id)?.filter(([, , at]) => from <= at) ?? []
  if (signals.length === 0) return
  for (const [name, value, , repeat] of signals) signalJob(store, job, name, value, !!repeat)
  const to = Math.max(...signals.map(([, , at]) => at))
  dropSignals(store, id, from, to)
  postToOtherPartitions(store, { kind: 'signalled', id, from, to })
}
