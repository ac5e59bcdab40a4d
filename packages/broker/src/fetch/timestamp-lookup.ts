// Finds records by timestamp for ListOffsets.
//
// A lookup picks a batch by the max timestamp in its header, and then searches the batch's records.
// The search can find nothing: the matching record may have been deleted, or the header may be
// wrong because it was never validated. The lookup then tries the next batch. It may read many
// batches, so it yields to the event loop between them. It also caches each batch's true max
// timestamp, so that a retried request does not read the same batches again.

import { KafkaError, type TimestampedOffset } from '@klamm/protocol'
import { inlineRecordBytes, maxCorrectedTimestamps } from '../limits.ts'
import { maxTimestampOf } from '../log/core/append-time.ts'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'
import { batchesOf, type RemoteBlock } from '../partition/remote-log.ts'
import type { SearchTask, TaskFailure } from '../records/record-tasks.ts'
import type { RecordWork, RequestBudget } from '../records/record-work.ts'
import { unlessBusy } from '../storage/busy.ts'
import type { BatchInfo } from '../storage/segments/segment-store.ts'

/** The number of batch index rows that a lookup reads at a time. */
const stepBatches = 4_096

/**
 * The cost of reading one entry of a log's batch index. The cost is charged to `inlineRecordBytes`,
 * the byte budget that limits the work in one event loop iteration.
 */
const indexEntryCostBytes = 128

/**
 * The fixed cost of reading one batch, in addition to the batch's size. The cost is charged to
 * `inlineRecordBytes`, the byte budget that limits the work in one event loop iteration.
 */
const readCostBytes = 4_096

/**
 * The maximum number of candidate batches that one pass over the index collects, when a lookup
 * searches for the record with the greatest timestamp.
 */
const maxCandidates = 64

const maxTierAttempts = 3

/** The max timestamp of a batch without records. It is less than every timestamp, even -1. */
const noRecords = -2

/**
 * Caches the true max timestamp of batches whose header claims a higher one. The inner map is keyed
 * by base offset. A cache belongs to one `PartitionLeader`. It cannot become stale, because the log
 * is never truncated while the broker is the leader.
 */
const actualMaxTimestamps = new WeakMap<PartitionLeader, Map<number, number>>()

/**
 * One lookup by timestamp among a partition's records before `endOffset`. On failure, the methods
 * reject with a KafkaError.
 */
export class TimestampLookup {
  readonly #partition: Partition
  readonly #leader: PartitionLeader | undefined
  readonly #endOffset: number
  readonly #work: RecordWork
  readonly #budget: RequestBudget

  constructor(partition: Partition, endOffset: number, work: RecordWork, budget: RequestBudget) {
    this.#partition = partition
    this.#leader = partition.leader
    this.#endOffset = endOffset
    this.#work = work
    this.#budget = budget
  }

  /** Finds the first record whose timestamp is at least `timestamp`. */
  firstAtOrAfter(timestamp: number): Promise<TimestampedOffset | undefined> {
    if (this.#partition.hooks.remote === undefined) return this.#firstLocal(timestamp)
    return this.#inBothTiers(async () => {
      return (await this.#firstRemote(timestamp)) ?? (await this.#firstLocal(timestamp))
    })
  }

  /**
   * Finds the first record with the greatest timestamp. If no record has a timestamp, returns the
   * first record, with timestamp -1.
   */
  latest(): Promise<TimestampedOffset | undefined> {
    if (this.#partition.hooks.remote === undefined) return this.#latestLocal()
    return this.#inBothTiers(async () => this.#latestRemote(await this.#latestLocal()))
  }

  /** Repeats a search during which records have left the disk, since it may have missed them. */
  async #inBothTiers(search: () => Promise<TimestampedOffset | undefined>) {
    const { log } = this.#partition
    for (let attempt = 0; attempt < maxTierAttempts; attempt++) {
      const { logStartOffset } = log
      const record = await search()
      this.#checkLeader()
      if (log.logStartOffset === logStartOffset) return record
      if (record !== undefined && record.offset < logStartOffset) return record
    }
    throw new KafkaError('OFFSET_NOT_AVAILABLE', 'records left the disk during the lookup')
  }

  async #firstRemote(timestamp: number): Promise<TimestampedOffset | undefined> {
    const { log, startOffset } = this.#partition
    const { remote } = this.#partition.hooks
    for (let offset = startOffset; offset < log.logStartOffset;) {
      const block = await remote?.blockByTime(timestamp, offset)
      if (block === undefined) break
      for (const batch of batchesOf(block, offset, block.to)) {
        const record = await this.#search(batch, timestamp, block)
        if (timestampOf(record) >= timestamp) return record
      }
      offset = block.to
    }
    return undefined
  }

  /** Remote records come first, so they win over `local` also with the same timestamp. */
  async #latestRemote(local: TimestampedOffset | undefined) {
    const { log, startOffset } = this.#partition
    const { remote } = this.#partition.hooks
    if (remote === undefined || startOffset >= log.logStartOffset) return local
    const bound = await remote.maxTimestamp(startOffset)
    if (bound < timestampOf(local)) return local
    let best = await this.#firstRemote(bound)
    if (best !== undefined) return best
    // The record with that timestamp has been deleted, or its batch's header is wrong.
    best = local
    for (let offset = startOffset; offset < log.logStartOffset;) {
      const block = await remote.blockByTime(timestampOf(best), offset)
      if (block === undefined) break
      for (const batch of batchesOf(block, offset, block.to)) {
        if (!this.#mayContainBetter(batch, best)) continue
        const record = await this.#search(batch, this.#maxTimestampOf(batch), block)
        if (record && isBetterMatch(record.timestamp, record.offset, best)) best = record
      }
      offset = block.to
    }
    return best
  }

  async #firstLocal(timestamp: number): Promise<TimestampedOffset | undefined> {
    while (!this.#mayReadIndex()) await this.#yield()
    const first = this.#partition.log.firstBatchAtOrAfterTimestamp(timestamp)
    if (first === undefined || first.baseOffset >= this.#endOffset) return undefined
    const isFound = (record: TimestampedOffset | undefined) => timestampOf(record) >= timestamp
    const record = await this.#search(first, timestamp)
    if (isFound(record)) return record
    for await (const batches of this.#indexChunks(first.lastOffset + 1)) {
      for (const batch of batches) {
        if (this.#maxTimestampOf(batch) < timestamp) continue
        const later = await this.#search(batch, timestamp)
        if (isFound(later)) return later
      }
    }
    return undefined
  }

  async #latestLocal(): Promise<TimestampedOffset | undefined> {
    while (!this.#mayReadIndex()) await this.#yield()
    const top = this.#partition.log.batchWithMaxTimestamp(this.#endOffset)
    if (top === undefined) return undefined
    if (top.maxTimestamp < 0) return this.#firstRecord()
    let best = await this.#search(top, top.maxTimestamp)
    if (best?.timestamp === top.maxTimestamp) return best
    const opened = new Set(best === undefined ? [] : [top.baseOffset])
    for (;;) {
      const candidates = await this.#candidates(best, opened)
      if (candidates.length === 0) return best
      for (const batch of candidates) {
        if (!this.#mayContainBetter(batch, best)) continue
        opened.add(batch.baseOffset)
        const record = await this.#search(batch, this.#maxTimestampOf(batch))
        if (record !== undefined && isBetterMatch(record.timestamp, record.offset, best))
          best = record
      }
    }
  }

  async #firstRecord(): Promise<TimestampedOffset | undefined> {
    for await (const batches of this.#indexChunks(0)) {
      for (const batch of batches) {
        const record = await this.#search(batch, -1)
        if (record !== undefined) return record
      }
    }
    return undefined
  }

  /**
   * Returns the unread batches that may contain a better match than `best`. The batch with the
   * greatest max timestamp comes first.
   */
  async #candidates(best: TimestampedOffset | undefined, opened: ReadonlySet<number>) {
    let candidates: BatchInfo[] = []
    for await (const batches of this.#indexChunks(0)) {
      candidates = batches
        .filter(batch => this.#mayContainBetter(batch, best) && !opened.has(batch.baseOffset))
        .concat(candidates)
        .sort(
          (a, b) =>
            this.#maxTimestampOf(b) - this.#maxTimestampOf(a) || a.baseOffset - b.baseOffset,
        )
        .slice(0, maxCandidates)
    }
    return candidates
  }

  #mayContainBetter(batch: BatchInfo, best: TimestampedOffset | undefined): boolean {
    return isBetterMatch(this.#maxTimestampOf(batch), batch.baseOffset, best)
  }

  #maxTimestampOf(batch: BatchInfo): number {
    if (batch.recordCount === 0) return noRecords
    const known = this.#leader === undefined ? undefined : actualMaxTimestamps.get(this.#leader)
    return known?.get(batch.baseOffset) ?? maxTimestampOf(batch)
  }

  /**
   * Yields the index entries from `fromOffset` on, in chunks. The log may change between chunks.
   */
  async *#indexChunks(fromOffset: number): AsyncGenerator<BatchInfo[]> {
    const { log } = this.#partition
    for (let offset = fromOffset; ;) {
      while (!this.#work.mayRunInline || !this.#mayReadIndex()) await this.#yield()
      this.#checkLeader()
      const batches: BatchInfo[] = []
      for (const batch of log.batches(Math.max(offset, log.logStartOffset), this.#endOffset)) {
        offset = batch.lastOffset + 1
        if (batches.push(batch) === stepBatches) break
      }
      this.#work.spendInline(batches.length * indexEntryCostBytes)
      yield batches
      if (batches.length < stepBatches) return
    }
  }

  /**
   * Searches one batch for `timestamp`; see `SearchResult` for the result. The batch is not read if
   * its max timestamp is known to be lower than `timestamp`.
   */
  async #search(
    batch: BatchInfo,
    timestamp: number,
    block?: RemoteBlock,
  ): Promise<TimestampedOffset | undefined> {
    const [work, budget] = [this.#work, this.#budget]
    if (this.#maxTimestampOf(batch) < timestamp) return undefined
    if (block === undefined)
      await this.#partition.log.loader.load(batch.baseOffset, 1, batch.lastOffset + 1)
    while (!work.mayRunInline) await this.#yield()
    const makeTask = () =>
      block ? this.#remoteTaskFor(batch, timestamp, block) : this.#taskFor(batch, timestamp)
    const { remainingBytes } = budget
    const isSmall = batch.sizeInBytes <= inlineRecordBytes.perTask
    const inline = isSmall ? work.runInline(makeTask(), budget) : undefined
    const outcome = inline ?? (await work.runLater(makeTask, budget))
    if (outcome.error !== 'NONE') throw errorOf(outcome)
    this.#checkLeader()
    const { record } = outcome
    if (timestampOf(record) < timestamp) this.#cacheMaxTimestamp(batch, timestampOf(record))
    // This batch contains the record, so refund its cost to the request's decompression budget.
    // Even a normal request reads one batch per partition. Without the refund, a request for many
    // partitions would run out of budget.
    else budget.remainingBytes = remainingBytes
    return record
  }

  #taskFor({ baseOffset, lastOffset, sizeInBytes }: BatchInfo, timestamp: number): SearchTask {
    this.#checkLeader()
    const { logStartOffset, logEndOffset } = this.#partition.log
    const startOffset = Math.max(baseOffset, logStartOffset)
    const found = unlessBusy(() => this.#partition.read(startOffset, 1, logEndOffset, true))
    if (found === undefined) throw new KafkaError('KAFKA_STORAGE_ERROR', 'the log cannot be read')
    this.#work.spendInline(readCostBytes + sizeInBytes)
    // Retention or compaction may have removed the requested batch. In that case `found` contains a
    // later batch. End the search at the requested batch's last offset, so that later records
    // cannot match.
    const endOffset = Math.min(lastOffset + 1, this.#endOffset)
    const [batch = new Uint8Array()] = found.chunks
    return { kind: 'search', batch, timestamp, startOffset, endOffset }
  }

  #remoteTaskFor(info: BatchInfo, timestamp: number, block: RemoteBlock): SearchTask {
    const { baseOffset, lastOffset, sizeInBytes } = info
    const [{ position = 0 } = {}] = batchesOf(block, lastOffset, lastOffset + 1)
    this.#work.spendInline(sizeInBytes)
    const batch = block.bytes.subarray(position, position + sizeInBytes)
    const startOffset = Math.max(baseOffset, this.#partition.startOffset)
    return { kind: 'search', batch, timestamp, startOffset, endOffset: lastOffset + 1 }
  }

  #cacheMaxTimestamp({ baseOffset, lastOffset }: BatchInfo, maxTimestamp: number): void {
    if (this.#leader === undefined || lastOffset >= this.#endOffset) return
    // The search has seen nothing of a batch that has just left the disk.
    if (baseOffset < this.#partition.log.logStartOffset && this.#partition.hooks.remote) return
    const known = actualMaxTimestamps.getOrInsert(this.#leader, new Map<number, number>())
    if (known.size < maxCorrectedTimestamps) known.set(baseOffset, maxTimestamp)
  }

  #mayReadIndex(): boolean {
    this.#checkLeader()
    return this.#partition.log.allowance.mayRead(true)
  }

  async #yield(): Promise<void> {
    const failure = await this.#work.nextIteration(this.#budget)
    if (failure !== undefined) throw errorOf(failure)
  }

  #checkLeader(): void {
    if (this.#partition.leader === this.#leader) return
    throw new KafkaError('NOT_LEADER_OR_FOLLOWER', 'the leader changed during the lookup')
  }
}

function timestampOf(record: TimestampedOffset | undefined): number {
  return record?.timestamp ?? noRecords
}

function isBetterMatch(
  timestamp: number,
  offset: number,
  best: TimestampedOffset | undefined,
): boolean {
  if (best === undefined) return timestamp > noRecords
  return timestamp > best.timestamp || (timestamp === best.timestamp && offset < best.offset)
}

function errorOf({ error, message }: TaskFailure): KafkaError {
  return new KafkaError(error, message)
}
