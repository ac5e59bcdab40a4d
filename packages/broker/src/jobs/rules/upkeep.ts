// The work of a store that no request asks for: due jobs, timers, the history's limits, and scans
// after a change of the rules or a jump of the clock. Each call does a bounded part of it.

import { clockToleranceMs } from '../../cron/core/cron-ticks.ts'
import { expireKey } from '../bullmq/core/deduplication.ts'
import { writeMissedEvents } from '../old-clients/core/missed-events.ts'
import { openGroup, settleGroup } from '../state/groups.ts'
import { expireReservation } from '../state/ids.ts'
import { never, readJob } from '../state/job.ts'
import { digitCount, kinds, numberAt } from '../state/keys.ts'
import { moveJob } from '../state/states.ts'
import { dueAt, hasRoom, type Store } from '../state/store.ts'
import { after, type Row } from '../table/core/rows.ts'
import { deleteJob } from './endings.ts'
import { receiveOwn } from './inbox.ts'
import { expireSession } from './operations.ts'
import { correctScheduler, runScheduler, type Scheduler } from './schedulers.ts'
import { resumeJob } from './steps.ts'

const rowsPerScan = 200
/** Cron patterns are slow to evaluate. */
const timersPerStep = 100

/** Returns true if work is left. */
export function upkeep(store: Store): boolean {
  const { meta, nowMs } = store
  if (meta.clockMs > nowMs + clockToleranceMs) {
    // A window of BullMQ's rate limit keeps what was left of it.
    if (meta.bullmq?.limiter !== undefined) meta.bullmq.limiter[1] -= meta.clockMs - nowMs
    meta.clockMs = nowMs
    meta.sweeps.clock = kinds.delayed
    meta.sweeps.groups = kinds.group
  }
  const hasMessages = store.hasNewMessages && receiveOwn(store)
  if (nowMs >= store.nextDueMs) runDue(store)
  const isTrimmed = trimHistory(store)
  if (meta.sweeps.groups !== undefined) sweepGroups(store, meta.sweeps.groups)
  if (meta.sweeps.clock !== undefined) sweepClock(store, meta.sweeps.clock)
  const isSweeping =
    writeMissedEvents(store) || (meta.sweeps.groups ?? meta.sweeps.clock) !== undefined
  return hasMessages || !isTrimmed || isSweeping || nowMs >= store.nextDueMs
}

/** Call when `store.rules` has changed. */
export function rulesChanged(store: Store): void {
  const { meta, rules } = store
  const groupRules = JSON.stringify([rules.isOrdered, rules.groups.concurrency, rules.groups.rate])
  store.nextDueMs = 0
  if (groupRules === meta.groupRules) return
  meta.groupRules = groupRules
  meta.sweeps.groups = kinds.group
}

function runDue(store: Store): void {
  const { history, deadMs } = store.rules
  store.nextDueMs = never
  const onJob = (run: typeof deleteJob) => (key: string) => {
    const job = readJob(store.rows, numberAt(key))
    if (job !== undefined) run(store, job)
  }
  const promote = onJob((_, job) => moveJob(store, job, 'waiting', job.at))
  // In a BullMQ queue, the clock of the worker that asks for a job decides.
  if (store.bullmq === undefined) takeDue(store, kinds.delayed, 0, 2_000, promote)
  takeDue(store, kinds.timer, 0, timersPerStep, (key, value) => runTimer(store, key, value))
  takeDue(store, kinds.completed, history.ms, 2_000, onJob(deleteJob))
  takeDue(store, kinds.cancelled, history.ms, 2_000, onJob(deleteJob))
  takeDue(store, kinds.dead, deadMs, 2_000, onJob(deleteJob))
}

/** Takes the due rows of a list that is ordered by time, and notes when the next one is due. */
function takeDue(
  store: Store,
  kind: string,
  afterMs: number,
  limit: number,
  take: (key: string, value: string) => void,
): void {
  for (let count = 0; ; count++) {
    const [key, value = ''] = store.rows.first(kind) ?? []
    if (key === undefined) return
    const dueMs = numberAt(key, 1) + afterMs
    // Each list gets at least one row, so that none starves.
    if (dueMs > store.nowMs || count === limit || (count > 0 && !hasRoom(store))) {
      dueAt(store, dueMs)
      return
    }
    take(key, value)
  }
}

function runTimer(store: Store, timer: string, value: string): void {
  const key = timer.slice(1 + digitCount)
  store.rows.delete(timer)
  if (key[0] === kinds.id) expireReservation(store, value)
  else if (key[0] === kinds.bullmq) expireKey(store, key)
  else if (key[0] === kinds.session) expireSession(store, key)
  else if (key[0] === kinds.scheduler) runScheduler(store, key)
  else if (key[0] === kinds.early || key[0] === kinds.note) store.rows.delete(key)
  else if (key[0] === kinds.group) {
    const group = openGroup(store, JSON.parse(key.slice(1)) as string)
    group.wakeAt = 0
    settleGroup(store, group)
  } else {
    const job = readJob(store.rows, numberAt(key))
    if (job?.state === 'suspended') resumeJob(store, job)
  }
}

/** Deletes the oldest completed and cancelled jobs beyond the limits. True if that is done. */
function trimHistory(store: Store): boolean {
  const { meta, rows, rules } = store
  const excess = (): number =>
    Math.max(
      meta.counts.completed + meta.counts.cancelled - rules.history.jobs,
      meta.historyLength > rules.history.bytes ? 1 : 0,
    )
  while (excess() > 0) {
    const limit = Math.min(Math.max(excess(), 16), rowsPerScan)
    const oldest = rows.under(kinds.completed, limit)
    if (meta.counts.cancelled > 0) {
      oldest.push(...rows.under(kinds.cancelled, limit))
      oldest.sort(([a], [b]) => numberAt(a, 1) - numberAt(b, 1))
    }
    if (oldest.length === 0) return true
    for (const [key] of oldest.slice(0, limit)) {
      const job = excess() > 0 ? readJob(rows, numberAt(key)) : undefined
      if (job !== undefined) deleteJob(store, job)
    }
    if (!hasRoom(store)) return false
  }
  return true
}

/** The key with which a scan goes on; undefined if it has ended. */
function nextKey(rows: readonly Row[]): string | undefined {
  const last = rows.at(-1)
  return rows.length < rowsPerScan || last === undefined ? undefined : after(last[0])
}

function sweepGroups(store: Store, from: string): void {
  const rows = store.rows.under(kinds.group, rowsPerScan, from)
  for (const [key] of rows) settleGroup(store, openGroup(store, JSON.parse(key.slice(1)) as string))
  store.meta.sweeps.groups = nextKey(rows)
}

/** Corrects the back-offs and then the ticks that a clock which was ahead has stored. */
function sweepClock(store: Store, from: string): void {
  const kind = from.slice(0, 1)
  const rows = store.rows.under(kind, rowsPerScan, from)
  for (const [key, value] of rows) {
    if (kind === kinds.scheduler) correctScheduler(store, key, JSON.parse(value) as Scheduler)
    else {
      const job = readJob(store.rows, numberAt(key))
      const latestMs = store.nowMs + (job?.extras?.backoffMs ?? never)
      if (job !== undefined && job.at > latestMs) moveJob(store, job, 'delayed', latestMs)
    }
  }
  store.meta.sweeps.clock = nextKey(rows) ?? (kind === kinds.delayed ? kinds.scheduler : undefined)
}
