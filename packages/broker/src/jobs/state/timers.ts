// Stored timers, which `upkeep` runs. A timer names a row, and its handler must expect that the row
// has changed or gone since.

import { assert } from '@klamm/base'
import { digitCount, digits, numberAt } from '../table/core/key-parts.ts'
import { kinds } from './keys.ts'
import type { Store } from './store.ts'

/** Has `upkeep` run at the given time, or earlier. */
export function dueAt(store: Store, ms: number): void {
  if (ms < store.nextDueMs) store.nextDueMs = ms
}

/** Has `upkeep` look at the row `key` at the given time. */
export function setTimer(store: Store, ms: number, key: string, value = '1'): void {
  store.rows.set(kinds.timer + digits(ms) + key, value)
  dueAt(store, ms)
}

export function hasTimer(store: Store, ms: number, key: string): boolean {
  return store.rows.get(kinds.timer + digits(ms) + key) !== undefined
}

export function clearTimer(store: Store, ms: number, key: string): void {
  store.rows.delete(kinds.timer + digits(ms) + key)
}

/** Deletes the row of a timer that is due, and returns the key for which it was set. */
export function takeTimer({ rows, nowMs }: Store, timer: string): string {
  assert(timer[0] === kinds.timer && numberAt(timer, 1) <= nowMs, 'a timer must not run early')
  rows.delete(timer)
  return timer.slice(1 + digitCount)
}
