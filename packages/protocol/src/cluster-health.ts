// What brokers report about their quorum and their clocks, in health checks and in DescribeCluster.

export const noControllerRemedy =
  'start the stopped brokers with their data directories, or run `klamm recover` if those are lost'

/** A broker whose wall clock differs from those of the others. */
export interface ClockSkew {
  readonly brokerId: number
  /** Positive if the clock is ahead. */
  readonly offsetMs: number
  /** Whether a majority of the brokers agrees on another time. */
  readonly isOutvoted: boolean
}

export function clockProblem({ brokerId, offsetMs, isOutvoted }: ClockSkew): string {
  const side = offsetMs > 0 ? 'ahead of' : 'behind'
  const skew = `the clock of broker ${brokerId} is ${Math.round(Math.abs(offsetMs) / 1_000)} s ${side}`
  return isOutvoted
    ? `${skew} the others, which lead its partitions where they can; synchronize it with NTP`
    : `${skew} another's, and no majority shows which is right, so jobs may run early or late; ` +
        'synchronize the clocks with NTP'
}
