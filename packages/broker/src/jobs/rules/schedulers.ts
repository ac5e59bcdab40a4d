// Schedulers, which add a job at each tick of a cron pattern or an interval.

import type { DescribedScheduler, JobRefusal, SchedulerDefinition } from '@klamm/protocol/jobs'
import { decideTick, firstTick, type PendingTick, resumedTick } from '../../cron/core/cron-ticks.ts'
import { isFinal, never, readJob } from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import { countSchedulers } from '../state/meta.ts'
import type { Store } from '../state/store.ts'
import { clearTimer, setTimer } from '../state/timers.ts'
import { quoted } from '../table/core/key-parts.ts'
import { addJob, sizeRefusal } from './adding.ts'

/** Stored as JSON. */
export interface Scheduler {
  /** As the client has sent it. */
  readonly definition: SchedulerDefinition
  /** The next tick, for which it has a timer. */
  readonly tick: PendingTick
  /** When `tick` was computed. If that is in the future, the clock was ahead. */
  readonly writtenMs: number
  /** The number of the last job that it has added, for `skipsOverlap`; 0 before the first. */
  readonly job: number
}

/** How long a scheduler waits when this broker cannot read its pattern or time zone. */
const unreadableRetryMs = 60_000

export function setScheduler(store: Store, definition: SchedulerDefinition): true | JobRefusal {
  const { rows, nowMs } = store
  const { id, pattern, timeZone, everyMs } = definition
  const invalid = (message: string): JobRefusal => ({ refused: 'INVALID_REQUEST', message })
  if ((pattern === undefined) === (everyMs === undefined)) {
    return invalid(`scheduler ${id} must have either a pattern or an interval`)
  }
  const tickAfter = store.ticksOf(definition)
  if (typeof tickAfter === 'string') return invalid(tickAfter)
  const tooLarge = sizeRefusal(store, definition)
  if (tooLarge !== undefined) return tooLarge
  const key = kinds.scheduler + quoted(id)
  const before = rows.read<Scheduler>(key)
  const old = before?.definition
  // Declaring a scheduler again, as each process does at its start, keeps its pending tick.
  if (
    before &&
    old?.pattern === pattern &&
    old?.timeZone === timeZone &&
    old?.everyMs === everyMs
  ) {
    rows.write(key, { ...before, definition })
    return true
  }
  const tickMs = tickAfter(nowMs)
  if (tickMs === undefined) return invalid(`the pattern of scheduler ${id} never matches again`)
  removeScheduler(store, id)
  const job = before?.job ?? 0
  save(store, key, { definition, tick: firstTick(tickMs, 0), writtenMs: nowMs, job })
  countSchedulers(store, 1)
  return true
}

export function removeScheduler(store: Store, id: string): boolean {
  const key = kinds.scheduler + quoted(id)
  const scheduler = store.rows.read<Scheduler>(key)
  if (scheduler === undefined) return false
  clearTimer(store, Math.min(scheduler.tick.tickMs, never), key)
  store.rows.delete(key)
  countSchedulers(store, -1)
  return true
}

/** Handles the timer of a scheduler. */
export function runScheduler(store: Store, key: string): void {
  const { rows, nowMs } = store
  const scheduler = rows.read<Scheduler>(key)
  if (scheduler === undefined || scheduler.tick.tickMs > nowMs) return
  const { definition, tick } = scheduler
  const { id, name, data, rules, missed, skipsOverlap } = definition
  const tickAfter = store.ticksOf(definition)
  if (typeof tickAfter === 'string') {
    setTimer(store, nowMs + unreadableRetryMs, key)
    return
  }
  const { isEnqueued, next } = decideTick({ ...tick, policy: missed }, nowMs, tickAfter)
  const last = skipsOverlap === true ? readJob(store, scheduler.job) : undefined
  const adds = isEnqueued && (last === undefined || isFinal(last.state))
  if (adds) addJob(store, { id: `${id}:${tick.tickMs}`, name, data, rules })
  const job = adds ? store.meta.job : scheduler.job
  if (next === undefined) removeScheduler(store, id)
  else save(store, key, { definition, tick: next, writtenMs: nowMs, job })
}

/** Moves a tick back that a clock which was ahead has computed. */
export function correctScheduler(store: Store, key: string, scheduler: Scheduler): void {
  const tickAfter = store.ticksOf(scheduler.definition)
  if (typeof tickAfter === 'string') return
  const tick = resumedTick(scheduler.tick, scheduler.writtenMs, store.nowMs, tickAfter)
  if (tick === undefined) return
  clearTimer(store, Math.min(scheduler.tick.tickMs, never), key)
  save(store, key, { ...scheduler, tick, writtenMs: store.nowMs })
}

export function describeScheduler({ definition, tick }: Scheduler): DescribedScheduler {
  return { ...definition, nextAt: tick.tickMs }
}

function save(store: Store, key: string, scheduler: Scheduler): void {
  store.rows.write(key, scheduler)
  setTimer(store, Math.min(scheduler.tick.tickMs, never), key)
}
