// Speeds up CRC-32C by first shrinking a long input to a short input that has the same CRC. This
// step is called folding.
//
// A CRC is the remainder of dividing the input by a fixed polynomial. Dividing the input by a
// multiple of that polynomial first, and keeping only the remainder, does not change the CRC. If
// the multiple has very few terms, this first division is faster than the CRC library.

import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

/**
 * The polynomial by which `fold` divides its input, with the exponents converted from bits to
 * bytes. It must be a multiple of the CRC-32C polynomial, so that the CRC does not change.
 *
 * P = x^209 + x^144 + x^54 + x^39 + x^14 + 1 is such a multiple. The division works on whole bytes,
 * so the code uses P^32. In CRC arithmetic, P^32 is P with every exponent multiplied by 32. The
 * constants are multiplied by 4 because 32 bits are 4 bytes.
 */
const degreeBytes = 209 * 4
const termBytes = [144, 54, 39, 14, 0].map(exponent => exponent * 4)

// The WebAssembly memory holds the result of `fold`, then zero padding, then the input.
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
    // The input up to `quotientEnd` has now been replaced by the quotient. The bytes after it must
    // become the remainder. `#divide` reads back its own output, so dividing them in place would
    // treat them as more quotient. So move them away, leave zeros behind, and divide them at their
    // new position.
    bytes.copyWithin(remainderAt, quotientEnd, end)
    bytes.fill(0, quotientEnd, end)
    this.#divide(remainderAt, remainderAt + remainderBytes, quotientEnd - degreeBytes)
    return bytes.subarray(remainderAt, remainderAt + remainderBytes)
  }
}
