// What brokers report about their autopilot, in health checks and in DescribeCluster.

/** The roles in the order of their codes in DescribeCluster. */
export const autopilotRoles = ['data', 'standby', 'leaving'] as const

/** A broker, as the autopilot sees it. */
export interface AutopilotBroker {
  readonly brokerId: number
  /** A standby stores nothing, or hands over what it still has. */
  readonly role: 'data' | 'standby' | 'leaving'
  /** Whether the broker votes in the metadata quorum. */
  readonly isVoter: boolean
  /** Whether the broker has yet to receive replicas or a vote for the cluster to be redundant. */
  readonly isNeeded: boolean
  /** Since when the broker has not served, in ms since the epoch; -1 if it serves. */
  readonly awaySinceMs: number
}

/** Something that the autopilot did, or cannot do. */
export interface AutopilotDecision {
  readonly action: string
  readonly reason: string
}

/** Ends the blocked action of a cluster that has shrunk. Controllers store it, so it is fixed. */
export const shortfallText = 'expected instances store data'

/** The state of the autopilot, which adapts voters and replicas as brokers come and go. */
export interface AutopilotStatus {
  /** Sorted by id. Empty while the autopilot waits for a rolling upgrade to end. */
  readonly brokers: readonly AutopilotBroker[]
  /** How many brokers a new cluster waits for before it creates topics; otherwise 0. */
  readonly awaitedBrokers: number
  /** What the autopilot cannot do at present. */
  readonly blocked: readonly AutopilotDecision[]
  /** The latest decisions, oldest first, each with its time in ms since the epoch. */
  readonly decisions: readonly (AutopilotDecision & { readonly atMs: number })[]
}

/** The status in a DescribeCluster response. */
interface EncodedStatus extends Omit<AutopilotStatus, 'brokers'> {
  readonly brokers: readonly (Omit<AutopilotBroker, 'role'> & { readonly role: number })[]
}

/** Undefined unless it was asked for, and the cluster is a Klamm cluster with the autopilot. */
export function autopilotStatusOf({
  klammAutopilot: status,
}: {
  readonly klammAutopilot: EncodedStatus | null
}): AutopilotStatus | undefined {
  if (status === null) return undefined
  const roleOf = (code: number) => autopilotRoles[code] ?? 'standby'
  return { ...status, brokers: status.brokers.map(each => ({ ...each, role: roleOf(each.role) })) }
}
