// Record values: a given payload, or JSON-like text that compresses about as well as typical
// events.

import { Buffer } from 'node:buffer'
import { seededRandom } from '@klamm/base'
import type { LoadSettings } from './settings.ts'

/**
 * The size of the buffer that record values are taken from. It is several times the size of a
 * batch, so that a compression codec finds no repeated values within a batch.
 */
const poolBytes = 4 * 2 ** 20

const fields = 'order customer item total paid shipped street city zone price tax note'.split(' ')

/**
 * Returns a function that gives the record value for a sequence number. All values are views of one
 * shared buffer.
 */
export function payloads({ recordBytes, payload }: LoadSettings): (sequence: number) => Buffer {
  if (payload !== undefined) {
    const value = Buffer.from(payload)
    return () => value
  }
  const random = seededRandom('bench')
  const count = Math.ceil(poolBytes / recordBytes)
  const pool = Buffer.alloc(count * recordBytes)
  const names = fields.map(field => Buffer.from(`","${field}":"`))
  for (let at = 0; at < pool.length;) {
    for (const byte of random.pick(names)) pool[at++] = byte
    // Write six random lower-case letters as the field's value.
    for (let bits = random.u32(), i = 0; i < 6; i++, bits >>>= 5) pool[at++] = 97 + (bits % 26)
  }
  return sequence => {
    const at = (sequence % count) * recordBytes
    return pool.subarray(at, at + recordBytes)
  }
}
