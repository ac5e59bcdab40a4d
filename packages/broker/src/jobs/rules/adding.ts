// Creates the rows of a new job, and says which jobs are too large or too new for that.

import type { JobRefusal, NewJob } from '@klamm/protocol/jobs'
import { nameJob } from '../state/ids.ts'
import type { Job } from '../state/job.ts'
import { writePayload } from '../state/payloads.ts'
import { countEvent } from '../state/statistics.ts'
import type { Store } from '../state/store.ts'

/** Makes sure that new jobs get numbers above `number`. */
export function skipJobNumbers({ meta }: Store, number: number): void {
  meta.job = Math.max(meta.job, number)
}

/** Stores the payload and the id of a waiting or delayed job. `listJob` must follow. */
export function newJob(store: Store, given: NewJob): Job {
  const { meta, nowMs } = store
  const at = Math.max(given.runAt ?? nowMs, nowMs)
  meta.job += 1
  const job: Job = {
    number: meta.job,
    addedAt: nowMs,
    state: at > nowMs ? 'delayed' : 'waiting',
    timestamp: at,
    at,
    sequence: 0,
    priority: 0,
    hasRecord: false,
    attemptsMade: 0,
    start: 0,
    startedAt: nowMs,
    settled: 0,
    suspicion: 0,
    length: writePayload(store, meta.job, given),
    reservedMs: given.dedup === 'finished' ? 1 : (given.dedup ?? 0),
    id: given.id,
    name: given.name,
    rules: store.kind.rulesWhenAdded(given.rules),
    extras: undefined,
    unlistedFrom: undefined,
  }
  countEvent(store, job, 'added')
  nameJob(store, job, given.dedup)
  return job
}

/** What a batch and a record need beyond the job's own bytes. */
const recordOverheadBytes = 100

/** Refuses a job whose record would exceed the topic's `max.message.bytes`. */
export function sizeRefusal(store: Store, job: NewJob): JobRefusal | undefined {
  return recordRefusal(job, store.rules.maxRecordBytes)
}

export function recordRefusal(
  job: NewJob,
  maxBytes: number,
  topic = "the queue's topic",
): JobRefusal | undefined {
  let length = (job.data?.length ?? 0) + (job.key?.length ?? 0)
  for (const [key, value] of job.headers ?? []) length += key.length + (value?.length ?? 0) + 8
  const bytes = Math.ceil(length * 0.75) + job.id.length + job.name.length + recordOverheadBytes
  if (bytes <= maxBytes) return undefined
  const limit = `max.message.bytes of ${topic} is ${maxBytes}`
  return { refused: 'MESSAGE_TOO_LARGE', message: `job ${job.id} has ${bytes} bytes, but ${limit}` }
}
