// Delivers or drops the events that a subscription has passed over. A name's cursor moves in the
// commit that adds its jobs, so each event becomes one job (invariant SUB-1).

import type { JobOperations, JobRefusal } from '@klamm/protocol/jobs'
import { extrasOf, type Job, listedJob } from '../state/job.ts'
import { type Subscription, saveMeta } from '../state/meta.ts'
import { deletePeriod, periodsOf, totalOf } from '../state/passed-over.ts'
import type { Cursor, Period } from '../state/period.ts'
import { moveJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { countMissed, setAsidePrefix } from '../state/subscription.ts'
import { isUndoing } from '../state/undo-rows.ts'
import { numberAt, quoted } from '../table/core/key-parts.ts'
import { cancelJob, killJob } from './endings.ts'
import {
  closePeriod,
  countName,
  dueIn,
  dueJobNames,
  namesIn,
  startRecount,
} from './passing-over.ts'
import { declaredNames, handles, noHandlerError, subscribersOf, verdictOn } from './subscribers.ts'
import { addEventJob, invalid, roomForJobs, type TopicEntry } from './subscribing.ts'

const jobsPerCommit = 500

/** The next records to read again, for a recount or for the events with `names`. */
export interface LateRead {
  readonly period: Period
  readonly names: readonly string[]
  readonly range: number
  readonly partition: number
  readonly offset: number
  readonly to: number
}

/** The oldest events come first, whatever their names. */
export function nextLateRead(store: Store, own: Subscription): LateRead | undefined {
  if (periodsOf(store).length === 0) return undefined
  const subscribers = subscribersOf(store)
  if (dueJobNames(own, subscribers).length > 0) return undefined
  for (const period of periodsOf(store)) {
    const names = period.recount ? [] : dueIn(period, subscribers)
    const [range = -1, offset = 0] =
      period.recount?.cursor ?? names.map(name => cursorOf(period, name)).sort(compare)[0] ?? []
    const found = period.ranges[range]
    if (found) return { ...found, period, names, range, offset: Math.max(offset, found.from) }
  }
  return undefined
}

/**
 * `entries` start at the offset of `expected`, which may be outdated by now. Returns the read that
 * continues right after them, if there is one.
 */
export function addLateEvents(
  store: Store,
  own: Subscription,
  expected: LateRead,
  entries: readonly TopicEntry[],
): LateRead | undefined {
  const read = nextLateRead(store, own)
  if (read?.period !== expected.period) return undefined
  if (read.range !== expected.range || read.offset !== expected.offset) return undefined
  const { period, names, range, to } = read
  let { offset } = read
  for (const { partition, nextOffset, event, isDeleted } of entries) {
    if (offset >= to || (!period.recount && roomForJobs(own) <= 0)) break
    // The recount would hide them.
    if (isDeleted && period.recount)
      countMissed(store, own, Math.min(Math.min(nextOffset, to) - offset, totalOf(period.counts)))
    offset = nextOffset
    if (event === undefined || offset > to) continue
    const name = event.job.name || period.unnamed
    if (period.settled.includes(name) || compare([range, offset], cursorOf(period, name)) <= 0)
      continue
    if (period.recount) countName(period.recount.counts, name)
    if (!names.includes(name)) continue
    const listed = period.counts.names.find(each => each.name === name)
    if (listed !== undefined) listed.count -= 1
    else period.counts.others -= 1
    addEventJob(store, partition, event, { name, error: event.error, isLate: true })
  }
  advance(store, own, read, offset < to ? [range, offset] : [range + 1, 0])
  return offset < to && offset === entries.at(-1)?.nextOffset ? { ...read, offset } : undefined
}

function advance(store: Store, own: Subscription, { period, names }: LateRead, to: Cursor): void {
  const isDone = to[0] >= period.ranges.length
  if (period.recount) period.recount.cursor = to
  if (period.recount && isDone) [period.counts, period.recount] = [period.recount.counts, undefined]
  for (const name of names) {
    // Retention or compaction has deleted the events that were not found.
    if (isDone) countMissed(store, own, settle(period, name) ?? 0)
    else moveCursor(period, name, to)
  }
  closePeriod(store, period)
}

function compare(a: Cursor, b: Cursor): number {
  return a[0] - b[0] || a[1] - b[1]
}

function cursorOf({ deliveries }: Period, name: string): Cursor {
  return deliveries.find(each => each.name === name)?.cursor ?? [0, 0]
}

/** Never moves it back. */
function moveCursor({ deliveries }: Period, name: string, cursor: Cursor): void {
  const delivery = deliveries.find(each => each.name === name)
  if (delivery === undefined) deliveries.push({ name, cursor })
  else if (compare(cursor, delivery.cursor) > 0) delivery.cursor = cursor
}

/** Returns the number of its events that were left, if the name is listed. */
function settle(period: Period, name: string): number | undefined {
  const { counts, deliveries, settled } = period
  const listed = counts.names.find(each => each.name === name)
  counts.names = counts.names.filter(each => each !== listed)
  period.deliveries = deliveries.filter(each => each.name !== name)
  settled.push(name)
  return listed?.count
}

export function settlePassedOver(
  store: Store,
  { action, events }: JobOperations['passedOver'][0],
): JobOperations['passedOver'][1] | JobRefusal {
  const own = store.meta.subscription
  if (own === undefined) return invalid('it is not the queue of a subscription')
  if (action === 'drop') {
    if (events === undefined) own.forgotten = undefined
    saveMeta(store)
    return { count: drop(store, own, events) }
  }
  const subscribers = subscribersOf(store)
  const isHandled = (name: string): boolean => subscribers.current.some(handles(name))
  const unhandled = events?.find(name => !isHandled(name))
  if (unhandled !== undefined)
    return invalid(`no build has a handler for the event ${quoted(unhandled)}; deploy one first`)
  let count = 0
  for (const period of periodsOf(store)) {
    const names = namesIn(period, declaredNames(subscribers)).filter(
      name => events?.includes(name) ?? isHandled(name),
    )
    for (const name of names) moveCursor(period, name, [0, 0])
    for (const each of period.counts.names) if (names.includes(each.name)) count += each.count
    if (names.length > 0) closePeriod(store, period)
  }
  return { count }
}

/** Without `events`, it drops all. */
function drop(
  store: Store,
  own: Subscription,
  events: readonly string[] | undefined,
  periods: readonly Period[] = periodsOf(store),
): number {
  let count = 0
  for (const period of periods) {
    if (events === undefined) {
      count += totalOf(period.counts)
      deletePeriod(store, period)
      continue
    }
    const names = namesIn(period, events).filter(name => events.includes(name))
    for (const name of names) {
      const left = settle(period, name)
      if (left === undefined || period.recount) startRecount(period)
      count += left ?? 0
    }
    if (names.length > 0) closePeriod(store, period)
  }
  for (const each of own.setAside ?? []) {
    if (each.isDropped || events?.includes(each.name) === false) continue
    each.isDropped = true
    count += each.count
  }
  return count
}

/**
 * Drops the events that all builds now skip, and moves some of the jobs that were set aside.
 * Returns true if there may be more to move.
 */
export function reviewPassedOver(store: Store, own: Subscription): boolean {
  if (periodsOf(store).length === 0 && !own.setAside && !own.remembersSkipped) return false
  const subscribers = subscribersOf(store)
  const skipped = declaredNames(subscribers).filter(name => verdictOn(name, subscribers) === 'skip')
  // A build that only knows a name leaves its earlier events, because the handler may follow.
  const listed = skipped.filter(name =>
    subscribers.current.some(each => each.skips?.includes(name)),
  )
  const undeclared = periodsOf(store).filter(({ mayBeKnown }) => mayBeKnown)
  drop(store, own, listed)
  drop(store, own, skipped, undeclared)
  const { everHandled } = subscribers
  const left = periodsOf(store).flatMap(period => namesIn(period, everHandled))
  if (own.remembersSkipped && !left.some(name => everHandled.includes(name))) {
    own.skipped = own.remembersSkipped = undefined
    saveMeta(store)
  }
  const names = (own.setAside ?? []).flatMap(({ name, isDropped }) => (isDropped ? name : []))
  const dropped = firstSetAside(store, names, jobsPerCommit)
  for (const job of dropped) {
    if (isUndoing(job)) killJob(store, job, 'rejected', { error: noHandlerError(job.name) })
    else cancelJob(store, job)
  }
  const room = Math.min(jobsPerCommit, roomForJobs(own))
  const due = room > 0 ? firstSetAside(store, dueJobNames(own, subscribers), room) : []
  for (const job of due) {
    extrasOf(job).isLate = true
    moveJob(store, job, 'waiting')
  }
  return dropped.length + due.length > 0
}

function firstSetAside(store: Store, names: readonly string[], limit: number): Job[] {
  const rows = names.flatMap(name => store.rows.under(setAsidePrefix(name), limit))
  const numbers = rows.map(([key]) => numberAt(key)).sort((a, b) => a - b)
  return numbers.slice(0, limit).map(number => listedJob(store, number))
}
