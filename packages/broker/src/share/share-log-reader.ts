// Reads a partition's log on behalf of a share group. The reader can list batches, look up single
// records and collect the bytes for a ShareFetch response. Do not keep a reader across an `await`.

import { type BufferOwner, giveTo } from '@klamm/base'
import {
  crc32c,
  headerInteger,
  jobHeaders,
  maxOpenedBatchBytes,
  type RecordCursor,
} from '@klamm/protocol'
import type { Partition } from '../partition/partition.ts'
import { batchesOf, type RemoteBlock } from '../partition/remote-log.ts'
import { unlessBusy } from '../storage/busy.ts'
import type { PlannedBatch } from './core/acquisition-plan.ts'
import { type LogBatch, noKey, noRecord, type ShareLog } from './core/share-inputs.ts'
import { maxDecodedHeaders, maxParsedBytesPerStep, slicedBatchBytes } from './limits.ts'
import {
  ParsedBatch,
  type ParsedBatchCache,
  parseBatch,
  type UnreadableBatch,
} from './parsed-batches.ts'

/** Why a record cannot be read. */
export interface MissingRecord {
  readonly problem: string
  /** False if the record still exists. */
  readonly isDeleted: boolean
}

/** How much is loaded at a time, since the number of records that a fetch will take is unknown. */
const loadBytes = 128 * 1024

const offline: UnreadableBatch = { problem: 'the replica is offline', maxBytes: 0 }

export class ShareLogReader implements ShareLog {
  readonly startOffset: number
  readonly localStartOffset: number
  readonly endOffset: number
  readonly #partition: Partition
  readonly #cache: ParsedBatchCache
  readonly #onUnreadable: () => void
  #openedBytes = 0
  /** Local offsets that are known to be in memory. */
  #loaded = { from: 0, to: 0 }
  #last: { readonly batch: LogBatch; readonly opened: ParsedBatch | UnreadableBatch } | undefined

  /**
   * `onUnreadable` is called if the log is corrupt or no file descriptor is free. The reader's
   * results then lack records that exist, so the caller must not act on them.
   */
  constructor(
    partition: Partition,
    cache: ParsedBatchCache,
    isReadCommitted: boolean,
    onUnreadable: () => void,
  ) {
    this.#onUnreadable = onUnreadable
    this.#partition = partition
    this.#cache = cache
    this.startOffset = partition.startOffset
    this.localStartOffset = Math.max(partition.log.logStartOffset, this.startOffset)
    this.endOffset = isReadCommitted ? partition.lastStableOffset : partition.highWatermark
  }

  get mayRead(): boolean {
    return this.#openedBytes < maxParsedBytesPerStep
  }

  loadedEnd(offset: number): number {
    if (offset >= this.localStartOffset) {
      if (this.#loaded.from <= offset && offset < this.#loaded.to) return this.#loaded.to
      const endOffset = Number.POSITIVE_INFINITY
      const request = { fromOffset: offset, maxBytes: loadBytes, endOffset, atLeastOne: true }
      this.#loaded = { from: offset, to: this.#partition.loaded(request).endOffset }
      return this.#loaded.to
    }
    if (offset < this.startOffset) return this.startOffset
    return this.#blockAt(offset)?.to ?? offset
  }

  batches(from: number, to: number): Iterable<LogBatch> {
    const first = Math.max(from, this.startOffset)
    if (first >= this.localStartOffset) return this.#partition.log.batches(from, to)
    const block = first < to ? this.#blockAt(first) : undefined
    return block === undefined ? [] : batchesOf(block, first, to)
  }

  keyHash(offset: number): number {
    const record = this.record(offset)
    if ('problem' in record) return record.isDeleted ? noRecord : noKey
    const { key } = record
    // A hash collision is harmless. Per-key ordering then treats two keys as one, so a record may
    // wait needlessly but is never delivered out of order.
    return key === null ? noKey : crc32c(key) >>> 2
  }

  earlierAttempts(offset: number): number {
    const record = this.record(offset)
    if ('problem' in record || record.headerCount > maxDecodedHeaders) return 0
    return headerInteger(record.headers(), jobHeaders.attempts) || 0
  }

  record(offset: number): RecordCursor | MissingRecord {
    const opened = offset < this.startOffset ? undefined : this.#openedAt(offset)
    if (opened !== undefined && !(opened instanceof ParsedBatch)) {
      return { problem: `its batch is unreadable: ${opened.problem}`, isDeleted: false }
    }
    if (offset < this.localStartOffset && this.loadedEnd(offset) === offset)
      return { problem: 'it is not loaded', isDeleted: false }
    const problem = 'retention or compaction has deleted it'
    return opened?.record(offset) ?? { problem, isDeleted: true }
  }

  /**
   * Returns the bytes of the acquired records, for the ShareFetch response. Some records are
   * missing from the result if `onUnreadable` was called.
   */
  chunks(batches: readonly PlannedBatch[], owner?: BufferOwner): Uint8Array[] {
    const chunks: Uint8Array[] = []
    // Consecutive whole batches are read together.
    let [from, to] = [0, 0]
    const readRun = (): void => {
      for (const chunk of from < to ? this.#read(from, to, owner) : []) chunks.push(chunk)
      from = to
    }
    for (const planned of batches) {
      const { baseOffset, lastOffset } = planned.batch
      const slice = this.#slice(planned)
      if (slice !== undefined || baseOffset !== to || from < this.localStartOffset) readRun()
      if (slice !== undefined) chunks.push(slice)
      else [from, to] = [from < to ? from : baseOffset, lastOffset + 1]
    }
    readRun()
    return chunks
  }

  #slice({ batch, spans }: PlannedBatch): Uint8Array | undefined {
    const { min, max } = slicedBatchBytes
    const isWhole = spans[0]?.first === batch.baseOffset && spans[0].end > batch.lastOffset
    if (isWhole || batch.sizeInBytes < min || batch.sizeInBytes > max) return undefined
    const opened = this.#open(batch, max)
    return opened instanceof ParsedBatch ? opened.slice(spans) : undefined
  }

  #openedAt(offset: number): ParsedBatch | UnreadableBatch | undefined {
    const last = this.#last
    if (last !== undefined && last.batch.baseOffset <= offset && offset <= last.batch.lastOffset) {
      return last.opened
    }
    const [batch] = this.batches(offset, offset + 1)
    if (batch === undefined) return undefined
    this.#last = { batch, opened: this.#open(batch, maxOpenedBatchBytes) }
    return this.#last.opened
  }

  #open(batch: LogBatch, maxBytes: number): ParsedBatch | UnreadableBatch {
    const { key: logKey, log } = this.#partition
    // The offset alone is not enough as a cache key, because truncation and compaction can put a
    // different batch at the same offset.
    const key = `${logKey} ${log.truncationCount} ${batch.baseOffset} ${batch.crc}`
    const cached = this.#cache.get(key)
    if (cached instanceof ParsedBatch || (cached && cached.maxBytes >= maxBytes)) return cached
    const [bytes] = this.#read(batch.baseOffset, batch.lastOffset + 1)
    if (bytes === undefined) return offline
    const opened = parseBatch(bytes, maxBytes)
    this.#openedBytes += opened instanceof ParsedBatch ? opened.sizeInBytes : bytes.length
    if (batch.recordCount > 1) this.#cache.set(key, opened)
    return opened
  }

  #blockAt(offset: number): RemoteBlock | undefined {
    const block = this.#partition.hooks.remote?.blockAt(offset)
    return typeof block === 'object' ? block : undefined
  }

  #read(from: number, to: number, owner?: BufferOwner): readonly Uint8Array[] {
    const partition = this.#partition
    // An earlier read may have found corruption, which closes the log.
    if (partition.leader === undefined) return []
    const first = Math.max(from, this.startOffset)
    const block = first < this.localStartOffset ? this.#blockAt(first) : undefined
    if (block !== undefined) {
      giveTo(owner, block.bytes)
      return [...batchesOf(block, first, to)].map(({ position, sizeInBytes }) => {
        return block.bytes.subarray(position, position + sizeInBytes)
      })
    }
    const found = unlessBusy(() => partition.read(first, Number.MAX_SAFE_INTEGER, to, true, owner))
    if (found === undefined) this.#onUnreadable()
    return found?.chunks ?? []
  }
}
