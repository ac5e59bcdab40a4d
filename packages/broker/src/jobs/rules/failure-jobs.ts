// Adds a failure job for each death, which calls the `onFailure` handler in a worker (invariant
// JOB-91). See docs/internals/design/job-store.md#handlers-for-dead-jobs.

import { assert } from '@klamm/base'
import {
  deathHeader,
  failureJobName,
  givenIdHeader,
  type JobDeath,
  type JobHeader,
  type JobRules,
  jobLimits,
} from '@klamm/protocol/jobs'
import {
  extrasOf,
  groupOf,
  isFailureJob,
  type Job,
  listedJob,
  saveJob,
  shownRules,
} from '../state/job.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { saveMeta } from '../state/meta.ts'
import { payloadOf } from '../state/payloads.ts'
import { listJob } from '../state/states.ts'
import { hasTime, type Store } from '../state/store.ts'
import { copyValidations } from '../state/validation-rows.ts'
import type { Worker } from '../state/workers.ts'
import { after, digits, numberAt } from '../table/core/key-parts.ts'
import { newJob } from './adding.ts'

/**
 * The outage that has killed a job often fails its handler too, so the queue's own retries would
 * not do. These take about 2.5 hours. The priority keeps a backlog from delaying the handler.
 */
const failureRules: JobRules = {
  attempts: 20,
  backoff: { delayMs: 1_000, maxDelayMs: 900_000, jitter: 0.2 },
  priority: -jobLimits.priority,
}
const rowsPerScan = 200

/** Call for each request of a worker that changes the store. */
export function noteFailureHandler(store: Store, worker: Worker): void {
  const { meta, kind, nowMs } = store
  if (!worker.handlesFailures || kind.hasOwnWorkers) return
  if (meta.failures?.deaths === meta.totals.dead) return
  // The jobs of a new queue can die before its first worker starts.
  const since = meta.failures?.since ?? (meta.claims === 0 ? 0 : nowMs)
  meta.failures = { since, deaths: meta.totals.dead, scan: kinds.dead + digits(since) }
  saveMeta(store)
}

/** Call when a job has been listed and counted as dead. */
export function noteDeath(store: Store, job: Job): void {
  const { failures, totals } = store.meta
  if (failures === undefined) return
  if (!isFailureJob(job)) {
    if (!expectsHandler(store, failures.deaths === totals.dead - 1)) return
    addFailureJob(store, job)
  }
  failures.deaths += 1
}

/**
 * While only builds without the handler run, it may have been deleted from the code, and its jobs
 * would wait for ever. If it returns, `addMissedFailureJobs` finds those deaths.
 */
function expectsHandler({ workers }: Store, hasMissedNone: boolean): boolean {
  let hasOthers = false
  for (const { handlesFailures, isDisconnected } of workers.byId.values()) {
    if (handlesFailures && !isDisconnected) return true
    hasOthers ||= !handlesFailures
  }
  return hasMissedNone && !hasOthers
}

/** Goes on with the scan for dead jobs that have got no failure job. True if work is left. */
export function addMissedFailureJobs(store: Store): boolean {
  const { failures } = store.meta
  if (failures?.scan === undefined) return false
  const rows = store.rows.under(kinds.dead, rowsPerScan, failures.scan)
  let count = 0
  for (const [key] of rows) {
    const job = listedJob(store, numberAt(key))
    if (job.extras?.handledAt !== job.at && !isFailureJob(job)) addFailureJob(store, job)
    failures.scan = after(key)
    count += 1
    if (!hasTime(store)) break
  }
  if (count === rows.length && count < rowsPerScan) failures.scan = undefined
  saveMeta(store)
  return failures.scan !== undefined
}

/** It has a copy of the payload, because the dead job may be retried, changed or deleted. */
function addFailureJob(store: Store, dead: Job): void {
  assert(dead.state === 'dead' && !isFailureJob(dead), 'a failure job is for a dead job of a user')
  const { address, meta, base64Of } = store
  const payload = payloadOf(store, dead)
  const headers: JobHeader[] = [
    [givenIdHeader, base64Of(dead.id)],
    ...(payload.headers ?? []),
    [deathHeader, base64Of(JSON.stringify(deathOf(store, dead)))],
  ]
  // With the dead job's group it could wait behind that job, and would hold up the later ones.
  const job = newJob(store, {
    ...payload,
    headers,
    id: `${address.topic}:onFailure:${address.partition}:${meta.job + 1}`,
    name: failureJobName,
    rules: { ...failureRules, version: shownRules(dead)?.version },
  })
  // The readers of the queue's topic must not get the data a second time.
  job.hasRecord = true
  job.extras = { failureOf: { id: dead.id, group: groupOf(dead) } }
  copyValidations(store, dead, job)
  listJob(store, job)
  extrasOf(dead).handledAt = dead.at
  saveJob(store, dead)
}

function deathOf({ rows }: Store, job: Job): JobDeath {
  const { id, name, timestamp, attemptsMade, at: failedAt, extras } = job
  return {
    ...{ id, name, timestamp, attemptsMade, failedAt, error: '' },
    ...rows.read<Pick<JobDeath, 'error' | 'stack' | 'thrown'>>(detailKey(job.number, 'error')),
    rules: shownRules(job),
    isLate: extras?.isLate,
    isInvalid: extras?.invalid && true,
  }
}
