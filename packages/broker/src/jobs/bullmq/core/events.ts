// BullMQ's event stream. A row holds a run of events, so that one event costs little. An event's id
// has the time of its row and a number; both only grow.

import type { BullmqWaits } from '@klamm/protocol/bullmq'
import { kinds } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { digits, end, numberAt } from '../../table/core/key-parts.ts'
import { metaOf, pendingOf } from './fields.ts'

const defaultKept = 10_000
/** A row may exceed the length by one event. */
const maxRow = { events: 100, length: 32 * 1024 }
const maxResponseLength = 1024 * 1024
const maxTrimmedRows = 2_000

/** A numeric field of the queue's metadata. */
export function setting(store: Store, name: string): number | undefined {
  for (const [each, value] of metaOf(store).fields) {
    if (each === name) return Number.isFinite(Number(value)) ? Number(value) : undefined
  }
  return undefined
}

/** `fields` has names and values in turns. */
export function emitFields(store: Store, fields: readonly string[]): void {
  pendingOf(store).events.push(fields)
  store.rows.charge(lengthOf(fields))
}

export function emit(store: Store, event: string, id: string, ...more: string[]): void {
  emitFields(store, ['event', event, 'jobId', id, ...more])
}

function lengthOf(fields: readonly string[]): number {
  let length = 0
  for (const each of fields) length += each.length + 3
  return length
}

/** Writes the pending events, and returns the id of the last event. */
export function saveEvents(store: Store): string {
  const { events } = metaOf(store)
  const all = pendingOf(store).events
  if (all.length > 0) {
    events.ms = Math.max(events.ms, store.nowMs)
    for (let from = 0; from < all.length;) {
      let [to, length] = [from, 0]
      while (to < all.length && to - from < maxRow.events && length < maxRow.length) {
        length += lengthOf(all[to++] as string[])
      }
      events.last += to - from
      events.count += to - from
      // The count comes last, so that trimming needs only the key.
      const key = kinds.event + digits(events.ms) + digits(events.last) + digits(to - from)
      store.rows.write(key, all.slice(from, to))
      from = to
    }
    all.length = 0
    trimEvents(store, setting(store, 'opts.maxLenEvents') ?? defaultKept)
  }
  return `${events.ms}-${events.last}`
}

/** Deletes whole rows while at least `keep` events remain. Returns how many it has deleted. */
export function trimEvents(store: Store, keep: number): number {
  const { events } = metaOf(store)
  const before = events.count
  for (let i = 0; i < maxTrimmedRows && events.count > keep; i++) {
    const key = store.rows.first(kinds.event)?.[0]
    if (key === undefined) events.count = 0
    else if (events.count - numberAt(key) < keep) break
    else {
      events.count -= numberAt(key)
      store.rows.delete(key)
    }
  }
  return before - events.count
}

/** Empties the events of these jobs in one row. They keep their places, which give the ids. */
export function eraseEvents(store: Store, key: string, row: string, ids: Set<string>): void {
  const events = JSON.parse(row) as string[][]
  const isErased = (fields: string[]): boolean =>
    fields.some((name, i) => i % 2 === 0 && /jobId$/i.test(name) && ids.has(fields[i + 1] ?? ''))
  if (!events.some(isErased)) return
  store.rows.write(
    key,
    events.map(fields => (isErased(fields) ? ['event', 'erased'] : fields)),
  )
}

/** `after` has the form `ms-number`, or only the time. */
export function eventsAfter(store: Store, after: string): BullmqWaits['events'][1] {
  const [ms = 0, number = 0] = after.split('-').map(each => Math.min(Number(each), 2 ** 48 - 2))
  const found: BullmqWaits['events'][1] = []
  let length = 0
  const from = kinds.event + digits(ms) + digits(number + 1)
  store.rows.tree.scan(from, kinds.event + end, (key, value) => {
    const rowMs = numberAt(key, 1)
    const first = numberAt(key, 9) - numberAt(key) + 1
    for (const [i, fields] of (JSON.parse(value) as string[][]).entries()) {
      if (rowMs > ms || first + i > number) found.push([`${rowMs}-${first + i}`, fields])
    }
    length += value.length
    return length < maxResponseLength
  })
  return found
}
