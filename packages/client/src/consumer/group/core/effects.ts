// The effects that both group protocols share. An effect is an action that a membership state
// machine returns for its driver to perform.

import type { Partitions } from '../assignors/partitions.ts'
import type { GroupError } from './error-actions.ts'

/**
 * The member id and the generation with which offsets are committed. In a KIP-848 group,
 * `generationId` is the member epoch.
 */
export interface MemberIdentity {
  readonly memberId: string
  readonly generationId: number
}

/** The member now owns `partitions`, of which `added` are new. */
export interface NewAssignment {
  readonly partitions: Partitions
  readonly added: Partitions
  readonly generationId: number
  /** Empty in a KIP-848 group, which has no leader. */
  readonly leaderId: string
  /** The assignor that a classic group agreed on, or that a KIP-848 member requested. */
  readonly protocolName: string
  /** Topics that were assigned though this member does not subscribe to them. */
  readonly unsubscribed: readonly string[]
}

export type GroupEffect =
  /** Rediscover the coordinator before the next request. */
  | { readonly kind: 'forgetCoordinator' }
  /**
   * Stop fetching these partitions, wait for their handlers, commit their offsets, and then call
   * the state machine's `revoked` method.
   */
  | { readonly kind: 'revoke'; readonly token: number; readonly partitions: Partitions }
  /** These partitions may have a new owner already: drop them without committing. */
  | { readonly kind: 'lose'; readonly partitions: Partitions }
  | ({ readonly kind: 'assigned' } & NewAssignment)
  /** The session may have expired: deliver no records until `resume`. */
  | { readonly kind: 'suspend' }
  | { readonly kind: 'resume' }
  /** Heartbeats are overdue by `lateMs`. */
  | { readonly kind: 'stalled'; readonly lateMs: number }
  /** The coordinator acknowledged a heartbeat. */
  | { readonly kind: 'acknowledged'; readonly generationId: number }
  | { readonly kind: 'failed'; readonly error: GroupError; readonly during: string }
