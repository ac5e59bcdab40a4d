// Moves one member toward its target assignment, in three steps:
// - The member revokes the partitions that it must give up. It stays at its old epoch meanwhile.
// - The member advances to the epoch of the target assignment.
// - The member receives each new partition once no other member holds it (invariant GRP-2).

import type { GroupContext } from '../context.ts'
import type { ConsumerGroup } from './group.ts'
import {
  addAt,
  entriesOf,
  has,
  isSame,
  noPartitions,
  type PartitionEpochs,
  type PartitionSet,
  some,
} from './partitions.ts'
import type { MemberAssignment } from './records.ts'

/** The epoch and the partitions that a member reports in its request. */
export interface Report {
  readonly epoch: number
  /**
   * The partitions that the member claims to own. If the request omits them, this is undefined, and
   * we assume that the member has not given up any partition.
   */
  readonly owned: PartitionSet | undefined
}

/** Returns the member's next assignment, or the current assignment object if nothing changes. */
export function reconcile(
  group: ConsumerGroup,
  memberId: string,
  { epoch: previousEpoch, owned }: Report,
  context: GroupContext,
): MemberAssignment {
  const current = group.assignmentOf(memberId)
  if (mayOwn(owned, current.revoking)) return current
  const target = wantedTarget(group, memberId, context)
  const assigned = new Map<string, Map<number, number>>()
  const revoking = new Map<string, Map<number, number>>()
  for (const [topicId, partitions] of current.assigned) {
    for (const [partition, epoch] of partitions) {
      addAt(has(target, topicId, partition) ? assigned : revoking, topicId, partition, epoch)
    }
  }
  // Wait for the member to revoke these partitions, unless it reports that it does not own them.
  // That can happen if the member never received the response with their assignment.
  if (mayOwn(owned, revoking)) {
    return { epoch: current.epoch, previousEpoch, state: 'unrevoked', assigned, revoking }
  }
  const { epoch } = group.targetEpoch
  let state: MemberAssignment['state'] = 'stable'
  for (const [topicId, partition] of entriesOf(target)) {
    if (has(assigned, topicId, partition)) continue
    if (isHeldByOthers(group, current, topicId, partition)) state = 'unreleased'
    else addAt(assigned, topicId, partition, epoch)
  }
  const isUnchanged =
    epoch === current.epoch && state === current.state && isSame(assigned, current.assigned)
  return isUnchanged ? current : { epoch, previousEpoch, state, assigned, revoking: noPartitions }
}

/** Whether another member still holds a partition that this member is waiting for. */
export function isBlocked(group: ConsumerGroup, memberId: string, context: GroupContext): boolean {
  const current = group.assignmentOf(memberId)
  return some(wantedTarget(group, memberId, context), (topicId, partition) => {
    if (has(current.assigned, topicId, partition)) return false
    return isHeldByOthers(group, current, topicId, partition)
  })
}

function mayOwn(owned: PartitionSet | undefined, partitions: PartitionEpochs): boolean {
  return some(partitions, (topicId, partition) => {
    return owned === undefined || has(owned, topicId, partition)
  })
}

function isHeldByOthers(
  group: ConsumerGroup,
  { revoking }: MemberAssignment,
  topicId: string,
  partition: number,
): boolean {
  return group.holderCount(topicId, partition) > (has(revoking, topicId, partition) ? 1 : 0)
}

/**
 * The member's target assignment, excluding topics that have been deleted, or that the member has
 * unsubscribed from, since the target was computed.
 */
function wantedTarget(group: ConsumerGroup, memberId: string, context: GroupContext): PartitionSet {
  const member = group.members.get(memberId)
  if (member === undefined) return noPartitions
  const matched = group.matchedTopics(member)
  return new Map(
    [...group.targetOf(memberId)].filter(([topicId]) => {
      const name = context.topicById(topicId)?.name
      return name !== undefined && (member.topics.has(name) || matched.has(name))
    }),
  )
}
