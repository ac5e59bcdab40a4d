// Handles ConsumerGroupHeartbeat: a member joins, changes its subscription, confirms that it has
// revoked partitions, receives new ones, or leaves.

import { present } from '@klamm/base'
import type { ConsumerHeartbeatOperation } from '../operation.ts'
import type { Draft } from './draft.ts'
import type { ConsumerGroup } from './group.ts'
import {
  type Admission,
  admit,
  extendSession,
  isOrphaned,
  isSameSet,
  removeMember,
  startRebalanceTimer,
  stopRebalanceTimer,
  unknownMember,
  validateAdmission,
  validateIdentity,
} from './members.ts'
import { afterRemoval } from './migration.ts'
import { atEpoch, has, isSame, listOf, noPartitions, setOf } from './partitions.ts'
import { refreshPattern } from './patterns.ts'
import { reconcile } from './reconcile.ts'
import type { MemberMetadata } from './records.ts'
import { settingsOf } from './settings.ts'
import { advanceEpoch, updateTarget } from './target.ts'
import {
  type ConsumerHeartbeatReply,
  type ConsumerHeartbeatRequest,
  type Failure,
  failedHeartbeat,
  joinEpoch,
  staticLeaveEpoch,
} from './types.ts'

/**
 * The short heartbeat interval for a member that is waiting for partitions, so that the member
 * receives those partitions sooner.
 */
const waitingIntervalMs = 500

export function consumerHeartbeat(
  draft: Draft,
  operation: ConsumerHeartbeatOperation,
): ConsumerHeartbeatReply {
  const { request } = operation
  return request.memberEpoch < joinEpoch ? leave(draft, request) : joinOrRenew(draft, operation)
}

function joinOrRenew(
  draft: Draft,
  { request, availableBytes }: ConsumerHeartbeatOperation,
): ConsumerHeartbeatReply {
  const { group, effects } = draft
  const { groupId, memberId, memberEpoch, mayDescribe } = request
  const admission = admissionOf(group, request)
  const failure =
    (memberEpoch === joinEpoch ? validateJoin(draft, request) : validateEpoch(group, request)) ??
    (admission && validateAdmission(draft, admission, availableBytes))
  if (failure !== undefined) return failedHeartbeat(failure)
  const isResubscribed = admission !== undefined && admit(draft, admission)
  if (isResubscribed) advanceEpoch(draft)
  const { pattern } = present(
    group.members.get(memberId),
    'the member that sent a valid heartbeat is not in the group',
  )
  const isResolving =
    pattern !== undefined && refreshPattern(draft, { groupId, pattern, mayDescribe })
  updateTarget(draft, memberId)
  const isInformed = reconcileMember(draft, request, isResubscribed)
  extendSession(group, memberId, effects)
  const { epoch, state, assigned } = group.assignmentOf(memberId)
  const isWaiting =
    isResolving || state === 'unreleased' || group.targetEpoch.epoch !== group.epoch.epoch
  const { heartbeatIntervalMs } = settingsOf(groupId, effects)
  return {
    error: 'NONE',
    message: undefined,
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: Math.min(heartbeatIntervalMs, isWaiting ? waitingIntervalMs : Infinity),
    assignment: isInformed ? undefined : listOf(assigned),
  }
}

/**
 * Moves the member toward its target assignment. Returns whether the member already knows its epoch
 * and its assignment.
 */
function reconcileMember(
  draft: Draft,
  request: ConsumerHeartbeatRequest,
  isResubscribed: boolean,
): boolean {
  const { group, effects } = draft
  const { memberId, memberEpoch, topics, pattern, rebalanceTimeoutMs } = request
  const owned = request.owned === undefined ? undefined : setOf(request.owned)
  const before = group.assignmentOf(memberId)
  const isDone = before.state === 'stable' && before.epoch === group.targetEpoch.epoch
  const after =
    isDone && !isResubscribed
      ? before
      : reconcile(group, memberId, { epoch: memberEpoch, owned }, effects.context)
  if (after !== before) {
    draft.write({ kind: 'memberAssignment', memberId, value: after })
    if (after.state === 'unrevoked') startRebalanceTimer(group, memberId, effects)
  }
  if (after.state !== 'unrevoked') stopRebalanceTimer(group, memberId, effects)
  if (memberEpoch !== after.epoch || !isSame(before.assigned, after.assigned)) return false
  if (owned === undefined) return true
  // A client sends a heartbeat with all fields set after an error or a timeout. The client may then
  // have missed a response, so the response to such a heartbeat always includes the assignment.
  const isFull = rebalanceTimeoutMs !== undefined && (topics ?? pattern) !== undefined
  return !isFull && isSame(owned, after.assigned)
}

function validateJoin(
  { group, effects }: Draft,
  { memberId, instanceId }: ConsumerHeartbeatRequest,
): Failure | undefined {
  if (instanceId === undefined) return undefined
  const holderId = group.staticMemberId(instanceId)
  if (holderId === memberId) return undefined
  if (group.members.has(memberId)) {
    return { error: 'INVALID_REQUEST', message: 'A member must not change its InstanceId.' }
  }
  const holder = group.members.get(holderId ?? '')
  if (holder === undefined || holder.classic !== undefined) return undefined
  const hasLeft = group.assignmentOf(holderId ?? '').epoch === staticLeaveEpoch
  if (hasLeft || isOrphaned(holder, effects)) return undefined
  return {
    error: 'UNRELEASED_INSTANCE_ID',
    message:
      'Another member holds this group.instance.id. Stop that member, or wait until its session ' +
      'has expired.',
  }
}

/**
 * Checks the member epoch of a heartbeat. The member may have missed a response, so its previous
 * epoch is also accepted, as long as the member claims only its own partitions.
 */
function validateEpoch(
  group: ConsumerGroup,
  request: ConsumerHeartbeatRequest,
): Failure | undefined {
  const failure = validateSender(group, request)
  if (failure !== undefined) return failure
  const { memberId, memberEpoch, owned } = request
  const { epoch, previousEpoch, assigned, revoking } = group.assignmentOf(memberId)
  if (memberEpoch === epoch) return undefined
  const isRetry =
    memberEpoch === previousEpoch &&
    owned?.every(({ topicId, partitions }) => {
      return partitions.every(
        index => has(assigned, topicId, index) || has(revoking, topicId, index),
      )
    })
  if (isRetry === true) return undefined
  return {
    error: 'FENCED_MEMBER_EPOCH',
    message:
      `The member epoch must be ${epoch}, got ${memberEpoch}. The member must abandon its ` +
      'partitions and rejoin the group.',
  }
}

function validateSender(
  group: ConsumerGroup,
  { memberId, instanceId }: ConsumerHeartbeatRequest,
): Failure | undefined {
  const isClassic = group.members.get(memberId)?.classic !== undefined
  return isClassic ? unknownMember(memberId) : validateIdentity(group, memberId, instanceId)
}

/**
 * The member's metadata after applying this request. Returns undefined if the member is already in
 * the group and the request changes none of its metadata.
 */
function admissionOf(
  group: ConsumerGroup,
  request: ConsumerHeartbeatRequest,
): Admission | undefined {
  const { memberId, instanceId, clientId, clientHost, runId } = request
  const known = group.members.get(memberId)
  // A join replaces the whole subscription.
  const base = request.memberEpoch === joinEpoch ? undefined : known
  const member: MemberMetadata = {
    instanceId: instanceId ?? known?.instanceId,
    rackId: request.rackId ?? base?.rackId,
    clientId,
    clientHost,
    runId,
    topics: request.topics === undefined ? (base?.topics ?? new Set()) : new Set(request.topics),
    pattern: (request.pattern ?? base?.pattern) || undefined,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? base?.rebalanceTimeoutMs ?? 0,
    assignor: request.assignor ?? base?.assignor,
    classic: undefined,
  }
  if (known === undefined) {
    const formerId = instanceId === undefined ? undefined : group.staticMemberId(instanceId)
    return { memberId, member, formerId }
  }
  const isUnchanged =
    isSameSet(known.topics, member.topics) &&
    comparedFields.every(field => known[field] === member[field])
  return isUnchanged ? undefined : { memberId, member, formerId: memberId }
}

const comparedFields = [
  'rackId',
  'clientId',
  'clientHost',
  'runId',
  'pattern',
  'rebalanceTimeoutMs',
  'assignor',
  'classic',
] as const

function leave(draft: Draft, request: ConsumerHeartbeatRequest): ConsumerHeartbeatReply {
  const { group, effects } = draft
  const { memberId, memberEpoch } = request
  const failure = validateSender(group, request)
  if (failure !== undefined) return failedHeartbeat(failure)
  if (memberEpoch === staticLeaveEpoch) {
    // The static member's partitions stay reserved until it rejoins or its session expires.
    const assigned = atEpoch(group.assignmentOf(memberId).assigned, joinEpoch)
    const epochs = { epoch: staticLeaveEpoch, previousEpoch: staticLeaveEpoch }
    const value = { ...epochs, state: 'stable', assigned, revoking: noPartitions } as const
    draft.write({ kind: 'memberAssignment', memberId, value })
    stopRebalanceTimer(group, memberId, effects)
  } else {
    removeMember(draft, memberId)
    afterRemoval(draft)
  }
  const nothing = { message: undefined, assignment: undefined }
  return { error: 'NONE', memberId, memberEpoch, heartbeatIntervalMs: 0, ...nothing }
}
