// Decides how many partitions of each topic the members of a group get, if all have the same
// subscription. Their numbers differ by at most one, in each topic and in total.
//
// Each member gets the quotient of a topic's partitions, and the remainder goes to different
// members. So the only choice is which members get an extra partition of which topics.

import { present } from './assert.ts'

export interface SharedTopic<Member> {
  readonly partitionCount: number
  /** How many of its partitions each member owns now. */
  readonly owned: ReadonlyMap<Member, number>
}

/** The topics of which a member gets an extra partition. */
class Extras<Topic> {
  /** The member owns that partition already, so moving it costs a revocation. */
  readonly kept = new Set<Topic>()
  readonly added = new Set<Topic>()

  get size(): number {
    return this.kept.size + this.added.size
  }

  has(topic: Topic): boolean {
    return this.kept.has(topic) || this.added.has(topic)
  }
}

/**
 * If the unowned partitions suffice for an even result, no member gets fewer than it owns. The
 * second round of a cooperative rebalance relies on that. Ties favour earlier members.
 */
export function evenShares<Member, Topic extends SharedTopic<Member>>(
  members: readonly Member[],
  topics: readonly Topic[],
): (member: Member, topic: Topic) => number {
  const byMember = new Map(members.map(member => [member, new Extras<Topic>()]))
  const all = [...byMember.values()]
  const extrasOf = (member: Member): Extras<Topic> => present(byMember.get(member), 'a member')
  const quotient = (topic: Topic): number => Math.floor(topic.partitionCount / members.length)
  const unowned = new Map<Topic, number>()
  for (const topic of topics) {
    const remainder = topic.partitionCount % members.length
    const owners = [...topic.owned].filter(([, count]) => count > quotient(topic))
    const keeping = smallest(
      owners.map(([member]) => extrasOf(member)),
      remainder,
    )
    for (const { kept } of keeping) kept.add(topic)
    if (keeping.length < remainder) unowned.set(topic, remainder - keeping.length)
  }
  for (const [topic, count] of unowned) {
    const others = all.filter(each => !each.has(topic))
    for (const { added } of smallest(others, count)) added.add(topic)
  }
  while (all.length > 0 && moveOne(all)) {}
  return (member, topic) => quotient(topic) + Number(extrasOf(member).has(topic))
}

function smallest<Topic>(extras: Extras<Topic>[], count: number): Extras<Topic>[] {
  return extras.sort((a, b) => a.size - b.size).slice(0, count)
}

/** Returns false if the totals are even. Each move lowers the sum of their squares. */
function moveOne<Topic>(all: readonly Extras<Topic>[]): boolean {
  const most = all.reduce((a, b) => (b.size >= a.size ? b : a))
  const least = all.reduce((a, b) => (b.size < a.size ? b : a))
  if (most.size - least.size < 2) return false
  if (passOn(all, most.size) || passOn(all, least.size + 2)) return true
  for (const topic of most.kept) {
    if (least.has(topic)) continue
    most.kept.delete(topic)
    least.added.add(topic)
    return true
  }
  return false
}

/**
 * Searches breadth-first for a chain of members that pass on added partitions, from one with at
 * least `size` extras to one with two fewer than that. Applies it, or returns false.
 */
function passOn<Topic>(all: readonly Extras<Topic>[], size: number): boolean {
  type Step = { readonly from: Extras<Topic>; readonly topic: Topic }
  const reached = new Map<Extras<Topic>, Step | undefined>()
  for (const each of all) if (each.size >= size) reached.set(each, undefined)
  const tried = new Set<Topic>()
  for (const from of reached.keys()) {
    for (const topic of from.added) {
      if (tried.has(topic)) continue
      tried.add(topic)
      for (let to of all) {
        if (reached.has(to) || to.has(topic)) continue
        reached.set(to, { from, topic })
        if (to.size > size - 2) continue
        for (let step = reached.get(to); step !== undefined; step = reached.get(to)) {
          to.added.add(step.topic)
          step.from.added.delete(step.topic)
          to = step.from
        }
        return true
      }
    }
  }
  return false
}
