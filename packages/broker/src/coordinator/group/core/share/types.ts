// The requests, responses and records of share groups (KIP-932), independent of API versions.

import type { ConsumerHeartbeatReply, DescribedPartitions, Failure } from '../consumer/types.ts'

/** A field that is undefined has not changed since the member's previous heartbeat. */
export interface ShareHeartbeatRequest {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly rackId: string | undefined
  readonly topics: readonly string[] | undefined
  readonly clientId: string
  readonly clientHost: string
  /**
   * Set only if the client runs in the same process as an embedded cluster. The cluster gets a new
   * run id each time it starts.
   */
  readonly runId: string | undefined
}

export interface ShareGroupSettings {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly maxSize: number
}

export interface ShareHeartbeatReply extends ConsumerHeartbeatReply {
  /**
   * The topics in `assignment`. The group's start offsets in each of these topics must be
   * initialized before the assignment is sent.
   */
  readonly assignedTopics?: readonly SubscribedTopic[]
}

/** A topic that the group subscribes to, as it was when the group epoch started. */
export interface SubscribedTopic {
  readonly name: string
  /** Undefined if the topic does not exist. */
  readonly topicId: string | undefined
  readonly partitionCount: number
  /**
   * Whether the topic was created after the group subscribed to it. If so, all of the topic's
   * records are newer than the subscription.
   */
  readonly isCreatedLater: boolean
}

export interface ShareGroupEpoch {
  /** Increases with every change to members, subscriptions or subscribed topics. */
  readonly epoch: number
  /** When the epoch started. */
  readonly wallMs: number
  readonly topics: ReadonlyMap<string, SubscribedTopic>
}

export interface ShareMember {
  readonly rackId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  readonly runId: string | undefined
  readonly topics: ReadonlySet<string>
  readonly sessionTimeoutMs: number
}

/** A record without a value is a tombstone. */
export type ShareGroupRecord =
  | {
      readonly kind: 'shareEpoch'
      readonly groupId: string
      readonly value: ShareGroupEpoch | undefined
    }
  | {
      readonly kind: 'shareMember'
      readonly groupId: string
      readonly memberId: string
      readonly value: ShareMember | undefined
    }

/** Succeeds only if the share group has no members. */
export interface EmptyShareGroupRequest {
  readonly groupId: string
  /**
   * What to do after checking that the group has no members:
   * - 'check': nothing more.
   * - 'create': create the group if it does not exist.
   * - 'forget': drop the topics that it keeps, so that its next subscription is a first one.
   * - 'delete': delete the group.
   */
  readonly action: 'check' | 'create' | 'forget' | 'delete'
}

export interface DescribedShareMember
  extends Pick<ShareMember, 'rackId' | 'clientId' | 'clientHost'> {
  readonly memberId: string
  readonly topics: readonly string[]
  readonly assignment: readonly DescribedPartitions[]
}

export type DescribedShareGroup =
  | { readonly failure: Failure }
  | {
      readonly failure: undefined
      readonly state: 'Empty' | 'Stable'
      readonly epoch: number
      readonly members: readonly DescribedShareMember[]
    }
