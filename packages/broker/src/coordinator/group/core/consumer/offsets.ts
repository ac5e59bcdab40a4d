// Checks whether a client may commit or fetch the offsets of a consumer group, based on its member
// id and member epoch (invariant GRP-4).

import type { ErrorName } from '@klamm/protocol/errors'
import type { OffsetCommitRequest, OffsetFetchRequest } from '../types.ts'
import type { ConsumerGroup } from './group.ts'
import { validateIdentity } from './members.ts'

/**
 * Validates the sender of an offset commit. An older member epoch is accepted for partitions that
 * the member has held since that epoch. Without this rule, a commit would fail whenever a heartbeat
 * advanced the member's epoch while the commit was in flight, and a transaction that includes the
 * commit would be aborted.
 */
export function validateCommit(group: ConsumerGroup, request: OffsetCommitRequest): ErrorName {
  const { memberId, groupInstanceId, generationId, knowsGroupIdNotFound, producer } = request
  if (generationId < 0 && group.members.size === 0) return 'NONE'
  const isAnonymous = generationId < 0 && memberId === '' && groupInstanceId === undefined
  if (isAnonymous && producer !== undefined) return 'NONE'
  const failure = validateIdentity(group, memberId, groupInstanceId)
  if (failure !== undefined) return failure.error
  const isClassic = group.members.get(memberId)?.classic !== undefined
  if (!isClassic && !knowsGroupIdNotFound && producer === undefined) return 'UNSUPPORTED_VERSION'
  const { epoch, assigned, revoking } = group.assignmentOf(memberId)
  if (generationId === epoch && epoch > 0) return 'NONE'
  const isStillHeld = request.topics.every(({ topicId = '', partitions }) => {
    return partitions.every(({ partition }) => {
      const since = assigned.get(topicId)?.get(partition) ?? revoking.get(topicId)?.get(partition)
      return since !== undefined && since <= generationId
    })
  })
  if (isStillHeld && generationId < epoch) return 'NONE'
  return isClassic || !knowsGroupIdNotFound ? 'ILLEGAL_GENERATION' : 'STALE_MEMBER_EPOCH'
}

/** Validates the sender of an OffsetFetch request, if it identifies itself as a member. */
export function validateFetch(group: ConsumerGroup, { member }: OffsetFetchRequest): ErrorName {
  if (member === undefined) return 'NONE'
  const known = group.members.get(member.memberId)
  if (known === undefined) return 'UNKNOWN_MEMBER_ID'
  if (member.memberEpoch === group.assignmentOf(member.memberId).epoch) return 'NONE'
  return known.classic === undefined ? 'STALE_MEMBER_EPOCH' : 'ILLEGAL_GENERATION'
}
