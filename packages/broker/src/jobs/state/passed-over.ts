// The rows of a subscription's periods, which its leader also keeps in memory.

import { digits } from '../table/core/key-parts.ts'
import { kinds } from './keys.ts'
import type { EventCounts, Period } from './period.ts'
import type { Store } from './store.ts'

/** The oldest comes first. Pass a changed or new one to `savePeriod`. */
export function periodsOf(store: Store): Period[] {
  store.periods ??= store.rows.readAll<Period>(kinds.period)
  return store.periods
}

export function totalOf({ names, others }: EventCounts): number {
  return names.reduce((sum, { count }) => sum + count, others)
}

/** Deletes it if it has no events left. */
export function savePeriod(store: Store, period: Period): void {
  if (totalOf(period.counts) === 0) deletePeriod(store, period)
  else store.rows.write(kinds.period + digits(period.number), period)
}

export function deletePeriod(store: Store, period: Period): void {
  store.periods = periodsOf(store).filter(each => each !== period)
  store.rows.delete(kinds.period + digits(period.number))
}
