// Folds a long input into a short one with the same CRC-32C. Folding the input is faster than
// having the CRC library checksum all of it.
//
// A CRC is the remainder of a polynomial division, so the input can first be reduced modulo any
// multiple of that polynomial. Some multiples have so few terms that this is fast.

import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

/**
 * x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of Castagnoli's polynomial, and so is its
 * 32nd power, whose exponents are 32 times as large. The constants below are the exponents of that
 * power, converted from bits to bytes.
 */
const degreeBytes = 209 * 4
const termBytes = [144, 54, 39, 14, 0].map(exponent => exponent * 4)

// Memory layout: the remainder, zero padding, the input.
const remainderAt = 0
const inputAt = 2048

/** The minimum and maximum input size for `fold`. */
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

  /** Returns undefined if WebAssembly is unavailable; see `openDivider`. */
  static open(): CrcFolder | undefined {
    const divider = openDivider(termBytes)
    return divider && new CrcFolder(divider)
  }

  /**
   * Returns fewer than `minFoldBytes` bytes such that crc32c(result, 0xffffffff) equals
   * crc32c(input, previous). The result is valid until the next call.
   */
  fold(input: Uint8Array, previous: number): Uint8Array {
    const bytes = this.#bytes
    const end = inputAt + input.length
    const remainderBytes = degreeBytes + ((input.length - degreeBytes) % stepBytes)
    const quotientEnd = end - remainderBytes
    bytes.set(input, inputAt)
    // Starting from an initial CRC value is equivalent to XORing that value into the first four
    // bytes of the input.
    this.#view.setInt32(inputAt, this.#view.getInt32(inputAt, true) ^ ~previous, true)
    this.#divide(inputAt, quotientEnd, inputAt - degreeBytes)
    // Finish the polynomial long division: subtract the shifted copies of the quotient from the
    // last bytes of the input, which leaves the remainder. These last bytes add no further terms to
    // the quotient.
    bytes.copyWithin(remainderAt, quotientEnd, end)
    bytes.fill(0, quotientEnd, end)
    this.#divide(remainderAt, remainderAt + remainderBytes, quotientEnd - degreeBytes)
    return bytes.subarray(remainderAt, remainderAt + remainderBytes)
  }
}
