// Which seeds of the cluster simulations get a disk with a small page cache.

import { seededRandom } from '@klamm/base'
import type { DiskOptions } from '@klamm/sim'

/** The recorded seeds of known bugs are below this, and keep their runs. Few random ones are. */
export const firstUncachedSeed = 2 ** 40

/** Two thirds of the seeds from `firstUncachedSeed` on. */
export function readsOf(seed: number): DiskOptions['reads'] {
  if (seed < firstUncachedSeed || seed % 3 === 0) return undefined
  const random = seededRandom(`reads ${seed}`)
  return {
    cacheBytes: random.pick([0, 10_000, 300_000]),
    readMs: random.pick([0.1, 1]),
    canAsk: random.chance(0.7),
  }
}
