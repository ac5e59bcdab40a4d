// One incarnation of a log in memory: its bounds, its index, who waits for its durability. A log
// that is deleted or restarted is another incarnation, with a number that was never used before, so
// nothing that is said about the old one can be taken for the new one.

import { assert } from '@klamm/base'
import { Appended } from './appended.ts'
import { BatchIndex } from './batch-index.ts'
import { type BatchInfo, LogTruncatedError, type StoredBatchHeader } from './store-api.ts'

/** Hears of batches that are not wanted any more, by the segment that holds them. */
export type Release = (segmentId: number, sizeInBytes: number) => void

interface Waiter {
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** What the records say of a log, besides its batches. */
export interface RecoveredState {
  readonly startOffset: number
  readonly endOffset: number
  readonly highWatermark: number
  readonly cleanEndOffset: number
  readonly remembered: BatchIndex
}

/** Batches of an index that follow each other. */
export interface Range {
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

/**
 * Always true: `startOffset <= endOffset`; no batch of the log ends after `endOffset`. Batches
 * before the start stay in the index until a commit has taken them.
 */
export class LogState {
  readonly number: number
  readonly id: string
  readonly index = new BatchIndex()
  onDurable: ((durableEndOffset: number) => void) | undefined
  readonly #release: Release
  #remembered = new BatchIndex()
  #startOffset: number
  #durableStartOffset: number
  #endOffset: number
  #durableEndOffset: number
  #highWatermark: number
  #cleanEndOffset = 0
  #sizeBytes = 0
  #deletedBy = 0
  #waiters: Waiter[] = []

  constructor(number: number, id: string, startOffset: number, release: Release) {
    this.number = number
    this.id = id
    this.#release = release
    this.#startOffset = startOffset
    this.#durableStartOffset = startOffset
    this.#endOffset = startOffset
    this.#durableEndOffset = startOffset
    this.#highWatermark = startOffset
  }

  get startOffset(): number {
    return this.#startOffset
  }

  get durableStartOffset(): number {
    return this.#durableStartOffset
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get durableEndOffset(): number {
    return this.#durableEndOffset
  }

  /** As it was last noted: it is not kept up to date in between. Within the durable log. */
  get highWatermark(): number {
    return Math.max(this.#startOffset, this.#highWatermark)
  }

  /** As it was last noted, and never beyond the end. */
  get cleanEndOffset(): number {
    return this.#cleanEndOffset
  }

  /** Position of the first batch of the log. */
  get first(): number {
    return this.index.holding(this.#startOffset)
  }

  /** Batches that lie before the start, by their headers. */
  get remembered(): BatchIndex {
    return this.#remembered
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Number of the change that deleted it; 0: it exists. */
  get deletedBy(): number {
    return this.#deletedBy
  }

  /** What recovery found, with the index filled: all of it is durable. */
  recovered(found: RecoveredState): void {
    const { startOffset, endOffset, highWatermark, cleanEndOffset, remembered } = found
    this.#startOffset = startOffset
    this.#durableStartOffset = startOffset
    this.#endOffset = endOffset
    this.#durableEndOffset = endOffset
    this.#highWatermark = Math.min(highWatermark, endOffset)
    this.#cleanEndOffset = cleanEndOffset
    this.#remembered = remembered
    const { index } = this
    index.removeBefore(this.first)
    this.#sizeBytes = this.#sizeOf({ from: index.first, to: index.end })
  }

  append(header: StoredBatchHeader, bytes: Uint8Array): Appended {
    const appended = new Appended(this, this.index.append(header), bytes)
    this.#endOffset = appended.endOffset
    this.#sizeBytes += header.sizeInBytes
    return appended
  }

  /** Cuts off the batches from `n` on; the log ends at `endOffset`. `change` is its number. */
  truncate(n: number, endOffset: number, change: number): void {
    assert(endOffset >= this.#startOffset, 'what is cut off is in the log')
    this.#sizeBytes -= this.#sizeOf({ from: n, to: this.index.end })
    this.#cutOff(n, change)
    this.#endOffset = endOffset
    this.#durableEndOffset = Math.min(this.#durableEndOffset, endOffset)
    this.#highWatermark = Math.min(this.#highWatermark, endOffset)
    this.#cleanEndOffset = Math.min(this.#cleanEndOffset, endOffset)
    this.#rejectWaiters(endOffset)
  }

  /** Nothing before `offset` is wanted any more, but these headers. */
  startAt(offset: number, remembered: BatchIndex): void {
    assert(offset >= this.#startOffset && offset <= this.#endOffset, 'the start stays in the log')
    this.#sizeBytes -= this.#sizeOf({ from: this.first, to: this.index.holding(offset) })
    this.#startOffset = offset
    this.#remembered = remembered
    this.trim()
  }

  /** Where these batches are, if they are durably in the log as they were, one after the other. */
  find(batches: readonly BatchInfo[]): Range | undefined {
    const { index } = this
    const from = index.holding(batches[0]?.baseOffset ?? this.#endOffset)
    let to = from
    for (const { baseOffset, crc } of batches) {
      if (to === index.end) return undefined
      const found = index.expected(to)
      if (found.baseOffset !== baseOffset || found.crc !== crc) return undefined
      // The same batch may have been cut off and have come again.
      if (index.lastOffset(to) >= this.#durableEndOffset) return undefined
      to = index.next(to)
    }
    return { from, to }
  }

  /** These batches, which are durable, give their place to others. */
  replace({ from, to }: Range, replacement: BatchIndex): void {
    const { index } = this
    this.#sizeBytes -= this.#sizeOf({ from, to })
    for (let n = from; n < to; n = index.next(n)) {
      assert(index.lastOffset(n) < this.#durableEndOffset, 'only what is durable is replaced')
      assert(index.sequence(n) >= 0, 'a replacement waits for the one before')
      this.#release(index.segmentId(n), index.sizeOf(n))
    }
    for (let n = replacement.first; n < replacement.end; n = replacement.next(n)) {
      this.#sizeBytes += replacement.sizeOf(n)
    }
    index.replace(from, to, replacement)
  }

  /** Notes how far the log is committed. */
  committedTo(highWatermark: number): void {
    assert(highWatermark <= this.#durableEndOffset, 'what is committed is durable here')
    this.#highWatermark = highWatermark
  }

  /** Notes how far the log is compacted. */
  compactedTo(cleanEndOffset: number): void {
    assert(cleanEndOffset <= this.#durableEndOffset, 'what is compacted is in the log')
    this.#cleanEndOffset = cleanEndOffset
  }

  /** Durable batches that end at `offset` or before leave memory. */
  uncache(offset: number): void {
    const { index } = this
    for (let n = index.previous(index.holding(offset)); n !== undefined; n = index.previous(n)) {
      const appended = index.appended(n)
      // They leave in order. What compaction has left before a gap goes when the cache is full.
      if (appended === undefined) return
      if (appended.isDurable) appended.leaveMemory()
    }
  }

  /** Drops batches before the start that a commit has taken. */
  trim(): void {
    const { index, first } = this
    let n = index.first
    while (n < first && index.sequence(n) >= 0) {
      this.#release(index.segmentId(n), index.sizeOf(n))
      n = index.next(n)
    }
    index.removeBefore(n)
  }

  delete(change: number): void {
    this.#deletedBy = change
    // What was on its way when it ended says nothing of the log that takes its place.
    this.onDurable = undefined
    this.#cutOff(this.index.first, change)
    this.#sizeBytes = 0
    this.#rejectWaiters(-1)
  }

  /** A commit has made a batch durable. True when that moved the durable end. */
  becameDurable({ endOffset, isDead }: Appended): boolean {
    if (isDead || endOffset <= this.#durableEndOffset) return false
    this.#durableEndOffset = endOffset
    return true
  }

  /** A commit has made a start durable. True when that moved the durable start. */
  startBecameDurable(offset: number): boolean {
    if (offset <= this.#durableStartOffset) return false
    this.#durableStartOffset = offset
    return true
  }

  whenDurable(offset: number): Promise<void> {
    if (offset <= this.#durableEndOffset) return Promise.resolve()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiters.push({ offset, resolve, reject })
    return promise
  }

  /** The durable end has moved, or the durable start. */
  tellDurable(): void {
    this.trim()
    this.#resolveWaiters()
    this.onDurable?.(this.#durableEndOffset)
  }

  #resolveWaiters(): void {
    if (this.#waiters.length === 0) return
    const due = this.#waiters.filter(({ offset }) => offset <= this.#durableEndOffset)
    this.#waiters = this.#waiters.filter(({ offset }) => offset > this.#durableEndOffset)
    for (const { resolve } of due) resolve()
  }

  /** The store has failed. */
  fail(error: Error): void {
    for (const { reject } of this.#waiters.splice(0)) reject(error)
  }

  #sizeOf({ from, to }: Range): number {
    const { index } = this
    let sizeBytes = 0
    for (let n = from; n < to; n = index.next(n)) sizeBytes += index.sizeOf(n)
    return sizeBytes
  }

  #cutOff(from: number, change: number): void {
    const { index } = this
    for (let n = from; n < index.end; n = index.next(n)) {
      if (index.sequence(n) >= 0) this.#release(index.segmentId(n), index.sizeOf(n))
      const appended = index.appended(n)
      if (appended !== undefined) appended.undoneBy = change
    }
    index.removeFrom(from)
  }

  #rejectWaiters(endOffset: number): void {
    const lost = this.#waiters.filter(({ offset }) => offset > endOffset)
    if (lost.length === 0) return
    this.#waiters = this.#waiters.filter(({ offset }) => offset <= endOffset)
    const error = new LogTruncatedError(`${this.id} was cut off at offset ${endOffset}`)
    for (const { reject } of lost) reject(error)
  }
}
