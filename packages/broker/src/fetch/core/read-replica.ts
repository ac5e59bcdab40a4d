// Rack-aware follower fetching (KIP-392): selects a replica in the consumer's zone that has the
// requested offset.

import type { PartitionLeader } from '../../partition/core/partition-leader.ts'

/**
 * Returns the broker that the consumer should read from, or undefined if the consumer should read
 * from the leader. `zoneOf` maps live brokers to zones. Only ISR members qualify, because any other
 * replica could lag indefinitely, and so would the consumers that read from it.
 */
export function preferredReadReplica(
  leader: PartitionLeader,
  clientZone: string,
  fetchOffset: number,
  zoneOf: ReadonlyMap<number, string>,
): number | undefined {
  if (zoneOf.get(leader.brokerId) === clientZone) return undefined
  let best: number | undefined
  let bestEnd = -1
  for (const brokerId of leader.partition.isr) {
    const follower = leader.followers.get(brokerId)
    if (follower === undefined || zoneOf.get(brokerId) !== clientZone) continue
    const { logStartOffset, logEndOffset } = follower
    if (logStartOffset < 0 || logStartOffset > fetchOffset || logEndOffset < fetchOffset) continue
    // Prefer the replica with the highest log end offset: its high watermark lags the least.
    if (logEndOffset > bestEnd) {
      best = brokerId
      bestEnd = logEndOffset
    }
  }
  return best
}
