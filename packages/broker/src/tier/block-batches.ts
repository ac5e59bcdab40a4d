// Lists the batches of a downloaded extent, and finds out which belong to aborted transactions.
// The store has no such flags, because a batch can be uploaded while its transaction is open.

import {
  isControlBatch,
  isTransactionalBatch,
  lastSequenceOf,
  RecordsError,
  readBatches,
  readMarker,
} from '@klamm/protocol'
import type { RemoteBatch } from '../partition/remote-log.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'

export type LoadedBatch = RemoteBatch & { isAborted: boolean }

/** The batches that begin before `to`. */
export function batchesIn(bytes: Uint8Array, to: number): LoadedBatch[] {
  const batches: LoadedBatch[] = []
  let position = 0
  for (const header of readBatches(bytes)) {
    if (header.baseOffset >= to) break
    let marker: BatchInfo['marker']
    try {
      const end = position + header.sizeInBytes
      if (isControlBatch(header)) marker = readMarker(bytes.subarray(position, end), header)
    } catch (error) {
      // A control batch that cannot be read ends no transaction.
      if (!(error instanceof RecordsError)) throw error
    }
    const lastOffset = header.baseOffset + header.lastOffsetDelta
    const lastSequence = lastSequenceOf(header)
    batches.push({ ...header, lastOffset, lastSequence, marker, position, isAborted: false })
    position += header.sizeInBytes
  }
  return batches
}

/** The first marker of a producer at or after `from`. */
interface Outcome {
  readonly from: number
  readonly markerOffset: number
  readonly isCommit: boolean
}

const maxOutcomes = 256

/** Remembers the last outcomes, so that a long transaction is searched to its end only once. */
export class TransactionOutcomes {
  /** By producer id. */
  readonly #known = new Map<number, Outcome>()

  /**
   * Sets the flags of `batches`, which end at `to`. `later` yields the rest of the log, as far as
   * it is needed. A transaction whose marker an unclean election has lost counts as aborted.
   */
  async flag(
    batches: readonly LoadedBatch[],
    to: number,
    later: AsyncIterable<readonly BatchInfo[]>,
  ): Promise<void> {
    const open = new Map<number, LoadedBatch[]>()
    const end = (producerId: number, isCommit: boolean): boolean => {
      for (const batch of open.get(producerId) ?? []) batch.isAborted = !isCommit
      return open.delete(producerId)
    }
    for (const batch of batches) {
      const { producerId, marker } = batch
      if (marker !== undefined) end(producerId, marker.isCommit)
      if (!isTransactionalBatch(batch) || isControlBatch(batch)) continue
      if (open.get(producerId)?.push(batch) === undefined) open.set(producerId, [batch])
    }
    for (const producerId of open.keys()) {
      const known = this.#known.get(producerId)
      if (known && known.from <= to && to <= known.markerOffset) end(producerId, known.isCommit)
    }
    if (open.size === 0) return
    for await (const some of later) {
      for (const { producerId, marker, baseOffset: markerOffset } of some) {
        if (marker === undefined || !end(producerId, marker.isCommit)) continue
        if (this.#known.size >= maxOutcomes) this.#known.clear()
        this.#known.set(producerId, { from: to, markerOffset, isCommit: marker.isCommit })
      }
      if (open.size === 0) return
    }
    for (const producerId of open.keys()) end(producerId, false)
  }
}
