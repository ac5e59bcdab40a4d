// Checks a compacted log after a power cut. The log must contain the last record of each key,
// unless that record is a tombstone and the key is entirely gone. It must contain only appended
// records, at their original offsets, and no key twice below `cleanEndOffset`.

import { type NewRecord, readRecords, type StoredRecord, splitBatches } from '@klamm/protocol'
import type { PartitionLog } from '../../packages/broker/src/storage/segments/segment-store.ts'
import { keyedRecordAt } from './test-data.ts'

/** Caches the expected records by offset, because many disk states contain the same ones. */
const appended: NewRecord[] = []

/** Throws if the log violates one of the rules in this file's header. */
export function checkCompacted(log: PartitionLog): void {
  const { id, logStartOffset, logEndOffset, cleanEndOffset } = log
  const found = new Map<string, number>()
  let nextOffset = logStartOffset
  for (const record of recordsOf(log)) {
    const { offset } = record
    if (offset < nextOffset)
      throw new Error(`${id}: offset ${offset} is out of order, after offset ${nextOffset - 1}`)
    nextOffset = offset + 1
    if (!isAsAppended(record))
      throw new Error(`${id}: the record at offset ${offset} differs from the one appended`)
    const key = textOf(record.key)
    const before = found.get(key)
    if (before !== undefined && offset < cleanEndOffset) {
      const what = `has key '${key}' at offsets ${before} and ${offset}`
      throw new Error(`${id} ${what}, but is marked as compacted up to offset ${cleanEndOffset}`)
    }
    found.set(key, offset)
  }
  const latest = new Map<string, number>()
  for (let offset = logStartOffset; offset < logEndOffset; offset++) {
    latest.set(textOf(appendedAt(offset).key), offset)
  }
  for (const [key, offset] of latest) {
    const last = found.get(key)
    // A tombstone is eventually removed, but never before the records that it deletes.
    const isDeleted = last === undefined && appendedAt(offset).value === null
    if (last === offset || isDeleted) continue
    const lost = `${id} lost offset ${offset}, the latest record of key '${key}'`
    throw new Error(`${lost}; the latest offset found for that key is ${last}`)
  }
}

function* recordsOf(log: PartitionLog): Generator<StoredRecord> {
  const { logStartOffset, logEndOffset } = log
  const { chunks } = log.read(logStartOffset, Number.POSITIVE_INFINITY, logEndOffset, true)
  for (const batch of chunks.flatMap(splitBatches)) yield* readRecords(batch)
}

function appendedAt(offset: number): NewRecord {
  appended[offset] ??= keyedRecordAt(offset)
  return appended[offset]
}

function isAsAppended({ offset, key, value, timestamp }: StoredRecord): boolean {
  const expected = appendedAt(offset)
  const isSame = (a: Uint8Array | null, b: Uint8Array | null): boolean => {
    return a === null || b === null ? a === b : Buffer.compare(a, b) === 0
  }
  return (
    isSame(key, expected.key) && isSame(value, expected.value) && timestamp === expected.timestamp
  )
}

function textOf(key: Uint8Array | null): string {
  return new TextDecoder().decode(key ?? new Uint8Array(0))
}
