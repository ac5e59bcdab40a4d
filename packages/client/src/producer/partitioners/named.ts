// Creates a built-in partitioner from its name.

import type { Random } from '@klamm/base'
import { legacyMurmur2, murmur2 } from '@klamm/base'
import { KeyedPartitioner } from './keyed.ts'
import type { Partitioner } from './partitioner.ts'
import { RoundRobinPartitioner } from './round-robin.ts'
import { StickyPartitioner } from './sticky.ts'

/** The name of a built-in partitioner. */
export type PartitionerName = 'murmur2' | 'sticky' | 'roundRobin' | 'kafkajsLegacy'

/** `runBytes` is how many bytes of keyless records go to one partition before switching. */
export function partitionerNamed(
  name: PartitionerName,
  runBytes: number,
  random: Random,
): Partitioner | undefined {
  const byName: Readonly<Record<string, Partitioner>> = {
    murmur2: new KeyedPartitioner(murmur2, new StickyPartitioner(runBytes, random, true)),
    sticky: new StickyPartitioner(runBytes, random),
    roundRobin: new RoundRobinPartitioner(random),
    kafkajsLegacy: new KeyedPartitioner(legacyMurmur2, new RoundRobinPartitioner(random)),
  }
  return Object.hasOwn(byName, name) ? byName[name] : undefined
}
