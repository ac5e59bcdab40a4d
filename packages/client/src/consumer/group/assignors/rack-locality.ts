// Rack-aware assignment (KIP-881): a consumer can fetch a partition within its own rack if a
// replica is there (KIP-392).

import type { AssignorInput, GroupMember } from './assignor.ts'
import { compareText, type TopicPartition } from './partitions.ts'

export type IsNear = (member: GroupMember, topic: string, partition: number) => boolean

/** Returns undefined if racks make no difference to the assignment. */
export function nearness({ members, partitionRacks }: AssignorInput): IsNear | undefined {
  const places = new Set(members.flatMap(({ rackId }) => rackId ?? []))
  if (partitionRacks === undefined || places.size === 0) return undefined
  const layouts = new Set<string>()
  for (const racks of [...partitionRacks.values()].flat()) {
    const reached = [...places].filter(place => racks.includes(place))
    layouts.add(reached.sort(compareText).join('\0'))
  }
  if (layouts.size < 2) return undefined
  return ({ rackId }, topic, partition) => {
    return rackId !== undefined && partitionRacks.get(topic)?.[partition]?.includes(rackId) === true
  }
}

/** A member and its proposed partitions. */
export interface Lot {
  readonly member: GroupMember
  readonly partitions: TopicPartition[]
}

/**
 * Swaps partitions between members to improve rack locality. Counts per member are unchanged, and
 * each swap increases the number of rack-local partitions and lowers it for neither member.
 */
export function exchange(lots: readonly Lot[], isNear: IsNear): void {
  const isFor = ({ member }: Lot, { topic, partition }: TopicPartition): boolean =>
    isNear(member, topic, partition)
  const mayTake = ({ member }: Lot, { topic }: TopicPartition): boolean =>
    member.topics.includes(topic)
  for (const lot of lots) {
    for (const [at, far] of lot.partitions.entries()) {
      if (isFor(lot, far)) continue
      for (const other of lots) {
        if (other === lot || !mayTake(other, far) || !isFor(other, far)) continue
        const there = other.partitions.findIndex(each => {
          return mayTake(lot, each) && (isFor(lot, each) || !isFor(other, each))
        })
        const back = other.partitions[there]
        if (back === undefined) continue
        lot.partitions[at] = back
        other.partitions[there] = far
        break
      }
    }
  }
}
