// Determines how long a follower's fetch waits at the leader. New records end the wait immediately.

/**
 * The default max wait of a follower's fetch. It bounds the delay with which a follower learns of
 * events that do not wake a waiting fetch: a new high watermark, or the follower becoming eligible
 * for the ISR.
 */
export const defaultWaitMs = 500
const longestWaitMs = 3_000

/**
 * Returns the `maxWaitMs` that a follower should put in its next fetch request.
 * - `asked` is the number of partitions in the request.
 * - `followed` is the number of partitions that the follower has to fetch from this leader.
 * - `quietMs` is the time since the follower last received data.
 */
export function wantedWaitMs(
  { asked, followed }: { readonly asked: number; readonly followed: number },
  quietMs: number,
): number {
  // The request may omit some partitions, for example throttled ones. The follower cannot fetch
  // those partitions until this request completes, so keep the wait short in that case.
  if (asked < followed) return defaultWaitMs
  // Keep the wait short if data arrived recently. The follower still has to learn that those
  // records are committed. It learns that from the high watermark in the next response, and a long
  // wait would delay that response.
  return quietMs < defaultWaitMs ? defaultWaitMs : longestWaitMs
}

/**
 * Returns the longest time for which a leader lets a follower's fetch wait for new records.
 *
 * Suppose that records arrive after the fetch has waited for 3 s. The leader measures lag from the
 * start of the fetch, so the follower already appears to be 3 s behind. The wait must therefore be
 * much shorter than replica.lag.time.max.ms.
 */
export function grantedWaitMs(replicaLagTimeMaxMs: number): number {
  return Math.max(defaultWaitMs, replicaLagTimeMaxMs / 10)
}

/** A follower with idle push streams reports to their leader as often as it would fetch them. */
export function heartbeatMs(replicaLagTimeMaxMs: number): number {
  return Math.min(longestWaitMs, Math.floor(grantedWaitMs(replicaLagTimeMaxMs)))
}
