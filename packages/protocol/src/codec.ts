// The interface of a compiled codec, which reads and writes one value of a message.

import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export interface Codec<T> {
  /** Throws DecodeError if the bytes are malformed. */
  read(reader: Reader): T
  /** `value` is not treated as untrusted input: if it cannot be encoded, throws InvariantError. */
  write(writer: Writer, value: T): void
  /** The minimum encoded size of a value, used to validate array lengths. */
  readonly minBytes: number
}
