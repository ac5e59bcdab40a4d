// Finds out whether a sealed segment has deleted batches of some logs. It reads only index records.

import { StorageError } from '@klamm/base/env'
import { IndexRecord, rowKind } from './index-record.ts'
import { type ReclaimerOptions, stepBytes, stepPages, stepRecords } from './reclaimer.ts'
import { type Segment, segmentName, sequenceKey } from './segments.ts'

/** Yields between steps. Returns true also if the segment cannot be read to its end. */
export function* mayHaveDeleted(
  segment: Segment,
  isChosen: (logId: string) => boolean,
  { segments, pages, logOf, loads }: Omit<ReclaimerOptions, 'log'>,
): Generator<void, boolean> {
  const { id } = segment
  const otherLogs = new Set<number>()
  /** The part of a step that has been used. */
  let work = 1
  try {
    for (let [sequence, bytes] = [segment.firstSequence, 0]; ;) {
      // Without a live batch the file may be gone, and opening it would create it.
      if (segment.liveCount === 0) return true
      const stored = segments.environment(id).get(sequenceKey(sequence))
      if (stored === undefined) return bytes < segment.bytes
      const record = new IndexRecord(new Uint8Array(stored), segmentName(id))
      work += 1 / stepRecords + record.bytes / stepBytes
      for (let row = 0; row < record.rowCount; row++) {
        if (work >= 1 || !loads.allowance.mayRead()) {
          work = 0
          yield
        }
        const [kind, number] = [record.kind(row), record.logNumber(row)]
        if (kind === rowKind.log && !isChosen(record.id(row))) otherLogs.add(number)
        const isBatch = kind === rowKind.batch || kind === rowKind.replacement
        if (!isBatch || otherLogs.has(number)) continue
        const [log, offset, { loadCount }] = [logOf(number), record.baseOffset(row), pages]
        if (log === undefined || record.endOffset(row) <= log.logStartOffset) return true
        if (!log.isStoredAt(offset, id, record.valueSequence(row))) return true
        work += (pages.loadCount - loadCount) / stepPages
      }
      bytes += record.bytes + record.header.valueBytes
      sequence += 1 + record.header.valueCount
    }
  } catch (error) {
    if (error instanceof StorageError && error.code === 'corrupt') return true
    throw error
  }
}
