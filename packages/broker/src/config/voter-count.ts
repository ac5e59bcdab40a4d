// The number of voters in the metadata quorum.

/**
 * The number of voters for a cluster of this size. The number is odd, because an even number
 * tolerates no more failures than the odd number below it. It is at most five, because each
 * additional voter adds a network round trip to every vote.
 */
export function voterCount(brokers: number): number {
  if (brokers >= 5) return 5
  return brokers >= 3 ? 3 : 1
}
