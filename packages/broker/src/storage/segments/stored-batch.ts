// Reads batches from their segment files and verifies them against the batch index.

import { StorageError } from '@klamm/base/env'
import { crcSeries } from '@klamm/protocol'
import { uninitialized } from '../uninitialized.ts'
import type { BatchIndex } from './batch-index.ts'
import { checkedPart, type ExpectedBatch, verifyBatch } from './batch-row.ts'
import type { LoadedBlocks } from './loaded-blocks.ts'
import type { Segments } from './segments.ts'

/**
 * Returns the bytes of the batches at the index positions `rows`. Throws a StorageError with the
 * code `corrupt` if a batch fails verification. `where` names the log in that error.
 *
 * A cached batch is returned in its own buffer. Consecutive batches from disk are read into one
 * shared buffer, so that small batches need not be joined again before they are sent to a socket.
 */
export function storedBatches(
  segments: Segments,
  index: BatchIndex,
  rows: readonly number[],
  where: string,
  blocks?: LoadedBlocks,
): Uint8Array[] {
  const chunks: Uint8Array[] = []
  let first = 0
  for (let i = 0; i < rows.length; i++) {
    const n = rows[i] as number
    const appended = index.appended(n)
    const block = appended === undefined ? blocks?.at(index, index.baseOffset(n)) : undefined
    if (appended === undefined && block?.bytes === undefined) continue
    if (first < i) chunks.push(fromSegments(segments, index, rows.slice(first, i), where))
    if (appended !== undefined) chunks.push(appended.bytes)
    else if (block !== undefined) {
      const begin = block.find(index.baseOffset(n))
      const count = Math.min(block.batches.length - begin, rows.length - i)
      chunks.push(block.take(begin, begin + count))
      i += count - 1
    }
    first = i + 1
  }
  if (first < rows.length) chunks.push(fromSegments(segments, index, rows.slice(first), where))
  return chunks
}

/** Whether `bytes` are these batches. */
export function areIntact(bytes: Uint8Array, batches: readonly ExpectedBatch[]): boolean {
  const series = crcSeries(bytes.length)
  let at = 0
  try {
    for (const batch of batches) {
      series.add(checkedPart(bytes, at, batch, 'a log'), batch.crc)
      at += batch.size
    }
  } catch (error) {
    if (error instanceof StorageError) return false
    throw error
  }
  return series.end()
}

function fromSegments(
  segments: Segments,
  index: BatchIndex,
  rows: readonly number[],
  where: string,
): Uint8Array {
  let sizeBytes = 0
  for (const n of rows) sizeBytes += index.sizeOf(n)
  const chunk = uninitialized(sizeBytes)
  const { buffer } = chunk
  const series = crcSeries(sizeBytes)
  for (let i = 0, at = 0, copiedBytes = 0; i < rows.length; i++) {
    const n = rows[i] as number
    if (at === copiedBytes) {
      const from = index.offsetInValue(n)
      const run = new Uint8Array(buffer, at, endOfRun(index, rows, i) - from)
      segments.copy(index.segmentId(n), index.sequence(n), from, run, where)
      copiedBytes += run.length
    }
    // Verify the copy: it is what the caller receives, and it is still in the CPU cache.
    const expected = index.expected(n)
    series.add(checkedPart(chunk, at, expected, where), expected.crc)
    at += expected.size
  }
  if (!series.end()) {
    // Find the corrupt batch, for the error message.
    let at = 0
    for (const n of rows) {
      verifyBatch(chunk.subarray(at, at + index.sizeOf(n)), index.expected(n), where)
      at += index.sizeOf(n)
    }
  }
  return chunk
}

/**
 * Finds how much can be read from disk in one operation, starting with the batch `rows[first]`. The
 * read includes the following batches in `rows` for as long as they are adjacent within the same
 * LMDB value. Returns the byte position in that value at which the read ends.
 */
function endOfRun(index: BatchIndex, rows: readonly number[], first: number): number {
  const sequence = index.sequence(rows[first] as number)
  let end = index.offsetInValue(rows[first] as number)
  for (let i = first; i < rows.length; i++) {
    const n = rows[i] as number
    if (index.sequence(n) !== sequence || index.offsetInValue(n) !== end) break
    end += index.sizeOf(n)
  }
  return end
}
