// A `Codec` encodes and decodes one type of the wire protocol, from a single integer to a whole
// message.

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
