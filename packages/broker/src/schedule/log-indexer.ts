// Reads one replica's log and keeps its index of delayed jobs up to date. The index includes
// uncommitted records, but their changes stay in memory. A change is written to disk only once its
// record is committed. So after a log truncation, the indexer only has to discard the changes in
// memory and read the log again from where the index on disk ends.

import { isControlBatch, isTransactionalBatch, readBatchHeader } from '@klamm/protocol'
import type { IndexStore, IndexTable } from '../log-index/index-store.ts'
import { batchAt, batchesFrom, loadFrom } from '../log-index/log-batches.ts'
import type { Partition } from '../partition/partition.ts'
import { type ChangeCount, type Changes, LayeredTable } from './core/layered-table.ts'
import { pack, unpack } from './core/packed.ts'
import { isListKey, type ScheduleCounts, ScheduleIndex } from './core/schedule-index.ts'
import { readCostOf, visitRecords } from './log-reads.ts'
import { idOf, indexedRecordOf } from './schedule-records.ts'

/**
 * The broker buffers updates to its delayed-job indexes in memory. These limits cap the number of
 * buffered updates. Each job causes two updates. Writing the buffer to disk can allocate a 4 KiB
 * page per update, and the process never returns that memory to the OS.
 */
const maxChanges = { perBroker: 30_000, perPartition: 15_000, reservedPerPartition: 100 }
/**
 * An indexing step may process a limited number of records. Large records take longer to read, so a
 * batch counts as at least one record for every `bytesPerRecord` bytes.
 */
const bytesPerRecord = 1_024
const checkpointKey = 's'

interface Checkpoint {
  /** The offset of the first record that the index does not reflect. */
  readonly nextOffset: number
  /**
   * The end offset of the last record batch that was applied to the delayed-job index. Indexing can
   * pause in the middle of a batch, so this offset can be higher than `nextOffset`.
   */
  readonly seenEndOffset: number
  /** The leader epoch of the last record batch that was applied to the delayed-job index. */
  readonly epoch: number
  readonly counts: ScheduleCounts
}

/**
 * A set of index changes that no longer grows. It is written to disk once the records that caused
 * the changes are committed.
 */
interface Sealed extends Pick<Checkpoint, 'nextOffset' | 'seenEndOffset'> {
  readonly changes: Changes
  isBeingStored: boolean
}

/**
 * Updates the schedule index from the log. Methods throw StorageError or IndexMismatchError if the
 * stored index is corrupt.
 */
export class LogIndexer {
  readonly #partition: Partition
  readonly #store: IndexStore
  readonly #count: ChangeCount
  #stored!: IndexTable
  #table!: LayeredTable
  #index!: ScheduleIndex
  #nextOffset = 0
  #seenEndOffset = 0
  #storedOffset = 0
  #sealed: Sealed | undefined
  #sealedOffset = 0
  #truncationCount = 0

  constructor(partition: Partition, store: IndexStore, count: ChangeCount) {
    this.#partition = partition
    this.#store = store
    this.#count = count
    this.#open()
    // If the log was compacted beyond the last indexed offset, the index may have missed tombstones
    // that are now gone. Rebuild the index in that case.
    const isCompacted = partition.log.cleanEndOffset > this.#nextOffset
    if (!this.#resume() || isCompacted) this.#rebuild()
  }

  /**
   * The index of the partition's delayed jobs. It covers the whole log only while `isCurrent` is
   * true. `advance` may replace it with a new object.
   */
  get index(): ScheduleIndex {
    return this.#index
  }

  get isCurrent(): boolean {
    const { logEndOffset, truncationCount } = this.#partition.log
    return this.#nextOffset === logEndOffset && this.#truncationCount === truncationCount
  }

  /** The stored index reflects all records before this offset. */
  get storedOffset(): number {
    return this.#storedOffset
  }

  get hasUnstoredChanges(): boolean {
    return this.#table.size > 0 || this.#nextOffset > this.#sealedOffset
  }

  /**
   * How many of the `wanted` records may be indexed now, given the limits on index changes that are
   * held in memory and not yet stored.
   */
  allowance(wanted: number): number {
    const { size } = this.#table
    if (size < maxChanges.perPartition && this.#count.total < maxChanges.perBroker) return wanted
    // A limit has been reached, but each partition may still buffer a few index updates. An update
    // stays in memory until the log record that caused it is committed. Suppose that the high
    // watermarks of some partitions are stuck. Their updates could fill the broker-wide buffer.
    // Without this reserve, all other partitions would then stop indexing.
    return Math.min(wanted, Math.max(0, maxChanges.reservedPerPartition - size))
  }

  /**
   * Adds about `maxRecords` more records from the log to the index. Returns the amount of work
   * done, measured in records.
   */
  advance(maxRecords: number): number {
    this.#handleTruncation()
    const partition = this.#partition
    const limit = this.allowance(maxRecords)
    if (limit === 0 || this.isCurrent) return 0
    const maxBytes = limit * bytesPerRecord
    const { endOffset } = partition.loaded(loadFrom(partition, this.#nextOffset, maxBytes))
    // The load wakes the replica.
    if (endOffset <= this.#nextOffset) return 0
    const batches = batchesFrom(partition, this.#nextOffset, maxBytes, endOffset)
    // The rest of the log is a gap left by compaction.
    if (batches.length === 0) this.#nextOffset = partition.log.logEndOffset
    let work = 0
    for (const batch of batches) {
      if (work >= limit || (work > 0 && !partition.log.allowance.mayRead())) break
      work += this.#apply(batch, limit - work)
    }
    return Math.max(work, 1)
  }

  /**
   * Returns buffered index changes that are ready to be written to disk, or undefined if none are
   * ready. A change is ready once the record that caused it is committed. Call `stored` after the
   * write. One call may return only some of the changes, and later calls return the rest.
   */
  takeChanges(): readonly [IndexTable, Changes] | undefined {
    this.#handleTruncation()
    if (!this.hasUnstoredChanges) return undefined
    this.#sealed ??= this.#seal()
    const { highWatermark, log } = this.#partition
    const committedOffset = Math.min(highWatermark, log.durableEndOffset)
    if (this.#sealed.seenEndOffset > committedOffset) return undefined
    this.#sealed.isBeingStored = true
    return [this.#stored, this.#sealed.changes]
  }

  stored(): void {
    // If the index was rebuilt while the disk write was running, there is nothing to do. That write
    // saved changes to the old index, which has been discarded.
    if (this.#sealed?.isBeingStored !== true) return
    this.#storedOffset = this.#sealed.nextOffset
    this.#sealed = undefined
    this.#table.stored()
  }

  /** Discards the index changes that are in memory. The stored index is kept. */
  close(): void {
    this.#sealed = undefined
    this.#table.discard(false)
  }

  /** Indexes at most `limit` records of a batch. Returns the work done, as a number of records. */
  #apply(batch: Uint8Array, limit: number): number {
    const header = readBatchHeader(batch)
    const { baseOffset, producerId } = header
    const endOffset = baseOffset + header.lastOffsetDelta + 1
    const isTransactional = isTransactionalBatch(header)
    const info = isTransactional ? batchAt(this.#partition, endOffset - 1) : undefined
    this.#seenEndOffset = endOffset
    let count = 0
    if (info?.marker !== undefined) {
      count = this.#index.applyMarker(producerId, info.marker.isCommit, limit)
    } else if (!isControlBatch(header) && info?.isAborted !== true) {
      const isNew = (offset: number): boolean => offset >= this.#nextOffset
      visitRecords(batch, header, isNew, record => {
        const id = idOf(record.key)
        const indexed = indexedRecordOf(id, record)
        if (isTransactional) this.#index.applyTransactional(id, indexed, producerId)
        else this.#index.apply(id, indexed)
        this.#nextOffset = record.offset + 1
        count += 1
        return count < limit
      })
    }
    if (count < limit) this.#nextOffset = endOffset
    return Math.max(count, Math.ceil(readCostOf(header) / bytesPerRecord))
  }

  #seal(): Sealed {
    const [nextOffset, seenEndOffset] = [this.#nextOffset, this.#seenEndOffset]
    const epoch = this.#epochBefore(seenEndOffset)
    const { jobs, cron, blocked } = this.#index.counts
    const value = pack(nextOffset, seenEndOffset, epoch + 1, jobs, cron, blocked)
    this.#table.set(checkpointKey, value, false)
    this.#sealedOffset = nextOffset
    return { nextOffset, seenEndOffset, changes: this.#table.seal(), isBeingStored: false }
  }

  #handleTruncation(): void {
    const { truncationCount, logStartOffset } = this.#partition.log
    if (this.#truncationCount === truncationCount && this.#nextOffset >= logStartOffset) return
    if (this.#sealed?.isBeingStored !== true) this.#sealed = undefined
    this.#table.discard(this.#sealed !== undefined)
    if (!this.#resume()) this.#rebuild()
  }

  #open(): void {
    this.#stored = this.#store.table(this.#partition.key)
    this.#table = new LayeredTable(this.#stored, isListKey, this.#count)
    this.#storedOffset = this.#checkpoint()?.nextOffset ?? 0
    this.#nextOffset = this.#storedOffset
  }

  /**
   * Resumes indexing from the last checkpoint, which is the log position saved with the index.
   * Returns false if the checkpoint does not match the current log.
   */
  #resume(): boolean {
    const { logStartOffset, logEndOffset, truncationCount } = this.#partition.log
    const checkpoint = this.#checkpoint()
    this.#truncationCount = truncationCount
    this.#index = new ScheduleIndex(this.#table, checkpoint?.counts)
    this.#nextOffset = checkpoint?.nextOffset ?? logStartOffset
    this.#seenEndOffset = checkpoint?.seenEndOffset ?? logStartOffset
    this.#sealedOffset = this.#nextOffset
    if (checkpoint === undefined) return this.#isStoredEmpty()
    const { nextOffset, seenEndOffset, epoch } = checkpoint
    const isInLog = nextOffset >= logStartOffset && seenEndOffset <= logEndOffset
    return isInLog && nextOffset <= logEndOffset && this.#epochBefore(seenEndOffset) === epoch
  }

  #rebuild(): void {
    this.close()
    this.#store.delete(this.#partition.key)
    this.#open()
    this.#resume()
  }

  #checkpoint(): Checkpoint | undefined {
    const value = this.#table.get(checkpointKey)
    if (value === undefined) return undefined
    const epoch = unpack(value, 2) - 1
    const counts = { jobs: unpack(value, 3), cron: unpack(value, 4), blocked: unpack(value, 5) }
    return { nextOffset: unpack(value, 0), seenEndOffset: unpack(value, 1), epoch, counts }
  }

  #isStoredEmpty(): boolean {
    let isEmpty = true
    this.#stored.visit('a', '{', () => {
      isEmpty = false
      return false
    })
    return isEmpty
  }

  #epochBefore(offset: number): number {
    return this.#partition.log.epochs.epochAt(offset - 1) ?? -1
  }
}
