// The group offsets of one __consumer_offsets partition, in two views: the latest appended values,
// which operations are based on, and the values below the high watermark, which are served to
// clients. Offsets of open transactions (KIP-447) are in neither view until their commit marker
// arrives.

import { offsetBytes, offsetTableBytes } from './group-bytes.ts'
import type { CommittedOffset, OffsetCommitRecord, OffsetTombstoneRecord } from './records.ts'

/** The offset of one group for one partition. */
interface Cell {
  /** The latest offset in the log, whether or not its record is replicated yet. */
  appended: CommittedOffset | undefined
  /** The latest offset whose record is replicated (below the high watermark). */
  committed: CommittedOffset | undefined
  /** The number of records for this offset that are in the log but not yet replicated. */
  pendingCount: number
  /**
   * Orders offset records: a record later in the log has a higher sequence number. This is the
   * number of the record that last changed this group's offset for this partition.
   */
  sequence: number
  /** The offsets of open transactions, by producer id; undefined if there are none. */
  open: Map<number, OpenOffset> | undefined
}

interface OpenOffset {
  readonly record: OffsetCommitRecord
  readonly sequence: number
}

/**
 * Approximate memory used by one offset in an open transaction, excluding the offset's metadata.
 */
export const openOffsetBytes = 512

type Key = Omit<OffsetTombstoneRecord, 'kind'>

type Topics = Map<string, Map<number, Cell>>

/** Whether to read the latest appended offsets or only those below the high watermark. */
export type View = 'appended' | 'committed'

/**
 * Stores the offsets of consumer groups. They change only when a record or transaction marker is
 * appended to the log, and again when the high watermark passes it. The same code therefore runs
 * while loading the log and while serving requests. Of two offsets for a partition, the one whose
 * record is later in the log wins, regardless of the order of their transaction markers, because
 * compaction keeps the later record.
 *
 * Invariants: each group and partition has one entry (a `Cell`) with the latest appended offset and
 * the latest replicated offset. The two are equal once all of the entry's records are replicated.
 * An entry that has neither offset and belongs to no transaction is removed.
 */
export class Offsets {
  readonly #groups = new Map<string, Topics>()
  /**
   * Maps each producer id to the entries (one per group and partition) for which that producer's
   * open transaction has an offset.
   */
  readonly #transactions = new Map<number, Set<Cell>>()
  /**
   * For each transaction marker that is in the log but not yet replicated: the offset records that
   * the marker put into effect.
   */
  readonly #markers: OffsetCommitRecord[][] = []
  #sequence = 0
  #heldBytes = 0
  #retainedBytes = 0

  /** Approximate memory used by metadata strings and by the offsets of open transactions. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Approximate memory used by the stored offsets, excluding what `heldBytes` counts. */
  get retainedBytes(): number {
    return this.#retainedBytes
  }

  /**
   * Applies an appended record to the `appended` offsets. A tombstone also deletes the offsets that
   * open transactions have for the partition.
   */
  replay(record: OffsetCommitRecord | OffsetTombstoneRecord): void {
    const cell = this.#cell(record)
    this.#sequence += 1
    this.#set(cell, record.kind === 'offsetCommit' ? record.value : undefined, this.#sequence)
    if (record.kind === 'offsetCommit') return
    for (const producerId of [...(cell.open?.keys() ?? [])])
      this.#removeOpenOffset(cell, producerId)
  }

  /** Holds the record until its producer's transaction marker is appended. */
  replayTransactional(record: OffsetCommitRecord, producerId: number): void {
    const cell = this.#cell(record)
    this.#removeOpenOffset(cell, producerId)
    this.#sequence += 1
    cell.open ??= new Map()
    cell.open.set(producerId, { record, sequence: this.#sequence })
    this.#transactions.set(producerId, (this.#transactions.get(producerId) ?? new Set()).add(cell))
    this.#heldBytes += openOffsetBytes + metadataBytes(record.value)
  }

  /**
   * Applies an appended transaction marker. On commit, the transaction's offsets become the
   * `appended` offsets; on abort, they are discarded.
   */
  replayMarker(producerId: number, isCommit: boolean): void {
    const effective: OffsetCommitRecord[] = []
    for (const cell of [...(this.#transactions.get(producerId) ?? [])]) {
      const open = this.#removeOpenOffset(cell, producerId)
      if (open === undefined) continue
      if (isCommit && open.sequence > cell.sequence) {
        this.#set(cell, open.record.value, open.sequence)
        effective.push(open.record)
      } else this.#removeIfEmpty(cell, open.record)
    }
    this.#markers.push(effective)
  }

  /**
   * Call when the high watermark passes the next transaction marker. The offsets that the marker
   * put into effect become visible to clients.
   */
  committedMarker(): void {
    for (const record of this.#markers.shift() ?? []) this.committed(record)
  }

  /** Applies a record to the `committed` offsets, once it is below the high watermark. */
  committed(record: OffsetCommitRecord | OffsetTombstoneRecord): void {
    const cell = this.#cell(record)
    cell.committed = record.kind === 'offsetCommit' ? record.value : undefined
    cell.pendingCount -= 1
    this.#removeIfEmpty(cell, record)
  }

  get(view: View, groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#groups.get(groupId)?.get(topic)?.get(partition)?.[view]
  }

  /** Whether an offset record for this partition is in the log but not yet replicated. */
  isPending(groupId: string, topic: string, partition: number): boolean {
    const cell = this.#groups.get(groupId)?.get(topic)?.get(partition)
    return cell !== undefined && cell.pendingCount > 0
  }

  isInTransaction(groupId: string, topic: string, partition: number): boolean {
    return this.#groups.get(groupId)?.get(topic)?.get(partition)?.open !== undefined
  }

  /**
   * The offsets that the group may have for the partition once all open transactions have ended:
   * the latest offset written to the log (replicated or not), and the offset of each open
   * transaction.
   */
  candidates(groupId: string, topic: string, partition: number): CommittedOffset[] {
    const cell = this.#groups.get(groupId)?.get(topic)?.get(partition)
    const values = cell?.appended === undefined ? [] : [cell.appended]
    for (const { record } of cell?.open?.values() ?? []) values.push(record.value)
    return values
  }

  /**
   * The partitions for which the group has an offset, including offsets that are not replicated yet
   * or are in an open transaction.
   */
  *partitionsOf(
    groupId: string,
  ): Iterable<{ topic: string; partition: number; values: readonly CommittedOffset[] }> {
    for (const [topic, partitions] of this.#groups.get(groupId) ?? []) {
      for (const partition of partitions.keys()) {
        const values = this.candidates(groupId, topic, partition)
        if (values.length > 0) yield { topic, partition, values }
      }
    }
  }

  /** Whether the group has any offset, even one that is unreplicated or in an open transaction. */
  has(groupId: string): boolean {
    const [first] = this.partitionsOf(groupId)
    return first !== undefined
  }

  /**
   * The topics for which the group has any offset (replicated, not yet replicated or in an open
   * transaction), in no particular order.
   */
  topics(groupId: string): Iterable<string> {
    return this.#groups.get(groupId)?.keys() ?? []
  }

  /**
   * The partitions of a topic for which the group has any offset (replicated, not yet replicated or
   * in an open transaction).
   */
  partitions(groupId: string, topic: string): Iterable<number> {
    return this.#groups.get(groupId)?.get(topic)?.keys() ?? []
  }

  /** The groups that have any offset (replicated, not yet replicated or in an open transaction). */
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

  #cell(at: Key): Cell {
    let topics = this.#groups.get(at.groupId)
    if (topics === undefined) {
      topics = new Map()
      this.#groups.set(at.groupId, topics)
      this.#retainedBytes += offsetTableBytes(at.groupId)
    }
    let partitions = topics.get(at.topic)
    if (partitions === undefined) {
      partitions = new Map()
      topics.set(at.topic, partitions)
      this.#retainedBytes += offsetTableBytes(at.topic)
    }
    let cell = partitions.get(at.partition)
    if (cell === undefined) {
      cell = {
        appended: undefined,
        committed: undefined,
        pendingCount: 0,
        sequence: 0,
        open: undefined,
      }
      partitions.set(at.partition, cell)
      this.#retainedBytes += offsetBytes
    }
    return cell
  }

  #set(cell: Cell, value: CommittedOffset | undefined, sequence: number): void {
    this.#heldBytes += metadataBytes(value) - metadataBytes(cell.appended)
    cell.appended = value
    cell.sequence = sequence
    cell.pendingCount += 1
  }

  /**
   * Removes and returns the offset that the producer's open transaction has written for one group
   * and partition. `cell` is the entry for that group and partition.
   */
  #removeOpenOffset(cell: Cell, producerId: number): OpenOffset | undefined {
    const open = cell.open?.get(producerId)
    if (open === undefined) return undefined
    cell.open?.delete(producerId)
    if (cell.open?.size === 0) cell.open = undefined
    const cells = this.#transactions.get(producerId)
    cells?.delete(cell)
    if (cells?.size === 0) this.#transactions.delete(producerId)
    this.#heldBytes -= openOffsetBytes + metadataBytes(open.record.value)
    return open
  }

  #removeIfEmpty(cell: Cell, { groupId, topic, partition }: Key): void {
    if (cell.pendingCount > 0 || cell.committed !== undefined || cell.open !== undefined) return
    const topics = this.#groups.get(groupId)
    const partitions = topics?.get(topic)
    if (topics === undefined || !partitions?.delete(partition)) return
    this.#retainedBytes -= offsetBytes
    if (partitions.size > 0) return
    topics.delete(topic)
    this.#retainedBytes -= offsetTableBytes(topic)
    if (topics.size > 0) return
    this.#groups.delete(groupId)
    this.#retainedBytes -= offsetTableBytes(groupId)
  }
}

export function metadataBytes(value: { readonly metadata: string } | undefined): number {
  return 2 * (value?.metadata.length ?? 0)
}
