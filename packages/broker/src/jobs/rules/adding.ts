// Creates jobs.

import type { JobRefusal, NewJob } from '@klamm/protocol/jobs'
import { deleteNote } from '../state/id-facts.ts'
import { findJob, isReserved, nameJob, takeToken } from '../state/ids.ts'
import type { Job } from '../state/job.ts'
import { digits, kinds } from '../state/keys.ts'
import { listJob, payloadText } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { deleteJob } from './endings.ts'

/** Returns false for a duplicate. */
export function addJob(store: Store, given: NewJob): boolean {
  const { id, dedup, once } = given
  if (once !== undefined && !takeToken(store, ...once)) return false
  if (dedup && isReserved(store, id, true)) return false
  if (isTakenInBullmq(store, id)) return false
  if (dedup === 0) {
    deleteNote(store, 'window', id)
    const earlier = findJob(store, id)
    if (earlier?.state === 'delayed' && !earlier.isAnnounced) deleteJob(store, earlier, true)
  }
  const job = newJob(store, given)
  if (job.state === 'waiting') {
    job.isAnnounced = true
    store.announcements.push({ id, name: job.name, payload: given })
  }
  listJob(store, job)
  return true
}

/** BullMQ's workers name a job by its id, so of two with one id they could end only one. */
export function isTakenInBullmq(store: Store, id: string): boolean {
  return store.bullmq !== undefined && findJob(store, id) !== undefined
}

/** Stores the payload and the id of a waiting or delayed job. `listJob` must follow. */
export function newJob(store: Store, given: NewJob): Job {
  const { meta, nowMs } = store
  const payload = payloadText(given)
  const at = Math.max(given.runAt ?? nowMs, nowMs)
  meta.job += 1
  meta.totals.added += 1
  const job: Job = {
    number: meta.job,
    addedAt: nowMs,
    state: at > nowMs ? 'delayed' : 'waiting',
    timestamp: at,
    at,
    sequence: 0,
    priority: 0,
    isAnnounced: false,
    attemptsMade: 0,
    start: 0,
    startedAt: nowMs,
    settled: 0,
    suspicion: 0,
    length: payload.length,
    reservedMs: typeof given.dedup === 'number' ? given.dedup : 0,
    id: given.id,
    name: given.name,
    // BullMQ has no groups.
    rules: store.bullmq && given.rules ? { ...given.rules, group: undefined } : given.rules,
    extras: undefined,
  }
  store.rows.set(kinds.payload + digits(job.number), payload)
  nameJob(store, job, given.dedup)
  return job
}

/** What a batch and a record need beyond the job's own bytes. */
const recordOverheadBytes = 100

/** Refuses a job whose record would exceed the topic's `max.message.bytes`. */
export function sizeRefusal({ rules }: Store, job: NewJob): JobRefusal | undefined {
  let length = (job.data?.length ?? 0) + (job.key?.length ?? 0)
  for (const [key, value] of job.headers ?? []) length += key.length + (value?.length ?? 0) + 8
  const bytes = Math.ceil(length * 0.75) + job.id.length + job.name.length + recordOverheadBytes
  if (bytes <= rules.maxRecordBytes) return undefined
  const limit = `max.message.bytes of the queue's topic is ${rules.maxRecordBytes}`
  return { refused: 'MESSAGE_TOO_LARGE', message: `job ${job.id} has ${bytes} bytes, but ${limit}` }
}
