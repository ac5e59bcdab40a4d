// Puts jobs into the states of a BullMQ queue, with the events that BullMQ expects. The `put`
// functions take a job that is in no list.

import { type BullmqState, noToken } from '@klamm/protocol/bullmq'
import { reconnectMs } from '../../rules/leases.ts'
import { type Job, never, saveJob } from '../../state/job.ts'
import { post } from '../../state/outbox.ts'
import { lengthChanged, listJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { emit } from './events.ts'
import {
  type BullmqFields,
  type BullmqMessage,
  type ChildChange,
  fieldsOf,
  metaOf,
  pendingOf,
  storedFieldsOf,
} from './fields.ts'

export function stateOf({ state, priority }: Job): BullmqState {
  if (state === 'waiting') return priority === 0 ? 'wait' : 'prioritized'
  if (state === 'blocked' || state === 'suspended') return 'waiting-children'
  return state === 'dead' || state === 'cancelled' ? 'failed' : state
}

export function putWaiting(store: Store, job: Job, isFirst: boolean, prev?: string): void {
  // A delayed job stays so until a worker asks, but it waits from when it is due.
  const dueAt = prev === 'delayed' ? Math.max(job.at, job.addedAt) : never
  job.state = 'waiting'
  job.at = Math.min(dueAt, store.nowMs)
  job.sequence = isFirst ? --metaOf(store).front : 0
  listJob(store, job)
  if (prev === undefined) emit(store, 'waiting', job.id)
  else emit(store, 'waiting', job.id, 'prev', prev)
}

export function putDelayed(store: Store, job: Job, now: number, delay: number): void {
  fieldsOf(job).delay = delay
  job.state = 'delayed'
  job.at = Math.min(Math.ceil(now + delay), never)
  job.sequence = 0
  listJob(store, job)
  emit(store, 'delayed', job.id, 'delay', `${job.at}`)
}

export function putBlocked(store: Store, job: Job, ...more: string[]): void {
  job.state = 'blocked'
  job.at = store.nowMs
  listJob(store, job)
  emit(store, 'waiting-children', job.id, ...more)
}

/** The token of the job's lock, unless that has expired. A new leader grants a full period. */
export function tokenOf(store: Store, job: Job): string | undefined {
  const lock = job.state === 'active' ? storedFieldsOf(job)?.lock : undefined
  if (lock === undefined || lock[0] === noToken) return undefined
  // A clock that has jumped ahead must not end the locks of workers that are alive.
  const steadyMs = store.monotonicMs - Math.max(store.jumpedMs, pendingOf(store).sinceMs)
  const sinceMs = Math.max(lock[1], awaitedSince(store, job, lock[1]) ?? store.nowMs - steadyMs)
  return store.nowMs < sinceMs + lock[2] ? lock[0] : undefined
}

/** Since when the leaders have waited in vain for the worker of a job, if they have. */
function awaitedSince(store: Store, job: Job, renewedMs: number): number | undefined {
  const endMs = store.meta.unheard?.[store.workers.of(job.number)?.hash ?? -1]
  if (endMs === undefined || store.monotonicMs - pendingOf(store).sinceMs < reconnectMs)
    return undefined
  const sinceMs = endMs - store.rules.lockMs
  // A worker that takes its jobs by hand reports no presence, but it renews its locks.
  return renewedMs <= sinceMs ? sinceMs : undefined
}

/** Runs `change` on a listed job, which may change its length, and saves the job. */
export function amend(store: Store, job: Job, change: () => void): void {
  const { length } = job
  change()
  lengthChanged(store, job, length)
  saveJob(store, job)
}

/** A message for this queue is applied at the end of the command; others go by the outbox. */
export function tell(store: Store, topic: string, message: BullmqMessage): void {
  if (topic === store.address.topic) pendingOf(store).messages.push(message)
  else postMessage(store, topic, message)
}

export function postMessage(store: Store, topic: string, message: BullmqMessage): void {
  post(store, { topic, partition: 0 }, { kind: 'bullmq', message })
  pendingOf(store).topics.add(topic)
}

interface ChildDetails {
  readonly value?: string | undefined
  readonly now?: number
  readonly isAdopted?: boolean | undefined
}

export function tellParent(
  store: Store,
  { id, parent }: Pick<Job, 'id'> & Pick<BullmqFields, 'parent'>,
  change: ChildChange,
  { value, now = store.nowMs, isAdopted }: ChildDetails = {},
): void {
  if (parent === undefined) return
  const child = { topic: store.address.topic, queue: parent.childQueue, id, value }
  tell(store, parent.topic, { is: 'child', parent: parent.id, child, change, now, isAdopted })
}

export function asChild(job: Job): Pick<Job, 'id'> & Pick<BullmqFields, 'parent'> {
  return { id: job.id, parent: storedFieldsOf(job)?.parent }
}
