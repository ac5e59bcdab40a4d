// Tracks the progress of a search in one partition, forwards or backwards. The scan performs no
// I/O. The caller repeats three steps: fetch batches (`nextFetch`, then `receive`), decode a batch
// (`decodeBatch`), and take its matching records (`take`).
//
// Kafka can only read forwards. To read backwards, a scan fetches a window of offsets that ends at
// its current position. If the window does not fit in one fetch, the scan discards the result and
// retries with a smaller window.

import type { Fetched } from '@klamm/inspect/state/fetch'
import type { MarkedBatch } from '@klamm/inspect/state/transaction-marks'
import { openedBytes, RecordCursor, RecordsError, type StoredRecord } from '@klamm/protocol'
import type { Pacer } from './pacer.ts'

export interface MarkedRecord extends StoredRecord, Pick<MarkedBatch, 'transaction'> {}

/** The unread offset range of one partition, and the state needed to resume in a later request. */
export interface Remainder {
  readonly partition: number
  readonly start: number
  /** Exclusive. */
  readonly end: number
  /** The number of offsets to fetch next when reading backwards. */
  readonly window: number
  readonly fetchBytes: number
}

export interface ScanOptions {
  readonly isBackwards: boolean
  /** The maximum number of records that the caller will request with `take`. */
  readonly limit: number
  readonly isMatch: (record: StoredRecord) => boolean
  /** A batch is searched only once all its records are ready. Default: they always are. */
  readonly isReady?: ((record: StoredRecord) => boolean) | undefined
  /** One batch can have millions of records, so the scan pauses between them. */
  readonly pacer: Pacer
  /** Running totals of the records and bytes scanned. The scan adds to them. */
  readonly scanned: { records: number; bytes: number }
  readonly warn: (message: string) => void
}

const maxFetchBytes = 1024 * 1024

/** The estimated overhead in bytes that each decoded record or header adds to `scanned.bytes`. */
const objectBytes = 32

/**
 * The maximum number of record headers that are decoded from one batch. Without a limit, a single
 * compressed batch could expand to 30 million headers, because a header can be as small as two
 * bytes.
 */
const maxHeaders = 500_000

export class PartitionScan {
  readonly partition: number
  /** The number of offsets that could not be read. */
  skippedOffsets = 0
  readonly #options: ScanOptions
  #start: number
  #end: number
  #window: number
  #fetchBytes: number
  /** Batches that are fetched but not yet decoded. The last element is decoded next. */
  #batches: MarkedBatch[] = []
  /** The matching records of the current batch. The last element is returned next. */
  #matches: MarkedRecord[] = []
  /**
   * The offset at which the scan resumes once `#matches` is empty. Resuming at this offset skips
   * the rest of the current record batch. Undefined if the batch produced `limit` matches, because
   * the rest of the batch may then contain more.
   */
  #offsetAfterMatches: number | undefined
  /** The first offset of the range that is being fetched when reading backwards. */
  #windowStart = 0

  constructor(remainder: Remainder, options: ScanOptions) {
    this.partition = remainder.partition
    this.#options = options
    this.#start = remainder.start
    this.#end = remainder.end
    this.#window = remainder.window
    this.#fetchBytes = remainder.fetchBytes
  }

  get remainder(): Remainder {
    const { partition } = this
    return {
      partition,
      start: this.#start,
      end: this.#end,
      window: this.#window,
      fetchBytes: this.#fetchBytes,
    }
  }

  /**
   * What the caller must do before `next` can return a record: fetch more batches, decode a fetched
   * batch, or nothing.
   */
  get needs(): 'fetch' | 'decode' | 'nothing' {
    if (this.#matches.length > 0 || this.isDone) return 'nothing'
    return this.#batches.length > 0 ? 'decode' : 'fetch'
  }

  get isDone(): boolean {
    return this.#start >= this.#end
  }

  get next(): StoredRecord | undefined {
    return this.#matches.at(-1)
  }

  nextFetch(): { readonly offset: number; readonly maxBytes: number } {
    this.#windowStart = Math.max(this.#start, this.#end - this.#window)
    const offset = this.#options.isBackwards ? this.#windowStart : this.#start
    return { offset, maxBytes: this.#fetchBytes }
  }

  receive({ batches, bytes, partialBatchBytes, problem, endOffset }: Fetched): void {
    const { isBackwards, scanned } = this.#options
    scanned.bytes += bytes
    const reached = batches.at(-1)?.nextOffset
    this.#fetchBytes = Math.max(this.#fetchBytes, partialBatchBytes)
    if (reached === undefined) {
      if (problem !== undefined) this.skipRest(problem)
      // If the leader's end offset is below the end of the range, shrink the range: the log was
      // truncated, or a new leader has not caught up yet.
      this.#end = Math.min(this.#end, endOffset < 0 ? this.#end : endOffset)
      return
    }
    const canGrow = this.#fetchBytes < maxFetchBytes
    if (!isBackwards) this.#batches = batches.toReversed()
    else if (reached >= this.#end) {
      const isInside = (_: MarkedBatch, i: number): boolean =>
        (batches[i - 1]?.nextOffset ?? this.#windowStart) < this.#end
      this.#batches = batches.filter(isInside)
      const used = this.#batches.reduce((sum, batch) => sum + (batch.bytes?.length ?? 0), 0)
      if (used < this.#fetchBytes / 2) this.#window *= used < this.#fetchBytes / 8 ? 4 : 2
    } else this.#window = Math.max(1, Math.floor(0.75 * (reached - this.#windowStart)))
    if (canGrow) this.#fetchBytes = Math.min(maxFetchBytes, 2 * this.#fetchBytes)
  }

  /** Skips the offsets below `offset`, for example because retention has deleted them. */
  skipTo(offset: number): void {
    this.#start = Math.max(this.#start, offset)
  }

  /** Skips the rest of the partition, with a warning. */
  skipRest(reason: string): void {
    this.#options.warn(`partition ${this.partition} was skipped: ${reason}`)
    this.skippedOffsets = this.#end - this.#start
    this.#start = this.#end
  }

  /** False if one of the batch's records is not ready. The batch is then kept for the next call. */
  async decodeBatch(): Promise<boolean> {
    const batch = this.#batches.at(-1)
    if (batch === undefined) return true
    const { isBackwards, limit, scanned } = this.#options
    const scannedBefore = { ...scanned }
    const found = await this.#matchesIn(batch)
    if (found === undefined) {
      Object.assign(scanned, scannedBefore)
      return false
    }
    this.#batches.pop()
    const before = this.#batches.at(-1)?.nextOffset ?? this.#windowStart
    const boundary = isBackwards
      ? Math.min(before, batch.header?.baseOffset ?? before)
      : batch.nextOffset
    this.#offsetAfterMatches = found.length >= limit ? undefined : boundary
    this.#matches = isBackwards ? found.slice(-limit) : found.reverse()
    if (found.length === 0) this.#moveTo(boundary)
    return true
  }

  take(): MarkedRecord | undefined {
    const record = this.#matches.pop()
    if (record === undefined) return undefined
    const after = this.#options.isBackwards ? record.offset : record.offset + 1
    this.#moveTo(this.#matches.length === 0 ? (this.#offsetAfterMatches ?? after) : after)
    return record
  }

  #moveTo(offset: number): void {
    if (this.#options.isBackwards) this.#end = Math.min(this.#end, offset)
    else this.skipTo(offset)
  }

  /**
   * Returns the records of the batch that match the search. A forward scan returns at most the
   * first `limit` matches. A backward scan returns the last `limit` matches, and may include
   * earlier matches too. Undefined if a record is not ready.
   */
  async #matchesIn({
    bytes,
    header,
    transaction,
  }: MarkedBatch): Promise<MarkedRecord[] | undefined> {
    const { isBackwards, limit, isMatch, isReady, pacer, scanned, warn } = this.#options
    let found: MarkedRecord[] = []
    if (bytes === undefined || header === undefined) return found
    const batch = `the batch at offset ${header.baseOffset} of partition ${this.partition}`
    let headerCount = 0
    let isWaiting = false
    try {
      const body = openedBytes(bytes, header)
      // Count the decompressed size toward the search's byte limit. Even a single matching record
      // keeps the whole decompressed batch in memory, because the record points into that buffer.
      scanned.bytes += Math.max(0, body.length - bytes.length)
      const cursor = new RecordCursor(body, header, bytes)
      while (cursor.next()) {
        if (pacer.isDue) await pacer.pause()
        const offset = header.baseOffset + cursor.offsetDelta
        if (offset < this.#start) continue
        if (offset >= this.#end || (!isBackwards && found.length === limit)) break
        headerCount += cursor.headerCount
        const headers = headerCount > maxHeaders ? [] : cursor.headers()
        const { timestamp, key, value } = cursor
        const record = { offset, timestamp, key, value, headers, transaction }
        scanned.records += 1
        scanned.bytes += objectBytes * (1 + headers.length)
        if (isReady?.(record) === false) isWaiting = true
        if (!isWaiting && isMatch(record)) found.push(record)
        if (found.length > 2 * limit) found = found.slice(-limit)
      }
    } catch (error) {
      if (!(error instanceof RecordsError)) throw error
      warn(`${batch} is unreadable: ${error.message}`)
    }
    if (headerCount > maxHeaders) warn(`${batch} has too many headers; some are not shown`)
    return isWaiting ? undefined : found
  }
}
