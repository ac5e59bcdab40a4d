// Handles members that a new coordinator must not wait for: those that left or were removed after
// the last assignment was stored, and those that ran inside the same application as an embedded
// cluster and joined before that cluster restarted.
//
// A departure is stored as a copy of the last group record, with the member's session timeout set
// to zero. Any coordinator that reads Kafka's format, including older releases, expires such a
// member as soon as the group is loaded, and rebalances. A record without the member would load as
// a stable group in which the departed member's partitions have no owner.

import type { Effects } from '../effects.ts'
import type { GroupMetadataMember, GroupMetadataRecord } from '../records.ts'
import { ClassicGroup } from './group.ts'
import { prepareRebalance, removeMember } from './rebalance.ts'

/**
 * Returns the record to append if `logged`, the group's last stored record, lists members that have
 * since left `group`.
 */
export function departureRecord(
  logged: GroupMetadataRecord,
  group: ClassicGroup,
): GroupMetadataRecord | undefined {
  const isRemoved = (member: GroupMetadataMember): boolean => {
    if (hasDeparted(member) || group.member(member.memberId) !== undefined) return false
    // A restarted static member is in the group under a new member id, so it has not left.
    const { groupInstanceId } = member
    return groupInstanceId === undefined || group.staticMemberId(groupInstanceId) === undefined
  }
  if (!logged.members.some(isRemoved)) return undefined
  const members = logged.members.map(member => {
    return isRemoved(member) ? { ...member, sessionTimeoutMs: 0 } : member
  })
  return { ...logged, members }
}

/**
 * Restores a group on a new coordinator. Members that have left are removed, and the others get a
 * fresh session. A member is "orphaned" if it ran in the same process as an embedded cluster that
 * has since restarted. Orphaned members are removed too, except for static members (KIP-345): their
 * partitions stay reserved until a rebalance starts, so that they can rejoin and get them back.
 */
export function loadGroup(record: GroupMetadataRecord, effects: Effects): ClassicGroup {
  const { runId } = effects.context
  const group = ClassicGroup.fromRecord(record)
  let hasLostMembers = false
  for (const member of [...group.members.values()]) {
    const isOrphaned = member.runId !== undefined && member.runId !== runId
    if (hasDeparted(member) || (isOrphaned && member.groupInstanceId === undefined)) {
      group.remove(member.memberId)
      hasLostMembers = true
      continue
    }
    group.update({ ...member, isOrphaned })
    effects.startSession(group.groupId, member.memberId, member.sessionTimeoutMs)
  }
  // A rebalance is needed only if members were removed or the group exceeds a lowered
  // `group.max.size`. In the latter case, the members that rejoin first stay in the group.
  if (!hasLostMembers && group.members.size <= effects.config.maxSize) return group
  if ([...group.members.values()].some(({ isOrphaned }) => !isOrphaned)) {
    prepareRebalance(group, effects)
    return group
  }
  // No active member is left, but no record can be appended while loading. Start a join timer that
  // fires immediately; its handler appends the record of the empty group.
  for (const memberId of [...group.members.keys()]) removeMember(group, memberId, effects)
  group.transition('preparingRebalance', effects.at.wallMs)
  effects.startJoinTimer(group.groupId, 0)
  return group
}

function hasDeparted({ sessionTimeoutMs }: GroupMetadataMember): boolean {
  return sessionTimeoutMs === 0
}
