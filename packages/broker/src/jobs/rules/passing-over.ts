// Remembers the events that no build handles and no code skips, in bounded space (invariant SUB-5),
// and decides which of them are due.

import type { PassedOver } from '@klamm/protocol/subscriptions'
import type { Subscription } from '../state/meta.ts'
import { deletePeriod, periodsOf, savePeriod, totalOf } from '../state/passed-over.ts'
import type { EventCounts, Period } from '../state/period.ts'
import type { Store } from '../state/store.ts'
import { countMissed } from '../state/subscription.ts'
import {
  declaredNames,
  handles,
  type Subscribers,
  subscribersOf,
  verdictOn,
} from './subscribers.ts'

/** The others are limits of a period, which may also have a range for each partition. */
export const passingLimits = { periods: 256, names: 50, ranges: 64 }

/** Follows the events of one commit. */
export class PassingOver {
  readonly #store: Store
  readonly #own: Subscription
  readonly #subscribers: Subscribers
  readonly #mayBeKnown: true | undefined
  #open: Period | undefined
  #hasChanged = false

  constructor(store: Store, own: Subscription, subscribers: Subscribers) {
    const last = periodsOf(store).at(-1)
    this.#store = store
    this.#own = own
    this.#subscribers = subscribers
    this.#open = last?.isClosed ? undefined : last
    this.#mayBeKnown = subscribers.current.some(({ known }) => known === undefined) || undefined
    if (last?.unnamed !== subscribers.unnamed || last.mayBeKnown !== this.#mayBeKnown) this.#close()
  }

  passed(name: string, partition: number, offset: number): void {
    const maxRanges = this.#own.offsets.length + passingLimits.ranges
    if (this.#open?.settled.includes(name) || (this.#open?.ranges.length ?? 0) >= maxRanges)
      this.#close()
    this.#open ??= this.#newPeriod()
    const range = this.#rangeIn(partition)
    if (range !== undefined) range.to = offset + 1
    else this.#open.ranges.push({ partition, from: offset, to: offset + 1 })
    countName(this.#open.counts, name)
    this.#hasChanged = true
  }

  /** For an event that is handled or skipped. */
  settled(name: string): void {
    if (this.#open?.settled.includes(name) === false) this.#close()
  }

  /** For the repeated record of an outbox, whose name is passed over. */
  repeated(partition: number): void {
    const range = this.#rangeIn(partition)
    if (range !== undefined) this.#hasChanged = range.isClosed = true
  }

  save(): void {
    if (this.#open !== undefined && this.#hasChanged) savePeriod(this.#store, this.#open)
  }

  #rangeIn(partition: number): Period['ranges'][number] | undefined {
    return this.#open?.ranges.findLast(each => each.partition === partition && !each.isClosed)
  }

  #close(): void {
    if (this.#open !== undefined) closePeriod(this.#store, this.#open)
    this.#open = undefined
  }

  #newPeriod(): Period {
    const [store, own, subscribers] = [this.#store, this.#own, this.#subscribers]
    const oldest = periodsOf(store).at(-passingLimits.periods)
    if (oldest !== undefined) {
      const count = (own.forgotten?.count ?? 0) + totalOf(oldest.counts)
      own.forgotten = { count, at: store.nowMs }
      deletePeriod(store, oldest)
    }
    const names = declaredNames(subscribers).filter(name => verdictOn(name, subscribers) !== 'pass')
    const period: Period = {
      number: (periodsOf(store).at(-1)?.number ?? 0) + 1,
      generation: own.generation,
      unnamed: subscribers.unnamed,
      mayBeKnown: this.#mayBeKnown,
      ranges: [],
      settled: ['', ...names],
      counts: { names: [], others: 0 },
      deliveries: [],
    }
    periodsOf(store).push(period)
    return period
  }
}

/** Also saves it. */
export function closePeriod(store: Store, period: Period): void {
  period.isClosed = true
  savePeriod(store, period)
}

export function countName(counts: EventCounts, name: string): void {
  const listed = counts.names.find(each => each.name === name)
  if (listed !== undefined) listed.count += 1
  else if (counts.names.length < passingLimits.names) counts.names.push({ name, count: 1 })
  else counts.others += 1
}

/** The listed names of a period, and those of `candidates` that may be among its others. */
export function namesIn({ counts, settled }: Period, candidates: readonly string[]): string[] {
  const unlisted = counts.others > 0 ? candidates.filter(name => !settled.includes(name)) : []
  return [...new Set([...counts.names.map(({ name }) => name), ...unlisted])]
}

/** The names to deliver now. A delivery stops while no build has its handler. */
export function dueIn(period: Period, subscribers: Subscribers): string[] {
  return namesIn(period, declaredNames(subscribers)).filter(name => {
    const isRequested = period.deliveries.some(each => each.name === name)
    return subscribers.current.filter(handles(name)).some(each => isRequested || each.deliversLate)
  })
}

/** The names of the jobs that were set aside, and have a handler again. */
export function dueJobNames({ setAside = [] }: Subscription, { current }: Subscribers): string[] {
  return setAside.flatMap(({ name, isDropped }) =>
    !isDropped && current.some(handles(name)) ? name : [],
  )
}

/** A new event with one of these names must wait, or it would overtake the late ones. */
export function dueNames(store: Store, own: Subscription, subscribers: Subscribers): string[] {
  return periodsOf(store)
    .flatMap(period => dueIn(period, subscribers))
    .concat(dueJobNames(own, subscribers))
}

export function startRecount(period: Period): void {
  period.recount = { cursor: [0, 0], counts: { names: [], others: 0 } }
}

/** Call after the subscription has moved. The offsets that it reads again leave the periods. */
export function clipPeriods(store: Store, { offsets }: Subscription): void {
  for (const period of periodsOf(store)) {
    for (const range of period.ranges) {
      const to = Math.max(range.from, offsets[range.partition] ?? 0)
      if (to >= range.to) continue
      range.to = to
      startRecount(period)
    }
    if (period.ranges.some(({ from, to }) => from < to)) closePeriod(store, period)
    else deletePeriod(store, period)
  }
}

/** For a topic that was deleted. */
export function missPeriods(store: Store, own: Subscription): void {
  for (const period of periodsOf(store)) {
    countMissed(store, own, totalOf(period.counts))
    deletePeriod(store, period)
  }
}

/** See `SubscriptionSummary.neededFrom`. */
export function neededOffsets(store: Store, own: Subscription): number[] {
  const offsets = [...own.offsets]
  for (const { ranges, mayBeKnown } of periodsOf(store)) {
    // A subscriber that cannot declare its names may ignore those events on purpose.
    for (const { partition, from, to } of mayBeKnown ? [] : ranges)
      if (from < to) offsets[partition] = Math.min(offsets[partition] ?? from, from)
  }
  return offsets
}

/** `starts` has the first offset of each partition's log, where that is known. */
export function expiringPeriods(store: Store, starts: readonly number[]): Period[] {
  return periodsOf(store).filter(({ ranges, isClosed, recount, mayBeKnown }) => {
    // A subscriber that cannot declare its names must not miss those that it has always ignored.
    if (recount || mayBeKnown) return false
    return isClosed
      ? ranges.every(({ partition, from, to }) => from === to || to <= (starts[partition] ?? 0))
      : ranges.some(({ partition, from }) => from < (starts[partition] ?? 0))
  })
}

/**
 * A period closes when retention reaches it, and is missed once all of it is deleted. Counting a
 * part of it would mean reading the rest again after each deletion.
 */
export function expirePeriods(store: Store, own: Subscription, starts: readonly number[]): void {
  const subscribers = subscribersOf(store)
  for (const period of expiringPeriods(store, starts)) closePeriod(store, period)
  for (const period of expiringPeriods(store, starts)) {
    const names = period.counts.names.filter(({ name }) => verdictOn(name, subscribers) !== 'skip')
    countMissed(store, own, totalOf({ ...period.counts, names }))
    deletePeriod(store, period)
  }
}

export function passedOverOf(
  store: Store,
  own: Subscription,
  subscribers: Subscribers,
): PassedOver | undefined {
  const byName = new Map<string, number>()
  let [count, due] = [0, 0]
  const add = (counts: EventCounts, dueNames: readonly string[]): void => {
    count += totalOf(counts)
    for (const each of counts.names)
      byName.set(each.name, (byName.get(each.name) ?? 0) + each.count)
    // An unlisted name may have any number of events.
    for (const name of dueNames) due += counts.names.find(each => each.name === name)?.count ?? 1
  }
  for (const period of periodsOf(store)) add(period.counts, dueIn(period, subscribers))
  add({ names: own.setAside ?? [], others: 0 }, dueJobNames(own, subscribers))
  if (count === 0) return undefined
  const most = [...byName].sort((a, b) => b[1] - a[1]).slice(0, passingLimits.names)
  return { count, due: Math.min(due, count), names: most.map(([name, count]) => ({ name, count })) }
}
