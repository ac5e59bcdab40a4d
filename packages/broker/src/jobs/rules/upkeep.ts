// The work of a store that no request asks for: due jobs, timers, the history's limits, and scans
// after a change of the rules or a jump of the clock. Each call does a bounded part of it.

import { clockToleranceMs } from '../../cron/core/cron-ticks.ts'
import { openGroup, settleGroup, wakeGroup } from '../state/groups.ts'
import { expireFact } from '../state/id-facts.ts'
import { expireReservation } from '../state/ids.ts'
import { isSuccessor, never, readJob } from '../state/job.ts'
import { expireState } from '../state/key-state.ts'
import { kinds } from '../state/keys.ts'
import { deleteOutputRows } from '../state/output.ts'
import { isDataLoaded } from '../state/payloads.ts'
import type { ResultReader } from '../state/result-readers.ts'
import { holdRetryAt, moveJob } from '../state/states.ts'
import { startStatistics } from '../state/statistics.ts'
import { hasTime, type Store } from '../state/store.ts'
import { dueAt, hasTimer, setTimer, takeTimer } from '../state/timers.ts'
import { after, numberAt } from '../table/core/key-parts.ts'
import type { Row } from '../table/core/rows.ts'
import { forgetClosed } from './crash-holds.ts'
import { lookForDeadlock } from './deadlocks.ts'
import { checkSuccessor } from './debouncing.ts'
import { retryHold } from './declining.ts'
import { expireEarlyEnding } from './dependencies.ts'
import { addMissedFailureJobs } from './failure-jobs.ts'
import { receiveOwn } from './inbox.ts'
import { copyKept } from './kept-copies.ts'
import { askReader } from './kept-results.ts'
import { skipIfStalled } from './missed-runs.ts'
import { forgetRelated } from './related-jobs.ts'
import { correctScheduler, runScheduler, type Scheduler } from './schedulers.ts'
import { expireSession } from './sessions.ts'
import { jumpCheckMs } from './step-times.ts'
import { trim } from './trimming.ts'
import { runJobTimer, runStepTimer } from './waits.ts'

const rowsPerScan = 200
/** Cron patterns are slow to evaluate. */
const timersPerStep = 100

/** Returns true if work is left. */
export function upkeep(store: Store): boolean {
  const { meta, nowMs } = store
  const aheadMs = meta.clockMs - (nowMs + store.pendingJumpMs)
  if (aheadMs > clockToleranceMs) {
    store.kind.clockWentBack(store, aheadMs)
    meta.clockMs -= aheadMs
    meta.sweeps.clock = kinds.delayed
    meta.sweeps.groups = kinds.group
  }
  const hasMessages = store.hasNewMessages && receiveOwn(store)
  const isDue = nowMs >= store.nextDueMs
  if (isDue) runDue(store)
  if (store.pendingJumpMs > 0) dueAt(store, nowMs + jumpCheckMs)
  startStatistics(store)
  forgetClosed(store)
  const hasMissedDeaths = addMissedFailureJobs(store)
  trim(store, isDue)
  if (meta.sweeps.groups !== undefined) sweepGroups(store, meta.sweeps.groups)
  if (meta.sweeps.clock !== undefined) sweepClock(store, meta.sweeps.clock)
  if (store.uncheckedReader !== undefined) sweepReaders(store, store.uncheckedReader)
  const isSweeping =
    store.otherTopics.upkeep(store) ||
    (meta.sweeps.groups ?? meta.sweeps.clock ?? store.uncheckedReader) !== undefined
  return copyKept(store) || hasMessages || hasMissedDeaths || isSweeping || nowMs >= store.nextDueMs
}

/** Call before each commit. Small steps back of the clock add up, until `upkeep` notices them. */
export function recordTime({ meta, kind, nowMs, pendingJumpMs }: Store): void {
  // Back-offs count from after a pending jump. A kind with its own workers stores no such time.
  meta.clockMs = Math.max(meta.clockMs, nowMs + (kind.hasOwnWorkers ? 0 : pendingJumpMs))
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
  store.nextDueMs = never
  const promote = (key: string): void => {
    const job = readJob(store, numberAt(key))
    if (job !== undefined) moveJob(store, job, 'waiting', job.at)
  }
  if (!store.kind.hasOwnWorkers) takeDue(store, kinds.delayed, 2_000, promote)
  takeDue(store, kinds.timer, timersPerStep, (key, value) => runTimer(store, key, value))
}

/** Takes the due rows of a list that is ordered by time, and wakes when the next one is due. */
function takeDue(
  store: Store,
  kind: string,
  limit: number,
  take: (key: string, value: string) => void,
): void {
  const following = (count: number): number[] =>
    store.rows.under(kind, count).map(([key]) => numberAt(key))
  for (let count = 0; ; count++) {
    const [key, value = ''] = store.rows.first(kind) ?? []
    if (key === undefined) return
    const dueMs = numberAt(key, 1)
    // Each list gets at least one row, so that none starves.
    if (dueMs > store.nowMs || count === limit || (count > 0 && !hasTime(store))) {
      dueAt(store, dueMs)
      return
    }
    // The end of the load makes the store due again.
    if (kind === kinds.delayed && !isDataLoaded(store, numberAt(key), following)) return
    take(key, value)
  }
}

function runTimer(store: Store, timer: string, value: string): void {
  const key = takeTimer(store, timer)
  if (key[0] === kinds.id) expireReservation(store, value)
  else if (key[0] === kinds.session) expireSession(store, key)
  else if (key[0] === kinds.scheduler) runScheduler(store, key)
  else if (key[0] === kinds.early) expireEarlyEnding(store, key)
  else if (key[0] === kinds.reader) askReader(store, key)
  else if (key[0] === kinds.related) forgetRelated(store, { keys: [key] })
  else if (key[0] === kinds.fact) expireFact(store, key)
  else if (key[0] === kinds.group) wakeGroup(store, key)
  else if (key[0] === kinds.output) deleteOutputRows(store, key)
  else if (key[0] === kinds.keyState) expireState(store, key)
  else if (key[0] === kinds.detail) runStepTimer(store, key, value)
  else if (key[0] === kinds.job) {
    const job = readJob(store, numberAt(key))
    if (job?.state === 'suspended') {
      runJobTimer(store, job)
      lookForDeadlock(store, job)
    } else if (job !== undefined && isSuccessor(job)) checkSuccessor(store, job)
    else if (job !== undefined && holdRetryAt(job) <= store.nowMs) retryHold(store, job)
    else if (job !== undefined && (job.extras?.skipsAt ?? never) <= store.nowMs)
      skipIfStalled(store, job)
  } else store.kind.runTimer(store, key)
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

/** A leader of an earlier release drops the timers of readers, so their results would stay. */
function sweepReaders(store: Store, from: string): void {
  const rows = store.rows.under(kinds.reader, rowsPerScan, from)
  for (const [key, value] of rows) {
    const { askMs } = JSON.parse(value) as ResultReader
    if (!hasTimer(store, askMs, key)) setTimer(store, askMs, key)
  }
  store.uncheckedReader = nextKey(rows)
}

/** Corrects the back-offs and then the ticks that a clock which was ahead has stored. */
function sweepClock(store: Store, from: string): void {
  const kind = from.slice(0, 1)
  const rows = store.rows.under(kind, rowsPerScan, from)
  for (const [key, value] of rows) {
    if (kind === kinds.scheduler) correctScheduler(store, key, JSON.parse(value) as Scheduler)
    else {
      const job = readJob(store, numberAt(key))
      const latestMs = store.nowMs + store.pendingJumpMs + (job?.extras?.backoffMs ?? never)
      if (job !== undefined && job.at > latestMs) moveJob(store, job, 'delayed', latestMs)
    }
  }
  store.meta.sweeps.clock = nextKey(rows) ?? (kind === kinds.delayed ? kinds.scheduler : undefined)
}
