// Speeds up CRC-32C by first shrinking a long input to a short input that has the same CRC. This
// step is called folding.
//
// A CRC is the remainder of dividing the input by a fixed polynomial. Dividing the input by a
// multiple of that polynomial first, and keeping only the remainder, does not change the CRC. If
// the multiple has very few terms, this first division is faster than the CRC library.

import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

/**
 * These constants describe the divisor used for folding, which must be a multiple of the CRC-32C
 * polynomial. P = x^209 + x^144 + x^54 + x^39 + x^14 + 1 is such a multiple, and therefore so is
 * P^32. In CRC arithmetic, raising P to the 32nd power just multiplies each exponent by 32. An
 * exponent is a distance in bits, so the factor is 4 in bytes.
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
   * Shrinks `input` to fewer than `minFoldBytes` bytes. `crc32c(result, 0xffffffff)` gives the same
   * checksum as `crc32c(input, previous)`. The next call overwrites the result.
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
    // The quotient is now complete, and the last `remainderBytes` bytes still have to be turned
    // into the remainder. `#divide` would mistake those bytes for more of the quotient if they
    // stayed in place. So move them away, leave zeros behind, and finish the division at their new
    // position.
    bytes.copyWithin(remainderAt, quotientEnd, end)
    bytes.fill(0, quotientEnd, end)
    this.#divide(remainderAt, remainderAt + remainderBytes, quotientEnd - degreeBytes)
    return bytes.subarray(remainderAt, remainderAt + remainderBytes)
  }
}
