// The rebalance of a classic group: the join phase (preparingRebalance), the sync phase
// (completingRebalance, in which the leader assigns partitions), and their timeouts.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Effects } from '../effects.ts'
import type { JoinReply, SyncReply } from '../types.ts'
import type { ClassicGroup } from './group.ts'
import { type Member, metadataOf, noBytes } from './member.ts'

/** After a membership change: starts a rebalance, or tries to complete the current join phase. */
export function rebalanceOrComplete(group: ClassicGroup, effects: Effects): void {
  if (group.state === 'preparingRebalance') maybeCompleteJoin(group, effects)
  else prepareRebalance(group, effects)
}

/**
 * Starts the join phase. SyncGroup requests that are still waiting for a response fail with
 * REBALANCE_IN_PROGRESS.
 */
export function prepareRebalance(group: ClassicGroup, effects: Effects): void {
  const { groupId } = group
  if (group.state === 'completingRebalance') dropAssignment(group, effects)
  for (const { memberId, isOrphaned } of [...group.members.values()]) {
    if (isOrphaned) removeMember(group, memberId, effects)
  }
  group.clearPendingSyncs()
  effects.stopSyncTimer(groupId)
  const isInitial = group.state === 'empty'
  group.transition('preparingRebalance', effects.at.wallMs)
  if (isInitial) {
    const delayMs = effects.config.initialRebalanceDelayMs
    const remainingMs = Math.max(group.rebalanceTimeoutMs - delayMs, 0)
    group.initialDelay = { remainingMs, hasNewMembers: false }
    effects.startJoinTimer(groupId, delayMs)
  } else if (group.hasAllMembersJoined) {
    completeJoin(group, effects)
  } else {
    effects.startJoinTimer(groupId, group.rebalanceTimeoutMs)
  }
}

/** Completes the join phase if all members have joined and no initial delay is running. */
export function maybeCompleteJoin(group: ClassicGroup, effects: Effects): void {
  if (group.state !== 'preparingRebalance' || group.initialDelay !== undefined) return
  if (group.hasAllMembersJoined) completeJoin(group, effects)
}

/** Handles the join timeout. The initial delay is extended while members keep joining (KIP-134). */
export function joinExpired(group: ClassicGroup, effects: Effects): void {
  if (group.state !== 'preparingRebalance') return
  const { initialDelay } = group
  if (initialDelay?.hasNewMembers === true && initialDelay.remainingMs > 0) {
    const delayMs = Math.min(effects.config.initialRebalanceDelayMs, initialDelay.remainingMs)
    const remainingMs = initialDelay.remainingMs - delayMs
    group.initialDelay = { remainingMs, hasNewMembers: false }
    effects.startJoinTimer(group.groupId, delayMs)
    return
  }
  completeJoin(group, effects)
}

/**
 * Handles the SyncGroup timeout. Removes the members that have not sent SyncGroup (KIP-735), and
 * starts a new rebalance.
 *
 * The timeout also fires if the group leader sent its assignment in time but the coordinator was
 * too slow to replicate the assignment. In that case the group leader stays in the group.
 */
export function syncExpired(group: ClassicGroup, generationId: number, effects: Effects): void {
  const isWaiting = group.state === 'completingRebalance' || group.pendingSyncs.size > 0
  if (group.generationId !== generationId || !isWaiting) return
  for (const memberId of [...group.pendingSyncs]) removeMember(group, memberId, effects)
  prepareRebalance(group, effects)
}

/** Handles the session timeout of a member or a pending member. */
export function sessionExpired(group: ClassicGroup, memberId: string, effects: Effects): void {
  if (group.pendingJoins.has(memberId)) {
    group.remove(memberId)
    maybeCompleteJoin(group, effects)
    return
  }
  const member = group.member(memberId)
  if (member === undefined) return
  // Do not expire a member that is waiting for our JoinGroup or SyncGroup response. Its session
  // restarts when we respond. But do expire a new member that is waiting for its first JoinGroup
  // response. The new member's client may have died unnoticed.
  const isWaiting = member.awaitingJoin !== undefined || member.awaitingSync !== undefined
  if (isWaiting && !member.isNew) return
  removeMember(group, memberId, effects)
  rebalanceOrComplete(group, effects)
}

/**
 * Removes a member and fails its requests that are waiting for a response. The caller must trigger
 * the rebalance.
 */
export function removeMember(group: ClassicGroup, memberId: string, effects: Effects): void {
  const member = group.member(memberId)
  if (member !== undefined) failParkedRequests(member, 'UNKNOWN_MEMBER_ID', effects)
  effects.endSession(group.groupId, memberId)
  group.remove(memberId)
}

/** Fails the member's JoinGroup or SyncGroup request that is parked (waiting for a response). */
export function failParkedRequests(member: Member, error: ErrorName, effects: Effects): void {
  if (member.awaitingJoin !== undefined) {
    const memberId = error === 'UNKNOWN_MEMBER_ID' ? '' : member.memberId
    effects.answer(member.awaitingJoin, failedJoin(error, memberId))
  }
  if (member.awaitingSync !== undefined) {
    effects.answer(member.awaitingSync, failedSync(error))
  }
}

/**
 * Makes the group stable and sends out the leader's assignment, once the assignment is committed.
 */
export function assignmentCommitted(
  group: ClassicGroup,
  assignments: ReadonlyMap<string, Uint8Array>,
  effects: Effects,
): void {
  group.transition('stable', effects.at.wallMs)
  for (const member of [...group.members.values()]) {
    const assignment = assignments.get(member.memberId) ?? noBytes
    const { awaitingSync } = member
    group.update({ ...member, assignment, awaitingSync: undefined })
    if (awaitingSync === undefined) continue
    effects.answer(awaitingSync, syncReply(group, assignment))
    effects.startSession(group.groupId, member.memberId, member.sessionTimeoutMs)
  }
  if (group.pendingSyncs.size === 0) effects.stopSyncTimer(group.groupId)
}

/** A member's JoinGroup response for the current generation. */
export function joinReply(group: ClassicGroup, memberId: string): JoinReply {
  const isLeader = group.leaderId === memberId
  return {
    error: 'NONE',
    memberId,
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? '',
    skipAssignment: false,
    members: isLeader ? joinedMembers(group) : [],
  }
}

export function joinedMembers(group: ClassicGroup): JoinReply['members'] {
  return [...group.members.values()].map(member => ({
    memberId: member.memberId,
    groupInstanceId: member.groupInstanceId,
    metadata: metadataOf(member, group.protocolName),
  }))
}

export function failedJoin(error: ErrorName, memberId: string): JoinReply {
  return {
    error,
    memberId,
    generationId: -1,
    protocolType: undefined,
    protocolName: undefined,
    leader: '',
    skipAssignment: false,
    members: [],
  }
}

export function syncReply(group: ClassicGroup, assignment: Uint8Array): SyncReply {
  const { protocolType, protocolName } = group
  return { error: 'NONE', protocolType, protocolName, assignment }
}

export function failedSync(error: ErrorName): SyncReply {
  return { error, protocolType: undefined, protocolName: undefined, assignment: noBytes }
}

/**
 * Completes the join phase and starts the next generation. Dynamic members that have not rejoined
 * are removed; static members stay until their session expires (KIP-345).
 */
function completeJoin(group: ClassicGroup, effects: Effects): void {
  const { groupId } = group
  effects.stopJoinTimer(groupId)
  for (const member of [...group.members.values()]) {
    const isMissing = member.awaitingJoin === undefined && member.groupInstanceId === undefined
    if (isMissing) removeMember(group, member.memberId, effects)
  }
  if (group.members.size > 0 && !group.electWaitingLeader()) {
    // Only static members are left and none has rejoined. Wait until they rejoin or expire.
    effects.startJoinTimer(groupId, group.rebalanceTimeoutMs)
    return
  }
  group.startGeneration(effects.at.wallMs)
  if (group.members.size === 0) {
    // Persist the empty group, so that a later coordinator does not wait for members that have
    // left, and knows when offset retention started.
    effects.append(group.toRecord())
    return
  }
  for (const member of [...group.members.values()]) {
    const { awaitingJoin } = member
    if (awaitingJoin === undefined) continue
    group.update({ ...member, isNew: false, awaitingJoin: undefined })
    group.expectSync(member.memberId)
    effects.answer(awaitingJoin, joinReply(group, member.memberId))
    effects.startSession(groupId, member.memberId, member.sessionTimeoutMs)
  }
  effects.startSyncTimer(groupId, group.generationId, group.rebalanceTimeoutMs)
}

function dropAssignment(group: ClassicGroup, effects: Effects): void {
  group.assignmentDropped()
  for (const member of [...group.members.values()]) {
    const { awaitingSync } = member
    group.update({ ...member, assignment: noBytes, awaitingSync: undefined })
    if (awaitingSync === undefined) continue
    effects.answer(awaitingSync, failedSync('REBALANCE_IN_PROGRESS'))
    effects.startSession(group.groupId, member.memberId, member.sessionTimeoutMs)
  }
}
