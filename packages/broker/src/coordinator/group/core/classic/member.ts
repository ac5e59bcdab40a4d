// A member of a classic group, as an immutable value.

import { compareBytes } from '@klamm/base'
import type { ReplyTo } from '../../../runtime/core/outcome.ts'
import type { GroupMetadataMember } from '../records.ts'
import type { JoinReply, JoinRequest, MemberProtocol, SyncReply } from '../types.ts'

export interface Member extends GroupMetadataMember {
  /**
   * True if this consumer shared a process with an embedded cluster, and that cluster has since
   * restarted. The consumer is then presumed dead, so rebalances do not wait for it.
   */
  readonly isOrphaned: boolean
  /** True until the first JoinGroup response, before which the member cannot send heartbeats. */
  readonly isNew: boolean
  readonly awaitingJoin: ReplyTo<JoinReply> | undefined
  readonly awaitingSync: ReplyTo<SyncReply> | undefined
}

export const noBytes = new Uint8Array(0)

/**
 * How long a new member may wait for its first JoinGroup response. It cannot send heartbeats
 * meanwhile, so without this timeout a dead client would never be detected.
 */
export const newMemberJoinTimeoutMs = 5 * 60_000

export function newMember(memberId: string, request: JoinRequest): Member {
  return {
    memberId,
    groupInstanceId: request.groupInstanceId,
    clientId: request.clientId,
    clientHost: request.clientHost,
    runId: request.runId,
    isOrphaned: false,
    sessionTimeoutMs: request.sessionTimeoutMs,
    rebalanceTimeoutMs: rebalanceTimeoutOf(request),
    protocols: request.protocols,
    assignment: noBytes,
    isNew: true,
    awaitingJoin: undefined,
    awaitingSync: undefined,
  }
}

/** A copy of the member, updated from its latest JoinGroup request. */
export function withRequest(member: Member, request: JoinRequest): Member {
  return {
    ...member,
    runId: request.runId,
    isOrphaned: false,
    sessionTimeoutMs: request.sessionTimeoutMs,
    rebalanceTimeoutMs: rebalanceTimeoutOf(request),
    protocols: request.protocols,
  }
}

/** Fixed memory overhead per member: objects, timers and map entries. */
const memberOverheadBytes = 1_024

/** Approximate memory used by a member without protocols or assignment, such as a pending one. */
export function idBytes(memberId: string): number {
  return memberOverheadBytes + 2 * memberId.length
}

/** Approximate memory used by a member. */
export function memberBytes({ memberId, protocols, assignment }: Member): number {
  return idBytes(memberId) + protocolsBytes(protocols) + assignment.length
}

export function protocolsBytes(protocols: readonly MemberProtocol[]): number {
  return protocols.reduce((sum, { name, metadata }) => sum + 2 * name.length + metadata.length, 0)
}

/**
 * The member's metadata (its subscription) for the protocol `protocolName`. Empty if the member
 * does not support that protocol.
 */
export function metadataOf(member: Member, protocolName: string | undefined): Uint8Array {
  const protocol = member.protocols.find(({ name }) => name === protocolName)
  return protocol?.metadata ?? noBytes
}

/** Whether these protocols and their metadata equal those of the member's previous join. */
export function hasSameProtocols(member: Member, protocols: readonly MemberProtocol[]): boolean {
  if (member.protocols.length !== protocols.length) return false
  return member.protocols.every((known, i) => {
    const other = protocols[i]
    return (
      other !== undefined &&
      known.name === other.name &&
      compareBytes(known.metadata, other.metadata) === 0
    )
  })
}

function rebalanceTimeoutOf(request: JoinRequest): number {
  return request.rebalanceTimeoutMs < 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs
}
