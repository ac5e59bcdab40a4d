// A PartitionLog on the segment store. Holds the log's current in-memory state and forwards changes
// to the store's write queue (`CommitQueue`). Batches that are not cached are read from the
// segments and verified.

import { assert, BufferOwner, type BufferPool } from '@klamm/base'
import { StorageError } from '@klamm/base/env'
import { batchHeaderBytes, isTransactionalBatch, splitBatches } from '@klamm/protocol'
import { BatchIndex } from './batch-index.ts'
import { BatchLoader } from './batch-loader.ts'
import { hasOffsetAndCrc } from './batch-row.ts'
import type { CommitQueue } from './commit-queue.ts'
import type { IndexPages } from './index-pages.ts'
import type { LoadQueue } from './load-queue.ts'
import type { LogState, Range } from './log-state.ts'
import { Appended } from './log-state.ts'
import { nextGroup } from './regrouping.ts'
import type { Segments } from './segments.ts'
import { selectBatches } from './select-batches.ts'
import type {
  BatchInfo,
  CachedRead,
  LogSnapshot,
  PartitionLog,
  ReadAllowance,
  ReadRequest,
  ReadResult,
  StoredBatch,
  StoredBatchHeader,
} from './store-api.ts'
import { storedBatches } from './stored-batch.ts'
import type { TailCache } from './tail-cache.ts'

export interface StoredLogContext {
  readonly queue: CommitQueue
  readonly segments: Segments
  readonly cache: TailCache
  readonly pages: IndexPages
  readonly loads: LoadQueue
  readonly buffers: BufferPool | undefined
  /** Throws when the store is closed or has failed. */
  readonly ensureStoreOpen: () => void
  readonly onSnapshot: (logNumber: number, batchCount: number) => void
  /**
   * Creates the state of a new, empty log with this id. The state gets a unique number, which
   * distinguishes it on disk from earlier logs with the same id.
   */
  readonly create: (id: string, startOffset: number) => LogState
}

const unlimited = { maxBytes: Number.POSITIVE_INFINITY, atLeastOne: true }

export class StoredLog implements PartitionLog {
  readonly id: string
  readonly #context: StoredLogContext
  #state: LogState
  /**
   * Resolves when the latest change to the log's bounds is durable. A method such as `truncate`
   * returns this promise when it has nothing to do.
   */
  #changed: Promise<void>
  #onDurable: ((durableEndOffset: number) => void) | undefined
  /** Set while a `replace` call is waiting for its new batches to become durable. */
  #replacing: Promise<void> | undefined

  /** `created` resolves when the creation of the log is durable. */
  constructor(state: LogState, context: StoredLogContext, created: Promise<void>) {
    this.id = state.id
    this.#state = state
    this.#context = context
    this.#changed = created
  }

  /**
   * The numeric id of this log on disk. The `restart` method replaces the log with an empty log,
   * which keeps the string `id` but gets a new numeric id.
   */
  get number(): number {
    return this.#state.number
  }

  get snapshot(): LogSnapshot | undefined {
    return this.#state.snapshot
  }

  get logStartOffset(): number {
    return this.#state.startOffset
  }

  get durableStartOffset(): number {
    return this.#state.durableStartOffset
  }

  get logEndOffset(): number {
    return this.#state.endOffset
  }

  get durableEndOffset(): number {
    return this.#state.durableEndOffset
  }

  get checkpointedHighWatermark(): number {
    return this.#state.highWatermark
  }

  get cleanEndOffset(): number {
    return this.#state.cleanEndOffset
  }

  get sizeBytes(): number {
    return this.#state.sizeBytes
  }

  get onDurable(): ((durableEndOffset: number) => void) | undefined {
    return this.#onDurable
  }

  set onDurable(listener: ((durableEndOffset: number) => void) | undefined) {
    this.#onDurable = listener
    this.#state.onDurable = listener
  }

  append(batch: Uint8Array, header: StoredBatchHeader): void {
    this.#ensureOpen()
    const { queue, cache } = this.#context
    const state = this.#state
    assert(header.baseOffset >= state.endOffset, 'a batch must not start before the log end offset')
    checkBatch(batch, header)
    const appended = state.append(header, batch)
    cache.add(appended)
    queue.append(appended)
  }

  whenDurable(offset: number): Promise<void> {
    try {
      this.#ensureOpen()
    } catch (error) {
      return Promise.reject(error)
    }
    return this.#state.whenDurable(offset)
  }

  read(
    fromOffset: number,
    maxBytes: number,
    endOffset: number,
    atLeastOne: boolean,
    owner?: BufferOwner,
  ): ReadResult {
    this.#ensureReadable(fromOffset)
    const request = { fromOffset, maxBytes, endOffset, atLeastOne }
    const { index, id } = this.#state
    const { rows, sizeBytes, nextOffset } = selectBatches(index, request)
    const { segments, buffers } = this.#context
    const chunks = storedBatches(segments, index, rows, `log ${id}`, { owner, buffers })
    return { chunks, sizeBytes, nextOffset }
  }

  readCached(request: ReadRequest, owner: BufferOwner, onLoad: () => void): CachedRead {
    this.#ensureReadable(request.fromOffset)
    return this.loader.read(request, owner, onLoad)
  }

  get loader(): BatchLoader {
    return new BatchLoader(this.#state, this.#context)
  }

  get allowance(): ReadAllowance {
    return this.#context.loads.allowance
  }

  uncache(offset: number): void {
    this.#state.uncache(offset)
  }

  truncate(toOffset: number): Promise<void> {
    this.#ensureOpen()
    const state = this.#state
    if (toOffset >= state.endOffset) return this.#changed
    if (toOffset < state.startOffset) return this.restart(toOffset)
    const { index } = state
    const n = index.findPosition(toOffset)
    // Suppose that the log start offset lies inside the first batch to remove. Removing that batch
    // would put the log end offset below the log start offset. So in this case, replace the log
    // with an empty log that starts at the batch's base offset.
    const removesLogStart = n < index.end && index.baseOffset(n) < state.startOffset
    if (removesLogStart) return this.restart(index.baseOffset(n))
    const before = index.previous(n)
    const endOffset = Math.max(
      before === undefined ? 0 : index.lastOffset(before) + 1,
      state.startOffset,
    )
    const removed = index.fingerprint(n, index.end, true)
    this.#changed = this.#context.queue.change('truncate', state, endOffset, { removed })
    state.truncate(n, endOffset, this.#context.queue.lastItem)
    return this.#changed
  }

  restart(offset: number, headers: readonly StoredBatchHeader[] = []): Promise<void> {
    this.#ensureOpen()
    const { queue, create } = this.#context
    const old = this.#state
    const state = create(this.id, offset)
    state.onDurable = this.#onDurable
    this.#changed = queue.change('create', state, offset, { replaced: old })
    old.delete(queue.lastItem)
    this.#state = state
    if (headers.length === 0) return this.#changed
    const retainedHeaders = new BatchIndex()
    for (const header of headers) retainedHeaders.append(header)
    this.#changed = queue.change('start', state, offset, { retainedHeaders })
    state.startAt(offset, retainedHeaders)
    return this.#changed
  }

  setLogStartOffset(offset: number, remember: readonly number[] = []): Promise<void> {
    this.#ensureOpen()
    const state = this.#state
    if (offset <= state.startOffset) return this.#changed
    assert(offset <= state.endOffset, 'the log start offset must not exceed the log end offset')
    const removed = state.index.fingerprint(state.first, state.index.findPosition(offset))
    const retainedHeaders = headersOf(state, remember)
    this.#changed = this.#context.queue.change('start', state, offset, { removed, retainedHeaders })
    state.startAt(offset, retainedHeaders)
    return this.#changed
  }

  async replace(replaced: readonly BatchInfo[], batches: readonly StoredBatch[]): Promise<boolean> {
    while (this.#replacing !== undefined) await this.#replacing
    // Check only that the store is open, not that the log exists. If the log was deleted meanwhile,
    // `find` returns undefined and this method returns false.
    this.#context.ensureStoreOpen()
    const range = this.#state.find(replaced)
    if (range === undefined || range.from === range.to) return false
    this.#replacing = this.#replace(range, batches)
    try {
      await this.#replacing
    } finally {
      this.#replacing = undefined
    }
    return true
  }

  /**
   * Whether the batch at `baseOffset` is currently stored at the given place on disk. The place is
   * the segment file `segmentId` and, within that file, the LMDB key `sequence`.
   */
  isStoredAt(baseOffset: number, segmentId: number, sequence: number): boolean {
    const { index, first } = this.#state
    const n = index.findPosition(baseOffset)
    if (n < first || n >= index.end || index.baseOffset(n) !== baseOffset) return false
    return index.segmentId(n) === segmentId && index.sequence(n) === sequence
  }

  /** Consecutive batches in one segment, starting at `baseOffset`, until a limit is reached. */
  consecutiveBatchesFrom(baseOffset: number, maxBytes: number, maxCount = maxBytes): BatchInfo[] {
    const { index } = this.#state
    const run: BatchInfo[] = []
    let n = index.findPosition(baseOffset)
    const segmentId = index.segmentId(n)
    for (let bytes = 0; n < index.end && bytes < maxBytes; n = index.next(n)) {
      if (run.length > 0 && index.isEvicted(n) && !this.allowance.mayRead()) break
      if (index.segmentId(n) !== segmentId || index.sequence(n) < 0 || run.length >= maxCount) break
      run.push(index.info(n))
      bytes += index.sizeOf(n)
    }
    return run
  }

  /**
   * Searches up to `count` batches from `offset` on for one in a segment below `endId`. Returns
   * the batch at which the search has stopped, or undefined at the end of the log.
   */
  findStoredBefore(
    endId: number,
    offset: number,
    count: number,
  ): { readonly baseOffset: number; readonly isFound: boolean } | undefined {
    const { index, startOffset } = this.#state
    let left = count
    for (
      let n = index.findPosition(Math.max(offset, startOffset));
      n < index.end;
      n = index.next(n)
    ) {
      const isFound = index.sequence(n) >= 0 && index.segmentId(n) < endId
      if (isFound || left-- === 0) return { baseOffset: index.baseOffset(n), isFound }
    }
    return undefined
  }

  /** See `SegmentStore.regroup`. */
  async regroup(
    from: number,
    to: number,
    isLasting: (batches: readonly BatchInfo[]) => boolean,
  ): Promise<{ nextOffset: number; copiedBytes: number }> {
    if (this.#state.index.chunkWith(from)?.isEvicted) await this.loader.load(from, 0, from + 1)
    this.#context.ensureStoreOpen()
    const { index, startOffset, durableEndOffset } = this.#state
    const range = { from: Math.max(from, startOffset), to: Math.min(to, durableEndOffset) }
    const { batches, nextOffset } = nextGroup(index, range, this.allowance)
    let copiedBytes = 0
    try {
      if (batches.length > 0 && isLasting(batches) && (await this.move(batches))) {
        for (const { sizeInBytes } of batches) copiedBytes += sizeInBytes
      }
    } catch (error) {
      // The scrubber finds the damage too, and has the log replaced.
      if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
    }
    return { nextOffset, copiedBytes }
  }

  /** Rewrites these batches to the newest segment, unless they change while they are loaded. */
  async move(batches: readonly BatchInfo[]): Promise<boolean> {
    using owner = new BufferOwner()
    const stored: StoredBatch[] = []
    const endOffset = (batches.at(-1)?.lastOffset ?? 0) + 1
    for (let next = batches[0]; next !== undefined; next = batches[stored.length]) {
      this.#context.ensureStoreOpen()
      if (this.#state.find([next]) === undefined) return false
      const { promise, resolve } = Promise.withResolvers<void>()
      const request = { fromOffset: next.baseOffset, endOffset, ...unlimited }
      const { chunks } = this.loader.read(request, owner, resolve)
      // If later batches have changed, `replace` notices that.
      for (const bytes of chunks.flatMap(splitBatches)) {
        const header = batches[stored.length]
        if (header === undefined || !hasOffsetAndCrc(bytes, header)) return false
        stored.push({ header, bytes })
      }
      if (chunks.length === 0) await promise
    }
    return await this.replace(batches, stored)
  }

  checkpointHighWatermark(highWatermark: number): void {
    this.#ensureOpen()
    const state = this.#state
    if (highWatermark === state.highWatermark) return
    state.setHighWatermark(highWatermark)
    this.#queueWatermarks()
  }

  compactedTo(cleanEndOffset: number): void {
    this.#ensureOpen()
    this.#state.setCleanEndOffset(cleanEndOffset)
    this.#queueWatermarks()
  }

  saveSnapshot(snapshot: LogSnapshot, batchCount: number): void {
    this.#ensureOpen()
    assert(snapshot.offset <= this.durableEndOffset, 'a snapshot must cover only durable batches')
    this.#state.snapshot = snapshot
    this.#context.onSnapshot(this.number, batchCount)
  }

  setAborted(baseOffset: number, isAborted: boolean): void {
    const { index } = this.#state
    const n = index.findPosition(baseOffset)
    if (n < index.end && index.baseOffset(n) === baseOffset) index.setAborted(n, isAborted)
  }

  batchAt(offset: number): BatchInfo | undefined {
    const { index, startOffset } = this.#state
    const n = index.findPosition(offset)
    const isInBatch = offset >= startOffset && n < index.end && index.baseOffset(n) <= offset
    return isInBatch ? index.info(n) : undefined
  }

  bytesBefore(offset: number): number {
    const { index, first } = this.#state
    return index.bytesIn(first, index.findPosition(offset))
  }

  *batches(from: number, to: number): Generator<BatchInfo> {
    const { index, startOffset } = this.#state
    let n = index.findPosition(Math.max(from, startOffset))
    for (; n < index.end && index.baseOffset(n) < to; n = index.next(n)) yield index.info(n)
  }

  *retainedHeaders(): Generator<BatchInfo> {
    const { retainedHeaders } = this.#state
    for (let n = retainedHeaders.first; n < retainedHeaders.end; n = retainedHeaders.next(n)) {
      yield retainedHeaders.info(n)
    }
  }

  firstBatchAtOrAfterTimestamp(timestampMs: number): BatchInfo | undefined {
    const { index, first } = this.#state
    const n = index.firstAtOrAfterTimestamp(first, timestampMs)
    return n < index.end ? index.info(n) : undefined
  }

  batchWithMaxTimestamp(endOffset: number): BatchInfo | undefined {
    const { index, first } = this.#state
    const n = index.findMaxTimestamp(first, endOffset)
    return n === undefined ? undefined : index.info(n)
  }

  /** Deletes the log. It must not be used afterwards. */
  delete(): Promise<void> {
    const state = this.#state
    const done = this.#context.queue.change('delete', state, state.endOffset)
    state.delete(this.#context.queue.lastItem)
    return done
  }

  /** Records that the log is corrupt. It must no longer be read. */
  markCorrupt(): void {
    void this.#context.queue.change('damage', this.#state, 0)
  }

  /** Rejects all waiters because the store has failed. */
  fail(error: Error): void {
    this.#state.fail(error)
  }

  #queueWatermarks(): void {
    const { highWatermark, cleanEndOffset } = this.#state
    const { queue } = this.#context
    void queue.change('watermark', this.#state, highWatermark, { cleanEndOffset })
  }

  #replace(range: Range, batches: readonly StoredBatch[]): Promise<void> {
    const state = this.#state
    const { index } = state
    const before = index.previous(range.from)
    const fromOffset =
      before === undefined
        ? Math.min(state.startOffset, index.baseOffset(range.from))
        : index.lastOffset(before) + 1
    const toOffset = index.lastOffset(index.previous(range.to) ?? range.from) + 1
    const removed = index.fingerprint(range.from, range.to)
    const replacement = new BatchIndex()
    const appended = batches.map(({ bytes, header }) => {
      checkBatch(bytes, header)
      return new Appended(state, replacement.append(withTransactionFlags(header, index)), bytes)
    })
    checkWithin(appended, fromOffset, toOffset)
    const { queue } = this.#context
    const done = queue.replace({ state, fromOffset, toOffset, removed, batches: appended })
    state.replace(range, replacement)
    return done
  }

  #ensureReadable(offset: number): void {
    this.#ensureOpen()
    const { startOffset, endOffset } = this.#state
    assert(offset >= startOffset && offset <= endOffset, 'read offset is outside the log')
  }

  #ensureOpen(): void {
    this.#context.ensureStoreOpen()
    if (this.#state.deletedBy > 0) throw new StorageError('closed', `log ${this.id} was deleted`)
  }
}

function checkBatch(batch: Uint8Array, header: StoredBatchHeader): void {
  assert(batch.length >= batchHeaderBytes, 'the batch is shorter than a batch header')
  assert(header.lastOffsetDelta >= 0, 'lastOffsetDelta must not be negative')
  assert(header.sizeInBytes === batch.length, 'the bytes must be exactly one whole batch')
  assert(
    hasOffsetAndCrc(batch, header),
    'the base offset or CRC in the batch bytes differs from the header passed with them',
  )
}

/**
 * Returns `header` with its transaction fields updated from the log's index. The caller's copy may
 * be stale, because the transaction may have ended since the caller read the header.
 */
function withTransactionFlags(header: StoredBatchHeader, index: BatchIndex): StoredBatchHeader {
  if (!isTransactionalBatch(header)) return header
  const { marker, isAborted } = index.info(index.findPosition(header.baseOffset))
  return { ...header, marker, isAborted }
}

function checkWithin(batches: readonly Appended[], fromOffset: number, toOffset: number): void {
  let offset = fromOffset
  for (const { chunk, row, endOffset } of batches) {
    assert(chunk.baseOffset(row) >= offset, 'replacement batches must be in offset order')
    offset = endOffset
  }
  // Recovery discards an old batch when it finds a newer write at the same offsets. Suppose that
  // the new batches ended before the old batches did. Then no newer batch would cover the last old
  // batches, and those batches could reappear after a restart.
  assert(offset === toOffset, 'a replacement must end where the replaced batches end')
}

/**
 * Copies the headers of the batches with these base offsets, so that producer state can still be
 * rebuilt after the batches are deleted. Each batch is looked up in the log's index, and then among
 * the headers kept from batches that were deleted earlier.
 */
function headersOf(
  { index, retainedHeaders }: LogState,
  baseOffsets: readonly number[],
): BatchIndex {
  const headers = new BatchIndex()
  for (const offset of [...new Set(baseOffsets)].sort((a, b) => a - b)) {
    const source = [index, retainedHeaders].find(rows => {
      const n = rows.findPosition(offset)
      return n < rows.end && rows.baseOffset(n) === offset
    })
    assert(
      source !== undefined,
      'cannot keep a batch header for producer state: no batch in the log has this base offset',
      () => `${offset}`,
    )
    headers.appendCopy(source, source.findPosition(offset))
  }
  return headers
}
