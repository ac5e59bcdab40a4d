// Builds the group descriptions for DescribeGroups and ListGroups.

import type { ClassicGroup } from './classic/group.ts'
import { metadataOf, noBytes } from './classic/member.ts'
import { groupStateNames } from './classic/state.ts'
import type { DescribedGroup, ListedGroup, ListGroupsRequest } from './types.ts'

/** While a group is rebalancing, its members' subscriptions and assignments are omitted. */
export function describedGroup(groupId: string, group: ClassicGroup | undefined): DescribedGroup {
  if (group === undefined) {
    return {
      groupId,
      error: 'GROUP_ID_NOT_FOUND',
      state: groupStateNames.dead,
      protocolType: '',
      protocolName: '',
      members: [],
    }
  }
  const isStable = group.state === 'stable'
  return {
    groupId,
    error: 'NONE',
    state: groupStateNames[group.state],
    protocolType: group.protocolType ?? '',
    protocolName: isStable ? (group.protocolName ?? '') : '',
    members: [...group.members.values()].map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      metadata: isStable ? metadataOf(member, group.protocolName) : noBytes,
      assignment: isStable ? member.assignment : noBytes,
    })),
  }
}

export function listedGroup(group: ClassicGroup): ListedGroup {
  return {
    groupId: group.groupId,
    protocolType: group.protocolType ?? '',
    state: groupStateNames[group.state],
    type: 'classic',
  }
}

/**
 * The predicate for a ListGroups request. Filters are case-insensitive; an unknown value matches no
 * group.
 */
export function filterOf({ states, types }: ListGroupsRequest): (group: ClassicGroup) => boolean {
  const wanted = new Set(states.map(name => name.trim().toLowerCase()))
  const isType = types.length === 0 || types.some(name => name.toLowerCase() === 'classic')
  return ({ state }) => {
    return isType && (wanted.size === 0 || wanted.has(groupStateNames[state].toLowerCase()))
  }
}
