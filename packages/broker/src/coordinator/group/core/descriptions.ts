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

/**
 * The predicate for a ListGroups request. Filters are case-insensitive; an unknown value matches no
 * group.
 */
export function filterOf({ states, types }: ListGroupsRequest): (group: ListedGroup) => boolean {
  const [isState, isType] = [anyOf(states), anyOf(types)]
  return ({ state, type }) => isState(state) && isType(type)
}

function anyOf(names: readonly string[]): (name: string) => boolean {
  const wanted = new Set(names.map(name => name.trim().toLowerCase()))
  return name => wanted.size === 0 || wanted.has(name.toLowerCase())
}
