// Reads batches from their segments and checks that they are what was appended.

import { crcSeries } from '@klamm/protocol'
import type { BatchIndex } from './batch-index.ts'
import { checkedPart, verifyBatch } from './batch-row.ts'
import type { Segments } from './segments.ts'
import { uninitialized } from './uninitialized.ts'

/**
 * The batches at these rows, from memory where they still are. The others are copied side by side:
 * memory for each would cost more than the copying. Throws StorageError `corrupt`, naming `where`.
 */
export function storedBatches(
  segments: Segments,
  index: BatchIndex,
  rows: readonly number[],
  where: string,
): Uint8Array[] {
  let storedBytes = 0
  for (const n of rows) if (index.appended(n) === undefined) storedBytes += index.sizeOf(n)
  const { buffer } = storedBytes === 0 ? noBytes : uninitialized(storedBytes)
  const series = crcSeries(storedBytes)
  let [copiedBytes, checkedBytes] = [0, 0]
  const batches = rows.map((n, i) => {
    const appended = index.appended(n)
    if (appended !== undefined) return appended.bytes
    const expected = index.expected(n)
    const batch = new Uint8Array(buffer, checkedBytes, expected.size)
    if (checkedBytes === copiedBytes) {
      const from = index.offsetInValue(n)
      const bytes = endOfRun(index, rows, i) - from
      const run = bytes === expected.size ? batch : new Uint8Array(buffer, copiedBytes, bytes)
      segments.copy(index.segmentId(n), index.sequence(n), from, run, where)
      copiedBytes += bytes
    }
    // The copy is what is handed out, and the processor still has it at hand.
    series.add(checkedPart(batch, expected, where), expected.crc)
    checkedBytes += expected.size
    return batch
  })
  if (!series.end()) {
    // Which one it is.
    for (const [i, n] of rows.entries()) {
      verifyBatch(batches[i] ?? noBytes, index.expected(n), where)
    }
  }
  return batches
}

const noBytes: Uint8Array = new Uint8Array(0)

/** Where in their value those end that lie in one piece from `rows[first]` on. */
function endOfRun(index: BatchIndex, rows: readonly number[], first: number): number {
  const sequence = index.sequence(rows[first] as number)
  let end = index.offsetInValue(rows[first] as number)
  for (let i = first; i < rows.length; i++) {
    const n = rows[i] as number
    const follows = index.sequence(n) === sequence && index.offsetInValue(n) === end
    if (!follows || index.appended(n) !== undefined) break
    end += index.sizeOf(n)
  }
  return end
}
