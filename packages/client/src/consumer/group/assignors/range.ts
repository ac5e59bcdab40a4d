// The range assignor: per topic, each member gets a contiguous range of partitions. Topics with the
// same partition count and subscribers are co-partitioned, so equal keys reach the same member.

import {
  type Assignor,
  type AssignorInput,
  assignableTopics,
  type GroupAssignment,
  type GroupMember,
  sortedMembers,
} from './assignor.ts'
import { partitionsOf, type TopicPartition } from './partitions.ts'
import { type IsSameRack, rackMatcher } from './rack-locality.ts'

/**
 * Equivalent to Java's RangeAssignor. If there are several racks, the assignor prefers to give a
 * partition to a member in the same rack as one of the partition's replicas (KIP-881). A member's
 * partitions may then not form a contiguous range.
 */
export const range: Assignor = { name: 'range', isCooperative: false, assign }

function assign(input: AssignorInput): GroupAssignment {
  const members = sortedMembers(input.members)
  const isSameRack = rackMatcher(input)
  const lists = new Map(members.map(({ memberId }): [string, TopicPartition[]] => [memberId, []]))
  for (const { topics, subscribers, count } of groupCopartitioned(input, members)) {
    const owners = ownersByPartition(topics, subscribers, count, isSameRack)
    for (const topic of topics) {
      for (const [partition, owner] of owners.entries()) {
        lists.get(owner.memberId)?.push({ topic, partition })
      }
    }
  }
  return new Map([...lists].map(([memberId, list]) => [memberId, partitionsOf(list)]))
}

interface CopartitionedTopics {
  readonly topics: string[]
  readonly subscribers: readonly GroupMember[]
  readonly count: number
}

function groupCopartitioned(
  input: AssignorInput,
  members: readonly GroupMember[],
): Iterable<CopartitionedTopics> {
  const groups = new Map<string, CopartitionedTopics>()
  for (const topic of assignableTopics(input)) {
    const subscribers = members.filter(({ topics }) => topics.includes(topic))
    const count = input.partitionCounts.get(topic) ?? 0
    const key = JSON.stringify([count, subscribers.map(({ memberId }) => memberId)])
    const group = groups.get(key)
    if (group === undefined) groups.set(key, { topics: [topic], subscribers, count })
    else group.topics.push(topic)
  }
  return groups.values()
}

/**
 * Returns the member that owns each partition number. The topics are co-partitioned, so a given
 * partition number has the same owner in all of them.
 */
function ownersByPartition(
  topics: readonly string[],
  subscribers: readonly GroupMember[],
  count: number,
  isSameRack: IsSameRack | undefined,
): GroupMember[] {
  const each = Math.floor(count / subscribers.length)
  const extra = count % subscribers.length
  const shares = subscribers.map((member, index) => ({ member, left: each + +(index < extra) }))
  const partitions = Array.from({ length: count }, (_, partition) => partition)
  const owners = partitions.map(partition => {
    if (isSameRack === undefined) return undefined
    const share = shares.find(({ member, left }) => {
      return left > 0 && topics.every(topic => isSameRack(member, topic, partition))
    })
    if (share !== undefined) share.left -= 1
    return share?.member
  })
  const rest = shares.flatMap(({ member, left }) => Array.from({ length: left }, () => member))
  return owners.flatMap(owner => owner ?? rest.shift() ?? [])
}
