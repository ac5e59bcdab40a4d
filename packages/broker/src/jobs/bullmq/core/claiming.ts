// Gives BullMQ's workers their jobs, keeps their locks, and finds the jobs that have stalled. A job
// has one lock at a time, and only its token ends the attempt (invariant BULL-1).

import {
  type BullmqCommands,
  bullmqLimits,
  type Claimed,
  type Claimer,
} from '@klamm/protocol/bullmq'
import { brokerOfWorker, suspicions } from '@klamm/protocol/suspicion'
import { queueHeldBy } from '../../rules/claiming.ts'
import { chosenInstance, heldCheckMs, isComplete, stalledAt } from '../../rules/crash-holds.ts'
import { isOnSilentInstance } from '../../rules/leases.ts'
import { findJob } from '../../state/ids.ts'
import { type Job, listedJob, saveJob } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { countStart, nextFreeMs } from '../../state/rate-window.ts'
import { moveJob, unlistJob } from '../../state/states.ts'
import { countClaim } from '../../state/statistics.ts'
import { hasRoom, type Store } from '../../state/store.ts'
import { dueAt } from '../../state/timers.ts'
import { numberAt } from '../../table/core/key-parts.ts'
import { emit, setting } from './events.ts'
import { fieldsOf, metaOf, pendingOf } from './fields.ts'
import { jobsIn } from './lists.ts'
import { putWaiting, tokenOf } from './moves.ts'
import { readScheduler } from './relations.ts'

const jobsPerCommand = 1_000

export function nextDueAt({ meta, rows }: Store): number | undefined {
  const key = meta.counts.delayed === 0 ? undefined : rows.first(kinds.delayed)?.[0]
  return key === undefined ? undefined : numberAt(key, 1)
}

export function promote(store: Store, job: Job): void {
  unlistJob(store, job)
  fieldsOf(job).delay = 0
  putWaiting(store, job, false, 'delayed')
}

export function promoteDue(store: Store, now: number): void {
  for (let i = 0; i < jobsPerCommand && store.meta.counts.delayed > 0; i++) {
    const key = store.rows.first(kinds.delayed)?.[0]
    if (key === undefined || numberAt(key, 1) > now || (i > 0 && !hasRoom(store))) return
    promote(store, listedJob(store, numberAt(key)))
  }
}

/** The starts in the rate limit's window, and what is left of that. */
export function limiterOf(store: Store): { count: number; leftMs: number } | undefined {
  const [count = 0, untilMs = 0] = metaOf(store).limiter ?? []
  return untilMs > store.nowMs ? { count, leftMs: untilMs - store.nowMs } : undefined
}

/** Whether BullMQ's limit of running jobs is reached. */
export function isMaxed(store: Store): boolean {
  return store.meta.counts.active >= (setting(store, 'concurrency') ?? Number.POSITIVE_INFINITY)
}

/** A claimed job is given by its number. */
export function claimNext(store: Store, claimer: Claimer, now: number): Claimed<number> {
  const { meta, rules, nowMs } = store
  promoteDue(store, now)
  const max = setting(store, 'max') ?? claimer.limiter?.max
  const limiter = max === undefined ? undefined : limiterOf(store)
  if (limiter !== undefined && limiter.count >= (max ?? 0)) return { limitedMs: limiter.leftMs }
  const heldBy = queueHeldBy(store)
  if (heldBy === 'rate') return { limitedMs: (nextFreeMs(meta.starts, rules.rate) ?? 0) - nowMs }
  if (heldBy !== undefined || isMaxed(store)) return {}
  const state = meta.counts.waiting > metaOf(store).prioritized ? 'wait' : 'prioritized'
  const [first] = meta.counts.waiting === 0 ? [] : jobsIn(store, { state }, 1)
  if (first === undefined) return { dueAt: nextDueAt(store) }
  store.workers.heldStalled.length = 0
  const next = listedJob(store, first.number)
  const job = mayRun(store, next, claimer) ? next : firstBehindStalled(store, claimer)
  if (job === undefined) return { limitedMs: heldCheckMs }
  if (max !== undefined && fieldsOf(job).deferredFailure === undefined) {
    const ms = limiter?.leftMs ?? setting(store, 'duration') ?? claimer.limiter?.duration ?? 0
    metaOf(store).limiter = [(limiter?.count ?? 0) + 1, nowMs + Math.floor(Math.abs(ms)), max]
  }
  start(store, job, claimer, now)
  return { job: job.number }
}

/** A job that has stalled may have killed an instance, and must not kill one that is needed. */
function mayRun(store: Store, job: Job, { worker }: Claimer): boolean {
  const { stalls, silentStart, deferredFailure } = fieldsOf(job)
  const isSuspect = stalls && silentStart !== job.start && deferredFailure === undefined
  const instance = isSuspect ? brokerOfWorker(worker) : undefined
  const instances = instance === undefined ? undefined : store.instances()
  if (instances === undefined || store.nowMs - stalledAt(job) >= instances.holdMs) return true
  const chosen = chosenInstance(store, instances)
  // If no broker is missing, waiting brings no better instance.
  return chosen === undefined ? isComplete(instances) : chosen === instance
}

/** BullMQ shows a stalled job as waiting, so it stays in its list. */
function firstBehindStalled(store: Store, claimer: Claimer): Job | undefined {
  for (const state of ['wait', 'prioritized'] as const) {
    for (const { number } of jobsIn(store, { state }, jobsPerCommand)) {
      const job = listedJob(store, number)
      if (mayRun(store, job, claimer)) return job
      store.workers.heldStalled.push(number)
    }
  }
  return undefined
}

function start(
  store: Store,
  job: Job,
  { worker, name, token, lockMs }: Claimer,
  now: number,
): void {
  const { meta, workers, nowMs } = store
  const fields = fieldsOf(job)
  fields.lock = [token, nowMs, lockMs]
  fields.started += 1
  fields.processedOn = now
  fields.processedBy = name ?? fields.processedBy
  job.start += 1
  job.startedAt = nowMs
  countClaim(store, job)
  store.tally.delivered += 1
  countStart(meta.starts, store.rules.rate, nowMs)
  // A later step forgets a worker that never reports its presence.
  if (!workers.byId.has(worker)) dueAt(store, nowMs + bullmqLimits.presenceMs)
  workers.claimed(workers.open(worker, worker, 0), [job.number, job.start], suspicions.none)
  moveJob(store, job, 'active')
  // The response carries the job.
  store.rows.charge(job.length)
  pendingOf(store).claimed.set(job.number, job)
  emit(store, 'active', job.id, 'prev', 'waiting')
}

export function extendLocks(
  store: Store,
  { locks, ms }: BullmqCommands['extend'][0],
): BullmqCommands['extend'][1] {
  const lost: string[] = []
  for (const [count, { id, token }] of locks.entries()) {
    if (count > 0 && !hasRoom(store)) return { lost, count }
    const job = findJob(store, id)
    if (job === undefined || tokenOf(store, job) !== token) lost.push(id)
    else {
      fieldsOf(job).lock = [token, store.nowMs, ms]
      saveJob(store, job)
    }
  }
  return { lost, count: locks.length }
}

/** A job stalls if it has no lock, and was neither claimed nor renewed since the last search. */
export function sweep(store: Store, given: BullmqCommands['sweep'][0]): BullmqCommands['sweep'][1] {
  const { maxStalls, intervalMs, cursor } = given
  const { nowMs } = store
  const meta = metaOf(store)
  if (cursor === undefined) {
    const [, lastMs = 0, nextMs = 0] = meta.sweep ?? []
    // The second test is for a clock that was ahead.
    if (nowMs < nextMs && lastMs <= nowMs) return { ids: [] }
    meta.sweep = [lastMs, nowMs, nowMs + intervalMs]
    store.rows.charge(1)
  }
  const earlierMs = meta.sweep?.[0] ?? 0
  const active = jobsIn(store, { state: 'active', cursor }, jobsPerCommand)
  const ids: string[] = []
  store.rows.charge(active.length * 100)
  for (const [i, { number }] of active.entries()) {
    if (i > 0 && !hasRoom(store)) return { ids, cursor: active[i - 1]?.cursor }
    const job = listedJob(store, number)
    const fields = fieldsOf(job)
    const [token = '', sinceMs = 0, ms = 0] = fields.lock ?? []
    if (sinceMs > nowMs) {
      fields.lock = [token, nowMs, ms]
      saveJob(store, job)
    }
    if (sinceMs > earlierMs || tokenOf(store, job) !== undefined) continue
    fields.lock = undefined
    fields.stalls = (fields.stalls ?? 0) + 1
    const worker = store.workers.of(number)
    if (fields.stalls === 1 && worker && isOnSilentInstance(store, worker))
      fields.silentStart = job.start
    const isRepeated = fields.schedulerId !== undefined && readScheduler(store, fields.schedulerId)
    if (fields.stalls > maxStalls && !isRepeated) {
      fields.deferredFailure = 'job stalled more than allowable limit'
    }
    store.tally.expired += 1
    unlistJob(store, job)
    putWaiting(store, job, true, 'active')
    emit(store, 'stalled', job.id)
    ids.push(job.id)
  }
  return { ids, cursor: active.length < jobsPerCommand ? undefined : active.at(-1)?.cursor }
}
