// Validates the member id and group instance id; shared by all requests from members.

import type { ErrorName } from '@klamm/protocol/errors'
import type { ClassicGroup } from './group.ts'

export interface Identity {
  readonly memberId: string
  readonly groupInstanceId: string | undefined
}

/**
 * Returns NONE, UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if the instance id now belongs to another
 * member, so that the older of two processes with the same instance id stops (KIP-345).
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
