// The built-in assignors, and the rebalance protocol that a list of assignors implies.

import { assert } from '@klamm/base'
import type { Assignor } from './assignor.ts'
import { range } from './range.ts'
import { kafkaJsRoundRobin, roundRobin } from './round-robin.ts'
import { cooperativeSticky, sticky } from './sticky.ts'

/** The name of a built-in assignor. */
export type AssignorName =
  'range' | 'roundrobin' | 'sticky' | 'cooperative-sticky' | 'RoundRobinAssigner'

const builtIn: ReadonlyMap<string, Assignor> = new Map(
  [range, roundRobin, sticky, cooperativeSticky, kafkaJsRoundRobin].map(each => [each.name, each]),
)

/** Returns undefined for an unknown name. */
export function assignorNamed(name: string): Assignor | undefined {
  return builtIn.get(name)
}

/**
 * Whether a member with these assignors keeps its partitions while rejoining, which requires all of
 * the assignors to be cooperative (KIP-429). If the list includes an eager assignor, the member
 * revokes everything before each join. Such a mixed list is the first of the two steps of migrating
 * between eager and cooperative.
 */
export function isCooperative(assignors: readonly Pick<Assignor, 'isCooperative'>[]): boolean {
  assert(assignors.length > 0, 'cannot choose a rebalance protocol: the assignor list is empty')
  return assignors.every(assignor => assignor.isCooperative)
}
