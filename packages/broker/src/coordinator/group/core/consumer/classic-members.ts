// Handles classic members (those that use JoinGroup, SyncGroup, Heartbeat and LeaveGroup) in a
// consumer group (KIP-848). The coordinator computes the assignment, so no member is the leader and
// no request has to wait for other members. A member's generation id is its member epoch. For each
// step of reconciliation, the coordinator returns REBALANCE_IN_PROGRESS to make the member rejoin.

import type { ErrorName } from '@klamm/protocol/errors'
import { failedJoin, failedSync } from '../classic/rebalance.ts'
import type { ClassicSubscription } from '../context.ts'
import type { JoinOperation } from '../operation.ts'
import { consumerProtocolType } from '../subscription.ts'
import type {
  HeartbeatRequest,
  JoinReply,
  JoinRequest,
  LeaveReply,
  LeaveRequest,
  LeavingMember,
  SyncReply,
  SyncRequest,
} from '../types.ts'
import { assignmentBytes, classicMember, partitionsByName } from './classic-format.ts'
import type { Draft } from './draft.ts'
import type { ConsumerGroup } from './group.ts'
import {
  type Admission,
  admit,
  extendSession,
  removeMember,
  startRebalanceTimer,
  stopRebalanceTimer,
  validateAdmission,
  validateIdentity,
} from './members.ts'
import { afterRemoval, downgradeIfReady } from './migration.ts'
import { isBlocked, reconcile } from './reconcile.ts'
import { advanceEpoch, updateTarget } from './target.ts'

export function classicJoin(draft: Draft, operation: JoinOperation): JoinReply {
  const { group, effects } = draft
  const { request, newMemberId, availableBytes } = operation
  const [protocol] = request.protocols
  const subscription =
    protocol && effects.context.consumerProtocol.decodeSubscription(protocol.metadata)
  if (subscription === undefined || !isCompatible(group, request)) {
    return failedJoin('INCONSISTENT_GROUP_PROTOCOL', request.memberId)
  }
  const error = validateJoiner(group, request, subscription)
  if (error !== 'NONE') return failedJoin(error, request.memberId)
  const admission = admissionOf(group, operation, subscription)
  const failure = validateAdmission(draft, admission, availableBytes)
  if (failure !== undefined) return failedJoin(failure.error, request.memberId)
  const isUnnamed = request.memberId === '' && request.groupInstanceId === undefined
  if (isUnnamed && request.requiresKnownMemberId) {
    return failedJoin('MEMBER_ID_REQUIRED', newMemberId)
  }
  const { memberId } = admission
  if (admit(draft, admission)) advanceEpoch(draft)
  updateTarget(draft, memberId)
  const before = group.assignmentOf(memberId)
  // A member that joins without an id owns no partitions, even if its subscription lists some.
  const claimed = request.memberId === '' ? [] : subscription.owned
  const report = { epoch: before.epoch, owned: partitionsByName(claimed, effects.context) }
  const after = reconcile(group, memberId, report, effects.context)
  if (after !== before) draft.write({ kind: 'memberAssignment', memberId, value: after })
  extendSession(group, memberId, effects)
  startRebalanceTimer(group, memberId, effects)
  return {
    ...failedJoin('NONE', memberId),
    generationId: after.epoch,
    protocolType: consumerProtocolType,
    protocolName: protocol?.name,
  }
}

export function classicSync(draft: Draft, request: SyncRequest): SyncReply {
  const { group, effects } = draft
  const { memberId, protocolType = consumerProtocolType } = request
  const error = validateGeneration(group, request)
  const protocols = group.members.get(memberId)?.classic?.protocols
  if (error !== 'NONE' || protocols === undefined) return failedSync(error)
  const protocolName = protocols[0]?.name
  const isConsistent =
    protocolType === consumerProtocolType &&
    (request.protocolName === undefined || protocols.some(p => p.name === request.protocolName))
  if (!isConsistent) return failedSync('INCONSISTENT_GROUP_PROTOCOL')
  const { epoch, state, assigned } = group.assignmentOf(memberId)
  extendSession(group, memberId, effects)
  // A member that must revoke partitions keeps its epoch, and learns from this response which
  // partitions to revoke.
  if (epoch !== group.targetEpoch.epoch && state !== 'unrevoked') {
    startRebalanceTimer(group, memberId, effects)
    return failedSync('REBALANCE_IN_PROGRESS')
  }
  stopRebalanceTimer(group, memberId, effects)
  const assignment = assignmentBytes(assigned, protocols, effects.context)
  downgradeIfReady(draft)
  return {
    error: 'NONE',
    protocolType,
    protocolName: request.protocolName ?? protocolName,
    assignment,
  }
}

export function classicHeartbeat(draft: Draft, request: HeartbeatRequest): ErrorName {
  const { group, effects } = draft
  const { memberId } = request
  const error = validateGeneration(group, request)
  if (error !== 'NONE') return error
  extendSession(group, memberId, effects)
  updateTarget(draft, memberId)
  const { epoch, state } = group.assignmentOf(memberId)
  const mustRejoin =
    epoch !== group.targetEpoch.epoch ||
    state === 'unrevoked' ||
    (state === 'unreleased' && !isBlocked(group, memberId, effects.context))
  if (!mustRejoin) return 'NONE'
  if (!group.hasRebalanceTimer(memberId)) startRebalanceTimer(group, memberId, effects)
  return 'REBALANCE_IN_PROGRESS'
}

/**
 * Handles LeaveGroup. Classic members send it to leave, and administrators send it to remove
 * members of either protocol.
 */
export function classicLeave(draft: Draft, request: LeaveRequest): LeaveReply {
  const members = request.members.map(leaving => ({ ...leaving, error: leaveOne(draft, leaving) }))
  if (members.some(({ error }) => error === 'NONE')) afterRemoval(draft)
  return { members }
}

function leaveOne(draft: Draft, { memberId, groupInstanceId }: LeavingMember): ErrorName {
  const { group } = draft
  const isByInstance = memberId === '' && groupInstanceId !== undefined
  const leavingId = isByInstance ? (group.staticMemberId(groupInstanceId) ?? '') : memberId
  const failure = validateIdentity(group, leavingId, groupInstanceId)
  if (failure === undefined) removeMember(draft, leavingId)
  return failure?.error ?? 'NONE'
}

/**
 * Whether the joining member is a consumer and has a protocol in common with all classic members. A
 * common protocol is needed to convert the group back to a classic group.
 */
function isCompatible(group: ConsumerGroup, request: JoinRequest): boolean {
  if (request.protocolType !== consumerProtocolType) return false
  let names = new Set(request.protocols.map(({ name }) => name))
  for (const { classic } of group.members.values()) {
    if (classic === undefined) continue
    const common = names
    names = new Set(classic.protocols.map(({ name }) => name).filter(name => common.has(name)))
  }
  return names.size > 0
}

function validateJoiner(
  group: ConsumerGroup,
  request: JoinRequest,
  { owned }: ClassicSubscription,
): ErrorName {
  const { memberId, groupInstanceId } = request
  if (memberId === '') return 'NONE'
  if (group.members.has(memberId) || groupInstanceId !== undefined) {
    return validateClassic(group, request)
  }
  // We do not know this member id. That is normal for a new member, because we do not store the ids
  // that we hand out with MEMBER_ID_REQUIRED. But if the client claims to own partitions, it is a
  // member that we removed. Reject it, so that it stops using partitions that other members may now
  // own (invariant GRP-2).
  return owned.some(({ partitions }) => partitions.length > 0) ? 'UNKNOWN_MEMBER_ID' : 'NONE'
}

function validateClassic(group: ConsumerGroup, sender: LeavingMember): ErrorName {
  const failure = validateIdentity(group, sender.memberId, sender.groupInstanceId)
  if (failure !== undefined) return failure.error
  return group.members.get(sender.memberId)?.classic === undefined ? 'UNKNOWN_MEMBER_ID' : 'NONE'
}

function validateGeneration(group: ConsumerGroup, request: HeartbeatRequest): ErrorName {
  const error = validateClassic(group, request)
  if (error !== 'NONE') return error
  const isCurrent = request.generationId === group.assignmentOf(request.memberId).epoch
  return isCurrent ? 'NONE' : 'ILLEGAL_GENERATION'
}

function admissionOf(
  group: ConsumerGroup,
  { request, newMemberId }: JoinOperation,
  subscription: ClassicSubscription,
): Admission {
  const memberId = request.memberId || newMemberId
  const known = group.members.get(memberId)
  const groupInstanceId = request.groupInstanceId ?? known?.instanceId
  const { sessionTimeoutMs } = request
  const rebalanceTimeoutMs =
    request.rebalanceTimeoutMs < 0 ? sessionTimeoutMs : request.rebalanceTimeoutMs
  const member = classicMember({ ...request, groupInstanceId, rebalanceTimeoutMs }, subscription)
  if (known !== undefined) return { memberId, member, formerId: memberId }
  const formerId = groupInstanceId === undefined ? undefined : group.staticMemberId(groupInstanceId)
  return { memberId, member, formerId }
}
