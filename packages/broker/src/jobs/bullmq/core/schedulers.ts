// BullMQ's job schedulers. Each has one pending job, and the worker that takes it adds the next.

import type {
  BullmqCommands,
  BullmqDenial,
  BullmqScheduler,
  Iteration,
  StoredScheduler,
} from '@klamm/protocol/bullmq'
import { findJob } from '../../state/ids.ts'
import { never } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { countSchedulers } from '../../state/meta.ts'
import type { Store } from '../../state/store.ts'
import { digits, quoted } from '../../table/core/key-parts.ts'
import { createJob, enqueue, nextId } from './adding.ts'
import { emit } from './events.ts'
import { fieldsOf } from './fields.ts'
import { readScheduler } from './relations.ts'
import { discard } from './removal.ts'

/** How many ticks that have a job already an interval may pass over. */
const maxTakenTicks = 32

function jobIdOf(id: string, ms: number): string {
  return `repeat:${id}:${ms}`
}

/** The tick of an interval after the one at `last`, or its first one. It skips missed ticks. */
function tickOf(scheduler: BullmqScheduler, every: number, now: number, last?: number): number {
  const { offset = 0, startDate } = scheduler
  if (last !== undefined && last + every >= now) return Math.floor(last + every)
  if (last === undefined && (startDate !== undefined || offset === 0)) {
    return Math.max(startDate ?? now, now)
  }
  const aligned = Math.floor(now / every) * every + offset
  return Math.floor(aligned > now ? aligned : aligned + every)
}

export function setScheduler(
  store: Store,
  { now, scheduler, next }: BullmqCommands['setScheduler'][0],
): BullmqCommands['setScheduler'][1] | BullmqDenial {
  const { id, every } = scheduler
  const before = readScheduler(store, id)
  const last = before && findJob(store, before.jobId)
  // As on Redis, a paused queue keeps the jobs that are due.
  const isDue = last?.state === 'waiting' && (!store.meta.isPaused || last.priority > 0)
  const replaced = isDue || last?.state === 'delayed' ? last : undefined
  const isTaken = (ms: number): boolean =>
    jobIdOf(id, ms) !== replaced?.id && findJob(store, jobIdOf(id, ms)) !== undefined
  let [at, offset] = [next.at ?? now, scheduler.offset ?? 0]
  if (every !== undefined) {
    const lastMs = before?.every === every ? before.next : undefined
    at = tickOf(scheduler, every, now, lastMs)
    offset ||= Math.floor(at % every)
    // Declaring a scheduler again, as each process does at its start, keeps its pending tick.
    if (replaced !== undefined) at = lastMs ?? at
    for (let i = 0; i < maxTakenTicks && isTaken(at); i++) at = Math.floor(at + every)
  }
  let jobId = jobIdOf(id, at)
  if (isTaken(at)) {
    if (every !== undefined) return { denied: 'slotsTaken' }
    if (replaced === undefined) return { denied: 'idTaken' }
    // The job of this tick was promoted. The tick comes all the same, and needs another id.
    jobId += `:${nextId(store)}`
  }
  if (replaced !== undefined) {
    discard(store, replaced, 'cleaned')
    offset = scheduler.offset ?? before?.offset ?? 0
  }
  const stored = { ...scheduler, offset, next: at, jobId, iterations: before?.iterations ?? 1 }
  saveScheduler(store, before, stored)
  return addIteration(store, stored, next, now)
}

export function advanceScheduler(
  store: Store,
  { now, id, after, next }: BullmqCommands['advanceScheduler'][0],
): string | null {
  const before = readScheduler(store, id)
  if (before === undefined || after !== before.jobId) return null
  const { every } = before
  const at = every === undefined ? (next.at ?? now) : tickOf(before, every, now, before.next)
  if (findJob(store, jobIdOf(id, at)) !== undefined) {
    emit(store, 'duplicated', jobIdOf(id, at))
    return null
  }
  const stored = { ...before, next: at, jobId: jobIdOf(id, at), iterations: before.iterations + 1 }
  saveScheduler(store, before, stored)
  return addIteration(store, stored, next, now)[0]
}

export function removeScheduler(store: Store, id: string): boolean {
  const before = readScheduler(store, id)
  if (before === undefined) return false
  const pending = findJob(store, before.jobId)
  if (pending?.state === 'delayed') discard(store, pending, 'removed')
  saveScheduler(store, before, undefined)
  return true
}

function addIteration(
  store: Store,
  { id, name, data, next, jobId }: StoredScheduler,
  { options, priority, lifo }: Iteration,
  timestamp: number,
): [id: string, delay: number] {
  const delay = Math.max(0, next - timestamp)
  const given = { name, data, options, priority, lifo, timestamp, delay, schedulerId: id }
  nextId(store)
  const job = createJob(store, { ...given, id: jobId })
  fieldsOf(job).firstDelay = delay
  enqueue(store, job, given)
  return [job.id, delay]
}

export function saveScheduler(
  store: Store,
  before: StoredScheduler | undefined,
  now?: StoredScheduler,
): void {
  const { rows } = store
  const nextKey = ({ id, next }: StoredScheduler): string =>
    kinds.bullmqNext + digits(Math.min(next, never)) + quoted(id)
  if (before !== undefined) {
    rows.delete(nextKey(before))
    rows.delete(kinds.bullmqScheduler + quoted(before.id))
    countSchedulers(store, -1)
  }
  if (now === undefined) return
  rows.set(nextKey(now), '1')
  rows.write(kinds.bullmqScheduler + quoted(now.id), now)
  countSchedulers(store, 1)
}
