// A new coordinator should not wait for group members that are gone. A member is gone if it left
// after the last assignment was stored. A member is also gone if it shared a process with an
// embedded cluster and that cluster has restarted.
//
// When a member leaves, we append the last group record again with that member's session timeout
// set to zero. Any coordinator that loads the record, even one of an older release, expires the
// member and rebalances. If we omitted the member instead, the group would load as stable, and the
// member's partitions would have no owner.

import type { Effects } from '../effects.ts'
import type { GroupMetadataMember, GroupMetadataRecord } from '../records.ts'
import { ClassicGroup } from './group.ts'
import { prepareRebalance, removeMember } from './rebalance.ts'

/**
 * Returns a copy of `logged`, the group's latest log record, that marks the members that have since
 * left the group. Returns undefined if no member has left.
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
 * Restores a group from its record on a new coordinator. Removes the members that have left, and
 * restarts the session timers of the others.
 *
 * A member that ran in the process of an embedded cluster is presumed dead once that cluster has
 * restarted. Such an "orphaned" member is removed too, unless it is a static member (KIP-345). A
 * static member keeps its partitions until a rebalance starts, so that it can rejoin and resume.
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
  // No live member is left, so the group must be stored as empty. We cannot append to the log while
  // we are loading it. So start a rebalance with a timeout of zero. The timeout fires after
  // loading, and its handler stores the empty group.
  for (const memberId of [...group.members.keys()]) removeMember(group, memberId, effects)
  group.transition('preparingRebalance', effects.at.wallMs)
  effects.startJoinTimer(group.groupId, 0)
  return group
}

function hasDeparted({ sessionTimeoutMs }: GroupMetadataMember): boolean {
  return sessionTimeoutMs === 0
}
