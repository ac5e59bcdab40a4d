// The records of a consumer group (KIP-848), one kind per key type in __consumer_offsets. A record
// without a value is a tombstone.

import type { MemberProtocol } from '../types.ts'
import type { PartitionEpochs, PartitionSet } from './partitions.ts'

export interface GroupEpoch {
  /** Increases with every change to members, subscriptions or subscribed topics. */
  readonly epoch: number
  /** A hash of the ids and partition counts of the subscribed topics. */
  readonly topicsHash: number
  /** When the epoch started. For an empty group, this is when offset retention started. */
  readonly wallMs: number
}

/**
 * The group epoch for which the target assignment was computed, and the time of that computation.
 */
export interface TargetEpoch {
  readonly epoch: number
  readonly wallMs: number
}

export interface MemberMetadata {
  readonly instanceId: string | undefined
  readonly rackId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  /**
   * Set only if this consumer runs in the same process as an embedded cluster. Such a cluster gets
   * a new run id each time it starts. This is the run id that it had when the consumer joined.
   */
  readonly runId: string | undefined
  readonly topics: ReadonlySet<string>
  /** An RE2 regular expression; the member also subscribes to the topics that match it. */
  readonly pattern: string | undefined
  readonly rebalanceTimeoutMs: number
  readonly assignor: string | undefined
  /** Set for a member that uses JoinGroup and SyncGroup. */
  readonly classic: ClassicMetadata | undefined
}

export interface ClassicMetadata {
  readonly sessionTimeoutMs: number
  readonly protocols: readonly MemberProtocol[]
}

/**
 * The states of a member. `unrevoked`: the member must revoke partitions before it advances to the
 * next epoch. `unreleased`: the member waits for partitions that other members still hold. Log
 * records store a state as its index in this array.
 */
export const memberStates = ['stable', 'unrevoked', 'unreleased'] as const

export interface MemberAssignment {
  readonly epoch: number
  /**
   * The member's previous epoch, which it still uses if it missed the response that carried
   * `epoch`.
   */
  readonly previousEpoch: number
  readonly state: (typeof memberStates)[number]
  readonly assigned: PartitionEpochs
  /** Partitions that the member was asked to revoke and may still be consuming. */
  readonly revoking: PartitionEpochs
}

export interface ResolvedPattern {
  readonly topics: ReadonlySet<string>
  readonly wallMs: number
}

interface Keyed<Kind extends string, Value> {
  readonly kind: Kind
  readonly groupId: string
  readonly value: Value | undefined
}

export type ConsumerGroupRecord =
  | Keyed<'groupEpoch', GroupEpoch>
  | Keyed<'targetEpoch', TargetEpoch>
  | (Keyed<'memberMetadata', MemberMetadata> & { readonly memberId: string })
  | (Keyed<'memberTarget', PartitionSet> & { readonly memberId: string })
  | (Keyed<'memberAssignment', MemberAssignment> & { readonly memberId: string })
  | (Keyed<'resolvedPattern', ResolvedPattern> & { readonly pattern: string })
