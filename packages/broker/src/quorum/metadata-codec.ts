// Serializes metadata records for Raft entries and snapshots.

import { StorageError } from '@klamm/base/env'
import { Packr } from 'msgpackr'
import {
  batchFromPlain,
  batchToPlain,
  imageFromSnapshot,
  type LogPosition,
  type MetadataImage,
  type MetadataRecord,
} from '../metadata/index.ts'

// Disables msgpackr's record extension, which would compile decoder functions from strings in the
// received data.
const packr = new Packr({ useRecords: false, variableMapSize: true })

export function encodeRecords(records: readonly MetadataRecord[]): Uint8Array {
  return packr.pack(batchToPlain(records))
}

/** Throws on bytes that `encodeRecords` did not produce; the broker must then stop. */
export function decodeRecords(data: Uint8Array): readonly MetadataRecord[] {
  return batchFromPlain(unpack(data))
}

export function encodeImage(image: MetadataImage): Uint8Array {
  return encodeRecords(image.toRecords())
}

export function decodeImage(data: Uint8Array, position: LogPosition): MetadataImage {
  return imageFromSnapshot(decodeRecords(data), position)
}

function unpack(data: Uint8Array): unknown {
  try {
    return packr.unpack(data)
  } catch (cause) {
    throw new StorageError('corrupt', 'cannot decode a metadata log entry', { cause })
  }
}
