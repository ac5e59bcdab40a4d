// Rack-aware assignment (KIP-881). It prefers a consumer in the same rack as one of a partition's
// replicas, because that consumer can fetch without leaving its rack (KIP-392).

import type { AssignorInput, GroupMember } from './assignor.ts'
import { compareText, type TopicPartition } from './partitions.ts'

export type IsSameRack = (member: GroupMember, topic: string, partition: number) => boolean

/**
 * Returns a function that checks whether a partition has a replica in a member's rack. If racks
 * make no difference to the assignment, `rackMatcher` returns undefined instead of a function.
 */
export function rackMatcher({ members, partitionRacks }: AssignorInput): IsSameRack | undefined {
  const places = new Set(members.flatMap(({ rackId }) => rackId ?? []))
  if (partitionRacks === undefined || places.size === 0) return undefined
  const layouts = new Set<string>()
  for (const racks of [...partitionRacks.values()].flat()) {
    const until = [...places].filter(place => racks.includes(place))
    layouts.add(until.sort(compareText).join('\0'))
  }
  if (layouts.size < 2) return undefined
  return ({ rackId }, topic, partition) => {
    return rackId !== undefined && partitionRacks.get(topic)?.[partition]?.includes(rackId) === true
  }
}

/** A member and its proposed partitions. */
export interface MemberShare {
  readonly member: GroupMember
  readonly partitions: TopicPartition[]
}

/** How many more partitions of a topic `a` has than `b`. */
function surplusOf(a: MemberShare, b: MemberShare): (topic: string) => number {
  const counts = new Map<string, number>()
  const surplus = (topic: string): number => counts.get(topic) ?? 0
  for (const { topic } of a.partitions) counts.set(topic, surplus(topic) + 1)
  for (const { topic } of b.partitions) counts.set(topic, surplus(topic) - 1)
  return surplus
}

/**
 * Swaps partitions between members to improve rack locality. Each member keeps its number of
 * partitions. Each swap increases the total number of rack-local partitions, and neither of the two
 * members ends up with fewer of them. No topic becomes less evenly spread.
 */
export function swapForRacks(shares: readonly MemberShare[], isSameRack: IsSameRack): void {
  const isFor = ({ member }: MemberShare, { topic, partition }: TopicPartition): boolean =>
    isSameRack(member, topic, partition)
  const mayTake = ({ member }: MemberShare, { topic }: TopicPartition): boolean =>
    member.topics.includes(topic)
  for (const share of shares) {
    for (const [at, far] of share.partitions.entries()) {
      if (isFor(share, far)) continue
      for (const other of shares) {
        if (other === share || !mayTake(other, far) || !isFor(other, far)) continue
        const surplus = surplusOf(share, other)
        const there = other.partitions.findIndex(each => {
          const staysEven = surplus(far.topic) > 0 && surplus(each.topic) < 0
          if (each.topic !== far.topic && !staysEven) return false
          return mayTake(share, each) && (isFor(share, each) || !isFor(other, each))
        })
        const back = other.partitions[there]
        if (back === undefined) continue
        share.partitions[at] = back
        other.partitions[there] = far
        break
      }
    }
  }
}
