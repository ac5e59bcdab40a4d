// The records that the group coordinator appends to and replays from __consumer_offsets, as plain
// values. They are serialized in group-codec.ts.

import type { ConsumerGroupRecord } from './consumer/records.ts'
import type { ShareGroupRecord } from './share/types.ts'
import type { MemberProtocol } from './types.ts'

/**
 * A classic group's state. It is written after each assignment and when the group becomes empty,
 * and also when members leave (see classic/departures.ts).
 */
export interface GroupMetadataRecord {
  readonly kind: 'groupMetadata'
  readonly groupId: string
  /** Undefined for a group that only ever stored offsets. */
  readonly protocolType: string | undefined
  readonly generationId: number
  /** Undefined when the group is empty. */
  readonly protocolName: string | undefined
  readonly leaderId: string | undefined
  /** When the group entered its current state; undefined in records written by old brokers. */
  readonly stateWallMs: number | undefined
  readonly members: readonly GroupMetadataMember[]
}

export interface GroupMetadataMember {
  readonly memberId: string
  /** Set for static members (KIP-345). */
  readonly groupInstanceId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  /**
   * Set only if this consumer runs in the same process as an embedded cluster. Such a cluster gets
   * a new run id each time it starts. This is the run id that it had when the consumer joined.
   */
  readonly runId?: string | undefined
  readonly rebalanceTimeoutMs: number
  /**
   * The session timeout. Zero is a special value that marks a member as no longer in the group. A
   * coordinator that loads the record removes such a member and starts a rebalance.
   */
  readonly sessionTimeoutMs: number
  /**
   * All protocols that the member supports, in order of preference. After a failover, the new
   * coordinator needs them to check that a joining member is compatible.
   */
  readonly protocols: readonly MemberProtocol[]
  /** The assignment of the latest stable generation; empty if there is none. */
  readonly assignment: Uint8Array
}

/** Deletes a classic group. */
export interface GroupTombstoneRecord {
  readonly kind: 'groupTombstone'
  readonly groupId: string
}

export interface OffsetCommitRecord {
  readonly kind: 'offsetCommit'
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly value: CommittedOffset
}

export interface CommittedOffset {
  readonly offset: number
  /** The leader epoch of the last consumed record; -1 if unknown. */
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitWallMs: number
  /** The expiration time from a client-specified retention (old API versions only). */
  readonly expireWallMs: number | undefined
  /** The id of the topic; undefined if unknown. */
  readonly topicId: string | undefined
}

export interface OffsetTombstoneRecord {
  readonly kind: 'offsetTombstone'
  readonly groupId: string
  readonly topic: string
  readonly partition: number
}

export type GroupRecord =
  | GroupMetadataRecord
  | GroupTombstoneRecord
  | OffsetCommitRecord
  | OffsetTombstoneRecord
  | ConsumerGroupRecord
  | ShareGroupRecord
