// The known committed batches of one partition, and which of their records are obsolete, so that a
// replica may lack them: those below the log start offset, and those superseded by later records
// (REP-16). Compaction may remove records from a batch, but never changes or moves one.

import { type BatchHeader, isTransactionalBatch } from '@klamm/protocol'
import { demand } from '../violation.ts'
import type { StoredBatches } from './durable-batches.ts'
import { type ReadBatch, type ReadRecord, readBatch, recordsOf } from './log-reading.ts'

export interface CommittedBatch extends ReadBatch {
  readonly records: readonly ReadRecord[]
  readonly committedAtMs: number
}

export interface CommittedLogOptions {
  readonly isCompacted: boolean
  /** Whether a tombstone that was committed at this time may have been removed by now. */
  readonly mayTombstoneGo: (committedAtMs: number) => boolean
}

/**
 * Invariant: the batches are contiguous. An obsolete record stays obsolete, so a version of a batch
 * that was valid once is valid forever.
 */
export class CommittedLog {
  readonly #options: CommittedLogOptions
  readonly #batches: CommittedBatch[] = []
  /** The fingerprints of the compacted batches that have already been verified. */
  readonly #rightVersions = new Set<number>()
  /** Offset of the last record of each key. */
  readonly #latest = new Map<string, number>()
  /** The base offsets of the batches of aborted transactions. */
  readonly #aborted = new Set<number>()
  #start = 0
  #end = 0

  constructor(options: CommittedLogOptions) {
    this.#options = options
  }

  /** The offset below which leaders have legitimately deleted all records. */
  get start(): number {
    return this.#start
  }

  /** The committed end offset (exclusive). */
  get end(): number {
    return this.#end
  }

  get batches(): readonly CommittedBatch[] {
    return this.#batches
  }

  add(batch: ReadBatch, committedAtMs: number): CommittedBatch {
    const records = recordsOf(batch)
    const committed = { ...batch, records, committedAtMs }
    this.#batches.push(committed)
    this.#end = batch.endOffset
    if (!isTransactionalBatch(batch.header)) this.#indexKeys(committed)
    return committed
  }

  /**
   * Called when a transaction marker has committed or aborted these batches. Until then, their
   * records do not supersede earlier ones.
   */
  decided(batches: readonly CommittedBatch[], isCommit: boolean): void {
    for (const batch of batches) {
      if (isCommit) this.#indexKeys(batch)
      else this.#aborted.add(batch.baseOffset)
    }
  }

  #indexKeys({ records }: CommittedBatch): void {
    if (!this.#options.isCompacted) return
    for (const { key, offset } of records) {
      if (key !== null) this.#latest.set(key, Math.max(offset, this.#latest.get(key) ?? 0))
    }
  }

  deletedBefore(offset: number): void {
    this.#start = Math.max(this.#start, offset)
  }

  /** Whether all records in [from, to) are obsolete, so that a reader may receive none of them. */
  isNeedless(from: number, to: number): boolean {
    if (to > this.#end) return false
    for (let i = this.#indexOf(from); i < this.#batches.length; i++) {
      const batch = this.#batches[i]
      if (batch === undefined || batch.baseOffset >= to) break
      for (const record of batch.records) {
        const isAsked = record.offset >= from && record.offset < to
        if (isAsked && !this.#isNeedless(record, batch)) return false
      }
    }
    return true
  }

  /** Whether a later record has the same key. */
  isSuperseded({ key, offset }: ReadRecord): boolean {
    return key !== null && (this.#latest.get(key) ?? -1) > offset
  }

  /** Whether all non-obsolete records before `offset` are older than `timestampMs`. */
  isOlder(offset: number, timestampMs: number): boolean {
    for (const batch of this.#batches.slice(this.#indexOf(this.#start))) {
      if (batch.baseOffset >= offset) break
      for (const record of batch.records) {
        if (record.timestamp >= timestampMs && !this.#isNeedless(record, batch)) return false
      }
    }
    return true
  }

  /** Asserts that `found` matches the committed range [from, to), except for obsolete records. */
  mustBe(rule: string, who: string, found: Iterable<ReadBatch>, from: number, to: number): void {
    let index = this.#indexOf(from)
    for (const batch of found) {
      index = this.#mustBeNeedless(who, index, batch.baseOffset)
      const original = this.#batches[index]
      demand(rule, original?.baseOffset === batch.baseOffset, () => {
        return `${who} has a batch at ${batch.baseOffset} where none was committed`
      })
      if (original !== undefined) this.#mustBeVersion(rule, who, original, batch)
      index += 1
    }
    this.#mustBeNeedless(who, index, to)
  }

  /** Whether a disk has all non-obsolete records of a batch. */
  isHeld(batch: CommittedBatch, durable: StoredBatches): boolean {
    if (durable.has(batch.fingerprint)) return true
    const { baseOffset, endOffset, header } = batch
    if (this.isNeedless(baseOffset, endOffset)) return true
    if (!this.#options.isCompacted) return false
    const versions = durable.versions(baseOffset, header.partitionLeaderEpoch)
    return versions.some(bytes => this.#difference(batch, readBatch(bytes)) === undefined)
  }

  /** Returns the index of the first batch that ends after `to`. */
  #mustBeNeedless(who: string, index: number, to: number): number {
    for (let i = index; ; i++) {
      const batch = this.#batches[i]
      if (batch === undefined || batch.endOffset > to) return i
      const lost = batch.records.find(record => !this.#isNeedless(record, batch))
      demand('REP-16', lost === undefined, () => {
        return `${who} lacks ${lost?.offset}, the last record of its key`
      })
    }
  }

  #mustBeVersion(rule: string, who: string, original: CommittedBatch, batch: ReadBatch): void {
    if (original.fingerprint === batch.fingerprint) return
    const { isCompacted } = this.#options
    demand(rule, isCompacted, () => `${who} has a different batch at ${batch.baseOffset}`)
    const difference = this.#difference(original, batch)
    demand(rule, difference === undefined, () => `${who}, compacted: ${difference}`)
  }

  /** Describes how a compacted batch is invalid. Returns undefined if it is valid. */
  #difference(original: CommittedBatch, batch: ReadBatch): string | undefined {
    if (this.#rightVersions.has(batch.fingerprint)) return undefined
    if (!isSameHeader(original.header, batch.header)) {
      return `the header of the batch at ${batch.baseOffset} has changed`
    }
    const left = new Map(recordsOf(batch).map(record => [record.offset, record]))
    for (const record of original.records) {
      const kept = left.get(record.offset)
      left.delete(record.offset)
      if (kept === undefined && !this.#isNeedless(record, original)) {
        return `offset ${record.offset} is missing, but is the last record of its key`
      }
      if (kept !== undefined && !isSameRecord(kept, record)) return `${record.offset} has changed`
    }
    if (left.size > 0) return `the records at ${[...left.keys()]} are not in the original batch`
    this.#rightVersions.add(batch.fingerprint)
    return undefined
  }

  #isNeedless(
    { offset, key, value }: ReadRecord,
    { baseOffset, committedAtMs }: CommittedBatch,
  ): boolean {
    if (offset < this.#start || this.#aborted.has(baseOffset)) return true
    if (!this.#options.isCompacted || key === null) return false
    if ((this.#latest.get(key) ?? -1) > offset) return true
    return value === null && this.#options.mayTombstoneGo(committedAtMs)
  }

  /** The index of the first batch that ends after `offset`. */
  #indexOf(offset: number): number {
    let [low, high] = [0, this.#batches.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#batches[middle]?.endOffset ?? 0) <= offset) low = middle + 1
      else high = middle
    }
    return low
  }
}

/** A batch retains its producer fields and leader epoch even if compaction removes all records. */
function isSameHeader(a: BatchHeader, b: BatchHeader): boolean {
  return (
    a.lastOffsetDelta === b.lastOffsetDelta &&
    a.partitionLeaderEpoch === b.partitionLeaderEpoch &&
    a.producerId === b.producerId &&
    a.producerEpoch === b.producerEpoch &&
    a.baseSequence === b.baseSequence
  )
}

function isSameRecord(a: ReadRecord, b: ReadRecord): boolean {
  return a.key === b.key && a.value === b.value && a.id === b.id && a.timestamp === b.timestamp
}
