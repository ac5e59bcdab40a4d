// Schedulers, which add a job at each tick of a cron pattern or an interval.

import type {
  DescribedScheduler,
  JobRefusal,
  NewJob,
  SchedulerDefinition,
} from '@klamm/protocol/jobs'
import { decideTick, firstTick, type PendingTick, resumedTick } from '../../cron/core/cron-ticks.ts'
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

/** How long a partition remembers the last job of a scheduler in another one. */
const lastTickMs = 366 * 86_400_000

/** Returns the first tick of a valid scheduler. */
function checkScheduler(store: Store, definition: SchedulerDefinition): number | JobRefusal {
  const { id, pattern, everyMs } = definition
  const invalid = (message: string): JobRefusal => ({ refused: 'INVALID_REQUEST', message })
  if ((pattern === undefined) === (everyMs === undefined)) {
    return invalid(`scheduler ${id} must have either a pattern or an interval`)
  }
  const tickAfter = store.ticksOf(definition)
  if (typeof tickAfter === 'string') return invalid(tickAfter)
  return (
    sizeRefusal(store, definition) ??
    tickAfter(store.nowMs) ??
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
  const tickMs = checkScheduler(store, definition)
  if (typeof tickMs !== 'number') return tickMs
  const own = partitionOfKey(definition.rules?.group ?? id, rules.partitionCount)
  for (let partition = 0; partition < rules.partitionCount; partition++) {
    const placed = partition === own ? { definition, tickMs } : undefined
    const message = { kind: 'scheduler', id, placed } as const
    if (partition === 0) schedulerPlaced(store, message)
    else post(store, { ...address, partition }, message)
  }
  return rules.partitionCount === 1 ? 0 : meta.message
}

export function schedulerPlaced(
  store: Store,
  { id, placed }: Message & { kind: 'scheduler' },
): void {
  if (placed === undefined) removeScheduler(store, id)
  else keepScheduler(store, placed.definition, placed.tickMs)
}

export function setScheduler(store: Store, definition: SchedulerDefinition): true | JobRefusal {
  const tickMs = checkScheduler(store, definition)
  return typeof tickMs === 'number' ? keepScheduler(store, definition, tickMs) : tickMs
}

function keepScheduler(store: Store, definition: SchedulerDefinition, tickMs: number): true {
  const { rows, nowMs } = store
  const { id, pattern, timeZone, everyMs } = definition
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
  const job = before?.job ?? readFact(store, 'tick', id) ?? 0
  removeScheduler(store, id)
  save(store, key, { definition, tick: firstTick(tickMs, 0), writtenMs: nowMs, job })
  countSchedulers(store, 1)
  return true
}

export function removeScheduler(store: Store, id: string): boolean {
  const key = kinds.scheduler + quoted(id)
  const scheduler = store.rows.read<Scheduler>(key)
  deleteFact(store, 'tick', id)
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
  const { id, name, data, headers, rules, missed, skipsOverlap } = definition
  const tickAfter = store.ticksOf(definition)
  if (typeof tickAfter === 'string') {
    setTimer(store, nowMs + unreadableRetryMs, key)
    return
  }
  const { isEnqueued, next } = decideTick({ ...tick, policy: missed }, nowMs, tickAfter)
  let { job } = scheduler
  if (isEnqueued && !(skipsOverlap && overlaps(store, job, definition))) {
    const added = { id: `${id}:${tick.tickMs}`, name, data, headers, rules }
    // Its group has moved if partitions were added since it was declared.
    const other = otherPartitionOf(store, rules)
    if (other !== undefined)
      post(store, other, { kind: 'tick', scheduler: id, job: added, skipsOverlap })
    else if (admit(store, { job: added, placedBy: 'sender' })) {
      job = store.meta.job
      inheritCrash(store, scheduler.job, job)
    }
  }
  if (next === undefined) removeScheduler(store, id)
  else save(store, key, { definition, tick: next, writtenMs: nowMs, job })
}

export function tickArrived(store: Store, message: Message & { kind: 'tick' }): void {
  const { scheduler: id, job, skipsOverlap } = message
  if (skipsOverlap && overlaps(store, readFact(store, 'tick', id) ?? 0, job)) return
  admit(store, { job, placedBy: 'sender' })
  if (skipsOverlap) writeFact(store, 'tick', id, store.meta.job, store.nowMs + lastTickMs)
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

export function describeScheduler({ definition, tick }: Scheduler): DescribedScheduler {
  return { ...definition, nextAt: tick.tickMs }
}

function save(store: Store, key: string, scheduler: Scheduler): void {
  store.rows.write(key, scheduler)
  setTimer(store, Math.min(scheduler.tick.tickMs, never), key)
}
