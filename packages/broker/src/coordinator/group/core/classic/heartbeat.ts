// Handles Heartbeat, which only extends the member's session.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Effects } from '../effects.ts'
import type { HeartbeatRequest } from '../types.ts'
import type { ClassicGroup } from './group.ts'
import { validateMember } from './validate.ts'

/**
 * Handles a heartbeat. Returns REBALANCE_IN_PROGRESS if the member must rejoin. In the state
 * completingRebalance a heartbeat succeeds, because the member has already joined the new
 * generation.
 */
export function heartbeat(
  group: ClassicGroup,
  request: HeartbeatRequest,
  effects: Effects,
): ErrorName {
  const error = validateMember(group, request)
  if (error !== 'NONE') return error
  if (request.generationId !== group.generationId) return 'ILLEGAL_GENERATION'
  extendSession(group, request.memberId, effects)
  return group.state === 'preparingRebalance' ? 'REBALANCE_IN_PROGRESS' : 'NONE'
}

/** Restarts the member's session timer. */
export function extendSession(group: ClassicGroup, memberId: string, effects: Effects): void {
  const member = group.member(memberId)
  // Do not restart the timer of a new member that is still waiting for its first JoinGroup
  // response. Until that response, the timer enforces the join timeout, not the session timeout.
  if (member === undefined || member.isNew) return
  effects.startSession(group.groupId, memberId, member.sessionTimeoutMs)
}
