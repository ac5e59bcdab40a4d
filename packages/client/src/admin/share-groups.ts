// Describes share groups (KIP-932). They are listed and deleted like all other groups.

import { type ItemOf, ShareGroupDescribe, type ShareGroupDescribeResponse } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { partitionsOf } from './consumer-groups.ts'
import { requestCoordinators } from './coordinator-requests.ts'
import { errorOf, unique } from './results.ts'
import { type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** A member of a share group. */
export interface ShareMemberDescription {
  readonly memberId: string
  readonly memberEpoch: number
  readonly clientId: string
  readonly clientHost: string
  readonly rackId: string | undefined
  /** Subscribed topics. */
  readonly topics: readonly string[]
  /** The member's partitions. A partition may be assigned to several members at the same time. */
  readonly assignment: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

/** A share group, as `Admin.describeShareGroups` reports it. */
export interface ShareGroupDescription {
  readonly groupId: string
  /** `Stable` or `Empty`. */
  readonly state: string
  /**
   * The group epoch, which is incremented when the group's members, their subscriptions or the
   * subscribed topics change.
   */
  readonly groupEpoch: number
  /** The group epoch for which the assignment was computed. */
  readonly assignmentEpoch: number
  readonly assignor: string
  readonly members: readonly ShareMemberDescription[]
}

/** A group that does not exist, or is of another type, fails with GROUP_ID_NOT_FOUND. */
export function describeShareGroups<O extends ManyOptions>(
  core: ClientCore,
  groupIds: readonly string[],
  options?: O,
): Promise<Results<O, string, ShareGroupDescription>> {
  const name = (groupId: string): string => `describing share group ${groupId}`
  return settleMany(core, unique(groupIds), options, { name }, (pending, deadline) =>
    requestCoordinators(core, pending, deadline, async (brokerId, ofBroker) => {
      const body = { groupIds: ofBroker, includeAuthorizedOperations: false }
      const { groups } = await deadline.send(brokerId, ShareGroupDescribe, body)
      return new Map(
        groups.map(group => {
          const { groupId, errorCode, errorMessage } = group
          return [groupId, errorOf(errorCode, errorMessage, name(groupId)) ?? descriptionOf(group)]
        }),
      )
    }),
  )
}

function descriptionOf(group: ItemOf<ShareGroupDescribeResponse['groups']>): ShareGroupDescription {
  const { groupId, groupState, groupEpoch, assignmentEpoch, assignorName: assignor } = group
  const members = group.members.map(member => ({
    memberId: member.memberId,
    memberEpoch: member.memberEpoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rackId: member.rackId ?? undefined,
    topics: member.subscribedTopicNames,
    assignment: partitionsOf(member.assignment),
  }))
  return { groupId, state: groupState, groupEpoch, assignmentEpoch, assignor, members }
}
