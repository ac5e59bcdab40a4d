// The batch in which a commit logs its changed rows, and the marks of one with the data of jobs.
// Both are control batches, which consumers skip.

import type { BufferPool } from '@klamm/base'
import { BatchBuilder, type BatchHeader, isControlBatch, openRecords } from '@klamm/protocol'

/** The key of a control record: version 0, and Klamm's type 10000. */
const stateKey = Uint8Array.of(0, 0, 0x27, 0x10)
/** Type 10001. */
export const dataKey: Uint8Array = Uint8Array.of(0, 0, 0x27, 0x11)
/** The base sequence of a batch of such records, by which the batch index can tell it. */
export const dataSequence = -3

type Marks = Pick<BatchHeader, 'attributes' | 'producerId' | 'baseSequence'>

/** The caller must release the result. */
export function stateBatch(value: Uint8Array, wallMs: number, buffers?: BufferPool): Uint8Array {
  const builder = new BatchBuilder({ initialBytes: value.length + 100, buffers })
  builder.append({ key: stateKey, value, timestamp: wallMs })
  return builder.build({ isControl: true })
}

/** The markers of transactions are control batches too, but have a producer id. */
export function isStateBatch(header: Marks): boolean {
  return isControlBatch(header) && header.producerId < 0 && header.baseSequence !== dataSequence
}

export function isDataBatch(header: Marks): boolean {
  return isControlBatch(header) && header.producerId < 0 && header.baseSequence === dataSequence
}

export function changesIn(batch: Uint8Array, header: BatchHeader): Uint8Array {
  const cursor = openRecords(batch, header)
  return (cursor.next() ? cursor.value : null) ?? new Uint8Array(0)
}
