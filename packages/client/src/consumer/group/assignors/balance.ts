// The algorithm of both sticky assignors. It spreads partitions across members as evenly as their
// subscriptions allow, and moves a partition away from its owner only if balance requires it.

import { assert, evenShares, present } from '@klamm/base'
import {
  type AssignorInput,
  assignableTopics,
  type GroupAssignment,
  type GroupMember,
  sortedMembers,
} from './assignor.ts'
import { listOf, partitionsOf, type TopicPartition } from './partitions.ts'
import { rackMatcher, swapForRacks } from './rack-locality.ts'

/** The partitions given to one member so far, while the assignment is being computed. */
interface MemberLoad {
  readonly member: GroupMember
  /**
   * The member's position in the sorted member list. It breaks ties between members that have the
   * same number of partitions.
   */
  readonly index: number
  /** The member's partitions, by topic. */
  readonly held: Map<string, number[]>
  count: number
}

/**
 * Computes a balanced assignment: if member A subscribes to the topic of any of member B's
 * partitions, then B has at most one partition more than A. Owners keep their partitions unless
 * balance or rack locality requires a move. If all members have the same subscription, each topic
 * is balanced too.
 */
export function balance(input: AssignorInput): GroupAssignment {
  const loads = sortedMembers(input.members).map((member, index): MemberLoad => {
    return { member, index, held: new Map(), count: 0 }
  })
  const topics = assignableTopics(input)
  const subscribers = new Map<string, readonly MemberLoad[]>()
  for (const topic of topics) {
    subscribers.set(
      topic,
      loads.filter(({ member }) => member.topics.includes(topic)),
    )
  }
  const owners = ownersOf(loads, subscribers, input.partitionCounts)
  const unassigned: TopicPartition[] = []
  for (const topic of topics) {
    for (let partition = 0; partition < (input.partitionCounts.get(topic) ?? 0); partition++) {
      const owner = owners.get(topic)?.get(partition)
      if (owner === undefined) unassigned.push({ topic, partition })
      else give(owner, topic, partition)
    }
  }
  const isUniform = [...subscribers.values()].every(({ length }) => length === loads.length)
  if (isUniform) balanceEachTopic(loads, topics, unassigned)
  else balanceTotals(loads, subscribers, unassigned)
  const shares = loads.map(({ member, held }) => ({ member, partitions: entries(held) }))
  const isSameRack = rackMatcher(input)
  if (isSameRack !== undefined) swapForRacks(shares, isSameRack)
  return new Map(
    shares.map(({ member, partitions }) => [member.memberId, partitionsOf(partitions)]),
  )
}

function balanceEachTopic(
  loads: readonly MemberLoad[],
  names: readonly string[],
  unassigned: readonly TopicPartition[],
): void {
  const unowned = Map.groupBy(unassigned, ({ topic }) => topic)
  const topics = names.map(name => {
    const free = (unowned.get(name) ?? []).map(({ partition }) => partition)
    const owners = loads.filter(({ held }) => held.has(name))
    const owned = new Map(owners.map(load => [load, countIn(load, name)]))
    const partitionCount = [...owned.values()].reduce((sum, count) => sum + count, free.length)
    return { name, free, owned, partitionCount }
  })
  const shareOf = evenShares(loads, topics)
  for (const topic of topics) {
    const { name, free, owned } = topic
    const lacking = (load: MemberLoad): number => shareOf(load, topic) - countIn(load, name)
    for (const load of owned.keys()) while (lacking(load) < 0) free.push(take(load, name))
    const takers = loads.filter(load => lacking(load) > 0)
    for (const partition of free) {
      const taker = leastLoaded(takers)
      give(taker, name, partition)
      if (lacking(taker) === 0) takers.splice(takers.indexOf(taker), 1)
    }
  }
}

function balanceTotals(
  loads: readonly MemberLoad[],
  subscribers: ReadonlyMap<string, readonly MemberLoad[]>,
  unassigned: TopicPartition[],
): void {
  // Assign the partitions with the fewest eligible members first; the rest then even out the load.
  const choices = ({ topic }: TopicPartition) => subscribers.get(topic)?.length ?? 0
  unassigned.sort((a, b) => choices(a) - choices(b))
  for (const { topic, partition } of unassigned) {
    give(leastLoaded(subscribers.get(topic) ?? []), topic, partition)
  }
  while (moveOne(loads, subscribers)) {}
}

function countIn({ held }: MemberLoad, topic: string): number {
  return held.get(topic)?.length ?? 0
}

/**
 * Determines the current owner of each partition from the members' claims. If two members claim a
 * partition, the member with the later generation wins; if the generations are equal, the partition
 * has no owner. Claims to deleted partitions or unsubscribed topics are ignored.
 */
function ownersOf(
  loads: readonly MemberLoad[],
  subscribers: ReadonlyMap<string, readonly MemberLoad[]>,
  partitionCounts: ReadonlyMap<string, number>,
): Map<string, Map<number, MemberLoad>> {
  const claims = new Map<
    string,
    Map<number, { load: MemberLoad | undefined; generationId: number }>
  >()
  for (const load of loads) {
    const { owned, generationId } = load.member
    for (const { topic, partition } of listOf(owned)) {
      const exists = partition < (partitionCounts.get(topic) ?? 0)
      if (!exists || subscribers.get(topic)?.includes(load) !== true) continue
      const ofTopic = claims.getOrInsert(topic, new Map())
      const other = ofTopic.get(partition)
      if (other === undefined || other.generationId < generationId) {
        ofTopic.set(partition, { load, generationId })
      } else if (other.generationId === generationId) {
        ofTopic.set(partition, { load: undefined, generationId })
      }
    }
  }
  const owners = new Map<string, Map<number, MemberLoad>>()
  for (const [topic, ofTopic] of claims) {
    const known = new Map<number, MemberLoad>()
    for (const [partition, { load }] of ofTopic) if (load !== undefined) known.set(partition, load)
    owners.set(topic, known)
  }
  return owners
}

/**
 * Moves one partition from its owner to a member that holds at least two partitions fewer, trying
 * the most loaded owner first. Returns false if there is no such move. Each move reduces the
 * imbalance, so the caller's loop terminates.
 */
function moveOne(
  loads: readonly MemberLoad[],
  subscribers: ReadonlyMap<string, readonly MemberLoad[]>,
): boolean {
  const byLoad = [...loads].sort((a, b) => b.count - a.count || b.index - a.index)
  for (const from of byLoad) {
    let best: { readonly topic: string; readonly to: MemberLoad; readonly gap: number } | undefined
    for (const topic of from.held.keys()) {
      const to = leastLoaded(subscribers.get(topic) ?? [])
      if (from.count - to.count < 2) continue
      // Among equal recipients, take from the topic in which the two members differ most.
      const gap = countIn(from, topic) - countIn(to, topic)
      if (best === undefined || (best.to.count - to.count || gap - best.gap) > 0) {
        best = { topic, to, gap }
      }
    }
    if (best === undefined) continue
    give(best.to, best.topic, take(from, best.topic))
    return true
  }
  return false
}

function leastLoaded(loads: readonly MemberLoad[]): MemberLoad {
  let least: MemberLoad | undefined
  for (const load of loads) if (least === undefined || load.count < least.count) least = load
  return present(least, 'cannot assign a partition: no member subscribes to its topic')
}

function give(load: MemberLoad, topic: string, partition: number): void {
  const held = load.held.get(topic)
  if (held === undefined) load.held.set(topic, [partition])
  else held.push(partition)
  load.count += 1
}

/** Removes the member's most recently added partition of the topic. */
function take(load: MemberLoad, topic: string): number {
  const held = load.held.get(topic)
  const partition = held?.pop()
  assert(
    held !== undefined && partition !== undefined,
    'cannot move a partition from a member that holds no partition of the topic',
  )
  if (held.length === 0) load.held.delete(topic)
  load.count -= 1
  return partition
}

function entries(held: ReadonlyMap<string, readonly number[]>): TopicPartition[] {
  const list: TopicPartition[] = []
  for (const [topic, partitions] of held) {
    for (const partition of partitions) list.push({ topic, partition })
  }
  return list
}
