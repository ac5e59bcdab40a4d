// Computes the ids, zones and voters of a new cluster's brokers from its spec. Does no I/O.

import { voterCount } from '@klamm/broker/config'
import type { CheckedSpec } from './spec.ts'

export interface BrokerPlan {
  readonly brokerId: number
  readonly zone: string
  /** Whether the broker is an initial voter of the metadata quorum. */
  readonly isVoter: boolean
}

/** Assigns brokers to zones round-robin: brokers 1, 2 and 3 are in the first three zones. */
export function planCluster({ zones, brokersPerZone }: CheckedSpec): readonly BrokerPlan[] {
  const count = zones.length * brokersPerZone
  // The first brokers become the voters, so round-robin also spreads the voters over the zones.
  const voters = voterCount(count)
  return Array.from({ length: count }, (_, i) => ({
    brokerId: i + 1,
    zone: zones[i % zones.length] ?? '',
    isVoter: i < voters,
  }))
}

/** The zone with the fewest brokers; the first one in case of a tie. */
export function emptiestZone(
  zones: readonly string[],
  brokers: readonly Pick<BrokerPlan, 'zone'>[],
): string {
  const count = (zone: string): number => brokers.filter(broker => broker.zone === zone).length
  return zones.toSorted((a, b) => count(a) - count(b))[0] ?? ''
}
