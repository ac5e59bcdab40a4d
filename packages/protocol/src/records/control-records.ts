// Control records, in particular the marker that ends a transaction in a partition (KIP-98). A
// marker is the only record in its control batch. Readers skip unknown control record types.

import { Buffer } from 'node:buffer'
import { BatchBuilder } from './batch-builder.ts'
import type { BatchHeader } from './batch-header.ts'
import { openRecords } from './record-iterator.ts'
import { RecordsError } from './records-error.ts'

/** The control record types, as stored in the key of a control record. */
export const controlRecordType = {
  abort: 0,
  commit: 1,
  leaderChange: 2,
  snapshotHeader: 3,
  snapshotFooter: 4,
  kraftVersion: 5,
  kraftVoters: 6,
} as const

export interface EndTransactionMarker {
  readonly isCommit: boolean
  /** The epoch of the transaction coordinator that wrote the marker. Fences older coordinators. */
  readonly coordinatorEpoch: number
}

export interface MarkerBatch extends EndTransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  /** In ms. */
  readonly timestamp: number
  readonly baseOffset?: number | undefined
  readonly partitionLeaderEpoch?: number | undefined
}

const keyBytes = 4
const valueBytes = 6

/** Builds a control batch with one marker. Markers have no sequence. */
export function markerBatch(marker: MarkerBatch): Uint8Array {
  const { abort, commit } = controlRecordType
  const key = Buffer.alloc(keyBytes)
  key.writeInt16BE(marker.isCommit ? commit : abort, 2)
  const value = Buffer.alloc(valueBytes)
  value.writeInt32BE(marker.coordinatorEpoch, 2)
  const builder = new BatchBuilder({ initialBytes: 128 })
  builder.append({ key, value, timestamp: marker.timestamp })
  return builder.build({
    baseOffset: marker.baseOffset,
    partitionLeaderEpoch: marker.partitionLeaderEpoch,
    producerId: marker.producerId,
    producerEpoch: marker.producerEpoch,
    isTransactional: true,
    isControl: true,
  })
}

/**
 * Reads the marker in a control batch; undefined for another control record type. Throws
 * RecordsError if the batch has no valid control record.
 */
export function readMarker(
  batch: Uint8Array,
  header: BatchHeader,
): EndTransactionMarker | undefined {
  const cursor = openRecords(batch, header)
  if (!cursor.next()) throw new RecordsError('INVALID_RECORD', 'a control batch must have a record')
  return endTransactionMarkerOf(cursor.key, cursor.value)
}

/** Like `readMarker`, but takes the record's key and value. */
export function endTransactionMarkerOf(
  key: Uint8Array | null,
  value: Uint8Array | null,
): EndTransactionMarker | undefined {
  if (key === null || key.length < keyBytes) {
    throw new RecordsError('INVALID_RECORD', 'a control record must have a version and a type')
  }
  const { abort, commit } = controlRecordType
  const type = new DataView(key.buffer, key.byteOffset).getInt16(2)
  if (type !== abort && type !== commit) return undefined
  // Later versions may append fields to the value, so read only the version 0 prefix.
  if (value === null || value.length < valueBytes) {
    throw new RecordsError('INVALID_RECORD', 'a transaction marker must have a coordinator epoch')
  }
  const coordinatorEpoch = new DataView(value.buffer, value.byteOffset).getInt32(2)
  return { isCommit: type === commit, coordinatorEpoch }
}
