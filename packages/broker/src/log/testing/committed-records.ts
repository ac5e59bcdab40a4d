// A test helper that reads a log as a read_committed consumer does: one response at a time, using
// only the batches and the list of aborted transactions.

import {
  isControlBatch,
  readBatchHeader,
  readMarker,
  readRecords,
  splitBatches,
} from '@klamm/protocol'
import type { ReplicaLog } from '../replica-log.ts'

/** `key=value`, or `value` without a key, for the records in [from, to). */
export function committedRecords(
  log: ReplicaLog,
  { from = log.logStartOffset, to = log.logEndOffset, maxBytes = 1_000_000 } = {},
): string[] {
  const found: string[] = []
  for (let offset = from; offset < to;) {
    const { chunks, nextOffset } = log.read(offset, maxBytes, to, true)
    if (nextOffset === offset) break
    const waiting = [...log.abortedIn(offset, nextOffset)]
    const skipped = new Set<number>()
    for (const batch of chunks.flatMap(splitBatches)) {
      const header = readBatchHeader(batch)
      while ((waiting[0]?.firstOffset ?? to) <= header.baseOffset) {
        skipped.add(waiting.shift()?.producerId ?? -1)
      }
      if (isControlBatch(header)) {
        if (readMarker(batch, header)?.isCommit === false) skipped.delete(header.producerId)
      } else if (!skipped.has(header.producerId)) {
        const records = [...readRecords(batch)].filter(record => record.offset >= offset)
        found.push(...records.map(({ key, value }) => [key, value].flatMap(textOf).join('=')))
      }
    }
    offset = nextOffset
  }
  return found
}

function textOf(bytes: Uint8Array | null): string[] {
  return bytes === null ? [] : [new TextDecoder().decode(bytes)]
}
