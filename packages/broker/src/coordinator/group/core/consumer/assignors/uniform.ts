// The `uniform` assignor, which works in three steps:
// - Members keep the partitions that they already have.
// - Each unassigned partition goes to the subscriber with the fewest partitions.
// - A partition moves if its owner has at least two partitions more than another subscriber of its
//   topic. The most loaded members give up partitions first.
//
// If all members have the same subscription, `evenShares` decides instead, which also balances each
// topic.

import { evenShares, Heap, present } from '@klamm/base'
import type { Topic } from '../../context.ts'
import { add, has, type PartitionSet } from '../partitions.ts'
import {
  type Cohort,
  groupBySubscription,
  type SubscribedTopic,
  type Subscriber,
  subscriberCount,
} from './subscribers.ts'

/** The maximum number of topics to compare when choosing a partition to take from a member. */
const maxCandidates = 16

/** The most members times topics for which `evenShares` may block the event loop. */
const maxEvenShares = 2_000

/**
 * Limits how long balancing can block the event loop. When members have different subscriptions,
 * finding a new owner for a partition takes many comparisons between subscriptions. The assignor
 * stops after this many comparisons and returns a partly balanced assignment. Its next run
 * continues from that assignment.
 */
const maxComparisons = 10_000_000

/**
 * How many more subscription comparisons the assignor may make before it stops balancing. No
 * comparisons are counted if all members have the same subscription.
 */
interface ComparisonBudget {
  left: number
}

export function assignUniformly(
  subscribers: readonly Subscriber[],
  comparisons = maxComparisons,
): Map<string, PartitionSet> {
  const { cohorts, topics } = groupBySubscription(subscribers)
  const pools = cohorts.map(cohort => new CohortMembers(cohort))
  const holders = pools.flatMap(pool => pool.holders)
  const taken = keepPrevious(holders, topics)
  if (pools.length === 1 && topics.length > 1 && holders.length * topics.length <= maxEvenShares) {
    balanceEachTopic(holders, topics, taken)
    return resultOf(holders)
  }
  // Assign topics with few subscribers first, before other topics fill up those subscribers.
  const sorted = topics
    .map(topic => ({ topic, count: subscriberCount(topic) }))
    .sort((a, b) => a.count - b.count)
  for (const { topic } of sorted) assignUnassigned(topic, taken, pools)
  const budget = { left: comparisons }
  // Every move lowers the sum of the squared loads, so the loop terminates.
  while (balance(holders, pools, budget) > 0);
  return resultOf(holders)
}

function balanceEachTopic(
  holders: readonly MemberLoad[],
  topics: readonly Topic[],
  taken: PartitionSet,
): void {
  const countIn = (holder: MemberLoad, id: string): number => holder.partitions.get(id)?.length ?? 0
  const shared = topics.map(({ id, partitionCount }) => {
    return { id, partitionCount, owned: new Map(holders.map(each => [each, countIn(each, id)])) }
  })
  const shareOf = evenShares(holders, shared)
  for (const topic of shared) {
    const { id, partitionCount: length } = topic
    const free = Array.from({ length }, (_, n) => n).filter(n => !has(taken, id, n))
    const lacking = (holder: MemberLoad): number => shareOf(holder, topic) - countIn(holder, id)
    for (const holder of holders) while (lacking(holder) < 0) free.push(holder.take(id))
    for (const holder of holders) {
      for (const partition of free.splice(0, lacking(holder))) holder.give(id, partition)
    }
  }
}

function resultOf(holders: readonly MemberLoad[]): Map<string, PartitionSet> {
  return new Map(
    holders.map(({ subscriber, partitions }) => [
      subscriber.memberId,
      new Map([...partitions].map(([topicId, list]) => [topicId, new Set(list)])),
    ]),
  )
}

/** A member and the partitions assigned to it so far. */
class MemberLoad {
  readonly subscriber: Subscriber
  readonly partitions = new Map<string, number[]>()
  readonly pool: CohortMembers
  load = 0

  constructor(subscriber: Subscriber, pool: CohortMembers) {
    this.subscriber = subscriber
    this.pool = pool
  }

  give(topicId: string, partition: number): void {
    const list = this.partitions.get(topicId) ?? []
    list.push(partition)
    this.partitions.set(topicId, list)
    this.load += 1
    this.pool.loadChanged(this)
  }

  /**
   * Removes and returns the member's most recently assigned partition of this topic. The topic
   * moves to the end of the iteration order of `partitions`.
   */
  take(topicId: string): number {
    const list = this.partitions.get(topicId) ?? []
    const partition = present(list.pop(), 'the member has no partition of this topic to move')
    this.partitions.delete(topicId)
    if (list.length > 0) this.partitions.set(topicId, list)
    this.load -= 1
    this.pool.loadChanged(this)
    return partition
  }
}

/** The members of a cohort (members with the same subscription), ordered by load. */
class CohortMembers {
  readonly topicIds: ReadonlySet<string>
  readonly holders: readonly MemberLoad[]
  /** Members by load. May contain outdated entries, which `leastLoaded` discards. */
  readonly #byLoad = new Heap<{ readonly holder: MemberLoad; readonly load: number }>()

  constructor({ topicIds, members }: Cohort) {
    this.topicIds = topicIds
    this.holders = members.map(member => new MemberLoad(member, this))
    for (const holder of this.holders) this.loadChanged(holder)
  }

  get leastLoaded(): MemberLoad {
    for (;;) {
      const { holder, load } = present(
        this.#byLoad.peek(),
        'the assignor found a subscription that has no members',
      )
      if (holder.load === load) return holder
      this.#byLoad.pop()
    }
  }

  loadChanged(holder: MemberLoad): void {
    this.#byLoad.push(holder.load, { holder, load: holder.load })
  }
}

/** Returns the partitions that remain with their previous owner, before balancing. */
function keepPrevious(holders: readonly MemberLoad[], topics: readonly Topic[]): PartitionSet {
  const byId = new Map(topics.map(topic => [topic.id, topic]))
  const taken = new Map<string, Set<number>>()
  for (const holder of holders) {
    const { previous } = holder.subscriber
    // Iterate over the previously assigned topics, not the subscribed ones: with a regex
    // subscription, every member may be subscribed to thousands of topics.
    const held = [...previous.keys()]
      .flatMap(id => (holder.pool.topicIds.has(id) ? (byId.get(id) ?? []) : []))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    for (const { id, partitionCount } of held) {
      for (const partition of previous.get(id) ?? []) {
        if (partition >= partitionCount || has(taken, id, partition)) continue
        add(taken, id, partition)
        holder.give(id, partition)
      }
    }
  }
  return taken
}

/** Assigns each unassigned partition to the subscriber with the fewest partitions. */
function assignUnassigned(
  topic: SubscribedTopic,
  taken: PartitionSet,
  pools: readonly CohortMembers[],
): void {
  if (taken.get(topic.id)?.size === topic.partitionCount) return
  const eligible = new Heap<MemberLoad>()
  const offer = ({ leastLoaded }: CohortMembers) => eligible.push(leastLoaded.load, leastLoaded)
  for (const { index } of topic.cohorts)
    offer(present(pools[index], 'the assignor has no member list for one of the subscriptions'))
  for (let partition = 0; partition < topic.partitionCount; partition++) {
    if (has(taken, topic.id, partition)) continue
    const leastLoaded = present(eligible.pop(), 'no subscriber is available for a subscribed topic')
    leastLoaded.give(topic.id, partition)
    offer(leastLoaded.pool)
  }
}

/**
 * Evens out the assignment by repeatedly moving a partition from the most loaded member to a less
 * loaded member. Returns the number of moves.
 */
function balance(
  holders: readonly MemberLoad[],
  pools: readonly CohortMembers[],
  budget: ComparisonBudget,
): number {
  const donors = new Heap<MemberLoad>()
  for (const holder of holders) donors.push(-holder.load, holder)
  let moves = 0
  for (let donor = donors.pop(); donor !== undefined && budget.left > 0; donor = donors.pop()) {
    budget.left -= pools.length - 1
    let best: { readonly recipient: MemberLoad; readonly topicId: string } | undefined
    for (const { leastLoaded: recipient } of pools) {
      if (recipient.load >= (best?.recipient.load ?? donor.load - 1)) continue
      if (budget.left <= 0) break
      const topicId = topicToMove(donor, recipient, budget)
      if (topicId !== undefined) best = { recipient, topicId }
    }
    if (best === undefined) continue
    best.recipient.give(best.topicId, donor.take(best.topicId))
    donors.push(-donor.load, donor)
    moves += 1
  }
  return moves
}

/**
 * Chooses the topic of the partition that moves from `donor` to `recipient`. Prefers the topic in
 * which the donor's partition count exceeds the recipient's by the most. Some topics carry more
 * traffic than others, so each topic should be spread evenly too. At most `maxCandidates` topics
 * are compared.
 */
function topicToMove(
  donor: MemberLoad,
  recipient: MemberLoad,
  budget: ComparisonBudget,
): string | undefined {
  let best: string | undefined
  let bestSurplus = Number.NEGATIVE_INFINITY
  let candidates = 0
  for (const [topicId, { length }] of donor.partitions) {
    if (recipient.pool !== donor.pool) budget.left -= 1
    if (!recipient.pool.topicIds.has(topicId)) continue
    const surplus = length - (recipient.partitions.get(topicId)?.length ?? 0)
    if (surplus > bestSurplus) [best, bestSurplus] = [topicId, surplus]
    candidates += 1
    if (candidates === maxCandidates) break
  }
  return best
}
