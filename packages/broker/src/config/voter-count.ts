// The number of voters in the metadata quorum.

/**
 * The number of voters for a cluster of this size. The number is odd, because an even number
 * tolerates no more failures than the odd number below it. It is at most five, because each
 * additional voter must receive every metadata write and takes part in every election.
 */
export function voterCount(brokers: number): number {
  if (brokers >= 5) return 5
  return brokers >= 3 ? 3 : 1
}
