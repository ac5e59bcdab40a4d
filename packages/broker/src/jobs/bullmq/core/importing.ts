// Takes the copies of jobs and schedulers from another system. A token makes a repeat harmless,
// even after the copy has run and been removed.

import type { BullmqCommands, BullmqDenial, BullmqPast, NewBullmqJob } from '@klamm/protocol/bullmq'
import { setError } from '../../rules/endings.ts'
import { findJob, hasToken, takeToken } from '../../state/ids.ts'
import { extrasOf, type Job, writeDetail } from '../../state/job.ts'
import { detailKey } from '../../state/keys.ts'
import { writeResult } from '../../state/payloads.ts'
import { listJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { digits } from '../../table/core/key-parts.ts'
import { createJob, nextId } from './adding.ts'
import { shortFormOf } from './attempts.ts'
import { addChild } from './children.ts'
import { deduplicate, readKey, writeKey } from './deduplication.ts'
import { fieldsOf, metaOf } from './fields.ts'
import { putBlocked, putDelayed, putWaiting } from './moves.ts'
import { readScheduler } from './relations.ts'
import { saveScheduler } from './schedulers.ts'

/** The copy gets another number if a job has its own, unless a parent or child knows it by that. */
export function importJob(
  store: Store,
  given: NewBullmqJob,
  past: BullmqPast,
): string | null | BullmqDenial {
  if (hasToken(store, past.token)) return null
  const isNumber = /^[1-9]\d{0,13}$/.test(given.id ?? '1')
  const isTaken = given.id === undefined || findJob(store, given.id) !== undefined
  const isInFlow = (given.parent ?? past.children) !== undefined
  if (isTaken && isInFlow) return { denied: 'idTaken' }
  takeToken(store, past.token, past.keepMs)
  if (isTaken && !isNumber) return null
  const scheduler = past.isPending ? readScheduler(store, given.schedulerId ?? '') : undefined
  if (scheduler !== undefined && scheduler.jobId !== given.id) return null
  const named = { ...given, id: isTaken ? nextId(store) : (given.id as string) }
  const meta = metaOf(store)
  if (isNumber) meta.lastId = Math.max(meta.lastId, Number(named.id))
  const rule = (past.failedOn ?? past.completed) === undefined ? given.deduplication : undefined
  // The rest of a flow needs this job, even if it is a duplicate.
  if (rule !== undefined && !(isInFlow && readKey(store, rule.id) !== undefined)) {
    if (deduplicate(store, named, rule) !== undefined) return null
    const next = past.next && { ...past.next, id: past.next.id ?? nextId(store), parent: undefined }
    if (next !== undefined) writeKey(store, rule.id, { job: named.id, next })
  }
  const job = createJob(store, named)
  writePast(store, job, past)
  place(store, job, past)
  return job.id
}

function writePast(store: Store, job: Job, past: BullmqPast): void {
  const { attemptsStarted: started, processedOn, stalls, deferredFailure } = past
  const { progress, failure, logs = [], children = [] } = past
  const { rows, nowMs } = store
  const hasDetails = (progress ?? failure) !== undefined || undefined
  Object.assign(fieldsOf(job), { started, processedOn, stalls, deferredFailure, hasDetails })
  fieldsOf(job).processedBy = past.processedBy
  fieldsOf(job).deduplicationId ??= past.deduplicationId
  job.attemptsMade = past.attemptsMade
  if (progress !== undefined) writeDetail(rows, job, detailKey(job.number, 'progress'), progress)
  if (failure !== undefined) writeDetail(rows, job, detailKey(job.number, 'failure'), failure)
  for (const [line, text] of logs.entries()) {
    writeDetail(rows, job, detailKey(job.number, 'log', digits(line)), [nowMs, text])
  }
  if (logs.length > 0) extrasOf(job).logLines = logs.length
  for (const { set, ...child } of children) addChild(store, job, set, child)
}

function place(store: Store, job: Job, past: BullmqPast): void {
  const { failure, failedOn, completed, dueAt } = past
  const fields = fieldsOf(job)
  if (failedOn !== undefined) {
    setError(store, job, shortFormOf(failure ?? {}))
    Object.assign(job, { state: 'dead', at: store.nowMs })
    fields.finishedOn = failedOn
    listJob(store, job)
  } else if (completed !== undefined) {
    writeResult(store, job, completed.result)
    Object.assign(job, { state: 'completed', at: store.nowMs })
    fields.finishedOn = completed.on
    listJob(store, job)
  } else if (past.waitsForChildren) putBlocked(store, job)
  else if (dueAt === undefined) putWaiting(store, job, false)
  else {
    const delay = Math.min(fields.delay, dueAt)
    putDelayed(store, job, dueAt - delay, delay)
  }
}

export function importScheduler(
  store: Store,
  { scheduler, token, keepMs }: BullmqCommands['importScheduler'][0],
): boolean {
  if (!takeToken(store, token, keepMs) || readScheduler(store, scheduler.id)) return false
  saveScheduler(store, undefined, scheduler)
  return true
}

export function importQueue(store: Store, given: BullmqCommands['importQueue'][0]): boolean {
  const { keepMs, lastId, limiter } = given
  const meta = metaOf(store)
  if (meta.lastId === 0) takeToken(store, 'queue', keepMs)
  meta.lastId = Math.max(meta.lastId, lastId)
  meta.limiter ??= limiter && [limiter[0], store.nowMs + limiter[1]]
  store.rows.charge(1)
  return hasToken(store, 'queue')
}

export function importKey(store: Store, { id, jobId, ttl }: BullmqCommands['importKey'][0]): null {
  if (takeToken(store, `key ${jobId} ${id}`, ttl) && readKey(store, id) === undefined) {
    writeKey(store, id, { job: jobId, untilMs: store.nowMs + ttl })
  }
  return null
}
