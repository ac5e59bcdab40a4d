// A broker's monitoring report, as plain values that can be sent between threads and processes.
// Built on demand; between reports the broker only maintains counters.

import type { AutopilotStatus } from '@klamm/protocol/autopilot-status'
import type { ClockSkew, DemotedBroker } from '@klamm/protocol/cluster-health'
import type { ReceivedNotice } from '@klamm/protocol/health-codes'
import type { StoreSummary } from '@klamm/protocol/jobs'
import type { SubscriptionNotices } from '@klamm/protocol/subscriptions'
import type { MemoryReport } from './memory-refusals.ts'
import type { RaftRates } from './raft-meter.ts'
import type { ApiTimes } from './request-meter.ts'
import type { TopicCounts } from './topic-traffic.ts'

export interface BackupStatus {
  readonly location: string
  readonly intervalMs: number
  /** The time of the newest restore point. Undefined if this broker knows of none. */
  readonly pointMs: number | undefined
  /**
   * How long ago the cluster was last known to equal its newest restore point, in ms. This stays
   * below about one interval while the cluster is idle. Without a known point it is the time since
   * this broker started.
   */
  readonly ageMs: number
  /** Why the last attempt made no point. */
  readonly problem: string | undefined
  /**
   * When the last verification began that found every object of the newest point, in ms since the
   * epoch. Undefined if none is known.
   */
  readonly verifiedMs?: number | undefined
  /** Why the verification fails: an object is missing, corrupt or cannot be read. */
  readonly damage?: string | undefined
  /** The partitions that were unavailable at the newest point, which has their earlier state. */
  readonly incomplete?: string | undefined
  /** A copy of the cluster's data directories that has just tried to use the backup. */
  readonly refusedCopy?: string | undefined
}

export interface BrokerReport {
  readonly brokerId: number
  readonly clusterId: string
  /** Whether this incarnation of the broker is registered with the controller. */
  readonly isRegistered: boolean
  /** Whether the broker is unfenced. */
  readonly isServing: boolean
  readonly isActiveController: boolean
  readonly topics: readonly (TopicCounts & { readonly topic: string })[]
  readonly requests: {
    readonly client: readonly ApiTimes[]
    readonly peer: readonly ApiTimes[]
    /** Upper bounds of the histogram buckets, in ms; a final bucket counts longer requests. */
    readonly boundsMs: readonly number[]
  }
  readonly connections: {
    readonly client: number
    readonly peer: number
    /** Total time for which client connections were throttled by quotas. */
    readonly throttledMs: number
  }
  /** The replicas assigned to this broker, including offline ones. */
  readonly replicas: readonly ReplicaReport[]
  /** The groups that this broker coordinates. */
  readonly groups: readonly GroupReport[]
  /**
   * Reports on scheduled jobs. The jobs are stored in partitions, and there is one report for each
   * such partition that this broker leads.
   */
  readonly schedules: readonly ScheduleReport[]
  /** The share partitions in memory. */
  readonly sharePartitions: readonly SharePartitionReport[]
  /** This broker's replicas of job stores. */
  readonly jobStores: readonly JobStoreReport[]
  readonly memory: MemoryReport
  /** Absent without a backup. */
  readonly backup?: BackupStatus
  /** Absent if the autopilot is off. */
  readonly autopilot?: AutopilotStatus & {
    /** Why a rolling deploy should not go on to the next broker yet. */
    readonly notReady: string | undefined
  }
  /** Why this broker has had no controller for seconds, and what to do. */
  readonly noController?: string | undefined
  /** The brokers whose clocks differ. */
  readonly clockSkews: readonly ClockSkew[]
  readonly demoted: readonly DemotedBroker[]
  /** Whether replicas that are out of sync leave an application ready, due to a demotion. */
  readonly staysReady?: boolean
  /** Set if feature levels lag behind the brokers' release. */
  readonly upgradeWarning?: string | undefined
  readonly notices: readonly ReceivedNotice[]
  readonly certificates: readonly CertificateReport[]
  readonly quorum: QuorumReport
  /** Number of unclean elections that made this broker a leader. */
  readonly uncleanElections: number
  readonly cluster: ClusterReport
  /** The size and free space of the data volume, and the space that this broker uses, in bytes. */
  readonly disk: {
    readonly totalBytes: number
    readonly freeBytes: number
    readonly usedBytes: number
    /** Whether produce requests are rejected for lack of disk space. */
    readonly isFull: boolean
    readonly reads?: Readonly<
      Record<'count' | 'bytes' | 'waitMs' | 'blockingCount' | 'blockingMs', number>
    >
    /** Number of times the volume was expanded. */
    readonly expansions: number
    /** The size of the small batches that were copied side by side since the start. */
    readonly regroupedBytes?: number
  }
}

export interface ReplicaReport {
  readonly topic: string
  readonly partition: number
  readonly isInSync: boolean
  /** True while a reassignment adds this replica. */
  readonly isBeingAdded?: boolean
  /** The state of the replica's log, or undefined if the replica is offline. */
  readonly log:
    | {
        readonly sizeBytes: number
        readonly logStartOffset: number
        readonly highWatermark: number
        readonly logEndOffset: number
      }
    | undefined
  /** Set only if this broker is the partition leader. */
  readonly leads: LeadershipReport | undefined
}

export interface LeadershipReport {
  readonly replicas: number
  readonly inSync: number
  readonly minInSync: number
  readonly isPreferred: boolean
  /** The high watermark minus the last stable offset. */
  readonly lastStableOffsetLag: number
  /** Whether a transaction has been open for longer than any timeout allows. */
  readonly hasLateTransaction: boolean
}

export interface ScheduleReport {
  readonly topic: string
  readonly partition: number
  /** Number of delayed jobs and cron schedules, including those counted in `blocked`. */
  readonly jobs: number
  /** Number of due jobs that cannot be written to their target topic. */
  readonly blocked: number
  /**
   * How long the oldest due job has been waiting to be written to its target topic. The jobs that
   * are counted in `blocked` are ignored.
   */
  readonly overdueMs: number
  /** Number of due jobs written to their target topics in this leader epoch. */
  readonly moved: number
}

export interface JobStoreReport {
  readonly topic: string
  readonly partition: number
  /** Absent unless this broker leads the store and has loaded it. */
  readonly jobs?: Pick<
    StoreSummary,
    | 'counts'
    | 'retrying'
    | 'isPaused'
    | 'heldBy'
    | 'stuck'
    | 'heldAfterCrash'
    | 'deadBytes'
    | 'keptResultBytes'
    | 'overdue'
    | 'invalid'
    | 'unhandled'
    | 'held'
    | 'outbox'
    | 'totals'
    | 'bytes'
  > & {
    readonly oldestWaitingMs: number
    /** How long the first delayed job has been due. */
    readonly overdueMs: number
    /** See `SubscriptionSummary`. `nowMs` is the time of the report. */
    readonly subscription?: SubscriptionNotices & {
      readonly missed: number
      readonly missedAt: number | undefined
      readonly isFull: boolean
      /** A lower bound of the lag: the leader does not count the events that it has not read. */
      readonly minLag?: number
      readonly nowMs: number
    }
    /** The waiting jobs whose version is above that of all connected workers. */
    readonly tooNew?: number
    readonly workers: number
    readonly bullmq?: boolean
    /** Each name's cells and their values in turns, since this broker became the leader. */
    readonly byName?: readonly (readonly [name: string, cells: readonly number[]])[]
    /** What a share partition counts too, since this broker became the leader. */
    readonly deliveries?: Readonly<Record<string, number>>
  }
}

export interface GroupReport {
  readonly groupId: string
  /** The group type, as ListGroups returns it. */
  readonly type?: string
  readonly state?: string
  readonly members: number
  readonly offsets: readonly {
    readonly topic: string
    readonly partition: number
    readonly offset: number
  }[]
}

export interface SharePartitionReport {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly records: Readonly<Record<'waiting' | 'active' | 'backingOff' | 'deadLettering', number>>
  readonly oldestWaitingMs: number
  /**
   * For each kind of event, such as `delivered`, the number of records affected since the share
   * partition was loaded.
   */
  readonly events: Readonly<Record<ShareEvent | 'incompleteDeadLetters', number>>
}

type ShareEvent =
  | 'delivered'
  | 'released'
  | 'rejected'
  | 'expired'
  | 'disconnected'
  | 'accepted'
  | 'deadLettered'
  | 'rescheduled'
  | 'discarded'
  | 'deleted'

/** The state of the metadata quorum as this broker sees it. A value of -1 means unknown. */
export interface QuorumReport extends RaftRates {
  readonly role: string
  readonly epoch: number
  readonly leaderId: number
  readonly votedFor: number
  /** The offset after the last committed entry of the metadata log. */
  readonly highWatermark: number
  /** The offset after the last entry of the metadata log. */
  readonly logEndOffset: number
}

/** The cluster state according to this broker's metadata image. */
export interface ClusterReport {
  readonly metadataOffset: number
  readonly brokers: readonly {
    readonly brokerId: number
    readonly isServing: boolean
    /** Its peer address. Absent for the brokers of one host. */
    readonly address?: string
  }[]
  readonly topics: readonly { readonly topic: string; readonly partitions: number }[]
  readonly offline: Partitions
  readonly underMinIsr: Partitions
  readonly underReplicated: Partitions
  /** Those that lost their last complete replica. */
  readonly lost: Partitions
  /** Those with fewer replicas than the default. */
  readonly fewReplicas: Partitions
}

export interface Partitions {
  /** The first few queues that have such a partition. */
  readonly queues?: readonly string[]
  readonly count: number
  /** The first few affected partitions, each as topic name and index, for example `orders-3`. */
  readonly examples: readonly string[]
}

/** A certificate in a key store or trust store that the broker has loaded. */
export interface CertificateReport {
  readonly listener: string
  /** `own`: the broker's. `issuer`: a CA of that one. `trusted`: any other in the trust store. */
  readonly role: 'own' | 'issuer' | 'trusted'
  readonly subject: string
  /** Wall times: its validity, and from when its expiry is reported. */
  readonly validFromMs: number
  readonly validToMs: number
  readonly warnFromMs: number
}
