// Reads the records of a schedule topic, which stores delayed jobs until they are due. Records are
// read sequentially to build the topic's index, and by offset to produce the due jobs to their
// target topic.

import {
  type BatchHeader,
  compressionOf,
  openRecords,
  RecordsError,
  readBatchHeader,
} from '@klamm/protocol'
import { IndexMismatchError } from '../log-index/core/index-mismatch.ts'
import { batchAt, batchesFrom } from '../log-index/log-batches.ts'
import type { Partition } from '../partition/partition.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'
import type { ListedEntry } from './core/schedule-index.ts'
import {
  idOf,
  indexedRecordOf,
  type KeyedRecord,
  keyedRecordAt,
  maxBatchHeaders,
} from './schedule-records.ts'

/** The assumed compression ratio, for estimating how many bytes a batch decompresses to. */
const compressionRatio = 8

export interface ReadBudget {
  /**
   * How many more bytes may be read from the log. Reading one record uses up the size of its whole
   * batch. The last read can overshoot, so this field and `recordBytes` can become negative.
   */
  readBytes: number
  /**
   * How many more bytes of records the read may return. Each record counts as the batch's
   * estimated uncompressed size divided by the number of records in the batch.
   */
  recordBytes: number
  /** Set if the read must not end early because it has waited for the disk. */
  readonly isAtomic?: boolean
}

export interface ReadEntry {
  readonly entry: ListedEntry
  readonly record: KeyedRecord
  /** Whether a job before this one in the list was not read, because the read limit was reached. */
  readonly followsSkippedEntry: boolean
}

/**
 * Calls `visit` for the records in the batch until `visit` returns false. Skips records that have
 * no key or whose offset fails `isWanted`. If a record is malformed, the rest of the batch is
 * ignored, as it is in compaction.
 */
export function visitRecords(
  batch: Uint8Array,
  header: BatchHeader,
  isWanted: (offset: number) => boolean,
  visit: (record: KeyedRecord) => boolean,
): void {
  try {
    const cursor = openRecords(batch, header)
    while (cursor.next()) {
      if (!isWanted(header.baseOffset + cursor.offsetDelta)) continue
      const record = keyedRecordAt(cursor, header.baseOffset)
      if (record !== undefined && !visit(record)) return
    }
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
  }
}

export function readCostOf(header: Pick<BatchHeader, 'attributes' | 'sizeInBytes'>): number {
  return header.sizeInBytes * (compressionOf(header) === 'none' ? 1 : compressionRatio)
}

/**
 * Reads the log records that `entries` point to, in order. The entries come from the delayed-job
 * index. Once `budget.readBytes` is used up, skips entries that would need another batch read.
 *
 * Throws if a record does not match its entry. This check prevents a corrupt index from causing a
 * job to be delivered early.
 */
export function readEntries(
  partition: Partition,
  entries: readonly ListedEntry[],
  budget: ReadBudget,
): ReadEntry[] {
  const offsetsByBatch = new Map<number, Set<number>>()
  let batch: BatchInfo | undefined
  const mayRead = (): boolean => budget.isAtomic === true || partition.log.allowance.mayRead(true)
  const chosen: ListedEntry[] = []
  for (const entry of entries) {
    const { offset } = entry
    if (batch === undefined || offset < batch.baseOffset || offset > batch.lastOffset) {
      if (chosen.length > 0 && !mayRead()) break
      batch = batchAt(partition, offset)
    }
    if (batch === undefined) throw mismatchAt(offset)
    if (budget.recordBytes <= 0) break
    let offsets = offsetsByBatch.get(batch.baseOffset)
    if (offsets === undefined) {
      if (budget.readBytes <= 0) continue
      budget.readBytes -= readCostOf(batch)
      offsets = new Set()
      offsetsByBatch.set(batch.baseOffset, offsets)
    }
    offsets.add(offset)
    budget.recordBytes -= readCostOf(batch) / batch.recordCount
    chosen.push(entry)
  }
  const { records, skipped } = readRecordsAt(partition, offsetsByBatch.values(), mayRead)
  const read = chosen.filter(({ offset }) => !skipped.has(offset))
  return read.map((entry, i) => {
    const record = records.get(entry.offset)
    if (record === undefined || idOf(record.key) !== entry.id) throw mismatchAt(entry.offset)
    const { kind, dueMs } = indexedRecordOf(entry.id, record)
    if (kind !== entry.kind || dueMs !== entry.dueMs) throw mismatchAt(entry.offset)
    return { entry, record, followsSkippedEntry: entry !== entries[i] }
  })
}

/**
 * Reads the records at the given offsets, with one set of offsets per batch. Skips the remaining
 * batches once `maxBatchHeaders` record headers have been decoded. This limit is needed in addition
 * to the limit on bytes, because even a small compressed batch can hold that many headers.
 */
function readRecordsAt(
  partition: Partition,
  offsetsByBatch: Iterable<ReadonlySet<number>>,
  mayRead: () => boolean,
) {
  const records = new Map<number, KeyedRecord>()
  const skipped = new Set<number>()
  let headerCount = 0
  for (const offsets of offsetsByBatch) {
    if (headerCount >= maxBatchHeaders || (records.size > 0 && !mayRead())) {
      for (const offset of offsets) skipped.add(offset)
      continue
    }
    const [bytes] = batchesFrom(partition, Math.min(...offsets), 0)
    if (bytes === undefined) continue
    const end = records.size + offsets.size
    const isWanted = (offset: number): boolean => offsets.has(offset)
    visitRecords(bytes, readBatchHeader(bytes), isWanted, record => {
      headerCount += record.headers.length
      return records.set(record.offset, record).size < end
    })
  }
  return { records, skipped }
}

/** Reads the record that an index entry refers to. */
export function readEntry(partition: Partition, entry: ListedEntry): KeyedRecord {
  const [read] = readEntries(partition, [entry], { readBytes: 1, recordBytes: 1 })
  if (read === undefined) throw mismatchAt(entry.offset)
  return read.record
}

function mismatchAt(offset: number): IndexMismatchError {
  return new IndexMismatchError(`the schedule index does not match the log at offset ${offset}`)
}
