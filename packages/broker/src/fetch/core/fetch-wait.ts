// Determines how long a follower's fetch waits at the leader. New records end the wait immediately.

/**
 * The default max wait of a follower's fetch. It bounds the delay with which a follower learns of
 * events that do not wake a waiting fetch: a new high watermark, or the follower becoming eligible
 * for the ISR.
 */
export const defaultWaitMs = 500
const longestWaitMs = 3_000

/**
 * A fetch of fewer partitions than this always uses the shorter wait, `defaultWaitMs`, so that the
 * follower notices a lost request sooner.
 */
const manyPartitions = 50

/**
 * Returns the max wait that a follower requests after it has received no data for `quietMs`.
 * `asked` is the number of partitions in the request, and `followed` is the number of partitions
 * that the follower replicates from this leader.
 */
export function wantedWaitMs(
  { asked, followed }: { readonly asked: number; readonly followed: number },
  quietMs: number,
): number {
  // Use the short wait if the request omits partitions (for example throttled ones), because the
  // omitted partitions cannot be fetched until this request completes.
  if (asked < manyPartitions || asked < followed) return defaultWaitMs
  // Use the short wait for one more fetch after the last data arrived, because the response to that
  // fetch carries the new high watermark, from which the follower learns that the last records are
  // committed.
  return quietMs < defaultWaitMs ? defaultWaitMs : longestWaitMs
}

/**
 * The longest time that a leader lets an idle follower's fetch wait. When records arrive, the
 * follower's lag is measured from the start of the waiting fetch, so the wait must be a small
 * fraction of the allowed lag.
 */
export function grantedWaitMs(replicaLagTimeMaxMs: number): number {
  return Math.max(defaultWaitMs, replicaLagTimeMaxMs / 10)
}
