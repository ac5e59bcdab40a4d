// Small values with a checksum over key and value, so that a read detects both corrupt contents and
// a value under the wrong key. LMDB itself does not detect corruption.

import { StorageError } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { Packr } from 'msgpackr'

// msgpackr's record extension is disabled: it would generate code from strings in its input.
const packr = new Packr({ useRecords: false, variableMapSize: true })

const checksumBytes = 4

/** Encodes a value with msgpack and prefixes the checksum. */
export function seal(key: Uint8Array, value: unknown): Uint8Array {
  const packed = packr.pack(value)
  const sealed = new Uint8Array(checksumBytes + packed.length)
  sealed.set(packed, checksumBytes)
  const view = new DataView(sealed.buffer)
  view.setUint32(0, crc32c(packed, crc32c(key)))
  return sealed
}

/**
 * Decodes a value that was encoded by `seal`. Throws StorageError `corrupt` on a checksum mismatch;
 * `what` describes the value in the error message.
 */
export function unseal(key: Uint8Array, sealed: Uint8Array, what: string): unknown {
  if (sealed.length < checksumBytes) throw corruptionError(what)
  const view = new DataView(sealed.buffer, sealed.byteOffset)
  const packed = sealed.subarray(checksumBytes)
  if (view.getUint32(0) !== crc32c(packed, crc32c(key))) throw corruptionError(what)
  return packr.unpack(packed)
}

export function corruptionError(what: string): StorageError {
  return new StorageError('corrupt', `${what} is corrupt`)
}

export function unlessCorrupt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof StorageError && error.code === 'corrupt') return undefined
    throw error
  }
}
