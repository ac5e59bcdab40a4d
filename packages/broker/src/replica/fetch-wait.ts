// How long a follower's fetch waits at its leader for news. Records end the wait at once; but a
// request that ends without any has passed over all of its partitions, on both sides, for nothing.

import type { PartitionLeader } from './partition-leader.ts'

/** What wakes no fetch is heard so much later: a high watermark, a chance to join the ISR. */
export const usualWaitMs = 500
const longestWaitMs = 3_000

/** An estimate of how many it takes for the passing to cost more than the request itself. */
const manyPartitions = 50

/** What a follower asks for that has had no news of these partitions for `quietMs`. */
export function wantedWaitMs(
  { asked, followed }: { readonly asked: number; readonly followed: number },
  quietMs: number,
): number {
  // Those that are left out, as for a throttle, have to wait until this request is answered.
  if (asked < manyPartitions || asked < followed) return usualWaitMs
  // A usual wait comes first: at its end it hears that the last records are committed.
  return quietMs < usualWaitMs ? usualWaitMs : longestWaitMs
}

/**
 * Nothing is under way that the follower would only hear of, or tell, by asking again. Its log
 * begins at `followersStart`; without a `leader` this broker does not lead.
 */
export function isAtRest(
  leader: PartitionLeader | undefined,
  { replicaId, hasRoom }: { readonly replicaId: number; readonly hasRoom: boolean },
  followersStart: number,
): boolean {
  if (!hasRoom || leader?.partition.isr.includes(replicaId) !== true) return false
  return leader.highWatermark === leader.logEndOffset && followersStart >= leader.logStartOffset
}

/**
 * The most that a leader grants while a follower is at rest. When records come, the
 * follower counts as behind since it asked: that must leave it nearly all of that time.
 */
export function grantedWaitMs(replicaLagTimeMaxMs: number): number {
  return Math.max(usualWaitMs, replicaLagTimeMaxMs / 10)
}
