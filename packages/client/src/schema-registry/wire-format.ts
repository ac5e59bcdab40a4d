// Confluent's wire format: a zero byte, the schema's id as a big-endian int32, and the payload.

import { Buffer } from 'node:buffer'
import { int32At } from '@klamm/base'

export const prefixBytes = 5

/** Undefined if the bytes do not start with the prefix. */
export function schemaIdIn(bytes: Uint8Array): number | undefined {
  if (bytes.length < prefixBytes || bytes[0] !== 0) return undefined
  const id = int32At(bytes, 1)
  return id < 0 ? undefined : id
}

export function framed(id: number, payload: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(prefixBytes + payload.length)
  bytes[0] = 0
  bytes.writeInt32BE(id, 1)
  bytes.set(payload, prefixBytes)
  return bytes
}
