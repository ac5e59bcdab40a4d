// Tells clients before 0.3.0 what happens in the store. They wait for results in `Q.job-events`,
// and their workers read cancellations from `Q.job-control`. Nothing is written to those topics
// while there is no sign of such a client.

import type { JobHeader } from '@klamm/protocol/jobs'
import { readNote, writeNote } from '../../state/id-facts.ts'
import type { Job } from '../../state/job.ts'
import { digits, kinds } from '../../state/keys.ts'
import { eventTargets, type JobNotice, post } from '../../state/outbox.ts'
import { payloadOf } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { shareWorkerPrefix } from '../../state/workers.ts'

/** Those clients keep jobs with the same id apart by the time in this header. */
export const addedHeader = 'klamm.added'

/** How far back they look for events, and so how long a sign of them counts. */
export const eventsMs = 3_600_000
/** As long as `Q.job-control` keeps a cancellation. */
const cancellationMs = 30 * 86_400_000

/** An id that a client has generated, and that therefore no other job has. */
const generatedId = /^[0-9a-z]{1,9}\.[0-9a-z]{10}_[0-9a-z]+$/

/** Starts or continues to write events. Those that were left out in the last hour follow. */
export function expectOldClients({ meta, rows, nowMs }: Store): void {
  const { untilMs = 0, missed } = meta.events ?? {}
  if (untilMs > nowMs + eventsMs / 2) return
  const fromMs = Math.max(untilMs, nowMs - eventsMs)
  const more = { fromMs, toMs: nowMs, key: kinds.completed + digits(fromMs) }
  meta.events = { untilMs: nowMs + eventsMs, missed: untilMs > nowMs ? missed : more }
  rows.write(kinds.meta, meta)
}

type Notice = Pick<JobNotice, 'type' | 'value' | 'error'>

export function writeEvent(store: Store, job: Job, notice: Notice): void {
  if (store.nowMs >= (store.meta.events?.untilMs ?? 0)) return
  const addedAt = addedAtOf(store, payloadOf(store, job).headers) ?? job.addedAt
  post(store, eventTargets.events, { ...notice, id: job.id, addedAt })
}

/** Call before a running job is cancelled. */
export function tellShareWorker(store: Store, job: Job): void {
  if (store.workers.of(job.number)?.id.startsWith(shareWorkerPrefix) !== true) return
  const { headers } = payloadOf(store, job)
  const addedAt = Math.max(store.nowMs, deliveredAddedAt(store, job.id, headers) ?? 0)
  noteCancellation(store, job.id, addedAt, store.nowMs)
  post(store, eventTargets.control, { type: 'cancelled', id: job.id, addedAt })
}

/** For jobs that have not reached the store yet. */
export function noteCancellation(
  store: Store,
  id: string,
  clientMs: number,
  brokerMs: number,
): void {
  const [earlierMs = 0] = readNote(store, 'cancelled', id) ?? []
  const times = [Math.max(clientMs, earlierMs), brokerMs] as const
  writeNote(store, 'cancelled', id, times, brokerMs + cancellationMs)
}

/** Whether the noted cancellation of the job's id is meant for this job, and not an earlier one. */
export function isCancelled(store: Store, job: Job): boolean {
  const times = readNote(store, 'cancelled', job.id)
  if (times === undefined) return false
  const addedAt = addedAtOf(store, payloadOf(store, job).headers)
  if (addedAt !== undefined) return addedAt <= times[0]
  return generatedId.test(job.id) || Math.min(job.addedAt, job.timestamp) <= Math.max(...times)
}

/** A worker would skip the job unless it counts as added after the last cancellation of its id. */
export function deliveredAddedAt(
  store: Store,
  id: string,
  headers: readonly JobHeader[] | undefined,
): number | undefined {
  const [cancelledMs] = readNote(store, 'cancelled', id) ?? []
  if (cancelledMs === undefined) return addedAtOf(store, headers)
  return Math.max(cancelledMs + 1, addedAtOf(store, headers) ?? 0)
}

export function addedAtOf(
  { textOf }: Store,
  headers: readonly JobHeader[] | undefined,
): number | undefined {
  const value = headers?.findLast(([key]) => key === addedHeader)?.[1]
  const text = value ? textOf(value) : ''
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}
