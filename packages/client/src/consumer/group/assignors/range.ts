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
import { type IsNear, nearness } from './rack-locality.ts'

/**
 * Equivalent to Java's RangeAssignor. With several racks the ranges may have gaps, because as many
 * partitions as possible go to a member in the rack of a replica (KIP-881).
 */
export const range: Assignor = { name: 'range', isCooperative: false, assign }

function assign(input: AssignorInput): GroupAssignment {
  const members = sortedMembers(input.members)
  const isNear = nearness(input)
  const lists = new Map(members.map(({ memberId }): [string, TopicPartition[]] => [memberId, []]))
  for (const { topics, subscribers, count } of splitAlike(input, members)) {
    const owners = split(topics, subscribers, count, isNear)
    for (const topic of topics) {
      for (const [partition, owner] of owners.entries()) {
        lists.get(owner.memberId)?.push({ topic, partition })
      }
    }
  }
  return new Map([...lists].map(([memberId, list]) => [memberId, partitionsOf(list)]))
}

interface Alike {
  readonly topics: string[]
  readonly subscribers: readonly GroupMember[]
  readonly count: number
}

function splitAlike(input: AssignorInput, members: readonly GroupMember[]): Iterable<Alike> {
  const groups = new Map<string, Alike>()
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

/** Returns the owner of each partition number, which is the same in all of the topics. */
function split(
  topics: readonly string[],
  subscribers: readonly GroupMember[],
  count: number,
  isNear: IsNear | undefined,
): GroupMember[] {
  const each = Math.floor(count / subscribers.length)
  const extra = count % subscribers.length
  const shares = subscribers.map((member, index) => ({ member, left: each + +(index < extra) }))
  const partitions = Array.from({ length: count }, (_, partition) => partition)
  const owners = partitions.map(partition => {
    if (isNear === undefined) return undefined
    const share = shares.find(({ member, left }) => {
      return left > 0 && topics.every(topic => isNear(member, topic, partition))
    })
    if (share !== undefined) share.left -= 1
    return share?.member
  })
  const rest = shares.flatMap(({ member, left }) => Array.from({ length: left }, () => member))
  return owners.flatMap(owner => owner ?? rest.shift() ?? [])
}
