// Serializes manifests, index pages and retained headers, and the messages between brokers.

import { concatBytes, int32At } from '@klamm/base'
import { crc32c } from '@klamm/protocol'
import { Packr } from 'msgpackr'

// The record extension would compile functions from strings in the data.
const packr = new Packr({ useRecords: false, variableMapSize: true })

export function encode(value: unknown): Uint8Array {
  return packr.pack(value)
}

/** Only for bytes from `encode`, which came from a broker or have passed a checksum. */
export function decode<T>(bytes: Uint8Array): T {
  return packr.unpack(bytes) as T
}

/** Puts the CRC-32C of the bytes before them. */
export function sealed(bytes: Uint8Array): Uint8Array {
  const crc = new Uint8Array(4)
  new DataView(crc.buffer).setUint32(0, crc32c(bytes))
  return concatBytes([crc, bytes])
}

/** Undefined if the checksum does not match. */
export function unsealed(bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length <= 4) return undefined
  const body = bytes.subarray(4)
  return int32At(bytes, 0) >>> 0 === crc32c(body) ? body : undefined
}
