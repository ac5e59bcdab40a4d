// The transactions of one partition: the start of the first undecided one (last stable offset), and
// the aborted ones that readers must skip. Derived from the log, like the producer state.

import { assert } from '@klamm/base'
import type { LoggedMarker } from './batch.ts'

/** A transaction that was aborted in this partition. */
export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker. */
  readonly lastOffset: number
}

interface Decided {
  readonly firstOffset: number
  readonly markerOffset: number
}

interface AbortedEntry extends AbortedTransaction {
  /** The first open offset at the time of the abort: later entries start at or after it. */
  readonly lastStableOffset: number
}

/** The complete state, as plain data. */
export interface TransactionsSnapshot {
  /** End (exclusive) of the part of the log that the snapshot covers. */
  readonly offset: number
  readonly open: readonly { readonly producerId: number; readonly firstOffset: number }[]
  /** Decided by a marker that may not have been committed yet. */
  readonly decided: readonly Decided[]
  readonly aborted: readonly AbortedEntry[]
}

/**
 * Invariants: `#open` is ordered by first offset (entries are added as the log grows); `#decided`
 * and `#aborted` are ordered by marker offset.
 */
export class OpenTransactions {
  /** Producer id to first offset. */
  #open = new Map<number, number>()
  #decided: Decided[] = []
  #aborted: AbortedEntry[] = []
  #endOffset = 0

  get endOffset(): number {
    return this.#endOffset
  }

  /** First offset of the oldest open transaction; undefined: none is open. */
  get firstOpenOffset(): number | undefined {
    for (const firstOffset of this.#open.values()) return firstOffset
    return undefined
  }

  /** Applies a transactional data batch. A producer's first batch opens a transaction. */
  applied(batch: { readonly producerId: number; readonly baseOffset: number }): void {
    const { producerId, baseOffset } = batch
    assert(baseOffset >= this.#endOffset, 'batches must be applied once and in order')
    this.#endOffset = baseOffset + 1
    if (!this.#open.has(producerId)) this.#open.set(producerId, baseOffset)
  }

  /** Applies a marker. It has no effect if the producer has no open transaction. */
  appliedMarker(marker: LoggedMarker): void {
    const { producerId, offset } = marker
    assert(offset >= this.#endOffset, 'markers must be applied once and in order')
    this.#endOffset = offset + 1
    const firstOffset = this.#open.get(producerId)
    if (firstOffset === undefined) return
    this.#open.delete(producerId)
    this.#decided.push({ firstOffset, markerOffset: offset })
    if (marker.isCommit) return
    const lastStableOffset = this.firstOpenOffset ?? offset + 1
    this.#aborted.push({ producerId, firstOffset, lastOffset: offset, lastStableOffset })
  }

  /**
   * The end offset for read_committed consumers. A transaction stays undecided until its marker is
   * committed, because the next leader may not have the marker.
   */
  lastStableOffset(logStartOffset: number, highWatermark: number): number {
    let first = Math.min(highWatermark, this.firstOpenOffset ?? highWatermark)
    for (const { firstOffset, markerOffset } of this.#decided) {
      if (markerOffset >= highWatermark) first = Math.min(first, firstOffset)
    }
    return Math.max(first, logStartOffset)
  }

  /** Drops decided transactions below this replica's high watermark, which never decreases. */
  committed(highWatermark: number): void {
    let count = 0
    while (count < this.#decided.length) {
      if ((this.#decided[count] as Decided).markerOffset >= highWatermark) break
      count += 1
    }
    if (count > 0) this.#decided.splice(0, count)
  }

  /**
   * Aborted transactions that may have records in [fetchOffset, endOffset), by first offset, as
   * clients expect them.
   */
  abortedIn(fetchOffset: number, endOffset: number): readonly AbortedTransaction[] {
    const found: AbortedTransaction[] = []
    for (let i = this.#firstAbortedFrom(fetchOffset); i < this.#aborted.length; i++) {
      const entry = this.#aborted[i] as AbortedEntry
      const { producerId, firstOffset, lastOffset } = entry
      if (firstOffset < endOffset) found.push({ producerId, firstOffset, lastOffset })
      if (entry.lastStableOffset >= endOffset) break
    }
    return found.sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** Drops the aborted transactions that end before the new log start offset. */
  logStartAdvanced(logStartOffset: number): void {
    const count = this.#firstAbortedFrom(logStartOffset)
    if (count > 0) this.#aborted.splice(0, count)
  }

  /** As `ProducerStates.truncate`. */
  truncate(toOffset: number): boolean {
    if (toOffset >= this.#endOffset) return true
    this.restore({ offset: 0, open: [], decided: [], aborted: [] })
    return false
  }

  snapshot(): TransactionsSnapshot {
    return {
      offset: this.#endOffset,
      open: [...this.#open].map(([producerId, firstOffset]) => ({ producerId, firstOffset })),
      decided: [...this.#decided],
      aborted: [...this.#aborted],
    }
  }

  restore(snapshot: TransactionsSnapshot): void {
    this.#endOffset = snapshot.offset
    this.#open = new Map(snapshot.open.map(entry => [entry.producerId, entry.firstOffset]))
    this.#decided = [...snapshot.decided]
    this.#aborted = [...snapshot.aborted]
  }

  /** Index of the first entry whose marker is at `offset` or later. */
  #firstAbortedFrom(offset: number): number {
    let [low, high] = [0, this.#aborted.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#aborted[middle] as AbortedEntry).lastOffset < offset) low = middle + 1
      else high = middle
    }
    return low
  }
}
