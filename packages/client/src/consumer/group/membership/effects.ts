// The effects that `Membership` requests from its driver, and the driver's inputs.

import type { Partitions } from '../assignors/partitions.ts'
import type { GroupError } from './actions.ts'

export interface MembershipOptions {
  /** Set for a static member, which stays in the group until its session times out (KIP-345). */
  readonly groupInstanceId: string | undefined
  /** The coordinator removes the member after this long without a heartbeat. */
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  /** Whether the member keeps its partitions while rejoining (KIP-429). */
  readonly isCooperative: boolean
  /** Backoff after failures. */
  readonly retry: { readonly initialMs: number; readonly maxMs: number }
}

/** The member id and generation with which offsets are committed. */
export interface MemberIdentity {
  readonly memberId: string
  readonly generationId: number
}

/** A member as listed in the leader's JoinGroup response. */
export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
  /** Its subscription. */
  readonly metadata: Uint8Array
}

export interface JoinAnswer {
  readonly error: GroupError
  readonly memberId: string
  readonly generationId: number
  readonly leader: string
  readonly protocolName: string
  readonly skipAssignment: boolean
  /** All members, for the leader only. */
  readonly members: readonly JoinedMember[]
}

/** The assignment that the leader sends for one member. */
export interface MemberAssignment {
  readonly memberId: string
  readonly assignment: Uint8Array
}

/**
 * The driver must start effects in order. It passes an effect's `token` back with the result, so
 * that stale results can be ignored.
 */
export type MembershipEffect =
  /** JoinGroup → `joined`. */
  | {
      readonly kind: 'join'
      readonly token: number
      readonly memberId: string
      /** For the subscription: the owned partitions and the generation that assigned them. */
      readonly owned: Partitions
      readonly generationId: number
      readonly reason: string
    }
  /** This member is the leader: run the assignor → `assigned`. */
  | {
      readonly kind: 'assign'
      readonly token: number
      readonly protocolName: string
      readonly members: readonly JoinedMember[]
    }
  /** This member is the leader and the assignment is unchanged: watch the topics for changes. */
  | { readonly kind: 'oversee'; readonly members: readonly JoinedMember[] }
  /** SyncGroup → `synced`. */
  | {
      readonly kind: 'sync'
      readonly token: number
      readonly identity: MemberIdentity
      readonly protocolName: string
      readonly assignments: readonly MemberAssignment[]
    }
  /** Heartbeat → `heartbeatAnswered`. */
  | { readonly kind: 'heartbeat'; readonly token: number; readonly identity: MemberIdentity }
  /** LeaveGroup → `leaveAnswered`. */
  | { readonly kind: 'leave'; readonly token: number; readonly memberId: string }
  /** Rediscover the coordinator before the next request. */
  | { readonly kind: 'forgetCoordinator' }
  /** Stop fetching these partitions, wait for their handlers and commit → `revoked`. */
  | { readonly kind: 'revoke'; readonly token: number; readonly partitions: Partitions }
  /** These partitions may have a new owner already: drop them without committing. */
  | { readonly kind: 'lose'; readonly partitions: Partitions }
  /** The member now owns `partitions`, of which `added` are new. */
  | {
      readonly kind: 'own'
      readonly partitions: Partitions
      readonly added: Partitions
      readonly generationId: number
      readonly leaderId: string
      /** The assignor that the group agreed on. */
      readonly protocolName: string
      /** Topics that were assigned though this member does not subscribe to them. */
      readonly unsubscribed: readonly string[]
    }
  /** The session may have expired: deliver no records until `resume` or `lose`. */
  | { readonly kind: 'suspend' }
  | { readonly kind: 'resume' }
  /** Heartbeats are overdue by `lateMs`. */
  | { readonly kind: 'stalled'; readonly lateMs: number }
  /** The coordinator acknowledged a heartbeat. */
  | { readonly kind: 'alive'; readonly generationId: number }
  | { readonly kind: 'failed'; readonly error: GroupError; readonly during: string }

/** A new assignment, with the generation, leader and assignor that produced it. */
export type Owning = Extract<MembershipEffect, { readonly kind: 'own' }>
