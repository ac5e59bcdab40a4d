// Tells whether a record that the broker produces fits a topic's `max.message.bytes`.

import { BatchBuilder, batchHeaderBytes, type NewRecord } from '@klamm/protocol'

const emptyBatch = new BatchBuilder({ initialBytes: 0 })

/** The size of a batch that has only this record. */
export function batchBytesOf(record: NewRecord): number {
  return batchHeaderBytes + emptyBatch.sizeOf(record)
}
