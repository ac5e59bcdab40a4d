// Chooses the records that one fetch acquires from a share partition: first the records that are
// due for redelivery, oldest first, and then new records. It changes no state.

import { type Suspicion, suspicions } from '@klamm/protocol/suspicion'
import { suspicionOf } from './failed-delivery.ts'
import { appendSpan, type RecordRange, recordRange, type Span, sizeOf } from './record-ranges.ts'
import { isDeliverable, type LogBatch, noKey, noRecord, type ShareInputs } from './share-inputs.ts'

export interface AcquireLimits {
  readonly maxRecords: number
  /** If false, `maxRecords` is rounded up to the end of a batch (KIP-1206). */
  readonly isExact: boolean
  /** The size limit. A stored batch counts in full, even if only part of it is acquired. */
  readonly maxBytes: number
  /** Allows a first batch that is larger than `maxBytes`, so that members make progress. */
  readonly atLeastOneBatch: boolean
  /** Records with a higher suspicion are left for other fetches. Default: no limit. */
  readonly maxSuspicion?: number | undefined
}

export interface PlannedBatch {
  readonly batch: LogBatch
  /** The offsets to acquire from the batch. */
  readonly spans: Span[]
}

export interface PlanStart {
  /** The member that fetches, if any. */
  readonly member: string | undefined
  readonly ranges: readonly RecordRange[]
  /**
   * The first offset that is new to the share group. No record at or above this offset has been
   * acquired or skipped yet.
   */
  readonly endOffset: number
  /**
   * How many new records may be acquired before the limit on in-flight records (`maxRecordLocks`)
   * is reached.
   */
  readonly freeWindow: number
  /** Cached results of `ShareLog.keyHash`. `AcquisitionPlan` adds entries to this map. */
  readonly keyHashes: Map<number, number>
}

/**
 * While choosing the records for one fetch, at most this many offset gaps and undeliverable batches
 * (such as transaction markers) are skipped, so that the event loop is blocked only briefly.
 */
const maxSkips = 20_000

export class AcquisitionPlan {
  readonly batches: PlannedBatch[] = []
  /** Offsets that have no record to deliver, and therefore count as finished. */
  readonly skipped: Span[] = []
  recordCount = 0
  /**
   * The offset at which the search for new records stopped. Every record below this offset was
   * acquired, was skipped, or must wait for an earlier record with the same key.
   */
  endOffset: number
  /**
   * Whether the search for records to deliver stopped early to avoid blocking the event loop. If
   * true, searching again may find more records.
   */
  isIncomplete = false
  /** Whether records were left out that another member might get. */
  hasWithheld = false

  readonly #inputs: ShareInputs
  readonly #limits: AcquireLimits
  readonly #start: PlanStart
  /**
   * Used only if records must be delivered in order per key. Holds the hash of each key for which
   * this plan has found a record that is still in flight. Later records with such a key must wait.
   */
  readonly #busyKeys = new Set<number>()
  #freeWindow: number
  #maxRecords: number
  #isExact: boolean
  #maxSuspicion: number | undefined
  #bytes = 0
  #skips = 0

  constructor(start: PlanStart, limits: AcquireLimits, inputs: ShareInputs) {
    this.#start = start
    this.#limits = limits
    this.#inputs = inputs
    this.#freeWindow = start.freeWindow
    this.#maxRecords = limits.maxRecords
    this.#isExact = limits.isExact
    this.endOffset = start.endOffset
    if (!start.ranges.every(range => this.#visit(range))) return
    const unseen = { first: start.endOffset, end: inputs.log.endOffset }
    if (unseen.first < unseen.end) this.#visit(recordRange(unseen, 'available'))
  }

  /**
   * Adds the deliverable records of `range` to those that the fetch will acquire. Returns false if
   * the search for records must stop. The methods that add records follow that convention.
   */
  #visit(range: RecordRange): boolean {
    const { rules, nowMs } = this.#inputs
    if (range.state !== 'available' || range.storage !== 'stored' || range.dueMs > nowMs) {
      return !rules.isOrdered || this.#markBusy(range)
    }
    const suspicion = suspicionOf(range, this.#inputs)
    if (suspicion !== suspicions.none && !this.#admits(suspicion)) {
      this.hasWithheld = true
      return !rules.isOrdered || this.#markBusy(range)
    }
    if (suspicion !== suspicions.alone) return this.#walk(range)
    if (this.recordCount > 0) return false
    this.#maxRecords = 1
    this.#isExact = true
    if (!this.#walk(range) || this.recordCount > 0) return false
    this.#maxRecords = this.#limits.maxRecords
    this.#isExact = this.#limits.isExact
    return true
  }

  /**
   * A member never holds a suspect on its last attempt together with another suspect (invariant
   * SHR-7). Otherwise a record that crashes the consumer would use up the last attempt of the
   * other.
   */
  #admits(suspicion: Suspicion): boolean {
    if (this.#maxSuspicion === undefined) {
      let held: number = suspicions.none
      for (const { state, member, suspicion } of this.#start.ranges) {
        if (state === 'acquired' && member === this.#start.member) held = Math.max(held, suspicion)
      }
      const { maxSuspicion = suspicions.alone } = this.#limits
      this.#maxSuspicion = Math.min(maxSuspicion, suspicions.alone - held)
    }
    return suspicion <= this.#maxSuspicion
  }

  #markBusy({ first, end }: Span): boolean {
    for (let offset = first; offset < end; offset++) {
      const key = this.#keyHash(offset)
      if (key === undefined) return false
      this.#busyKeys.add(key)
    }
    return true
  }

  #walk(range: Span): boolean {
    const { log, rules } = this.#inputs
    let at = range.first
    if (at >= log.endOffset) return false
    const end = Math.min(range.end, log.endOffset, log.loadedEnd(at))
    if (at >= end) return false
    for (const batch of log.batches(at, end)) {
      if (!this.#skip(at, batch.baseOffset)) return false
      const first = Math.max(at, batch.baseOffset)
      at = Math.min(end, batch.lastOffset + 1)
      const shouldContinue = isDeliverable(batch, rules)
        ? this.#takeFrom(batch, { first, end: at })
        : this.#skip(first, at)
      if (!shouldContinue) return false
    }
    if (!this.#skip(at, end)) return false
    const endsWithBlock = end < Math.min(range.end, log.endOffset)
    return endsWithBlock ? this.#walk({ first: end, end: range.end }) : end === range.end
  }

  #takeFrom(batch: LogBatch, span: Span): boolean {
    const hasHoles = batch.recordCount <= batch.lastOffset - batch.baseOffset
    if (hasHoles || this.#inputs.rules.isOrdered) return this.#takeEach(batch, span)
    const count = Math.min(sizeOf(span), this.#capacity(batch, span.first))
    if (count > 0) this.#take(batch, span.first, span.first + count)
    return count === sizeOf(span)
  }

  #takeEach(batch: LogBatch, { first, end }: Span): boolean {
    const { isOrdered } = this.#inputs.rules
    for (let offset = first; offset < end; offset++) {
      if (this.#capacity(batch, offset) <= 0) return false
      const key = this.#keyHash(offset)
      if (key === undefined) return false
      if (key === noRecord) {
        if (!this.#skip(offset, offset + 1)) return false
      } else if (isOrdered && key !== noKey && this.#busyKeys.has(key)) {
        this.#addToWindow(offset, offset + 1)
      } else {
        this.#busyKeys.add(key)
        this.#take(batch, offset, offset + 1)
      }
    }
    return true
  }

  /** How many records the limits allow from `batch`, starting at `offset`. */
  #capacity(batch: LogBatch, offset: number): number {
    const { maxBytes, atLeastOneBatch } = this.#limits
    const isStarted = this.batches.at(-1)?.batch.baseOffset === batch.baseOffset
    const wanted = this.#maxRecords - this.recordCount
    if (!isStarted) {
      const isFirst = atLeastOneBatch && this.batches.length === 0
      if (wanted <= 0 || (!isFirst && this.#bytes + batch.sizeInBytes > maxBytes)) return 0
    }
    const window = offset >= this.#start.endOffset ? this.#freeWindow : Number.POSITIVE_INFINITY
    return this.#isExact ? Math.min(wanted, window) : window
  }

  #take(batch: LogBatch, first: number, end: number): void {
    let planned = this.batches.at(-1)
    if (planned?.batch.baseOffset !== batch.baseOffset) {
      planned = { batch, spans: [] }
      this.batches.push(planned)
      this.#bytes += batch.sizeInBytes
    }
    appendSpan(planned.spans, first, end)
    this.recordCount += end - first
    this.#addToWindow(first, end)
  }

  #addToWindow(first: number, end: number): void {
    if (first < this.#start.endOffset) return
    this.#freeWindow -= end - first
    this.endOffset = end
  }

  #skip(first: number, end: number): boolean {
    if (first >= end) return true
    appendSpan(this.skipped, first, end)
    this.endOffset = Math.max(this.endOffset, end)
    this.#skips += 1
    this.isIncomplete = this.#skips >= maxSkips
    return !this.isIncomplete
  }

  /**
   * Returns the hash of the record's key, or undefined if the hash is not cached and no more
   * batches may be parsed before yielding to the event loop (see `ShareLog.mayRead`).
   */
  #keyHash(offset: number): number | undefined {
    const { keyHashes } = this.#start
    const { log } = this.#inputs
    const known = keyHashes.get(offset)
    if (known !== undefined) return known
    if (log.loadedEnd(offset) === offset) return undefined
    if (!log.mayRead) {
      this.isIncomplete = true
      return undefined
    }
    const key = log.keyHash(offset)
    keyHashes.set(offset, key)
    return key
  }
}
