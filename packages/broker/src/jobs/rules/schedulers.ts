// Schedulers, which add a job at each tick of a cron pattern or an interval.

import { declarationLimits } from '@klamm/protocol/declarations'
import type { JobRefusal, NewJob, SchedulerDefinition } from '@klamm/protocol/jobs'
import {
  clockToleranceMs,
  decideTick,
  firstTick,
  type PendingTick,
  resumedTick,
} from '../../cron/core/cron-ticks.ts'
import { deleteFact, readFact, writeFact } from '../state/id-facts.ts'
import { isFinal, never, readJob } from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import { countSchedulers } from '../state/meta.ts'
import { type Message, post } from '../state/outbox.ts'
import { otherPartitionOf, partitionOfKey } from '../state/placement.ts'
import type { Store } from '../state/store.ts'
import { clearTimer, setTimer } from '../state/timers.ts'
import { lacksWorkerBeside } from '../state/versions.ts'
import { quoted } from '../table/core/key-parts.ts'
import { sizeRefusal } from './adding.ts'
import { admit } from './admission.ts'
import { inheritCrash } from './crash-holds.ts'
import { currentRun, lastTickMs, makesRoomForRun, watchRun } from './missed-runs.ts'

/** Stored as JSON. */
export interface Scheduler {
  /** As the client has sent it. */
  readonly definition: SchedulerDefinition
  /** The next tick, for which it has a timer. */
  readonly tick: PendingTick
  /** When `tick` was computed. If that is in the future, the clock was ahead. */
  readonly writtenMs: number
  /** The number of the last job that it has added; 0 before the first. */
  readonly job: number
  /** Set if a definition declares it. */
  readonly isDeclared?: true | undefined
}

/** How long a scheduler waits when this broker cannot read its pattern or time zone. */
const unreadableRetryMs = 60_000

/** For this long, a client that declares schedulers may not have seen one in another partition. */
const placedMs = 3_600_000

export function readScheduler({ rows }: Store, id: string): Scheduler | undefined {
  return rows.read<Scheduler>(kinds.scheduler + quoted(id))
}

/** Returns the first tick of a valid scheduler. */
export function checkScheduler(
  store: Store,
  definition: SchedulerDefinition,
  afterMs: number = store.nowMs,
): number | JobRefusal {
  const { id, pattern, everyMs } = definition
  const invalid = (message: string): JobRefusal => ({ refused: 'INVALID_REQUEST', message })
  if ((pattern === undefined) === (everyMs === undefined)) {
    return invalid(`scheduler ${id} must have either a pattern or an interval`)
  }
  const tickAfter = store.ticksOf(definition)
  if (typeof tickAfter === 'string') return invalid(tickAfter)
  return (
    sizeRefusal(store, definition) ??
    tickAfter(afterMs) ??
    invalid(`the pattern of scheduler ${id} never matches again`)
  )
}

/**
 * Every partition gets the messages of partition 0 in one order, so one of them keeps the scheduler
 * however many clients declare it (invariant JOB-11). Returns the sequence of the last message.
 */
export function placeScheduler(store: Store, definition: SchedulerDefinition): number | JobRefusal {
  const { address, rules, meta } = store
  const { id } = definition
  if (address.partition !== 0) {
    return { refused: 'INVALID_REQUEST', message: `scheduler ${id} must be sent to partition 0` }
  }
  const before = readScheduler(store, id)
  const afterMs = Math.max(store.nowMs, before?.isDeclared ? before.writtenMs : 0)
  const tickMs = checkScheduler(
    store,
    definition,
    Math.min(afterMs, store.nowMs + clockToleranceMs),
  )
  if (typeof tickMs !== 'number') return tickMs
  const own = partitionOfKey(definition.rules?.group ?? id, rules.partitionCount)
  if (own !== 0) writeFact(store, 'placed', id, true, store.nowMs + placedMs)
  // The removal was that of a declared scheduler, which this one replaces.
  if (readFact(store, 'override', id) === 'removed') deleteFact(store, 'override', id)
  const isPaused = readFact(store, 'override', id) === 'paused' || undefined
  for (let partition = 0; partition < rules.partitionCount; partition++) {
    const placed = partition === own ? { definition, tickMs } : undefined
    const message = { kind: 'scheduler', id, placed, isPaused } as const
    if (partition === 0) schedulerPlaced(store, message)
    else post(store, { ...address, partition }, message)
  }
  return rules.partitionCount === 1 ? 0 : meta.message
}

export function schedulerPlaced(
  store: Store,
  { id, placed, isPaused }: Message & { kind: 'scheduler' },
): void {
  if (store.address.partition !== 0) {
    if (placed === undefined) deleteFact(store, 'override', id)
    else if (isPaused && !readScheduler(store, id))
      writeFact(store, 'override', id, 'paused', never)
  }
  if (placed === undefined) removeScheduler(store, id)
  else keepScheduler(store, placed.definition, placed.tickMs)
}

export function setScheduler(store: Store, definition: SchedulerDefinition): true | JobRefusal {
  const tickMs = checkScheduler(store, definition)
  return typeof tickMs === 'number' ? keepScheduler(store, definition, tickMs) : tickMs
}

export function keepScheduler(
  store: Store,
  definition: SchedulerDefinition,
  tickMs: number,
  isDeclared?: true,
): true {
  const { rows, nowMs } = store
  const { id } = definition
  const key = kinds.scheduler + quoted(id)
  const before = rows.read<Scheduler>(key)
  // Declaring a scheduler again, as each process does at its start, keeps its pending tick.
  if (before && timesOf(before.definition) === timesOf(definition)) {
    rows.write(key, { ...before, definition, isDeclared })
    return true
  }
  const [times, tick, writtenMs = 0, last] = readFact(store, 'undeclared', id) ?? []
  const job = before?.job ?? last ?? readFact(store, 'tick', id) ?? 0
  const continues =
    isDeclared && tick && times === timesOf(definition) && writtenMs <= nowMs + clockToleranceMs
  const pending = continues ? { tick, writtenMs } : { tick: firstTick(tickMs, 0), writtenMs: nowMs }
  removeScheduler(store, id)
  save(store, key, { definition, ...pending, job, isDeclared })
  countSchedulers(store, 1)
  return true
}

function timesOf({ pattern, timeZone, everyMs }: SchedulerDefinition): string {
  return JSON.stringify([pattern, timeZone, everyMs])
}

/** If it is declared again, its option `missed` applies to the ticks in between. */
export function rememberScheduler(
  store: Store,
  { definition, tick, writtenMs, job }: Scheduler,
): void {
  const untilMs = Math.max(store.nowMs, tick.tickMs) + declarationLimits.removedMs
  writeFact(
    store,
    'undeclared',
    definition.id,
    [timesOf(definition), tick, writtenMs, job],
    untilMs,
  )
}

export function removeScheduler(store: Store, id: string): boolean {
  const key = kinds.scheduler + quoted(id)
  const scheduler = store.rows.read<Scheduler>(key)
  deleteFact(store, 'tick', id)
  deleteFact(store, 'backlog', id)
  deleteFact(store, 'putOff', id)
  deleteFact(store, 'undeclared', id)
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
  const { id, missed } = definition
  const tickAfter = store.ticksOf(definition)
  if (typeof tickAfter === 'string') {
    setTimer(store, nowMs + unreadableRetryMs, key)
    return
  }
  const { isEnqueued, next } = decideTick({ ...tick, policy: missed }, nowMs, tickAfter)
  const adds = isEnqueued && readFact(store, 'override', id) === undefined
  const job = adds ? addJob(store, scheduler, `${id}:${tick.tickMs}`, definition) : scheduler.job
  if (next === undefined) removeScheduler(store, id)
  else save(store, key, { ...scheduler, tick: next, writtenMs: nowMs, job })
}

/** Adds a job beside the ticks, even if the scheduler is paused or its last job is unfinished. */
export function runSchedulerNow(store: Store, id: string, jobId: string): boolean {
  const scheduler = readScheduler(store, id)
  if (scheduler === undefined) return false
  // The next tick must still wait for an unfinished job.
  const isBusy = overlaps(store, scheduler.job, scheduler.definition)
  const job = addJob(store, scheduler, jobId, {})
  if (!isBusy) store.rows.write(kinds.scheduler + quoted(id), { ...scheduler, job })
  return true
}

/** What may keep a tick from adding its job. */
type TickRules = Partial<Pick<Message & { kind: 'tick' }, 'skipsOverlap' | 'missed'>>

/** Returns the new value of `Scheduler.job`. */
function addJob(
  store: Store,
  { definition, job }: Scheduler,
  jobId: string,
  { skipsOverlap, missed }: TickRules,
): number {
  const { id, name, data, headers, rules } = definition
  const added = { id: jobId, name, data, headers, rules }
  const tick = { kind: 'tick', scheduler: id, job: added, skipsOverlap, missed } as const
  // Its group is elsewhere if a definition declares it, or if partitions were added.
  const other = otherPartitionOf(store, rules)
  if (other !== undefined) {
    if (!(skipsOverlap && overlaps(store, job, added))) post(store, other, tick)
    return job
  }
  if (!admitTick(store, tick, job)) return job
  inheritCrash(store, job, store.meta.job)
  return store.meta.job
}

export function tickArrived(store: Store, tick: Message & { kind: 'tick' }): void {
  const { scheduler: id, skipsOverlap, missed } = tick
  if (admitTick(store, tick, readFact(store, 'tick', id) ?? 0) && (skipsOverlap || missed))
    writeFact(store, 'tick', id, store.meta.job, store.nowMs + lastTickMs)
}

/** Returns true if it has added the job. `last` is the number of the scheduler's last one. */
function admitTick(store: Store, tick: Message & { kind: 'tick' }, last: number): boolean {
  const { scheduler: id, job, skipsOverlap, missed } = tick
  const before = currentRun(store, id, last)
  const isStranded = before !== undefined && lacksWorkerBeside(store, before, job)
  // With `skipsOverlap`, only `skip` can make a difference: it may delete the last job.
  const applies = missed !== undefined && !isStranded && (!skipsOverlap || missed === 'skip')
  if (applies && !makesRoomForRun(store, id, missed, before)) return false
  if (skipsOverlap && overlaps(store, last, job)) return false
  if (!admit(store, { job, placedBy: 'sender' })) return false
  if (missed !== undefined) watchRun(store, id, missed, store.meta.job)
  return true
}

function overlaps(store: Store, number: number, next: Pick<NewJob, 'name' | 'rules'>): boolean {
  const job = readJob(store, number)
  return job !== undefined && !isFinal(job.state) && !lacksWorkerBeside(store, job, next)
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

function save(store: Store, key: string, scheduler: Scheduler): void {
  store.rows.write(key, scheduler)
  setTimer(store, Math.min(scheduler.tick.tickMs, never), key)
}
