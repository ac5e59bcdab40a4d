// Validates the senders of requests to a classic group.

import type { ErrorName } from '@klamm/protocol/errors'
import type { OffsetCommitRequest } from '../types.ts'
import type { ClassicGroup } from './group.ts'

export interface Identity {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
}

/**
 * Checks that the sender is a member of the group, and returns NONE or UNKNOWN_MEMBER_ID. Returns
 * FENCED_INSTANCE_ID if the sender's instance id now belongs to another member; that error stops
 * the older of two processes with the same instance id (KIP-345).
 */
export function validateMember(group: ClassicGroup, identity: Identity): ErrorName {
  const { memberId, groupInstanceId } = identity
  if (groupInstanceId !== undefined) {
    const owner = group.staticMemberId(groupInstanceId)
    if (owner === undefined) return 'UNKNOWN_MEMBER_ID'
    if (owner !== memberId) return 'FENCED_INSTANCE_ID'
  }
  return group.member(memberId) === undefined ? 'UNKNOWN_MEMBER_ID' : 'NONE'
}

/**
 * While a group has members, only a member of the current generation may commit offsets; any other
 * committer is a zombie (invariant GRP-4). A transactional producer may omit the member id, because
 * a zombie producer is already fenced by its producer epoch.
 */
export function validateCommit(group: ClassicGroup, request: OffsetCommitRequest): ErrorName {
  const { generationId, memberId, groupInstanceId } = request
  const isTransactional = request.producer !== undefined
  if (generationId < 0 && group.state === 'empty') return 'NONE'
  if (generationId < 0 && memberId === '' && groupInstanceId === undefined) {
    return isTransactional ? 'NONE' : 'UNKNOWN_MEMBER_ID'
  }
  const error = validateMember(group, request)
  if (error !== 'NONE') return error
  if (generationId !== group.generationId) return 'ILLEGAL_GENERATION'
  // Accept transactional commits during a rebalance: producers do not handle REBALANCE_IN_PROGRESS.
  const isRebalancing = group.state === 'completingRebalance' && !isTransactional
  return isRebalancing ? 'REBALANCE_IN_PROGRESS' : 'NONE'
}
