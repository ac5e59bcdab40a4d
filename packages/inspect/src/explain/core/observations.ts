// The data that `klamm explain` collects about a group, queue or topic, partly by sampling it
// several times. `diagnose` derives its findings from this data.

import type { AutopilotStatus } from '@klamm/protocol/autopilot-status'
import type { DemotedBroker } from '@klamm/protocol/cluster-health'
import type { StoreSummary } from '@klamm/protocol/jobs'
import type {
  PartitionProblem,
  PartitionReplicas,
  ReplicaSettings,
} from '@klamm/protocol/replica-health'
import type { Outcomes } from '../../state/core/failures.ts'
import type { ExplainKind, Unchecked } from './explanation.ts'

export interface Observations {
  readonly kind: ExplainKind
  readonly name: string
  /** The time between the first and the last sample. */
  readonly windowMs: number
  /** A wall-clock timestamp, taken when sampling had finished. */
  readonly nowMs: number
  /**
   * Undefined if `klamm explain` is diagnosing a topic rather than a group or queue, or if the
   * group could not be described.
   */
  readonly group: ObservedGroup | undefined
  readonly queue: ObservedQueue | undefined
  /** For a queue that is a job store. It has no `group` and no `partitions`. */
  readonly store?: ObservedStore | undefined
  /** The partitions whose samples span at least half of the window. */
  readonly partitions: readonly ObservedPartition[]
  /**
   * The leader, replicas and ISR of each partition that `klamm explain` examines. This includes
   * partitions that are needed only indirectly, such as a group's partition of
   * `__consumer_offsets`.
   */
  readonly replicas: readonly ReplicaState[]
  /** For a topic: the groups that read it, each observed in this topic only. */
  readonly readers?: readonly Observations[] | undefined
  readonly fullDisks: readonly FullDisk[]
  readonly quotas: readonly Quota[]
  /** Undefined if the autopilot is off. */
  readonly autopilot?: AutopilotStatus | undefined
  readonly demoted?: readonly DemotedBroker[] | undefined
  readonly unchecked: readonly UncheckedFact[]
}

export interface UncheckedFact extends Unchecked {
  /** If true, `klamm explain` does not report `healthy`, because the skipped check is essential. */
  readonly isEssential: boolean
}

export interface ObservedGroup {
  readonly type: 'classic' | 'consumer' | 'share'
  /** The samples of the group, oldest first. There is at least one. */
  readonly samples: readonly GroupSample[]
}

export interface GroupSample {
  readonly state: string
  /** Undefined for a classic group, because brokers do not report its generation. */
  readonly epoch: number | undefined
  readonly members: readonly Member[]
}

export interface Member {
  readonly memberId: string
  readonly clientId: string
  readonly host: string
}

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface ObservedPartition extends TopicPartition {
  /** Oldest first. */
  readonly samples: readonly PartitionSample[]
  readonly leaderId: number | undefined
  /** The group members that the partition is assigned to in the last sample. */
  readonly members: readonly Member[]
  /** The average stored size of a record. */
  readonly bytesPerRecord?: number | undefined
  /**
   * The next record that a `read_committed` consumer of the group would receive. It is fetched only
   * if the group did not advance during the observation, and is undefined if it was not fetched.
   * Null means that only transaction markers and aborted records remain before the last stable
   * offset.
   */
  readonly nextRecord?: { readonly offset: number; readonly timestamp: number } | null | undefined
  /** The open transaction that blocks the last stable offset, if that transaction was looked up. */
  readonly transaction?: Transaction | undefined
  /** A sample of record keys. Set only for a hot partition whose records were read. */
  readonly keys?: KeySample | undefined
}

export interface PartitionSample {
  readonly logStart: number
  readonly lastStable: number
  /** The high watermark. */
  readonly high: number
  /**
   * Undefined if `klamm explain` is diagnosing a topic rather than a group or queue, or if the
   * group has no offset in the partition.
   */
  readonly progress?: Progress | undefined
}

export interface Progress {
  /** The committed offset, or a share group's start offset. */
  readonly position: number
  readonly lag: number
  /**
   * Grows with each record that the group finishes processing. The value is the end offset
   * that is visible to the group, minus the group's lag.
   */
  readonly finished: number
  /** The states of a share group's unacknowledged records, which only Klamm reports. */
  readonly records?: ShareRecords | undefined
  /** Only Klamm reports these. */
  readonly outcomes?: Outcomes | undefined
}

export interface ShareRecords {
  readonly waiting: number
  readonly active: number
  readonly backingOff: number
}

export interface Transaction {
  readonly producerId: number
  /**
   * The transaction as its coordinator describes it. Undefined if the producer id is not among the
   * transactions that the coordinators list for the current user.
   */
  readonly coordinated?:
    | { readonly transactionalId: string; readonly startMs: number; readonly timeoutMs: number }
    | undefined
}

export interface KeySample {
  readonly records: number
  /** The most frequent key, shortened; undefined if no record has a key. */
  readonly top: { readonly key: string; readonly records: number } | undefined
}

export interface Replicas extends TopicPartition, PartitionReplicas {}

export interface ReplicaState extends Replicas {
  readonly settings: ReplicaSettings
  readonly problems: readonly PartitionProblem[]
}

export interface FullDisk {
  readonly brokerId: number
  readonly usableBytes: number
}

/**
 * A client quota. For `user` and `clientId`, null means the default quota, and undefined means any
 * user or client id.
 */
export interface Quota {
  readonly user: string | null | undefined
  readonly clientId: string | null | undefined
  /**
   * The `producer_byte_rate` if `klamm explain` is diagnosing a topic; for a group or queue, the
   * `consumer_byte_rate`.
   */
  readonly bytesPerSecond: number
}

/** A queue on Apache Kafka. */
export interface ObservedQueue {
  /** The number of dead letters that have not been removed. */
  readonly dead: number | undefined
  /**
   * The number of dead letters written during the observation window. `lastDead` is the most recent
   * one.
   */
  readonly newlyDead: number
  readonly lastDead?: { readonly id: string; readonly error: string } | undefined
}

export interface DelayedJob {
  readonly id: string
  readonly attemptsMade: number
  readonly runAt: number
  /** The error of the last attempt, if the job waits for a retry. */
  readonly error?: string | undefined
}

export interface ObservedStore {
  readonly topic: string
  /** Oldest first, each with the summaries of all partitions. There are at least two. */
  readonly samples: readonly (readonly StoreSummary[])[]
  /** Undefined if the settings could not be read. */
  readonly limits?:
    | {
        readonly limiter: { readonly max: number; readonly duration: number } | false | undefined
        readonly concurrency?: number | false | undefined
        readonly ordered: boolean
      }
    | undefined
  /** Those with the most waiting jobs first. */
  readonly heldGroups: readonly HeldGroup[]
  readonly lastFailure?:
    | { readonly error: string | null; readonly time: number | null; readonly inARow: number }
    | undefined
  /** Those among the delayed jobs that are due first. */
  readonly retries: readonly DelayedJob[]
  readonly oldestActive?:
    | { readonly id: string; readonly worker: string; readonly startedAt: number }
    | undefined
  readonly oldestBlocked?:
    | {
        readonly id: string
        readonly addedAt: number
        readonly waitsFor: readonly { readonly queue: string; readonly id: string }[]
      }
    | undefined
}

export interface HeldGroup {
  readonly id: string
  readonly waiting: number
  readonly active: number
  readonly heldBy: 'pause' | 'concurrency' | 'rate' | 'order' | 'version'
}
