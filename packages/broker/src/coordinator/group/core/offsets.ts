// The group offsets of one shard, in two views: the latest appended values, which operations are
// based on, and the values below the high watermark, which are served to clients.

import type { CommittedOffset, OffsetCommitRecord, OffsetTombstoneRecord } from './records.ts'

/** The offset of one group for one partition. */
interface Cell {
  /** The value according to all appended records. */
  appended: CommittedOffset | undefined
  /** The value according to the committed records. */
  committed: CommittedOffset | undefined
  /** The number of appended records for this cell that are not yet committed. */
  pendingCount: number
}

type Topics = Map<string, Map<number, Cell>>

/** Which of the two states to read. */
export type View = 'appended' | 'committed'

/**
 * Modified only by `replay` and `committed`, so loading and serving run the same code.
 *
 * Invariants: without pending records both views of a cell are equal; a cell that is empty in both
 * is removed.
 */
export class Offsets {
  readonly #groups = new Map<string, Topics>()
  #metadataBytes = 0

  /** Approximate memory used by the metadata strings of the offsets. */
  get metadataBytes(): number {
    return this.#metadataBytes
  }

  /** Applies a record to the appended view. */
  replay(record: OffsetCommitRecord | OffsetTombstoneRecord): void {
    const cell = this.#cell(record)
    const value = record.kind === 'offsetCommit' ? record.value : undefined
    this.#metadataBytes += metadataBytes(value) - metadataBytes(cell.appended)
    cell.appended = value
    cell.pendingCount += 1
  }

  /** Applies a previously replayed record to the committed view. */
  committed(record: OffsetCommitRecord | OffsetTombstoneRecord): void {
    const cell = this.#cell(record)
    cell.committed = record.kind === 'offsetCommit' ? record.value : undefined
    cell.pendingCount -= 1
    const isGone = cell.pendingCount === 0 && cell.committed === undefined
    if (isGone) this.#remove(record.groupId, record.topic, record.partition)
  }

  get(view: View, groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#groups.get(groupId)?.get(topic)?.get(partition)?.[view]
  }

  /** Whether a record of the partition is in the log but not committed. */
  isPending(groupId: string, topic: string, partition: number): boolean {
    const cell = this.#groups.get(groupId)?.get(topic)?.get(partition)
    return cell !== undefined && cell.pendingCount > 0
  }

  /** Whether the group has any offset. */
  has(view: View, groupId: string): boolean {
    return !this.visit(view, groupId, () => false)
  }

  /** The topics with an offset in either view, in no particular order. */
  topics(groupId: string): Iterable<string> {
    return this.#groups.get(groupId)?.keys() ?? []
  }

  /** The partitions of a topic with an offset in either view. */
  partitions(groupId: string, topic: string): Iterable<number> {
    return this.#groups.get(groupId)?.get(topic)?.keys() ?? []
  }

  /** The groups with an offset in either view. */
  groupIds(): Iterable<string> {
    return this.#groups.keys()
  }

  /** Visits the group's offsets until `visit` returns false. Returns false if stopped early. */
  visit(
    view: View,
    groupId: string,
    visit: (topic: string, partition: number, value: CommittedOffset) => boolean,
  ): boolean {
    for (const [topic, partitions] of this.#groups.get(groupId) ?? []) {
      for (const [partition, cell] of partitions) {
        const value = cell[view]
        if (value !== undefined && !visit(topic, partition, value)) return false
      }
    }
    return true
  }

  #cell(at: {
    readonly groupId: string
    readonly topic: string
    readonly partition: number
  }): Cell {
    let topics = this.#groups.get(at.groupId)
    if (topics === undefined) {
      topics = new Map()
      this.#groups.set(at.groupId, topics)
    }
    let partitions = topics.get(at.topic)
    if (partitions === undefined) {
      partitions = new Map()
      topics.set(at.topic, partitions)
    }
    let cell = partitions.get(at.partition)
    if (cell === undefined) {
      cell = { appended: undefined, committed: undefined, pendingCount: 0 }
      partitions.set(at.partition, cell)
    }
    return cell
  }

  #remove(groupId: string, topic: string, partition: number): void {
    const topics = this.#groups.get(groupId)
    const partitions = topics?.get(topic)
    partitions?.delete(partition)
    if (partitions?.size === 0) topics?.delete(topic)
    if (topics?.size === 0) this.#groups.delete(groupId)
  }
}

export function metadataBytes(value: { readonly metadata: string } | undefined): number {
  return 2 * (value?.metadata.length ?? 0)
}
