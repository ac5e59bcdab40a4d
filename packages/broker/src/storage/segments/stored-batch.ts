// Reads batches from their segment files and verifies them against the batch index.

import { type BufferOwner, type BufferPool, giveTo, release } from '@klamm/base'
import { crcSeries } from '@klamm/protocol'
import { uninitialized } from '../uninitialized.ts'
import type { BatchIndex } from './batch-index.ts'
import { checkedPart, verifyBatch } from './batch-row.ts'
import type { Segments } from './segments.ts'
import { type Run, runsOf } from './select-batches.ts'

export interface ReadOptions {
  /** Retains the results. Without it, they are left to the garbage collector. */
  readonly owner?: BufferOwner | undefined
  readonly buffers?: BufferPool | undefined
  /** Replaces the read from the segment. If it returns false, the result ends before that run. */
  readonly copy?: (run: Run, target: Uint8Array) => boolean
}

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
  { owner, buffers, copy }: ReadOptions = {},
): Uint8Array[] {
  const chunks: Uint8Array[] = []
  const runs = runsOf(index, rows)
  for (let i = 0, next = 0; i < rows.length;) {
    const appended = index.appended(rows[i] as number)
    if (appended !== undefined) {
      giveTo(owner, appended.bytes)
      chunks.push(appended.bytes)
      i += 1
      continue
    }
    const [first, start] = [next, i]
    let sizeBytes = 0
    for (let run = runs[next]; run?.first === i; run = runs[++next]) {
      sizeBytes += run.length
      i = run.end
    }
    const chunk = (owner && buffers?.take(sizeBytes)) ?? uninitialized(sizeBytes)
    try {
      const series = crcSeries(sizeBytes)
      let at = 0
      for (const run of runs.slice(first, next)) {
        const target = chunk.subarray(at, at + run.length)
        if (copy === undefined) segments.copy(run, target, where)
        else if (!copy(run, target)) break
        // Verify the copy: it is what the caller receives, and it is still in the CPU cache.
        for (let row = run.first; row < run.end; row++) {
          const expected = index.expected(rows[row] as number)
          series.add(checkedPart(chunk, at, expected, where), expected.crc)
          at += expected.size
        }
      }
      if (at === 0) break
      if (!series.end()) reportCorrupt(chunk, index, rows.slice(start), where)
      // A small response must not keep a large buffer in memory.
      const read = 2 * at < sizeBytes ? chunk.slice(0, at) : chunk.subarray(0, at)
      giveTo(owner, read)
      chunks.push(read)
      if (at < sizeBytes) break
    } finally {
      release(chunk)
    }
  }
  return chunks
}

/** Throws for the first batch in `chunk` that is corrupt. */
function reportCorrupt(
  chunk: Uint8Array,
  index: BatchIndex,
  rows: readonly number[],
  where: string,
): void {
  let at = 0
  for (const n of rows) {
    verifyBatch(chunk.subarray(at, at + index.sizeOf(n)), index.expected(n), where)
    at += index.sizeOf(n)
  }
}
