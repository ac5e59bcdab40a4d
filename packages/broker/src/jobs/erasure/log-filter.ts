// Takes records out of the middle of one replica's log, as compaction does. Every batch keeps its
// header, so offsets, leader epochs and the state of producers do not change.

import { assert } from '@klamm/base'
import { untilAborted } from '@klamm/base/env'
import {
  filterBatch,
  isControlBatch,
  RecordsError,
  readBatchHeader,
  readRecords,
  type StoredRecord,
} from '@klamm/protocol'
import type { Pacer } from '../../background/pacer.ts'
import type { CleanResult } from '../../compaction/cleaner.ts'
import { readPiece, replaceWithCleaned } from '../../compaction/compaction-task.ts'
import type { Partition } from '../../partition/partition.ts'

export interface LogFilter {
  readonly pacer: Pacer
  readonly signal: AbortSignal
  /** False once the replica was removed or truncated. */
  readonly isSame: () => boolean
  /** Resolves with those of the records that must go. */
  readonly select: (records: StoredRecord[]) => Promise<readonly StoredRecord[]>
}

const pieceBytes = 128 * 1024

/** `endOffset` must be committed and durable. Resolves with false if the replica has changed. */
export async function filterLog(
  partition: Partition,
  endOffset: number,
  { pacer, signal, isSame, select }: LogFilter,
): Promise<boolean> {
  const isDurable = !isSame() || partition.log.durableEndOffset >= endOffset
  assert(isDurable, 'only durable records may be rewritten')
  for (let offset = 0; offset < endOffset;) {
    const maxBytes = await partition.log.loader.load(offset, pieceBytes, endOffset)
    await pacer.turn(signal)
    const piece = isSame() ? readPiece(partition, offset, endOffset, maxBytes) : undefined
    if (piece === undefined) return false
    pacer.charge(2 * pieceBytes)
    const cleaned: CleanResult[] = piece.batches.map(() => 'same')
    const records = piece.batches.map(recordsOf)
    const dropped = new Set((await select(records.flat())).map(each => each.offset))
    assert(
      dropped.size <= records.flat().filter(each => dropped.has(each.offset)).length,
      'the records to erase must be in the piece that is rewritten',
    )
    for (const [i, batch] of piece.batches.entries()) {
      if (records[i]?.some(each => dropped.has(each.offset)) !== true) continue
      const header = readBatchHeader(batch)
      cleaned[i] = filterBatch(batch, header, {
        keeps: ({ offsetDelta }) => !dropped.has(header.baseOffset + offsetDelta),
      })
    }
    while (partition.hooks.pin !== undefined)
      await untilAborted(partition.hooks.pin.released, signal)
    if (!isSame()) return false
    // The piece is read again if compaction or retention has changed it meanwhile.
    if (await replaceWithCleaned(partition, piece, cleaned)) offset = piece.nextOffset
  }
  return true
}

/** Neither a store nor a queue's client writes a batch that cannot be read. */
function recordsOf(batch: Uint8Array): StoredRecord[] {
  const header = readBatchHeader(batch)
  try {
    return isControlBatch(header) ? [] : [...readRecords(batch, header)]
  } catch (error) {
    if (error instanceof RecordsError) return []
    throw error
  }
}
