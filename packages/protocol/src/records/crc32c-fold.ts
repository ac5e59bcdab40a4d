// Makes long inputs short without changing their CRC-32C, faster than the library sums them.
//
// A checksum is a remainder by a polynomial, so one may first take the remainder by any multiple of
// that, and there are some with so few terms that this is quick.

import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

/**
 * x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of Castagnoli's polynomial, and so is its
 * 32nd power, whose exponents are these times 32 bits. In bytes.
 */
const degreeBytes = 209 * 4
const termBytes = [144, 54, 39, 14, 0].map(exponent => exponent * 4)

// In the memory: the remainder, zeros that stand before the input, the input.
const remainderAt = 0
const inputAt = 2048

/** The least and the most that `fold` takes. */
export const minFoldBytes = degreeBytes + stepBytes
export const maxFoldBytes = pageBytes - inputAt - stepBytes

export class CrcFolder {
  readonly #divide: Divider['divide']
  readonly #bytes: Uint8Array
  readonly #view: DataView

  private constructor({ memory, divide }: Divider) {
    this.#divide = divide
    this.#bytes = new Uint8Array(memory.buffer)
    this.#view = new DataView(memory.buffer)
  }

  /** Undefined: see `openDivider`. */
  static open(): CrcFolder | undefined {
    const divider = openDivider(termBytes)
    return divider && new CrcFolder(divider)
  }

  /**
   * Fewer than `minFoldBytes` whose checksum, gone on with from 0xffffffff, is that of `input` gone
   * on with from `previous`. Valid until the next call.
   */
  fold(input: Uint8Array, previous: number): Uint8Array {
    const bytes = this.#bytes
    const end = inputAt + input.length
    const remainderBytes = degreeBytes + ((input.length - degreeBytes) % stepBytes)
    const quotientEnd = end - remainderBytes
    bytes.set(input, inputAt)
    // What a checksum begins with acts as if it were added to the first four bytes.
    this.#view.setInt32(inputAt, this.#view.getInt32(inputAt, true) ^ ~previous, true)
    this.#divide(inputAt, quotientEnd, inputAt - degreeBytes)
    // The last bytes get their share of the quotient, and are no part of it themselves.
    bytes.copyWithin(remainderAt, quotientEnd, end)
    bytes.fill(0, quotientEnd, end)
    this.#divide(remainderAt, remainderAt + remainderBytes, quotientEnd - degreeBytes)
    return bytes.subarray(remainderAt, remainderAt + remainderBytes)
  }
}
