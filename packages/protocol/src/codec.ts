// The interface of a compiled codec, which reads and writes one value of a message.

import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export interface Codec<T> {
  /** Throws DecodeError if the bytes are malformed. */
  read(reader: Reader): T
  /** Throws InvariantError if `value` cannot be encoded, because that is a bug in the caller. */
  write(writer: Writer, value: T): void
  /** The minimum encoded size of a value, used to validate array lengths. */
  readonly minBytes: number
}
