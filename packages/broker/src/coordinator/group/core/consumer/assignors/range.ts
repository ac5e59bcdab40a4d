// The `range` assignor. Topics with the same partition count and the same subscribers are assigned
// together, so that one member gets the same partition numbers of each, as joins require. Members
// keep their partition numbers as far as an even split allows.

import { add, type PartitionSet } from '../partitions.ts'
import { groupBySubscription, type SubscribedTopic, type Subscriber } from './subscribers.ts'

export function assignRanges(subscribers: readonly Subscriber[]): Map<string, PartitionSet> {
  const families = new Map<string, [SubscribedTopic, ...SubscribedTopic[]]>()
  for (const topic of groupBySubscription(subscribers).topics) {
    const key = `${topic.partitionCount} ${topic.cohorts.map(({ index }) => index)}`
    const family = families.get(key)
    if (family === undefined) families.set(key, [topic])
    else family.push(topic)
  }
  const result = new Map(
    subscribers.map(({ memberId }) => [memberId, new Map<string, Set<number>>()]),
  )
  for (const family of families.values()) {
    for (const { memberId, numbers } of split(family)) {
      const assigned = result.get(memberId) ?? new Map<string, Set<number>>()
      for (const { id } of family) for (const number of numbers) add(assigned, id, number)
    }
  }
  return result
}

interface Share {
  readonly memberId: string
  readonly numbers: number[]
  quota: number
}

/** Splits the partition numbers of topics that are assigned together among their subscribers. */
function split(family: readonly [SubscribedTopic, ...SubscribedTopic[]]): Share[] {
  const [{ partitionCount, cohorts }] = family
  const members = cohorts.flatMap(cohort => cohort.members)
  const quota = Math.floor(partitionCount / members.length)
  const taken = new Set<number>()
  const shares = members.map(({ memberId, previous }): Share => {
    const held = family.map(({ id }) => previous.get(id)).find(set => set !== undefined) ?? []
    const numbers = [...held].filter(number => number < partitionCount && !taken.has(number))
    for (const number of numbers) taken.add(number)
    return { memberId, numbers: numbers.sort((a, b) => a - b), quota }
  })
  // The remainder goes first to members that would otherwise lose a partition.
  const above = shares.filter(({ numbers }) => numbers.length > quota)
  const others = shares.filter(({ numbers }) => numbers.length <= quota)
  for (const share of [...above, ...others].slice(0, partitionCount % members.length)) {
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
