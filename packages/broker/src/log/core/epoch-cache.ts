// The leader epoch cache of one log. It maps each leader epoch to the offset at which the epoch
// starts. The cache is derived only from the batches in the log, so it can be rebuilt at any time.
//
// An epoch in which no records were written has no entry. `truncation.ts` describes how a leader
// answers a query for such an epoch.

import { assert } from '@klamm/base'

export interface EpochEntry {
  readonly epoch: number
  /** Offset of the first record of the epoch. */
  readonly startOffset: number
}

/** The end offset of an epoch in a log. */
export interface EpochEnd {
  /** The greatest epoch in the log that does not exceed the requested epoch. */
  readonly leaderEpoch: number
  /** The offset at which that epoch ends (exclusive). */
  readonly endOffset: number
}

/** Invariant: epochs and start offsets both increase strictly from entry to entry. */
export class EpochCache {
  #entries: EpochEntry[] = []
  #epochBeforeStart: number | undefined

  constructor(entries: readonly EpochEntry[] = [], epochBeforeStart?: number) {
    this.#epochBeforeStart = epochBeforeStart
    for (const { epoch, startOffset } of entries) this.assign(epoch, startOffset)
    assert(this.#entries.length === entries.length, 'epoch cache entries must be in order')
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  /** The epoch of the last record; undefined if the log is empty. */
  get latestEpoch(): number | undefined {
    return this.#entries.at(-1)?.epoch
  }

  /**
   * The epoch of the last record deleted from the start of the log; undefined if none was deleted,
   * or if the cache was rebuilt after the deletion. It lets the leader validate a follower whose
   * log ends exactly at the leader's log start offset.
   */
  get epochBeforeStart(): number | undefined {
    return this.#epochBeforeStart
  }

  /**
   * Records that a batch of `epoch` was appended at `startOffset`. Returns true for a new epoch.
   */
  assign(epoch: number, startOffset: number): boolean {
    assert(epoch >= 0 && startOffset >= 0, 'epochs and offsets must not be negative')
    const last = this.#entries.at(-1)
    if (last !== undefined) {
      if (last.epoch === epoch) return false
      assert(epoch > last.epoch, 'leader epochs must not decrease', () =>
        this.#describeOutOfOrder(epoch),
      )
      assert(startOffset > last.startOffset, 'epoch start offsets must increase')
    }
    this.#entries.push({ epoch, startOffset })
    return true
  }

  /** The epoch of the record at `offset`; undefined if `offset` is before the first entry. */
  epochAt(offset: number): number | undefined {
    return this.#entries[this.#floorByOffset(offset)]?.epoch
  }

  /**
   * Returns the offset at which `epoch` ends in this log, for OffsetForLeaderEpoch (KIP-279). If
   * the cache does not contain `epoch`, the result is:
   * - undefined, if the cache has no later epoch
   * - the start of the oldest cached epoch, if the cache has no earlier epoch
   * - otherwise, the end of the closest earlier epoch
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEnd | undefined {
    const entries = this.#entries
    let after = entries.length
    while (after > 0 && (entries[after - 1] as EpochEntry).epoch > epoch) after -= 1
    const next = entries[after]
    const floor = entries[after - 1]
    if (next === undefined) {
      return floor?.epoch === epoch ? { leaderEpoch: epoch, endOffset: logEndOffset } : undefined
    }
    return { leaderEpoch: floor?.epoch ?? epoch, endOffset: next.startOffset }
  }

  /** Removes the entries that start at or after `endOffset`. */
  truncateFromEnd(endOffset: number): void {
    const entries = this.#entries
    while (entries.length > 0 && (entries.at(-1) as EpochEntry).startOffset >= endOffset) {
      entries.pop()
    }
  }

  /**
   * Removes the entries before `startOffset`; the epoch that spans it now starts at `startOffset`.
   * `logEndOffset` is used to detect a log that has become empty.
   */
  truncateFromStart(startOffset: number, logEndOffset: number): void {
    const [first] = this.#entries
    if (first === undefined || first.startOffset >= startOffset) return
    this.#epochBeforeStart = this.epochAt(startOffset - 1)
    if (startOffset >= logEndOffset) {
      this.#entries = []
      return
    }
    const kept = this.#entries.slice(this.#floorByOffset(startOffset))
    kept[0] = { epoch: (kept[0] as EpochEntry).epoch, startOffset }
    this.#entries = kept
  }

  /** Removes all entries, when the log is reset to a new start offset. */
  clear(): void {
    this.#entries = []
    this.#epochBeforeStart = undefined
  }

  /**
   * Whether both caches have the same epochs and start offsets. The comparison ignores
   * `epochBeforeStart` and the first epoch's start offset, because these values depend on which old
   * records have been deleted.
   */
  equals(other: EpochCache): boolean {
    const [a, b] = [this.#entries, other.#entries]
    return (
      a.length === b.length &&
      a.every((x, i) => {
        return x.epoch === b[i]?.epoch && (i === 0 || x.startOffset === b[i]?.startOffset)
      })
    )
  }

  /** Index of the last entry that starts at or before `offset`; -1 when none does. */
  #floorByOffset(offset: number): number {
    let index = this.#entries.length - 1
    while (index >= 0 && (this.#entries[index] as EpochEntry).startOffset > offset) index -= 1
    return index
  }

  #describeOutOfOrder(epoch: number): string {
    const known = this.#entries.map(e => `epoch ${e.epoch} from offset ${e.startOffset}`)
    return `got leader epoch ${epoch}, but the log already has ${known.join(', ')}`
  }
}

/**
 * Builds the cache from a log's batches, in offset order. A cache that is updated incrementally
 * must always equal this result. The first batch may begin before the log start offset.
 */
export function epochCacheOf(
  batches: Iterable<{ readonly baseOffset: number; readonly partitionLeaderEpoch: number }>,
  logStartOffset: number,
): EpochCache {
  const entries: EpochEntry[] = []
  let epochBeforeStart: number | undefined
  for (const { baseOffset, partitionLeaderEpoch: epoch } of batches) {
    if (baseOffset < logStartOffset) epochBeforeStart = epoch
    if (entries.at(-1)?.epoch === epoch) continue
    entries.push({ epoch, startOffset: Math.max(baseOffset, logStartOffset) })
  }
  return new EpochCache(entries, epochBeforeStart)
}
