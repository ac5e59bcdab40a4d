// The storage interface for the rest of the broker: one store per broker, one log per replica.
// Appends and reads are synchronous; durability is reported later, by promises and `onDurable`.
// A reader avoids waiting for the disk with `readCached`, or by having its batches loaded first.

import type { BufferOwner, BufferPool } from '@klamm/base'
import type { Clock, Logger, StorageError } from '@klamm/base/env'
import type { DiskThrottle } from '../disk/disk-throttle.ts'

/** The batch header fields that the store indexes: a subset of the protocol's decoded header. */
export interface StoredBatchHeader {
  readonly baseOffset: number
  readonly partitionLeaderEpoch: number
  /** See `batchAttribute` in the protocol package. */
  readonly attributes: number
  readonly lastOffsetDelta: number
  readonly maxTimestamp: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly recordCount: number
  /** The batch's own checksum, unsigned. */
  readonly crc: number
  /** Size of the whole batch, including the 12 bytes of base offset and length. */
  readonly sizeInBytes: number
  /**
   * The content of a transaction marker. It is stored in the index so that recovery does not have
   * to read the batches.
   */
  readonly marker?: { readonly isCommit: boolean; readonly coordinatorEpoch: number } | undefined
  /** Whether a transactional data batch belongs to an aborted transaction; see `setAborted`. */
  readonly isAborted?: boolean | undefined
}

export interface StoredBatch {
  readonly bytes: Uint8Array
  readonly header: StoredBatchHeader
}

/** A batch's header fields, as stored in the index. */
export interface BatchInfo extends StoredBatchHeader {
  /** The offset of the batch's last record. */
  readonly lastOffset: number
  /** The sequence number of the batch's last record; -1 if the batch has no sequence numbers. */
  readonly lastSequence: number
}

export interface ReadResult {
  /**
   * Whole batches in offset order, exactly as they were appended. Each buffer holds one or more
   * batches. The caller must not modify the bytes.
   */
  readonly chunks: readonly Uint8Array[]
  readonly sizeBytes: number
  /** The offset after the last batch returned; `fromOffset` when there is none. */
  readonly nextOffset: number
}

/**
 * The work on the page cache after which other requests get a turn; under 1 ms. With a turn for
 * each MiB, sends beside a replay take three times as long (`npm run bench -- cold-reads`).
 */
export const turnBytes = 256 * 1024

export interface CachedRead extends ReadResult {
  /** What has ended it: the end offset, `maxBytes`, `turnBytes`, or a batch that is missing. */
  readonly stop: 'end' | 'limit' | 'cost' | 'disk'
  /** The work of reading from the page cache, as the number of bytes that take as long to copy. */
  readonly costBytes: number
}

/** The arguments of `PartitionLog.read`. */
export interface ReadRequest {
  readonly fromOffset: number
  readonly maxBytes: number
  readonly endOffset: number
  readonly atLeastOne: boolean
  /** Only for `readCached`: how much of `maxBytes` the earlier turns of this read have returned. */
  readonly takenBytes?: number
}

export interface Loaded {
  /** A read that ends here does not wait for the disk. */
  readonly endOffset: number
  /** False if the request has more than that. */
  readonly isWhole: boolean
}

/** Has a thread bring a log's batches into the page cache, before they are read. */
export interface LogLoader {
  /**
   * Tells how much of a `read` would not wait, and starts to load the rest. If its first batch
   * is missing, `onLoad` is called as for `readCached`. In the end damage counts as loaded: `read`
   * reports it.
   */
  loaded(request: ReadRequest, onLoad: () => void): Loaded
  /**
   * `loaded` for a task that can wait. Resolves to the `maxBytes` for a `read` of what was loaded.
   * The log may change meanwhile, so check it afterwards.
   */
  load(fromOffset: number, maxBytes: number, endOffset: number): Promise<number>
  /** After a miss, starts to load what a `readCached` will need. Returns about its `costBytes`. */
  loadAhead(request: ReadRequest): number
  /** Whether the batch with `offset` is in the cache of appended batches, and so needs no load. */
  isInMemory(offset: number): boolean
}

/** Bounds the reads that must be synchronous (invariant STO-12). All logs share one. */
export interface ReadAllowance {
  /** Whether the event loop has waited for a read in the last seconds. */
  readonly isCold: boolean
  /** If false, go on in a later turn of the event loop. Work that a client awaits stops later. */
  mayRead(isAwaited?: boolean): boolean
}

/** Since the store was opened. */
export interface ReadCounts {
  /** The reads in other threads, their bytes, and the time from each load's request to its end. */
  readonly count: number
  readonly bytes: number
  readonly waitMs: number
  /** The reads for which the event loop has waited. */
  readonly blockingCount: number
  readonly blockingMs: number
}

/**
 * The error with which `whenDurable` rejects if the awaited offset is truncated or the log deleted.
 */
export class LogTruncatedError extends Error {
  override readonly name = 'LogTruncatedError'
}

/** A saved summary of a log's records before `offset`, such as a replica's producer state. */
export interface LogSnapshot {
  readonly offset: number
  /** Plain data, which is stored as msgpack and must not be modified. */
  readonly state: unknown
}

/** The store's size limits. Tests set them low to exercise all code paths with little data. */
export interface StoreSizes {
  /** The largest size at which a segment is rolled. By default 256 MiB, less on a small device. */
  readonly segmentBytes?: number
  /** Size of the cache of recently appended batches, over all logs. 16 MiB by default. */
  readonly cacheBytes?: number
  /** How much is loaded into the page cache ahead of all readers. 32 MiB by default. */
  readonly readAheadBytes?: number
  /** How many loads may run at a time; 4 by default. With 0, reads wait for the disk. */
  readonly readThreads?: number
  /** Size of the cache of batch index pages, over all logs. 16 MiB by default. */
  readonly indexCacheBytes?: number
  /**
   * The maximum number of batches that one page of the batch index describes. Defaults to 1024, the
   * highest allowed value.
   */
  readonly pageRows?: number
  /**
   * The batch index is saved to disk after this many index entries (about one per batch) have been
   * written. The default is 65,536, or higher if the store has many logs.
   */
  readonly checkpointRows?: number
}

export interface SegmentStoreOptions extends StoreSizes {
  readonly log: Logger
  readonly buffers?: BufferPool | undefined
  /**
   * Called once, when a storage commit (one transaction of the storage engine) fails or a page of
   * the batch index cannot be read. All later operations fail, and appends that were not yet
   * durable may be lost: the broker must shut down.
   */
  readonly onFailure: (error: unknown) => void
  /**
   * Provides the timers for two background jobs:
   * - Flushing segment files shortly after a write, if `durability` is 'os'. Without a clock, a
   *   flush happens only on a segment roll, a segment removal, a save of the index, or `close`.
   * - Spreading the work of a large deletion over several event loop iterations.
   *
   * Without a clock nothing is loaded in advance, so reads wait for the disk.
   */
  readonly clock?: Pick<Clock, 'setTimer' | 'monotonicMs'>
  /**
   * With a clock and the default `checkpointRows`, the batch index is also saved this long after an
   * eighth of those entries have been written.
   */
  readonly checkpointDelayMs?: number
  /** Throttles disk writes to emulate a slow disk. */
  readonly pace?: DiskThrottle
  /**
   * The approximate size limit of a storage commit (one transaction of the storage engine). By
   * default 4 MiB with durability 'fsync', otherwise 1 MiB.
   */
  readonly commitBytes?: number
  /**
   * Queuing more than this many bytes fails an assertion. The caller must apply backpressure, based
   * on `queuedBytes`, well before this limit is reached. 512 MiB by default.
   */
  readonly maxQueuedBytes?: number
  /**
   * A write position (`endSequence`) that is known to have been flushed. If the recovered data
   * ends before this position, recovery sets `lostTail`; there is no other way to detect that the
   * last writes are missing.
   */
  readonly minEndSequence?: number
  /**
   * Called when the first write to a new segment is flushed, with a value for `minEndSequence`.
   * `close` waits for the result, and a rejection stops the store.
   */
  readonly onSegmentFlushed?: (endSequence: number) => Promise<void>
}

/** How far `SegmentStore.rewrite` is. */
export interface RewriteProgress {
  /** The number of old segment files that may still have to be replaced. */
  readonly left: number
  /** Set if the step could move nothing, so that the next one should follow after a pause. */
  readonly waitsFor?: 'space' | 'files' | undefined
}

export interface SegmentStore {
  /**
   * Returns the log with this id (1 to 39 bytes; `topicId-partition`), creating it if needed.
   * Throws StorageError `corrupt` if it is missing batches: see `corruptLogs`.
   */
  log(id: string): PartitionLog
  /** Returns the log if it exists. Throws like `log`. */
  find(id: string): PartitionLog | undefined
  /** Ids of all logs, the corrupt ones included. */
  logIds(): string[]
  /**
   * Corrupt logs, with the cause. They cannot be read. After `deleteLog`, a new log with the same
   * id can be created and replicated from another broker.
   */
  readonly corruptLogs: ReadonlyMap<string, Error>
  /**
   * Set if recovery found that the newest acknowledged writes are missing. The store is then in a
   * consistent earlier state: a log may lack its latest records, a deleted log may exist again, and
   * a new log may be missing. The loss can no longer be detected once the store has been written
   * to.
   */
  readonly lostTail: Error | undefined
  /** Marks a log as corrupt after a read failed verification. It can no longer be read. */
  markCorrupt(id: string, error: StorageError): void
  /**
   * Deletes a log. Readers see the deletion immediately; the promise resolves when it is durable.
   * Does nothing if the id is unknown.
   */
  deleteLog(id: string): Promise<void>
  /**
   * Does one step of freeing disk space. A step moves a few batches out of a segment file that
   * holds mostly deleted batches, so that the file can eventually be removed. Resolves to true if
   * there may be more to do.
   *
   * Pass `availableBytes` when the disk is full. The store then also empties files that hold only a
   * small share of deleted batches, if the batches to move fit into `availableBytes`.
   */
  reclaim(availableBytes?: number): Promise<boolean>
  /**
   * Replaces segment files, a step at a time. At the end no file has a batch of a chosen log that
   * was deleted or replaced before the first step. It goes on while a damaged file must be kept.
   * Only one may run at a time.
   */
  rewrite(
    isChosen: (logId: string) => boolean,
    headroomBytes: () => number,
  ): AsyncGenerator<RewriteProgress, void>
  /**
   * Sets whether the append rate is currently low. If it is, `reclaim` also empties any segment
   * with mostly deleted batches, even the active one, and the files of removed segments are not
   * kept for reuse.
   */
  setQuiet(isQuiet: boolean): void
  /**
   * Retries disk writes that are waiting for free space. Writes wait instead of failing because a
   * failed write would lose its data. The caller must call this periodically.
   */
  resume(): void
  /**
   * Does one step of storing a log's small batches in [from, to) side by side; see regrouping.ts.
   * Resolves to the offset at which to go on, which is `from` if nothing is to be done for now.
   */
  regroup(
    id: string,
    from: number,
    to: number,
    isLasting: (batches: readonly BatchInfo[]) => boolean,
  ): Promise<number>
  /** The size of the segments' contents, with the batches that are no longer in a log. */
  readonly storedBytes: number
  readonly readCounts: ReadCounts
  /** The size of the batches that `regroup` has copied since the store was opened. */
  readonly regroupedBytes: number
  /** The number of batches and other changes that were queued since the store was opened. */
  readonly writeCount: number
  /** Whether it lasts on a disk, where the number of reads matters. */
  readonly isOnDisk: boolean
  /** Bytes appended and not yet durable. The caller uses this for backpressure. */
  readonly queuedBytes: number
  /** Bytes appended since the store was opened, durable or not. */
  readonly appendedBytes: number
  /**
   * The store's write position, which is a counter that grows with every write to disk. After
   * `close`, the position is final. Pass it as `minEndSequence` when the store is opened again.
   */
  readonly endSequence: number
  /** Waits until everything appended is durable, then closes. */
  close(): Promise<void>
}

/**
 * The log of one replica.
 *
 * Invariants: logStartOffset <= logEndOffset, durableEndOffset <= logEndOffset, and batches are in
 * offset order. Compaction may leave gaps between batches.
 */
export interface PartitionLog {
  readonly id: string
  readonly logStartOffset: number
  /** The durable log start offset: records deleted below it do not reappear after a power cut. */
  readonly durableStartOffset: number
  /**
   * The offset after the last record. Records below it are readable, but not necessarily durable.
   */
  readonly logEndOffset: number
  /**
   * The end of the durable records, exclusive. The high watermark, acknowledgements and fetch
   * offsets are based on it.
   */
  readonly durableEndOffset: number
  /**
   * The value last passed to `checkpointHighWatermark`; after a restart, the last such value that
   * was durable. Lies between the log start offset and the durable end offset.
   */
  readonly checkpointedHighWatermark: number
  /** The offset up to which the log is compacted, as set by `compactedTo`; 0 if it never was. */
  readonly cleanEndOffset: number
  /** The total size of the batches between the log start offset and the log end offset. */
  readonly sizeBytes: number
  /**
   * The last snapshot passed to `saveSnapshot`, unless the log was truncated below its offset.
   * After a restart it may be an earlier one, or none.
   */
  readonly snapshot: LogSnapshot | undefined
  /** Called after each disk write that advanced `durableEndOffset` or `durableStartOffset`. */
  onDurable: ((durableEndOffset: number) => void) | undefined
  /**
   * Appends one whole batch (format v2). Its base offset and leader epoch must already be set, and
   * its CRC checked. `header.baseOffset` must be `logEndOffset`, or greater when the leader's log
   * has a gap there. Batches are stored in call order. The log retains the bytes, which must not
   * change.
   */
  append(batch: Uint8Array, header: StoredBatchHeader): void
  /**
   * Resolves when `durableEndOffset >= offset`. Rejects with LogTruncatedError if the log is
   * truncated below `offset` first, and with StorageError if the store fails.
   */
  whenDurable(offset: number): Promise<void>
  /**
   * Reads whole batches, starting with the one that contains `fromOffset` and excluding any with a
   * record at or after `upToOffset`. Returns at most `maxBytes`, except that `minOneBatch` allows
   * an oversized first batch. `fromOffset` must be in [logStartOffset, logEndOffset]. Throws
   * StorageError `corrupt` if the data fails verification, and `io` if the disk read fails. With an
   * `owner`, the bytes are valid only until it is disposed of.
   */
  read(
    fromOffset: number,
    maxBytes: number,
    upToOffset: number,
    minOneBatch: boolean,
    owner?: BufferOwner,
  ): ReadResult
  /**
   * Like `read`, but ends before a batch that needs the disk, and starts to load that. If nothing
   * is returned for that reason, `onLoad` is called once when it is worth trying again. The bytes
   * are valid until `owner` is disposed of.
   */
  readCached(request: ReadRequest, owner: BufferOwner, onLoad: () => void): CachedRead
  readonly loader: LogLoader
  readonly allowance: ReadAllowance
  /** Evicts durable batches below `offset` from the cache, as they are unlikely to be read soon. */
  uncache(offset: number): void
  /**
   * Removes every batch with a record at or after `toOffset`. The log then ends at `toOffset`, or
   * earlier if `toOffset` was inside a batch or a gap. Takes effect immediately for readers;
   * resolves when durable. If `toOffset` is below `logStartOffset`, this is the same as
   * `restart(toOffset)`.
   */
  truncate(toOffset: number): Promise<void>
  /**
   * Truncates the log fully and starts it at `offset`. Resolves when that is durable. `headers`, of
   * batches before `offset` and in their order, become the log's `retainedHeaders`.
   */
  restart(offset: number, headers?: readonly StoredBatchHeader[]): Promise<void>
  /**
   * Advances the log start offset to `offset`, which must not exceed `logEndOffset`. Does nothing
   * if the log start offset is already that high. Readers see the change immediately, and the
   * promise resolves when the change is durable. Disk space is freed only in whole segment files.
   *
   * The log can keep the headers of some deleted batches, and returns them from `retainedHeaders`.
   * `remember` lists the base offsets of the batches whose headers to keep. It may list only
   * batches that this call deletes, and batches that the previous call also listed.
   */
  setLogStartOffset(offset: number, remember?: readonly number[]): Promise<void>
  /**
   * The headers of deleted batches (below the log start offset) that `setLogStartOffset` kept, in
   * offset order. Producer state is rebuilt from them.
   */
  retainedHeaders(): Iterable<BatchInfo>
  /**
   * Replaces the batches in `replaced` with `batches`. Resolves to true when the change is durable,
   * or to false if the log no longer contains `replaced`. Calls on the same log run one at a time.
   *
   * `replaced` must be consecutive durable batches, as returned by `batches()`. The new batches
   * must lie within the offset range of the old batches, and must end where the old batches end.
   *
   * The new batches are written to the newest segment file. A caller can therefore move batches to
   * that file by replacing them with identical copies.
   *
   * A new transactional batch inherits `marker` and `isAborted` from the old batch that contained
   * the new batch's base offset.
   */
  replace(replaced: readonly BatchInfo[], batches: readonly StoredBatch[]): Promise<boolean>
  /**
   * Persists the high watermark (at most `durableEndOffset`) with the store's next disk write. Call
   * this periodically, not on every change.
   */
  checkpointHighWatermark(highWatermark: number): void
  /**
   * Persists, with the store's next disk write, the offset up to which the log is compacted. The
   * offset must not exceed `durableEndOffset`.
   */
  compactedTo(cleanEndOffset: number): void
  /**
   * Stores a snapshot of state that is derived from the log, such as producer state. The snapshot
   * is written with the next save of the batch index. The snapshot's offset must not exceed
   * `durableEndOffset`. `batchCount` is the number of batches that the snapshot lets startup skip.
   */
  saveSnapshot(snapshot: LogSnapshot, batchCount: number): void
  /**
   * Sets the `isAborted` flag of the transactional batch at this base offset.
   *
   * The flag is not durable until a later snapshot has been stored, so a restart can lose it. After
   * a restart, the caller must set or clear the flag again for every transaction that had not ended
   * before the offset of the recovered snapshot.
   */
  setAborted(baseOffset: number, isAborted: boolean): void
  /**
   * Returns the batch that contains `offset`, or undefined if no batch does, as in a compaction
   * gap.
   */
  batchAt(offset: number): BatchInfo | undefined
  /** Total size of the batches that end before `offset`. */
  bytesBefore(offset: number): number
  /** Batches with a record in [from, to), in order. The log must not change meanwhile. */
  batches(from: number, to: number): Iterable<BatchInfo>
  /** The first batch whose max timestamp is at or after `timestampMs`. */
  firstBatchAtOrAfterTimestamp(timestampMs: number): BatchInfo | undefined
  /** Among the batches that begin before `endOffset`, the first with the greatest timestamp. */
  batchWithMaxTimestamp(endOffset: number): BatchInfo | undefined
}
