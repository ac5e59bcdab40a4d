// The number of voters in the metadata quorum.

/**
 * The count is odd, because an even count tolerates no more failures than the odd count below it.
 * It is at most five, because every vote costs a round trip.
 */
export function voterCount(brokers: number): number {
  if (brokers >= 5) return 5
  return brokers >= 3 ? 3 : 1
}
