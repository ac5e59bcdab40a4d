// Decodes the headers of a record one at a time, so that memory use does not depend on their count.

import type { Buffer } from 'node:buffer'
import type { RecordCursor, RecordHeader } from './record-cursor.ts'

/** A list of headers that is decoded again on every iteration. */
export class EncodedHeaders implements Iterable<RecordHeader> {
  readonly length: number
  readonly #bytes: Buffer

  /** Refers to the headers of the cursor's current record, which the cursor has validated. */
  constructor(cursor: RecordCursor) {
    this.#bytes = cursor.headerBytes
    this.length = cursor.headerCount
  }

  *[Symbol.iterator](): Generator<RecordHeader, void> {
    const bytes = this.#bytes
    let at = 0
    const varint = (): number => {
      let zigzag = 0
      for (let shift = 0; ; shift += 7) {
        const byte = bytes[at++] as number
        zigzag |= (byte & 0x7f) << shift
        if (byte < 0x80) return (zigzag >>> 1) ^ -(zigzag & 1)
      }
    }
    for (let count = varint(); count > 0; count--) {
      const keyBytes = varint()
      const key = keyBytes === 0 ? '' : bytes.toString('utf8', at, at + keyBytes)
      at += keyBytes
      const valueBytes = varint()
      if (valueBytes < 0) yield { key, value: null }
      else {
        yield { key, value: new Uint8Array(bytes.buffer, bytes.byteOffset + at, valueBytes) }
        at += valueBytes
      }
    }
  }
}
