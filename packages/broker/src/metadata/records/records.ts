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
  /**
   * The security protocol as Kafka encodes it: 0 is PLAINTEXT, 1 is SSL, 2 is SASL_PLAINTEXT and 3
   * is SASL_SSL.
   */
  readonly securityProtocol: number
}

/** The range of feature levels that a broker supports, inclusive. */
export interface FeatureRange {
  readonly name: string
  readonly minLevel: number
  readonly maxLevel: number
}

/**
 * Registers a newly started broker process (an incarnation), or updates the registration of the
 * process that is already registered.
 */
export interface RegisterBrokerRecord {
  readonly kind: 'registerBroker'
  readonly brokerId: number
  /** Greater than every broker epoch before it. */
  readonly brokerEpoch: number
  /**
   * An id that the broker generates each time its process starts. It has the same text form as a
   * topic id.
   */
  readonly incarnationId: string
  readonly endpoints: readonly Endpoint[]
  readonly features: readonly FeatureRange[]
  /** The broker's zone, which the Kafka protocol calls its rack. */
  readonly zone: string | undefined
  readonly fenced: boolean
  readonly inControlledShutdown: boolean
  /** The ids of the broker's data directories, in the same text form as topic ids. */
  readonly logDirs: readonly string[]
}

export interface UnregisterBrokerRecord {
  readonly kind: 'unregisterBroker'
  readonly brokerId: number
  readonly brokerEpoch: number
}

/** A change to a broker's registration. A field that is undefined keeps its current value. */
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

export interface PartitionState {
  /** The first replica is the preferred leader. */
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Eligible leader replicas: outside the ISR, but holding all committed records (KIP-966). */
  readonly elr: readonly number[]
  /**
   * Fallback candidates for leadership. These replicas had all committed records when they stopped,
   * but may have lost some since. The list starts with the most recent leader, which is elected if
   * `isr` and `elr` are both empty. An unclean election also tries the rest of the list, in order.
   */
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
 * The complete state of a partition. This record is written when the partition is created, and in
 * snapshots.
 */
export interface PartitionRecord extends PartitionState {
  readonly kind: 'partition'
  readonly topicId: TopicId
  readonly partitionIndex: number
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

/** The offsets [startOffset, endOffset) of a tiered partition, which only the object store has. */
export interface Tier {
  /** The records before it are deleted, also if the tier is empty. */
  readonly startOffset: number
  readonly endOffset: number
  /** The leader epoch of the record before `endOffset`; -1 if it was already deleted. */
  readonly lastEpoch: number
}

/** Replaying it changes no epoch. */
export interface PartitionTierRecord {
  readonly kind: 'partitionTier'
  readonly topicId: TopicId
  readonly partitionIndex: number
  /** Undefined when tiering is turned off. */
  readonly tier: Tier | undefined
}

export type ConfigResourceType = 'topic' | 'broker' | 'group' | 'clientMetrics'

export interface ConfigRecord {
  readonly kind: 'config'
  readonly resourceType: ConfigResourceType
  /**
   * For a broker resource, this is the broker id, or the empty string for the cluster-wide default.
   */
  readonly resourceName: string
  readonly name: string
  /** The new value, or undefined to reset the config to its default. */
  readonly value: string | undefined
}

/** The quota entity types. The parts of an entity (`QuotaEntityPart`) are stored in this order. */
export const quotaEntityTypes = ['user', 'client-id', 'ip'] as const

export type QuotaEntityType = (typeof quotaEntityTypes)[number]

/**
 * One component of a quota entity: a user, a client id or an IP address. An entity consists of
 * either a single component, or a user combined with a client id.
 */
export interface QuotaEntityPart {
  readonly type: QuotaEntityType
  /**
   * Undefined means the default entity, whose quota applies to every user, client id or IP that has
   * none of its own.
   */
  readonly name: string | undefined
}

/** Sets or removes one quota of one quota entity (KIP-546). */
export interface ClientQuotaRecord {
  readonly kind: 'clientQuota'
  /**
   * The parts that identify the entity (user, client id, IP address), in the order of
   * `quotaEntityTypes`.
   */
  readonly entity: readonly QuotaEntityPart[]
  readonly key: string
  /** The new value of the quota, or undefined to remove the quota. */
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

/**
 * The supported SCRAM mechanisms. A mechanism is stored as its index in this list, so never reorder
 * the list; only append to it.
 */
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
  /** The new credential, or undefined to delete the user's credential for this mechanism. */
  readonly credential: ScramCredential | undefined
}

/**
 * Stores a random key, in base64. When an unknown user tries to log in, the broker derives a fake
 * SCRAM salt from this key, to hide that the user does not exist. This record is written once, when
 * the cluster's first user is created.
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
  | PartitionTierRecord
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
