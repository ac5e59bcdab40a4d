// Requests to the active controller and its replies. API handlers translate between these and
// Kafka's messages.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Acl, AclPatternType, AclResourceType } from '../records/acl.ts'
import type {
  ConfigResourceType,
  Endpoint,
  FeatureRange,
  LeaderRecoveryState,
  MetadataRecord,
  ScramCredential,
  TopicId,
} from '../records/records.ts'

/**
 * The result of an operation. The records are appended as one Raft entry and applied to the
 * controller's image immediately. The reply may reflect uncommitted state, so it is sent only once
 * all earlier decisions are committed, even if this operation has no records.
 */
export interface Outcome<Reply> {
  readonly records: readonly MetadataRecord[]
  readonly reply: Reply
}

/**
 * The result for one item of a request, such as one topic. `message` describes the error for a
 * human reader, and is undefined if `error` is NONE.
 */
export interface ItemResult {
  readonly error: ErrorName
  readonly message: string | undefined
}

export interface NewConfig {
  readonly name: string
  /** Undefined if the client sent a null value, which the controller rejects. */
  readonly value: string | undefined
}

export interface NewTopic {
  readonly name: string
  /** -1 means the cluster's default, or the number implied by `assignments`. */
  readonly partitionCount: number
  /** -1 means the cluster's default, or the number implied by `assignments`. */
  readonly replicationFactor: number
  /** If empty, the controller places the replicas. */
  readonly assignments: readonly {
    readonly partitionIndex: number
    readonly brokerIds: readonly number[]
  }[]
  readonly configs: readonly NewConfig[]
}

export interface CreateTopicsRequest {
  readonly topics: readonly NewTopic[]
  readonly validateOnly: boolean
}

export interface CreatedTopic extends ItemResult {
  readonly name: string
  /** All zeros unless the topic was created. */
  readonly topicId: TopicId
  /** The number of partitions, or -1 if the request for this topic failed. */
  readonly partitionCount: number
  readonly replicationFactor: number
  /** The topic's config overrides; other values come from the broker configs. */
  readonly configs: ReadonlyMap<string, string>
}

/** Identifies a topic by name or by id. Exactly one of the two must be set. */
export interface TopicReference {
  readonly name: string | undefined
  readonly topicId: TopicId | undefined
}

export interface DeletedTopic extends ItemResult, TopicReference {}

export interface MorePartitions {
  readonly name: string
  /** The new total number of partitions. */
  readonly partitionCount: number
  /** The replicas of each added partition. If undefined, the controller places them. */
  readonly assignments: readonly (readonly number[])[] | undefined
}

export interface CreatePartitionsRequest {
  readonly topics: readonly MorePartitions[]
  readonly validateOnly: boolean
}

export interface CreatedPartitions extends ItemResult {
  readonly name: string
}

export type ConfigOperation = 'set' | 'delete' | 'append' | 'subtract'

export interface ConfigChange {
  readonly name: string
  readonly operation: ConfigOperation
  readonly value: string | undefined
}

export interface ConfigResource {
  readonly type: ConfigResourceType
  readonly name: string
}

export interface ResourceChange extends ConfigResource {
  readonly changes: readonly ConfigChange[]
}

/** Legacy AlterConfigs: omitted configs revert to their defaults. */
export interface ResourceReplacement extends ConfigResource {
  readonly configs: readonly NewConfig[]
}

export interface AlteredResource extends ItemResult, ConfigResource {}

/**
 * A quota entity as sent by a client. Its (type, name) pairs may be in any order, and the types
 * have not been validated yet.
 */
export interface NamedQuotaEntity {
  readonly entity: readonly { readonly type: string; readonly name: string | undefined }[]
}

export interface QuotaAlteration extends NamedQuotaEntity {
  readonly changes: readonly {
    readonly key: string
    /** The new value of the quota, or undefined to remove the quota. */
    readonly value: number | undefined
  }[]
}

/** Selects ACLs. An undefined field matches any value. */
export interface AclFilter {
  readonly resourceType: AclResourceType | undefined
  readonly resourceName: string | undefined
  /**
   * `match` selects all ACLs that apply to the named resource, including prefixed ACLs and ACLs for
   * the wildcard `*`.
   */
  readonly patternType: AclPatternType | 'any' | 'match'
  readonly principal: string | undefined
  readonly host: string | undefined
  readonly operation: Acl['operation'] | undefined
  readonly permission: Acl['permission'] | undefined
}

export interface DeletedAcls extends ItemResult {
  readonly acls: readonly Acl[]
}

export interface CredentialAlteration {
  readonly user: string
  /** The name of the SCRAM mechanism, which has not been validated yet. */
  readonly mechanism: string
  /** The new credential, or undefined to delete the existing credential. */
  readonly credential: ScramCredential | undefined
}

export interface AlteredUser extends ItemResult {
  readonly user: string
}

export interface FeatureUpdate {
  readonly name: string
  /** Level 0 disables the feature. */
  readonly level: number
  /** Whether an upgrade or a downgrade is intended. Guards against accidental downgrades. */
  readonly direction: 'up' | 'down'
}

export interface ProposedPartition {
  readonly partitionIndex: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly newIsr: readonly {
    readonly brokerId: number
    /**
     * -1 if the leader does not know the broker's epoch. That is allowed only for brokers that are
     * already in the ISR.
     */
    readonly brokerEpoch: number
  }[]
  readonly leaderRecoveryState: LeaderRecoveryState
}

/** A broker's proposal of new ISRs for partitions that it leads (KIP-497). */
export interface AlterPartitionRequest {
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly topics: readonly {
    readonly topicId: TopicId
    readonly partitions: readonly ProposedPartition[]
  }[]
}

export interface AlteredPartition {
  readonly partitionIndex: number
  readonly error: ErrorName
  /**
   * This and the following fields are the partition's resulting state. They are valid only if
   * `error` is NONE.
   */
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly isr: readonly number[]
  readonly leaderRecoveryState: LeaderRecoveryState
  readonly partitionEpoch: number
}

export interface AlterPartitionReply {
  /** The top-level error. Unless it is NONE, `topics` is empty. */
  readonly error: ErrorName
  readonly topics: readonly {
    readonly topicId: TopicId
    readonly partitions: readonly AlteredPartition[]
  }[]
}

/** A broker reports that its logs of these partitions are corrupt or incomplete. */
export interface LostReplicasRequest {
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly topics: readonly {
    readonly topicId: TopicId
    readonly partitionIndexes: readonly number[]
  }[]
}

export interface LostReplicasReply {
  /** The top-level error. Unless it is NONE, `topics` is empty. */
  readonly error: ErrorName
  readonly topics: readonly {
    readonly topicId: TopicId
    readonly partitions: readonly { readonly partitionIndex: number; readonly error: ErrorName }[]
  }[]
}

export interface RegisterBrokerRequest {
  readonly brokerId: number
  readonly clusterId: string
  readonly incarnationId: string
  readonly endpoints: readonly Endpoint[]
  readonly features: readonly FeatureRange[]
  readonly zone: string | undefined
  readonly logDirs: readonly string[]
  /** The broker's epoch at its last clean shutdown; -1 if it cannot prove a clean shutdown. */
  readonly previousBrokerEpoch: number
}

export interface RegisterBrokerReply extends ItemResult {
  /** -1 if the reply has an error. */
  readonly brokerEpoch: number
}

/**
 * What a broker means to do. One that stops may come back, so it hands its replicas over only to a
 * standby. One that leaves hands them over even if the cluster then has fewer copies.
 */
export type Intent = 'stay' | 'stop' | 'leave'

/**
 * The autopilot's answer to an intent.
 * - `none`: the autopilot does not run, or the broker stays.
 * - `waiting`: the controller has not decided yet, or cannot go on at present.
 * - `moving`: the broker's replicas are being moved.
 * - `last`: no other broker would remain.
 */
export type HandOver = 'none' | 'waiting' | 'moving' | 'done' | 'last'

export interface HeartbeatRequest {
  readonly brokerId: number
  readonly brokerEpoch: number
  /** Offset of the last metadata log entry that the broker has applied. */
  readonly currentMetadataOffset: number
  readonly wantFence: boolean
  readonly wantShutDown: boolean
  /** Log directories that are out of disk space. */
  readonly cordonedLogDirs?: readonly string[] | null
  /** The broker's wall clock when it sent the request. */
  readonly wallMs?: number | undefined
  /** Default: `stay`. */
  readonly intent?: Intent | undefined
  /** Whether the broker's process is still finishing requests and jobs before it stops. */
  readonly isFinishing?: boolean | undefined
}

export interface HeartbeatReply {
  readonly error: ErrorName
  readonly isCaughtUp: boolean
  readonly isFenced: boolean
  readonly shouldShutDown: boolean
}

export type ElectionType = 'preferred' | 'unclean'

export interface ElectLeadersRequest {
  readonly electionType: ElectionType
  /** Undefined means all partitions of the cluster. */
  readonly partitions:
    | readonly { readonly topicName: string; readonly partitionIndex: number }[]
    | undefined
}

export interface ElectedPartition extends ItemResult {
  readonly topicName: string
  readonly partitionIndex: number
}

/**
 * The target replicas of a partition (KIP-455). If `replicas` is undefined, the reassignment in
 * progress is cancelled.
 */
export interface Reassignment {
  readonly topicName: string
  readonly partitionIndex: number
  readonly replicas: readonly number[] | undefined
}

export interface ReassignedPartition extends ItemResult {
  readonly topicName: string
  readonly partitionIndex: number
}

export interface AllocateProducerIdsReply {
  readonly error: ErrorName
  /**
   * The allocated block of producer ids is [producerIdStart, producerIdStart + producerIdCount).
   */
  readonly producerIdStart: number
  readonly producerIdCount: number
}
