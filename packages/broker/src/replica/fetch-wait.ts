// How long a follower's fetch waits at its leader for news. Records end the wait at once; but a
// request that ends without any has passed over all of its partitions, on both sides, for nothing.

/** What wakes no fetch is heard so much later: a high watermark, a chance to join the ISR. */
export const usualWaitMs = 500
const longestWaitMs = 3_000

/** To pass over fewer than these costs no more than the request itself. */
const manyPartitions = 50

/** What a follower asks for that has had no news of these partitions for `quietMs`. */
export function wantedWaitMs(partitionCount: number, quietMs: number): number {
  if (partitionCount < manyPartitions) return usualWaitMs
  return Math.min(Math.max(usualWaitMs, Math.floor(quietMs)), longestWaitMs)
}

/**
 * The most that a leader grants while a follower is at rest. When records come, the
 * follower counts as behind since it asked: that must leave it nearly all of that time.
 */
export function grantedWaitMs(replicaLagTimeMaxMs: number): number {
  return Math.max(usualWaitMs, replicaLagTimeMaxMs / 10)
}
