// Metadata records: every controller decision is one or more of these. The records of one Raft
// entry are applied atomically. See registry.ts for their serialized form.

import type { Acl } from './acl.ts'

/** A topic id in Kafka's text form: 16 bytes, base64url without padding, 22 characters. */
export type TopicId = string

/** The advertised address of one of a broker's listeners. */
export interface Endpoint {
  readonly listener: string
  readonly host: string
  readonly port: number
  /** Kafka's code: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL. */
  readonly securityProtocol: number
}

/** The range of feature levels that a broker supports, inclusive. */
export interface FeatureRange {
  readonly name: string
  readonly minLevel: number
  readonly maxLevel: number
}

/** Registers a new broker incarnation, or amends the registration of the current one. */
export interface RegisterBrokerRecord {
  readonly kind: 'registerBroker'
  readonly brokerId: number
  /** Greater than every broker epoch before it. */
  readonly brokerEpoch: number
  /** Generated on every process start; same text form as topic ids. */
  readonly incarnationId: string
  readonly endpoints: readonly Endpoint[]
  readonly features: readonly FeatureRange[]
  /** Called rack in the Kafka protocol. */
  readonly zone: string | undefined
  readonly fenced: boolean
  readonly inControlledShutdown: boolean
  /** Identities of the data directories, text form as for topic ids. */
  readonly logDirs: readonly string[]
}

export interface UnregisterBrokerRecord {
  readonly kind: 'unregisterBroker'
  readonly brokerId: number
  readonly brokerEpoch: number
}

/** Undefined fields keep their value. */
export interface BrokerChangeRecord {
  readonly kind: 'brokerChange'
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly fenced: boolean | undefined
  readonly inControlledShutdown: boolean | undefined
}

export interface TopicRecord {
  readonly kind: 'topic'
  readonly topicId: TopicId
  readonly name: string
}

/** Removes the topic, its partitions and its configs. */
export interface RemoveTopicRecord {
  readonly kind: 'removeTopic'
  readonly topicId: TopicId
}

/** `recovering`: the leader was elected uncleanly and may lack records (KIP-704). */
export type LeaderRecoveryState = 'recovered' | 'recovering'

/** The whole state of a partition: at its creation, and in snapshots. */
export interface PartitionRecord {
  readonly kind: 'partition'
  readonly topicId: TopicId
  readonly partitionIndex: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly elr: readonly number[]
  readonly lastKnownElr: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
  /** -1 if there is no leader. */
  readonly leader: number
  readonly leaderRecoveryState: LeaderRecoveryState
  readonly leaderEpoch: number
  readonly partitionEpoch: number
}

/**
 * A change to one partition; undefined fields keep their value. Replaying it bumps the partition
 * epoch, and also the leader epoch if `leader` is set, even to the current leader.
 */
export interface PartitionChangeRecord {
  readonly kind: 'partitionChange'
  readonly topicId: TopicId
  readonly partitionIndex: number
  readonly isr: readonly number[] | undefined
  /** -1 makes the partition leaderless. */
  readonly leader: number | undefined
  readonly replicas: readonly number[] | undefined
  readonly addingReplicas: readonly number[] | undefined
  readonly removingReplicas: readonly number[] | undefined
  readonly leaderRecoveryState: LeaderRecoveryState | undefined
  readonly elr: readonly number[] | undefined
  readonly lastKnownElr: readonly number[] | undefined
}

export type ConfigResourceType = 'topic' | 'broker' | 'group' | 'clientMetrics'

export interface ConfigRecord {
  readonly kind: 'config'
  readonly resourceType: ConfigResourceType
  /** For a broker, its id; the empty name is the cluster-wide default. */
  readonly resourceName: string
  readonly name: string
  /** Undefined resets the config to its default. */
  readonly value: string | undefined
}

/** Quota entity types, in the canonical order of an entity's parts. */
export const quotaEntityTypes = ['user', 'client-id', 'ip'] as const

export type QuotaEntityType = (typeof quotaEntityTypes)[number]

/** A user, client id or IP. An entity is one part, or a user combined with a client id. */
export interface QuotaEntityPart {
  readonly type: QuotaEntityType
  /**
   * Undefined means the default entity, whose quota applies to every user, client id or IP that has
   * none of its own.
   */
  readonly name: string | undefined
}

/** One limit of one entity (KIP-546). */
export interface ClientQuotaRecord {
  readonly kind: 'clientQuota'
  /** In the order of `quotaEntityTypes`. */
  readonly entity: readonly QuotaEntityPart[]
  readonly key: string
  /** Undefined removes the quota. */
  readonly value: number | undefined
}

/** Adds an ACL; a no-op if it already exists. */
export interface AclRecord extends Acl {
  readonly kind: 'acl'
}

/** Removes the ACL with exactly these fields. */
export interface RemoveAclRecord extends Acl {
  readonly kind: 'removeAcl'
}

/** The supported SCRAM mechanisms. Never reorder, only append. */
export const scramMechanisms = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const

export type ScramMechanismName = (typeof scramMechanisms)[number]

/** A stored SCRAM credential (RFC 5802), with binary fields in base64. */
export interface ScramCredential {
  readonly iterations: number
  readonly salt: string
  readonly storedKey: string
  readonly serverKey: string
}

export interface ScramCredentialRecord {
  readonly kind: 'scramCredential'
  readonly user: string
  readonly mechanism: ScramMechanismName
  /** Undefined deletes the user's credential for this mechanism. */
  readonly credential: ScramCredential | undefined
}

/**
 * The random key for deriving the fake salts of unknown users, in base64; see `UsersImage`. Written
 * once, with the first user.
 */
export interface DecoyKeyRecord {
  readonly kind: 'decoyKey'
  readonly key: string
}

/** Producer ids below `nextProducerId` have been allocated. */
export interface ProducerIdsRecord {
  readonly kind: 'producerIds'
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly nextProducerId: number
}

/** A finalized feature level; 0 turns the feature off. */
export interface FeatureLevelRecord {
  readonly kind: 'featureLevel'
  readonly name: string
  readonly level: number
}

/** A no-op record: it only advances the position of the log. */
export interface NoOpRecord {
  readonly kind: 'noOp'
}

export type MetadataRecord =
  | RegisterBrokerRecord
  | UnregisterBrokerRecord
  | BrokerChangeRecord
  | TopicRecord
  | RemoveTopicRecord
  | PartitionRecord
  | PartitionChangeRecord
  | ConfigRecord
  | ClientQuotaRecord
  | AclRecord
  | RemoveAclRecord
  | ScramCredentialRecord
  | DecoyKeyRecord
  | ProducerIdsRecord
  | FeatureLevelRecord
  | NoOpRecord

export const noLeader = -1
