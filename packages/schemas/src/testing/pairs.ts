// Seeded pairs of similar schemas. Each choice depends only on the seed and on its place in the
// schema, so the second schema is the first with a few choices changed.

import { createHash } from 'node:crypto'

export type Pick = <T>(place: string, options: readonly T[]) => T

function hashOf(text: string): number {
  return createHash('md5').update(text).digest().readUInt32BE()
}

export function pickOf(seed: number | string): Pick {
  return (place, options) => options[hashOf(`${seed} ${place}`) % options.length]!
}

/** The old schema and the new one. */
export function pairOf<T>(seed: number, build: (pick: Pick) => T): [T, T] {
  const [old, other] = [pickOf(seed), pickOf(`other ${seed}`)]
  const rarity = 4 + (seed % 4) * 6
  const changed: Pick = (place, options) =>
    (hashOf(`change ${seed} ${place}`) % rarity === 0 ? other : old)(place, options)
  return [build(old), build(changed)]
}
