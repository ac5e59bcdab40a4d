// The in-memory table of one share coordinator shard. The table maps a group, topic and partition
// to the state of that share partition.

import type { PartitionId, PartitionState, StateRecord, StoredState } from './types.ts'

/** Approximate memory used by the state of one share partition, excluding its offset ranges. */
const partitionOverheadBytes = 384

interface GroupState {
  readonly topics: Map<string, Map<number, StoredState>>
  partitionCount: number
  /**
   * The last state epoch that was issued for this group, or 0 if no epoch record of this group was
   * replayed (compaction may have removed it).
   */
  lastEpoch: number
}

/** Invariant: every group and topic in the table has at least one partition. */
export class StateTable {
  readonly #groups = new Map<string, GroupState>()
  #epoch = 0
  #bytes = 0

  /**
   * The last state epoch issued. All groups of the shard share this counter, so an epoch is never
   * reused, even after a group's state has been deleted.
   */
  get epoch(): number {
    return this.#epoch
  }

  /** The approximate memory that all stored states in the table use, in bytes. */
  get bytes(): number {
    return this.#bytes
  }

  groupIds(): Iterable<string> {
    return this.#groups.keys()
  }

  lastEpochOf(groupId: string): number {
    return this.#groups.get(groupId)?.lastEpoch ?? 0
  }

  partitionCountOf(groupId: string): number {
    return this.#groups.get(groupId)?.partitionCount ?? 0
  }

  hasTopic(groupId: string, topicId: string): boolean {
    return this.#groups.get(groupId)?.topics.has(topicId) === true
  }

  get(groupId: string, { topicId, partition }: PartitionId): StoredState | undefined {
    return this.#groups.get(groupId)?.topics.get(topicId)?.get(partition)
  }

  *partitionsOf(groupId: string, isWanted: (topicId: string) => boolean): Iterable<PartitionState> {
    for (const [topicId, partitions] of this.#groups.get(groupId)?.topics ?? []) {
      if (!isWanted(topicId)) continue
      for (const [partition, state] of partitions) yield { ...state, topicId, partition }
    }
  }

  replay(record: StateRecord): void {
    const { groupId } = record
    const known = this.#groups.get(groupId)
    if (record.kind === 'epoch') {
      this.#epoch = record.epoch
      if (known !== undefined) known.lastEpoch = record.epoch
      return
    }
    const { topicId, partition, value } = record
    const group: GroupState = known ?? { topics: new Map(), partitionCount: 0, lastEpoch: 0 }
    const partitions = group.topics.get(topicId) ?? new Map<number, StoredState>()
    this.#bytes += bytesOf(groupId, value) - bytesOf(groupId, partitions.get(partition))
    group.partitionCount -= partitions.size
    if (value === undefined) partitions.delete(partition)
    // Copy `ranges`: the array may be a view into a whole request or record batch, which it would
    // keep in memory.
    else partitions.set(partition, { ...value, ranges: new Uint8Array(value.ranges) })
    group.partitionCount += partitions.size
    if (partitions.size === 0) group.topics.delete(topicId)
    else group.topics.set(topicId, partitions)
    if (group.topics.size === 0) this.#groups.delete(groupId)
    else this.#groups.set(groupId, group)
  }
}

export function bytesOf(groupId: string, state: StoredState | undefined): number {
  return state === undefined ? 0 : partitionOverheadBytes + groupId.length + state.ranges.length
}
