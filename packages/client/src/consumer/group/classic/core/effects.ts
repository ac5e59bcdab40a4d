// The effects (actions) that `ClassicMembership` asks its driver to perform, and the types of the
// inputs that the driver passes to `ClassicMembership`.

import type { Partitions } from '../../assignors/partitions.ts'
import type { GroupEffect, MemberIdentity } from '../../core/effects.ts'
import type { GroupError } from '../../core/error-actions.ts'

export interface ClassicOptions {
  /** Set for a static member, which stays in the group until its session times out (KIP-345). */
  readonly groupInstanceId: string | undefined
  /** The coordinator removes the member after this long without a heartbeat. */
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly minStallMs?: number
  /** Whether the member keeps its partitions while rejoining (KIP-429). */
  readonly isCooperative: boolean
  /** Backoff after failures. */
  readonly retry: { readonly initialMs: number; readonly maxMs: number }
}

/** A member as listed in the leader's JoinGroup response. */
export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  /** The member's encoded subscription. */
  readonly metadata: Uint8Array
}

export interface JoinResult {
  readonly error: GroupError
  readonly memberId: string
  readonly generationId: number
  readonly leader: string
  readonly protocolName: string
  readonly skipAssignment: boolean
  /** All members of the group if this member is the leader; otherwise empty. */
  readonly members: readonly JoinedMember[]
}

/** The assignment that the leader sends for one member. */
export interface MemberAssignment {
  readonly memberId: string
  readonly assignment: Uint8Array
}

/**
 * The driver must start effects in order. The driver passes an effect's `token` back with the
 * result, so that stale results can be ignored.
 */
export type ClassicEffect =
  /** Send JoinGroup, and pass the result to `joined`. */
  | {
      readonly kind: 'join'
      readonly token: number
      readonly memberId: string
      /**
       * The partitions that this member owns. They are sent in the subscription, along with the
       * generation in which they were assigned.
       */
      readonly owned: Partitions
      readonly generationId: number
      readonly reason: string
    }
  /** Run the assignor and pass the result to `assigned`. Only the group leader gets this effect. */
  | {
      readonly kind: 'assign'
      readonly token: number
      readonly protocolName: string
      readonly members: readonly JoinedMember[]
    }
  /**
   * Watch the group's topics for changes. A member gets this effect when it is the group leader but
   * does not need to compute a new assignment.
   */
  | { readonly kind: 'watchTopics'; readonly members: readonly JoinedMember[] }
  /** Send SyncGroup, and pass the result to `synced`. */
  | {
      readonly kind: 'sync'
      readonly token: number
      readonly identity: MemberIdentity
      readonly protocolName: string
      readonly assignments: readonly MemberAssignment[]
    }
  /** Send Heartbeat, and pass the result to `onHeartbeatResponse`. */
  | { readonly kind: 'heartbeat'; readonly token: number; readonly identity: MemberIdentity }
  /** Send LeaveGroup, and pass the result to `onLeaveResponse`. */
  | { readonly kind: 'leave'; readonly token: number; readonly memberId: string }
  | GroupEffect
