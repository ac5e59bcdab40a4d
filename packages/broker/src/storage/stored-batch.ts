// Reads batches from their segments and checks that they are what was appended.

import type { BatchIndex } from './batch-index.ts'
import { verifyBatch } from './batch-row.ts'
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
  const memory = storedBytes === 0 ? noBytes : uninitialized(storedBytes)
  let filled = 0
  // Small batches that follow each other mostly share a value.
  let sequence = -1
  let value = noBytes
  return rows.map(n => {
    const appended = index.appended(n)
    if (appended !== undefined) return appended.bytes
    if (index.sequence(n) !== sequence) {
      sequence = index.sequence(n)
      value = segments.peek(index.segmentId(n), sequence, where)
    }
    const at = index.offsetInValue(n)
    const batch = value.subarray(at, at + index.sizeOf(n))
    verifyBatch(batch, index.expected(n), where)
    memory.set(batch, filled)
    filled += batch.length
    return memory.subarray(filled - batch.length, filled)
  })
}

const noBytes: Uint8Array = new Uint8Array(0)
