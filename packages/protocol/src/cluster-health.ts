// What brokers report about their quorum, their clocks and their slow peers, in health checks and
// in DescribeCluster.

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

/** A broker that is much slower than its peers, which therefore do not wait for it. */
export interface DemotedBroker {
  readonly brokerId: number
  /** Empty if it is unknown. */
  readonly host: string
  /** `disk`, `cpu`, `link` or `backup`. A later release may have others. */
  readonly cause: string
  /** The broker at the other end, if a single link is the cause; otherwise -1. */
  readonly peerId: number
}

export function demotionTexts({ brokerId, host, cause, peerId }: DemotedBroker) {
  const texts = (why: string, suspects: string) => ({
    problem: `broker ${brokerId}${host && ` on ${host}`} is demoted because ${why}`,
    remedy: `check ${suspects}`,
  })
  const peer = peerId < 0 ? 'the other brokers' : `broker ${peerId}`
  switch (cause) {
    case 'disk':
      return texts('its disk is slow or hangs', "the volume's IOPS limit and burst credits")
    case 'cpu':
      return texts('it is short of CPU or does not respond', "the host's CPU limit, load and swap")
    case 'link':
      return texts(`its link to ${peer} is slow or down`, 'the network between them')
    case 'backup':
      return texts("it cannot use the backup's lease", "its access to the backup's store")
    default:
      return texts(`it is slow (${cause})`, 'its host')
  }
}

export function demotionProblem(broker: DemotedBroker): string {
  const { problem, remedy } = demotionTexts(broker)
  return `${problem}; ${remedy}`
}

/** A finding of one broker, which the others may not know. It never makes the broker unready. */
export interface HealthNotice {
  readonly message: string
  /** Whether it makes the cluster `degraded`. Otherwise it is a warning. */
  readonly isDegrading: boolean
  /** Whether a broker that stops may be unable to return. Default: false. */
  readonly preventsRestart?: boolean
}

/** The cluster-wide config in which a recovery describes the writes that it may have lost. */
export const recoveryGapConfig = 'klamm.recovery.gap'
