// Estimates of the memory used by groups and committed offsets, including their names.

/**
 * Approximate memory used by a group without members. Pass `protocolType` only for a classic group.
 */
export function retainedGroupBytes(groupId: string, protocolType = ''): number {
  return 2_500 + 2 * (groupId.length + protocolType.length)
}

/** Approximate memory used by the copies of the group id in the timers of `memberCount` members. */
export function memberTimersBytes(groupId: string, memberCount: number): number {
  return memberCount * 6 * groupId.length
}

/**
 * Approximate memory used by the table of committed offsets of a group, or of one topic within a
 * group.
 */
export function offsetTableBytes(name: string): number {
  return 250 + 2 * name.length
}

/** Approximate memory used by a committed offset, excluding its metadata. */
export const offsetBytes = 250
