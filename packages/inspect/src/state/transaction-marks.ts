// Marks the batches of a read_uncommitted fetch that belong to an open or aborted transaction.

import { concatBytes } from '@klamm/base'
import { type FetchedBatch, isAbortMarker } from '@klamm/client/internal'
import {
  type BatchHeader,
  isControlBatch,
  isTransactionalBatch,
  readBatchHeader,
} from '@klamm/protocol/batch-header'
import type { TransactionMark } from './types.ts'

export interface MarkedBatch extends FetchedBatch {
  /** Undefined for a batch that is committed, or in no transaction. */
  readonly transaction?: TransactionMark | undefined
}

interface PartitionData {
  readonly records: readonly Uint8Array[] | null
  readonly highWatermark: number
  readonly lastStableOffset: number
}

/** `batches` are the result of `fetchedRecords` for `data`. */
export function markTransactions(
  batches: readonly FetchedBatch[],
  { records, highWatermark, lastStableOffset }: PartitionData,
): readonly MarkedBatch[] {
  if (!batches.some(({ header }) => header && isTransactionalBatch(header))) return batches
  const reached = batches.at(-1)?.nextOffset ?? 0
  const bytes = concatBytes(records ?? [])
  const marks = new Map<number, TransactionMark | undefined>()
  /** The batches that no marker has followed yet, by producer id. */
  const unended = new Map<number, BatchHeader[]>()
  for (let at = 0, next = 0; next < reached;) {
    const header = readBatchHeader(bytes, at)
    const { producerId, sizeInBytes } = header
    if (isControlBatch(header)) {
      const mark = isAbortMarker(bytes.subarray(at, at + sizeInBytes)) ? 'aborted' : undefined
      for (const { baseOffset } of unended.get(producerId) ?? []) marks.set(baseOffset, mark)
      unended.delete(producerId)
    } else if (isTransactionalBatch(header)) {
      if (unended.get(producerId)?.push(header) === undefined) unended.set(producerId, [header])
    }
    at += sizeInBytes
    next = header.baseOffset + header.lastOffsetDelta + 1
  }
  for (const headers of unended.values()) {
    const isOpen = reached >= highWatermark || headers[0]?.baseOffset === lastStableOffset
    for (const { baseOffset } of headers) marks.set(baseOffset, isOpen ? 'open' : 'unknown')
  }
  return batches.map(batch => ({
    ...batch,
    transaction: marks.get(batch.header?.baseOffset ?? -1),
  }))
}
