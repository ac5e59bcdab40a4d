// Counts the waiting jobs of each priority, which BullMQ's clients ask for.

import { assert } from '@klamm/base'
import { kinds } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { digits } from '../../table/core/key-parts.ts'
import { metaOf } from './fields.ts'

export function countPriority(store: Store, priority: number, step: 1 | -1): void {
  assert(priority !== 0, 'jobs without a priority are counted as the rest')
  const key = kinds.priority + digits(priority)
  const total = (store.rows.read<number>(key) ?? 0) + step
  metaOf(store).prioritized += step
  if (total === 0) store.rows.delete(key)
  else store.rows.write(key, total)
}

export function waitingWith(store: Store, priority: number): number {
  if (priority === 0) return store.meta.counts.waiting - metaOf(store).prioritized
  return store.rows.read<number>(kinds.priority + digits(priority)) ?? 0
}
