// The `range` assignor. Topics with the same partition count and the same subscribers are assigned
// together: a member gets the same partition numbers in each of these topics, as stream joins
// require. Members keep their previous partition numbers as far as an even split allows.

import { add, type PartitionSet } from '../partitions.ts'
import {
  type Cohort,
  groupBySubscription,
  type SubscribedTopic,
  type Subscriber,
  subscriberCount,
} from './subscribers.ts'

export function assignRanges(subscribers: readonly Subscriber[]): Map<string, PartitionSet> {
  const families = new Map<string, [SubscribedTopic, ...SubscribedTopic[]]>()
  const { cohorts, topics } = groupBySubscription(subscribers)
  const owners = previousOwners(cohorts)
  for (const topic of topics) {
    const key = `${topic.partitionCount} ${topic.cohorts.map(({ index }) => index)}`
    const family = families.get(key)
    if (family === undefined) families.set(key, [topic])
    else family.push(topic)
  }
  const result = new Map(
    subscribers.map(({ memberId }) => [memberId, new Map<string, Set<number>>()]),
  )
  for (const family of families.values()) {
    for (const { memberId, numbers } of split(family, owners)) {
      const assigned = result.get(memberId) ?? new Map<string, Set<number>>()
      for (const { id } of family) for (const number of numbers) add(assigned, id, number)
    }
  }
  return result
}

interface MemberPartitions {
  readonly memberId: string
  readonly numbers: number[]
  quota: number
}

/** A member and its position in the order in which members receive partitions. */
interface RankedMember {
  readonly member: Subscriber
  readonly cohort: Cohort
  readonly position: number
}

/** Maps each topic id to the subscribers that previously owned partitions of that topic. */
function previousOwners(cohorts: readonly Cohort[]): Map<string, RankedMember[]> {
  const owners = new Map<string, RankedMember[]>()
  for (const cohort of cohorts) {
    for (const [position, member] of cohort.members.entries()) {
      for (const topicId of member.previous.keys()) {
        if (!cohort.topicIds.has(topicId)) continue
        const list = owners.get(topicId) ?? []
        list.push({ member, cohort, position })
        owners.set(topicId, list)
      }
    }
  }
  return owners
}

/** Topics that are assigned together because they have the same partition count and subscribers. */
type CoAssignedTopics = readonly [SubscribedTopic, ...SubscribedTopic[]]

/**
 * Returns the members that may receive a partition of the given topics. The members are sorted in
 * the order in which they receive partitions. Each entry includes the partition numbers that the
 * member owned before.
 *
 * N partitions need at most N members, so the result contains only the first N subscribers and the
 * previous owners. Visiting every subscriber would make the assignor's running time proportional to
 * members times topics.
 */
function candidates(
  family: CoAssignedTopics,
  owners: ReadonlyMap<string, readonly RankedMember[]>,
) {
  const [{ partitionCount, cohorts }] = family
  const found = new Map<Subscriber, RankedMember & { readonly held: Iterable<number> }>()
  for (const { id } of family) {
    for (const owner of owners.get(id) ?? []) {
      const held = owner.member.previous.get(id) ?? []
      if (!found.has(owner.member)) found.set(owner.member, { ...owner, held })
    }
  }
  let left = partitionCount
  for (const cohort of cohorts) {
    for (const [position, member] of cohort.members.slice(0, Math.max(0, left)).entries()) {
      if (!found.has(member)) found.set(member, { member, cohort, position, held: [] })
    }
    left -= cohort.members.length
  }
  return [...found.values()].sort((a, b) => {
    return a.cohort.index - b.cohort.index || a.position - b.position
  })
}

/**
 * Splits the partition numbers among the subscribers of the topics in `family`. These topics have
 * the same partition count and the same subscribers, so one split applies to all of them.
 */
function split(
  family: CoAssignedTopics,
  owners: ReadonlyMap<string, readonly RankedMember[]>,
): MemberPartitions[] {
  const [{ partitionCount }] = family
  const memberCount = subscriberCount(family[0])
  const quota = Math.floor(partitionCount / memberCount)
  const taken = new Set<number>()
  const shares = candidates(family, owners).map(
    ({ member: { memberId }, held }): MemberPartitions => {
      const numbers = [...held].filter(number => number < partitionCount && !taken.has(number))
      for (const number of numbers) taken.add(number)
      return { memberId, numbers: numbers.sort((a, b) => a - b), quota }
    },
  )
  // When the split is uneven, the extra partitions go first to members that would otherwise lose a
  // partition.
  const above = shares.filter(({ numbers }) => numbers.length > quota)
  const others = shares.filter(({ numbers }) => numbers.length <= quota)
  for (const share of [...above, ...others].slice(0, partitionCount % memberCount)) {
    share.quota += 1
  }
  for (const share of shares) {
    for (const number of share.numbers.splice(share.quota)) taken.delete(number)
  }
  let next = 0
  for (const share of shares) {
    for (; share.numbers.length < share.quota; next++) {
      if (!taken.has(next)) share.numbers.push(next)
    }
  }
  return shares
}
