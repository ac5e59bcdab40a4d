// Deduplicates job ids across the partitions of a job store. A job goes to the partition of its
// group or key, so the id's own partition lets one client at a time look it up and add it.

import { Backoff } from '@klamm/base'
import { jobLimits } from '@klamm/protocol/jobs'
import { pause } from '../../network/retry.ts'
import { deliveryMs } from '../limits.ts'
import { randomId } from '../records.ts'
import type { Store } from './store.ts'

export interface CheckedIds {
  /** The partitions in which ids are reserved. */
  readonly reserved: Map<string, number>
  /** The ids that another client has been adding elsewhere for too long. */
  readonly contested: ReadonlySet<string>
  /** Lets other clients add the id. Call it when its job is stored or dropped. */
  release(id: string): void
}

/** `targets` has the partition that each id is about to be added to, of `count`. */
export async function checkIds(
  store: Store,
  targets: ReadonlyMap<string, number>,
  count: number,
): Promise<CheckedIds> {
  const { leaders, operations } = store
  const { env, options, scope } = leaders.core
  const [ids, token] = [[...targets.keys()], randomId(env.random, 8)]
  const hold = (id: string, target?: number): Promise<boolean> =>
    operations.runPastLimit(leaders.partitionOf(id, count), { op: 'hold', id, token, target })
  const release = (id: string): void => void hold(id).catch(() => {})
  const endMs = env.clock.monotonicMs() + deliveryMs
  const backoff = new Backoff(options.retry, env.random)
  for (;;) {
    let checked: CheckedIds | undefined
    try {
      const held = await Promise.all(ids.map(id => hold(id, targets.get(id))))
      const reserved = await reservedIn(store, ids)
      const contested = new Set(ids.filter((id, i) => !held[i] && !reserved.has(id)))
      const isOver = contested.size === 0 || env.clock.monotonicMs() >= endMs
      checked = isOver ? { reserved, contested, release } : undefined
    } finally {
      // Two clients that kept their ids while they wait could wait for each other.
      if (checked === undefined) ids.forEach(release)
    }
    if (checked !== undefined) return checked
    await pause(env.clock, backoff.failed(), { closed: scope.signal })
  }
}

async function reservedIn(
  { leaders }: Store,
  all: readonly string[],
): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  await leaders.each(async partition => {
    for (let start = 0; start < all.length; start += jobLimits.items) {
      const ids = all.slice(start, start + jobLimits.items)
      const reserved = await leaders.query(partition, { op: 'reserved', ids })
      for (const [i, id] of ids.entries()) if (reserved[i]) found.set(id, partition)
    }
  })
  return found
}
