// Reads batches from their segments and checks that they are what was appended.

import { crcSeries } from '@klamm/protocol'
import type { BatchIndex } from './batch-index.ts'
import { checkedPart, verifyBatch } from './batch-row.ts'
import type { Segments } from './segments.ts'
import { uninitialized } from './uninitialized.ts'

/**
 * The batches at these rows, as chunks of whole ones. One that is still in memory is a chunk.
 * Others that follow each other are one together, which a socket takes as it is however small they
 * are. Throws StorageError `corrupt`, naming `where`.
 */
export function storedBatches(
  segments: Segments,
  index: BatchIndex,
  rows: readonly number[],
  where: string,
): Uint8Array[] {
  const chunks: Uint8Array[] = []
  let first = 0
  for (let i = 0; i < rows.length; i++) {
    const appended = index.appended(rows[i] as number)
    if (appended === undefined) continue
    if (first < i) chunks.push(fromSegments(segments, index, rows.slice(first, i), where))
    chunks.push(appended.bytes)
    first = i + 1
  }
  if (first < rows.length) chunks.push(fromSegments(segments, index, rows.slice(first), where))
  return chunks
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
    // The copy is what is handed out, and the processor still has it at hand.
    const expected = index.expected(n)
    series.add(checkedPart(chunk, at, expected, where), expected.crc)
    at += expected.size
  }
  if (!series.end()) {
    // Which one it is.
    let at = 0
    for (const n of rows) {
      verifyBatch(chunk.subarray(at, at + index.sizeOf(n)), index.expected(n), where)
      at += index.sizeOf(n)
    }
  }
  return chunk
}

/** Where in their value those end that lie in one piece from `rows[first]` on. */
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
