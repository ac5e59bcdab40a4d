// Removes members from a group. A stopped static member otherwise stays until its session times out
// (KIP-345).

import { LeaveGroup, ShareGroupHeartbeat } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { requestCoordinator } from './coordinator-requests.ts'
import { errorOf, resultsFor } from './results.ts'
import { type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** Identifies a member by its `memberId` or, if static, by its `groupInstanceId`. */
export type MemberToRemove = { readonly memberId: string } | { readonly groupInstanceId: string }

/** The argument of `Admin.removeMembers`. */
export interface RemoveMembersRequest {
  readonly groupId: string
  readonly members: readonly MemberToRemove[]
  /** The reason for the removal, which the broker writes to its log file. */
  readonly reason?: string | undefined
}

/** Resolves with the removed members. The group rebalances their partitions. */
export function removeMembers<O extends ManyOptions>(
  core: ClientCore,
  { groupId, members, reason = 'removed by an administrator' }: RemoveMembersRequest,
  options?: O,
): Promise<Results<O, MemberToRemove, MemberToRemove>> {
  const nameOf = (member: MemberToRemove): string => `removing ${idOf(member)} from ${groupId}`
  return settleMany(core, members, options, { name: nameOf }, async (pending, deadline) => {
    const leaving = pending.map(member => ({
      memberId: '',
      groupInstanceId: null,
      ...member,
      reason,
    }))
    const response = await requestCoordinator(core, groupId, deadline, {
      schema: LeaveGroup,
      body: { groupId, memberId: '', members: leaving },
      errorOf: ({ errorCode }) => errorOf(errorCode, null, `removing members from ${groupId}`),
    })
    return resultsFor(pending, (member, index) => {
      // The response lists the members in request order.
      const answer = response.members[index]
      if (answer === undefined) return undefined
      return errorOf(answer.errorCode, null, nameOf(member)) ?? member
    })
  })
}

function idOf(member: MemberToRemove): string {
  return 'memberId' in member ? member.memberId : member.groupInstanceId
}

/** Kafka has no API for this, so it sends the request with which the member would leave. */
export async function removeShareMember(
  core: ClientCore,
  groupId: string,
  memberId: string,
): Promise<void> {
  const name = (): string => `removing ${memberId} from ${groupId}`
  await settleMany(core, [memberId], undefined, { name }, async (_pending, deadline) => {
    await requestCoordinator(core, groupId, deadline, {
      schema: ShareGroupHeartbeat,
      body: { groupId, memberId, memberEpoch: -1, rackId: null, subscribedTopicNames: null },
      errorOf: ({ errorCode, errorMessage }) => errorOf(errorCode, errorMessage, name()),
    })
    return new Map([[memberId, memberId]])
  })
}
