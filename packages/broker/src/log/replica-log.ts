// The log of one replica and the state derived from it: the leader epoch cache, the producer state
// and the open transactions. The derived state is updated together with the log. Snapshots of that
// state are taken at committed offsets, so that only a short part of the log has to be replayed
// after a restart or a truncation.

import type { BufferOwner } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import {
  type BatchHeader,
  isControlBatch,
  isTransactionalBatch,
  RecordsError,
  readMarker,
} from '@klamm/protocol'
import type {
  BatchInfo,
  CachedRead,
  LogLoader,
  PartitionLog,
  ReadAllowance,
  ReadRequest,
  ReadResult,
  StoredBatch,
  StoredBatchHeader,
} from '../storage/segments/store-api.ts'
import { type AbortedTransaction, abortedTransactionsOf } from './core/aborted-transactions.ts'
import { withAppendTime } from './core/append-time.ts'
import { EpochCache, type EpochEntry, epochCacheOf } from './core/epoch-cache.ts'
import type { OpenTransactions } from './core/open-transactions.ts'
import type { ProducerStates } from './core/producer-state.ts'
import { DerivedProducers, type ProducersSnapshot } from './derived-producers.ts'

const noSnapshot = { batchCount: 0, size: 0 }
const noneAborted: readonly AbortedTransaction[] = []

/**
 * A snapshot of the producer state, the open transactions and the leader epoch cache. It is stored
 * with the batch index, so any change to its layout needs a new `indexVersion`.
 */
interface Snapshot {
  readonly offset: number
  readonly state: ProducersSnapshot & {
    readonly epochs: readonly EpochEntry[]
    readonly epochBeforeStart: number | undefined
  }
}

/**
 * The number of batches that `lastProducerHeaders` scans before it yields to the event loop. A scan
 * of this length takes a few ms.
 */
const defaultStepBatches = 20_000

export class ReplicaLog {
  /**
   * When the log was opened, in wall-clock time. All batches that were in the log at that point
   * were appended at or before this time.
   */
  readonly openedMs: number
  readonly #log: PartitionLog
  readonly #clock: Clock
  readonly #onTransaction: () => void
  /**
   * The same cache object is used for the life of the log, because the state machines keep a
   * reference to it.
   */
  readonly #epochs: EpochCache
  #derived: DerivedProducers
  #onDurable: (durableEndOffset: number) => void = () => undefined
  #truncationCount = 0
  #rewriteCount = 0
  /**
   * A snapshot that is waiting to be saved until the high watermark reaches its offset.
   * `batchCount` is the number of batches that were applied between the previous snapshot and this
   * one.
   */
  #pending: { readonly snapshot: Snapshot; readonly batchCount: number } | undefined
  /**
   * `#takeSnapshot` decides from these numbers when the next snapshot is due.
   * - `batchCount`: how many batches had been applied when the last snapshot was taken.
   * - `size`: how many batch offsets the last snapshot lists.
   */
  #lastSnapshot = noSnapshot

  /** `onTransaction` is called for each transactional batch that is appended or replayed. */
  constructor(log: PartitionLog, clock: Clock, onTransaction: () => void = () => {}) {
    this.#onTransaction = onTransaction
    this.#log = log
    this.#clock = clock
    this.openedMs = clock.wallMs()
    this.#epochs = this.#restoredEpochs()
    this.#derived = this.#replayed()
    log.onDurable = end => this.#onDurable(end)
  }

  get logStartOffset(): number {
    return this.#log.logStartOffset
  }

  /** The log start offset that has been flushed to disk; see `PartitionLog`. */
  get durableStartOffset(): number {
    return this.#log.durableStartOffset
  }

  /** The log end offset (exclusive). It includes records that are appended but not yet durable. */
  get logEndOffset(): number {
    return this.#log.logEndOffset
  }

  get durableEndOffset(): number {
    return this.#log.durableEndOffset
  }

  /** The most recently checkpointed high watermark; see `PartitionLog`. */
  get checkpointedHighWatermark(): number {
    return this.#log.checkpointedHighWatermark
  }

  /** The offset up to which the log has been compacted; see `PartitionLog`. */
  get cleanEndOffset(): number {
    return this.#log.cleanEndOffset
  }

  /**
   * How many times the log has been truncated or reset. If this number changes, data that was read
   * earlier may no longer be in the log.
   */
  get truncationCount(): number {
    return this.#truncationCount
  }

  /** Rises when a call of `replace` begins and when it ends, so it is odd in between. */
  get rewriteCount(): number {
    return this.#rewriteCount
  }

  get sizeBytes(): number {
    return this.#log.sizeBytes
  }

  /** The leader epoch cache. Callers must not modify it. */
  get epochs(): EpochCache {
    return this.#epochs
  }

  get producers(): ProducerStates {
    return this.#derived.producers
  }

  get transactions(): OpenTransactions {
    return this.#derived.transactions
  }

  /**
   * The aborted transactions with records in the batches of [from, to). `to` must not exceed the
   * last stable offset.
   */
  abortedIn(from: number, to: number, listed?: Set<number>): readonly AbortedTransaction[] {
    if (from > this.#derived.lastAbortedOffset || from >= to) return noneAborted
    return abortedTransactionsOf(this.batches(from, to), listed)
  }

  /**
   * Sets the listener that is called when `durableEndOffset` or `durableStartOffset` advances.
   * Replaces any previous listener.
   */
  onDurable(listener: (durableEndOffset: number) => void): void {
    this.#onDurable = listener
  }

  /**
   * Appends a whole batch whose offset and leader epoch are already set. The caller must not modify
   * the batch's bytes afterwards.
   */
  append(batch: Uint8Array, header: BatchHeader): void {
    const wallMs = this.#clock.wallMs()
    // The control batches of a job store are not transactional.
    const isMarker = isControlBatch(header) && isTransactionalBatch(header)
    const indexed = isMarker ? withMarker(batch, header) : header
    this.#log.append(batch, withAppendTime(indexed, wallMs))
    this.#epochs.assign(header.partitionLeaderEpoch, header.baseOffset)
    this.#derived.apply(indexed, wallMs)
  }

  /**
   * Checkpoints the high watermark. If a snapshot is due, also takes a snapshot of the producer
   * state, the open transactions and the leader epoch cache.
   *
   * A snapshot is not saved until the high watermark reaches its offset. Before that, a truncation
   * could invalidate the snapshot, and the whole log would have to be replayed.
   */
  checkpointHighWatermark(highWatermark: number): void {
    this.#log.checkpointHighWatermark(highWatermark)
    this.#saveSnapshotUpTo(highWatermark)
    this.#takeSnapshot()
    this.#saveSnapshotUpTo(highWatermark)
  }

  /** Reads whole batches, starting with the one that contains `fromOffset`; see PartitionLog. */
  read(
    fromOffset: number,
    maxBytes: number,
    endOffset: number,
    minOneBatch: boolean,
    owner?: BufferOwner,
  ): ReadResult {
    return this.#log.read(fromOffset, maxBytes, endOffset, minOneBatch, owner)
  }

  /** Reads without waiting for the disk; see `PartitionLog`. */
  readCached(request: ReadRequest, owner: BufferOwner, onLoad: () => void): CachedRead {
    return this.#log.readCached(request, owner, onLoad)
  }

  get loader(): LogLoader {
    return this.#log.loader
  }

  get allowance(): ReadAllowance {
    return this.#log.allowance
  }

  /** Evicts the durable batches below `offset` from the cache; see `PartitionLog`. */
  uncache(offset: number): void {
    this.#log.uncache(offset)
  }

  firstBatchAtOrAfterTimestamp(timestampMs: number): BatchInfo | undefined {
    return this.#log.firstBatchAtOrAfterTimestamp(timestampMs)
  }

  /** The first batch with the greatest timestamp among those before `endOffset`. */
  batchWithMaxTimestamp(endOffset: number): BatchInfo | undefined {
    return this.#log.batchWithMaxTimestamp(endOffset)
  }

  /** Truncates the log to `toOffset` immediately; resolves when that is durable. */
  truncate(toOffset: number): Promise<void> {
    this.#truncationCount += 1
    const done = this.#log.truncate(toOffset)
    this.#epochs.truncateFromEnd(this.logEndOffset)
    this.#forgetSnapshot()
    if (!this.producers.truncate(this.logEndOffset)) this.#derived = this.#replayed()
    return done
  }

  /** Empties the log and starts it at `offset`; resolves when that is durable. */
  restart(offset: number): Promise<void> {
    this.#truncationCount += 1
    const done = this.#log.restart(offset)
    this.#epochs.clear()
    this.#forgetSnapshot()
    this.#derived = this.#replayed()
    return done
  }

  /** Hides the records before `offset` from readers. Their space is reclaimed later. */
  advanceStart(offset: number): void {
    if (offset <= this.logStartOffset) return
    void this.#log.setLogStartOffset(offset, this.#producerBatchOffsetsBefore(offset))
    this.#epochs.truncateFromStart(offset, this.logEndOffset)
    this.#derived.startAdvanced()
  }

  /** The total size of the batches that end before `offset`. */
  bytesBefore(offset: number): number {
    return this.#log.bytesBefore(offset)
  }

  /**
   * Replaces the batches in `replaced`, which must be consecutive and already on disk, with
   * `batches`. Resolves to false if the log no longer contains the old batches.
   */
  replace(replaced: readonly BatchInfo[], batches: readonly StoredBatch[]): Promise<boolean> {
    this.#rewriteCount += 1
    const done = this.#log.replace(replaced, batches)
    const ended = (): void => {
      this.#rewriteCount += 1
    }
    done.then(ended, ended)
    return done
  }

  /** Stores the offset up to which the log has been compacted; see `PartitionLog`. */
  compactedTo(cleanEndOffset: number): void {
    this.#log.compactedTo(cleanEndOffset)
  }

  /**
   * Returns the base offsets of the batches whose headers compaction must keep, even if it removes
   * all their records. The leader epoch cache and the producer state are rebuilt from these
   * headers.
   */
  neededHeaders(): ReadonlySet<number> {
    const offsets = new Set<number>()
    for (const { startOffset } of this.#epochs.entries) {
      offsets.add(this.#log.batchAt(startOffset)?.baseOffset ?? startOffset)
    }
    for (const { batches, lastMarkerOffset } of this.producers.producers()) {
      for (const { baseOffset } of batches) offsets.add(baseOffset)
      if (lastMarkerOffset >= 0) offsets.add(lastMarkerOffset)
    }
    return offsets
  }

  /**
   * Returns the base offsets of the batches whose headers compaction must keep. These are the last
   * batches of all producers, including expired producers.
   *
   * Suppose that compaction removed a producer's last batch but left an earlier one. A broker that
   * replays the log would then expect an outdated sequence number, and would reject the producer's
   * next batch. This cannot happen to a producer with only one batch, so such producers are left
   * out.
   *
   * The scan stops at `endOffset`. That offset must not exceed the high watermark, because later
   * batches may still be truncated. The generator yields after every `stepBatches` batches. While
   * the generator is suspended, the log may change but must not be truncated.
   */
  *lastProducerHeaders(
    endOffset: number,
    stepBatches = defaultStepBatches,
  ): Generator<void, ReadonlySet<number>> {
    const seen = new Set<number>()
    const lastOffsets = new Map<number, number>()
    let offset = 0
    const note = ({ producerId, baseSequence, baseOffset, lastOffset }: BatchInfo): void => {
      offset = lastOffset + 1
      if (producerId < 0 || baseSequence < 0) return
      if (seen.has(producerId)) lastOffsets.set(producerId, baseOffset)
      else seen.add(producerId)
    }
    for (;;) {
      if (offset < this.logStartOffset) {
        for (const batch of this.retainedHeaders()) if (batch.baseOffset >= offset) note(batch)
      }
      let count = 0
      for (const batch of this.batches(offset, endOffset)) {
        note(batch)
        count = this.allowance.mayRead() ? count + 1 : stepBatches
        if (count === stepBatches) break
      }
      if (count < stepBatches) return new Set(lastOffsets.values())
      yield
    }
  }

  /** Removes producers that have been idle for `expirationMs`. */
  expireProducers(expirationMs: number): void {
    this.producers.expire(this.#clock.wallMs(), expirationMs)
  }

  /** Resolves when `durableStartOffset` reaches the current log start offset. */
  whenStartDurable(): Promise<void> {
    // This call does not change the offset. It is made only for its promise, which resolves once
    // the last real change of the offset is durable.
    return this.#log.setLogStartOffset(this.logStartOffset)
  }

  /**
   * The batches that have a record in [from, to), in order. The log must not change during the
   * iteration.
   */
  batches(from: number, to: number): Iterable<BatchInfo> {
    return this.#log.batches(from, to)
  }

  /**
   * The headers of deleted batches that the log has kept, because the producer state is rebuilt
   * from them. See `PartitionLog`.
   */
  retainedHeaders(): Iterable<BatchInfo> {
    return this.#log.retainedHeaders()
  }

  /**
   * The saved snapshot. Undefined if its offset is below the log start offset, because replaying
   * the whole log is then less work.
   */
  get #snapshot(): Snapshot | undefined {
    const snapshot = this.#log.snapshot as Snapshot | undefined
    return snapshot !== undefined && snapshot.offset >= this.logStartOffset ? snapshot : undefined
  }

  #replayed(): DerivedProducers {
    return new DerivedProducers(
      this.#log,
      this.#clock.wallMs(),
      this.#onTransaction,
      this.#snapshot,
    )
  }

  #restoredEpochs(): EpochCache {
    const { logStartOffset, logEndOffset } = this
    const snapshot = this.#snapshot
    const batches = this.batches(snapshot?.offset ?? logStartOffset, logEndOffset)
    if (snapshot === undefined) return epochCacheOf(batches, logStartOffset)
    const epochs = new EpochCache(snapshot.state.epochs, snapshot.state.epochBeforeStart)
    // Remove the epochs whose records were deleted after the snapshot was taken. This must happen
    // before the loop below. Once all records are deleted, the log accepts a batch with any epoch,
    // even one below the snapshot's last epoch. `assign` would reject that batch's epoch if the old
    // epochs were still listed.
    epochs.truncateFromStart(logStartOffset, snapshot.offset)
    for (const batch of batches) epochs.assign(batch.partitionLeaderEpoch, batch.baseOffset)
    return epochs
  }

  /**
   * Takes a snapshot of the producer state and the leader epoch cache, if one is due.
   *
   * A large snapshot is expensive, so it is taken less often. If the last snapshot had N entries,
   * the next one is due after more than N batches have been added. This keeps the average cost per
   * batch constant.
   */
  #takeSnapshot(): void {
    const derived = this.#derived
    const batchCount = derived.batchCount - this.#lastSnapshot.batchCount
    if (this.#pending !== undefined || batchCount <= this.#lastSnapshot.size) return
    const { entries, epochBeforeStart } = this.#epochs
    const state = { ...derived.snapshot(), epochs: [...entries], epochBeforeStart }
    this.#pending = { snapshot: { offset: this.logEndOffset, state }, batchCount }
    const size = state.sourceOffsets.length + state.openOffsets.length
    this.#lastSnapshot = { batchCount: derived.batchCount, size }
  }

  #saveSnapshotUpTo(highWatermark: number): void {
    const pending = this.#pending
    if (pending === undefined || pending.snapshot.offset > highWatermark) return
    this.#log.saveSnapshot(pending.snapshot, pending.batchCount)
    this.#pending = undefined
  }

  #forgetSnapshot(): void {
    this.#pending = undefined
    this.#lastSnapshot = noSnapshot
  }

  /**
   * Returns the offsets of the producers' recent batches and markers that lie before `offset`. The
   * log must keep their headers when it deletes the records. After a restart, the broker needs
   * those headers to recognize a retry and to know the next sequence number (invariant IDEM-2).
   */
  #producerBatchOffsetsBefore(offset: number): number[] {
    const offsets: number[] = []
    for (const { batches, lastMarkerOffset } of this.producers.producers()) {
      for (const { baseOffset, lastOffset } of batches) {
        if (lastOffset < offset) offsets.push(baseOffset)
      }
      if (lastMarkerOffset >= 0 && lastMarkerOffset < offset) offsets.push(lastMarkerOffset)
    }
    return offsets
  }
}

/**
 * Adds the transaction marker of a control batch to its header. If the marker cannot be parsed,
 * returns the header unchanged, so that the batch is stored but affects no transaction.
 */
function withMarker(batch: Uint8Array, header: BatchHeader): StoredBatchHeader {
  try {
    return { ...header, marker: readMarker(batch, header) }
  } catch (error) {
    if (error instanceof RecordsError) return header
    throw error
  }
}
