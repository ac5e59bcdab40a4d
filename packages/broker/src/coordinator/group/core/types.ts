// The requests and responses of the group state machine, independent of API versions: absent fields
// are `undefined`, and version-dependent behavior is a named flag.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Producer } from '../../runtime/core/outcome.ts'
import type { GroupStateName } from './classic/state.ts'
import {
  type ConsumerGroupConfig,
  type ConsumerGroupState,
  defaultConsumerGroupConfig,
} from './consumer/types.ts'

/** Settings of the group coordinator. The comments name the corresponding Kafka broker configs. */
export interface GroupConfig {
  /** `group.min.session.timeout.ms` */
  readonly minSessionTimeoutMs: number
  /** `group.max.session.timeout.ms` */
  readonly maxSessionTimeoutMs: number
  /** `group.initial.rebalance.delay.ms`: how long a new group waits for more members (KIP-134). */
  readonly initialRebalanceDelayMs: number
  /** `group.max.size` (KIP-389) */
  readonly maxSize: number
  /** Memory limit for the member data of one group, in bytes. */
  readonly maxBytes: number
  /** `offset.metadata.max.bytes`; counted in UTF-16 units, as Kafka does. */
  readonly offsetMetadataMaxLength: number
  /** `offsets.retention.minutes`, in ms */
  readonly offsetsRetentionMs: number
  /** Set if nobody has set that retention. It then applies only when memory is short. */
  readonly keepsOffsets?: boolean
  /** `offsets.retention.check.interval.ms` */
  readonly offsetsRetentionCheckIntervalMs: number
  /** `offsets.commit.timeout.ms`: how long a response may wait for its records to be committed. */
  readonly commitTimeoutMs: number
  readonly consumer: ConsumerGroupConfig
}

export const defaultGroupConfig: GroupConfig = {
  minSessionTimeoutMs: 6_000,
  maxSessionTimeoutMs: 1_800_000,
  initialRebalanceDelayMs: 3_000,
  maxSize: 2_147_483_647,
  maxBytes: 32 * 1024 * 1024,
  offsetMetadataMaxLength: 4_096,
  offsetsRetentionMs: 7 * 24 * 60 * 60 * 1_000,
  offsetsRetentionCheckIntervalMs: 600_000,
  commitTimeoutMs: 5_000,
  consumer: defaultConsumerGroupConfig,
}

/** One assignment strategy a member supports, with its opaque subscription. */
export interface MemberProtocol {
  readonly name: string
  readonly metadata: Uint8Array
}

export interface JoinRequest {
  readonly groupId: string
  readonly sessionTimeoutMs: number
  /** If negative, the session timeout is used (version 0 of the API). */
  readonly rebalanceTimeoutMs: number
  /** Empty if the member has no id yet. */
  readonly memberId: string
  /** Set by static members (KIP-345). */
  readonly groupInstanceId: string | undefined
  readonly protocolType: string
  /** In the member's order of preference. */
  readonly protocols: readonly MemberProtocol[]
  readonly clientId: string
  readonly clientHost: string
  /**
   * Set only if the client runs in the same process as an embedded cluster. The cluster gets a new
   * run id each time it starts.
   */
  readonly runId?: string | undefined
  /**
   * Whether a new dynamic member must first obtain a member id and then join again with that id
   * (KIP-394; version 4 and later).
   */
  readonly requiresKnownMemberId: boolean
  /**
   * Whether the client supports SkipAssignment, which is set when a static member rejoins as the
   * group leader (KIP-814; version 9 and later).
   */
  readonly supportsSkippingAssignment: boolean
}

export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  readonly metadata: Uint8Array
}

export interface JoinReply {
  readonly error: ErrorName
  readonly memberId: string
  /** -1 if the response has an error. */
  readonly generationId: number
  readonly protocolType: string | undefined
  readonly protocolName: string | undefined
  /** Empty if the response has an error. */
  readonly leader: string
  readonly skipAssignment: boolean
  /**
   * The response to the group leader lists all members. For any other member, the list is empty.
   */
  readonly members: readonly JoinedMember[]
}

export interface SyncRequest extends HeartbeatRequest {
  /** If set, this must match the group's protocol type (KIP-559; version 5 and later). */
  readonly protocolType: string | undefined
  readonly protocolName: string | undefined
  /** Sent only by the group leader. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[]
}

export interface SyncReply {
  readonly error: ErrorName
  readonly protocolType: string | undefined
  readonly protocolName: string | undefined
  readonly assignment: Uint8Array
}

export interface HeartbeatRequest {
  readonly groupId: string
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | undefined
}

export interface LeaveRequest {
  readonly groupId: string
  readonly members: readonly LeavingMember[]
}

export interface LeavingMember {
  /** Empty if an administrator removes a static member by its instance id. */
  readonly memberId: string
  readonly groupInstanceId: string | undefined
}

export interface LeaveReply {
  /** One result per member in the request, in request order. */
  readonly members: readonly (LeavingMember & { readonly error: ErrorName })[]
}

export interface OffsetCommitRequest {
  readonly groupId: string
  /**
   * The generation id or member epoch, or -1 for a commit from a non-member. A non-transactional
   * commit from a non-member is accepted only while the group is empty.
   */
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  /** How long to retain the offsets (versions 2 to 4); undefined uses the broker's config. */
  readonly retentionMs: number | undefined
  /**
   * Whether the client supports GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (OffsetCommit v9,
   * TxnOffsetCommit v6). Other clients get ILLEGAL_GENERATION.
   */
  readonly knowsGroupIdNotFound: boolean
  /** Set if the commit is part of a transaction. The caller must have verified that transaction. */
  readonly producer?: Producer | undefined
  readonly topics: readonly {
    readonly topic: string
    /** The current topic id, so that a recreated topic does not inherit the offsets. */
    readonly topicId: string | undefined
    readonly partitions: readonly OffsetCommitPartition[]
  }[]
}

export interface OffsetCommitPartition {
  readonly partition: number
  readonly offset: number
  /** -1 if unknown. */
  readonly leaderEpoch: number
  readonly metadata: string
}

export interface OffsetCommitReply {
  /** The topics and partitions of the request, in request order. */
  readonly topics: readonly {
    readonly topic: string
    readonly partitions: readonly { readonly partition: number; readonly error: ErrorName }[]
  }[]
}

export interface OffsetFetchRequest {
  readonly groupId: string
  /** If undefined, fetches all offsets of the group. */
  readonly topics: readonly OffsetFetchTopic[] | undefined
  /** Whether to wait for pending offset commits (KIP-447; version 7 and later). */
  readonly requireStable: boolean
  /** Set by a member of a consumer group (KIP-848; version 9 and later). */
  readonly member?: { readonly memberId: string; readonly memberEpoch: number } | undefined
}

export interface OffsetFetchTopic {
  readonly topic: string
  /**
   * If set, offsets that were committed for a topic with the same name but another id are ignored.
   */
  readonly topicId: string | undefined
  readonly partitions: readonly number[]
}

export interface OffsetFetchReply {
  /** Set if a consumer of the group had committed in a topic that is deleted. */
  readonly hasStarted?: true
  readonly topics: readonly {
    readonly topic: string
    /** The id of the topic that the offsets were committed for, if known. */
    readonly topicId: string | undefined
    readonly partitions: readonly FetchedOffset[]
  }[]
}

export interface FetchedOffset {
  readonly partition: number
  /** -1 if no offset is committed. */
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
  /**
   * True if the request has `requireStable` and an open transaction has an offset for the
   * partition. No offset is returned in that case.
   */
  readonly isUnstable?: true
}

export interface OffsetDeleteRequest {
  readonly groupId: string
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

export interface OffsetDeleteReply extends OffsetCommitReply {
  readonly error: ErrorName
}

export interface DescribedGroup {
  readonly groupId: string
  /** If the error is GROUP_ID_NOT_FOUND, the state is Dead. */
  readonly error: ErrorName
  /** Empty if the error prevented looking up the group. */
  readonly state: GroupStateName | ''
  readonly protocolType: string
  /** The selected protocol; empty unless the group is stable. */
  readonly protocolName: string
  readonly members: readonly DescribedMember[]
}

export interface DescribedMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  /** Empty unless the group is stable. */
  readonly metadata: Uint8Array
  readonly assignment: Uint8Array
}

export interface ListedGroup {
  readonly groupId: string
  readonly protocolType: string
  readonly state: GroupStateName | ConsumerGroupState
  readonly type: 'classic' | 'consumer' | 'share'
}

export interface ListGroupsRequest {
  /** Case-insensitive filter; empty matches all groups. */
  readonly states: readonly string[]
  readonly types: readonly string[]
}

export interface DeletedGroup {
  readonly groupId: string
  readonly error: ErrorName
  /**
   * Set if the group was not deleted because it is a share group. `error` is set too. The caller
   * must use `ShareGroups.delete` for this group.
   */
  readonly isShareGroup?: true
}
