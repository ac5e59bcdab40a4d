// Deletes, truncates and alters stored objects, and waits until the backup has verified itself.
//
// BAK-6 a backup that reports a verification, and no damage, can be restored

import { seededRandom } from '@klamm/base'
import type { SimObjectStore } from '@klamm/sim'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

export interface Harm {
  readonly atMs: number
  readonly kind: 'delete' | 'truncate' | 'alter'
  /** Hits the objects whose keys contain this. */
  readonly target: string
  /** The position of the first object among them, from 0 to 1, and the number of objects. */
  readonly place: number
  readonly count: number
}

export const dataTargets = ['/data/', '/data/', '-index']

/** Every second seed has none. */
export function harmsOf(seed: number, durationMs: number, targets: readonly string[]): Harm[] {
  const random = seededRandom(`harms ${seed}`)
  return Array.from({ length: random.pick([0, 0, 1, 4]) }, () => ({
    atMs: random.float() * durationMs,
    kind: random.pick(['delete', 'truncate', 'alter'] as const),
    target: random.pick(targets),
    // Most old objects are no longer needed.
    place: Math.sqrt(random.float()),
    count: random.pick([1, 1, 5, 1_000]),
  }))
}

/** Returns the objects as they were. */
export function applyHarm({ objects }: SimObjectStore, harm: Harm): [string, Uint8Array][] {
  const all = [...objects].filter(([key, bytes]) => key.includes(harm.target) && bytes.length > 1)
  const first = Math.max(0, Math.min(Math.floor(harm.place * all.length), all.length - harm.count))
  const hit = all.slice(first, first + harm.count)
  for (const [key, bytes] of hit) {
    const middle = bytes.length >> 1
    if (harm.kind === 'delete') objects.delete(key)
    else if (harm.kind === 'truncate') objects.set(key, bytes.subarray(0, middle))
    else objects.set(key, bytes.with(middle, ((bytes[middle] as number) + 1) & 0xff))
  }
  return hit
}

/** Counts reported verifications, whose times say nothing while clocks are wrong. */
export class Verifications {
  readonly #times = new Set<number | undefined>()

  /** Undefined once a verification that began after the first call has succeeded. */
  unfinished({ running }: SimCluster): string | undefined {
    const status = running.find(({ quorum }) => quorum.controller.isActive)?.report().backup
    if (status !== undefined) this.#times.add(status.verifiedMs)
    const isVerified = this.#times.size > 2 && status !== undefined && status.damage === undefined
    return isVerified ? undefined : `the backup is not verified: ${JSON.stringify(status)}`
  }
}
