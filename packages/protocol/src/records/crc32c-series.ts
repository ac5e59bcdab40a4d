// Verifies the CRC-32C checksums of many inputs at once, which is faster than one at a time.
//
// A CRC is the remainder of a polynomial division. An intact input followed by its CRC leaves a
// remainder of zero, and so does a concatenation of such pairs, even with zero padding. So one
// division checks all inputs. A single corrupt input is detected as reliably as on its own. Errors
// in several inputs cancel out with a probability of about 1 in 2^31. For speed, the concatenation
// is first shrunk with the technique of crc32c-fold.ts, and the CRC library checks only the result.

import { crc32c } from './crc32c.ts'
import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

export interface CrcSeries {
  /** `crc` is the expected checksum of `input`. The input is not retained. */
  add(input: Uint8Array, crc: number): void
  /** Ends the series. Returns true if all checksums matched. */
  end(): boolean
}

/**
 * The minimum total input size at which the checksums are verified together. Verifying them
 * together has a fixed cost, a final `crc32c` call over about 5 KiB. For less input, verifying each
 * checksum separately is estimated to be faster.
 */
const worthDividingBytes = 32 * 1024

let opened: { readonly series: DividedSeries | undefined } | undefined

/**
 * Returns an object that verifies the CRC-32C checksums of many inputs. `expectedBytes` is the
 * approximate total size of the inputs. The object may be reused, so finish with it before calling
 * this function again.
 */
export function crcSeries(expectedBytes: number): CrcSeries {
  if (expectedBytes < worthDividingBytes) return new OneByOne()
  if (opened === undefined) {
    const divider = openDivider(termBytes)
    opened = { series: divider && new DividedSeries(divider) }
  }
  return opened.series?.begin() ?? new OneByOne()
}

class OneByOne implements CrcSeries {
  #allMatch = true

  add(input: Uint8Array, crc: number): void {
    if (crc32c(input) !== crc) this.#allMatch = false
  }

  end(): boolean {
    return this.#allMatch
  }
}

/**
 * The polynomial by which the inputs are divided, with the exponents converted from bits to bytes.
 * It must be a multiple of the CRC-32C polynomial, so that the CRC does not change.
 *
 * P = x^5275 + x^4508 + x^2751 + 1 is such a multiple. The division works on whole bytes, so the
 * code uses P^8. In CRC arithmetic, P^8 is P with every exponent multiplied by 8. Converting to
 * bytes divides by 8 again, so the constants equal the exponents of P.
 */
const degreeBytes = 5275
const termBytes = [4508, 2751, 0]

const crcBytes = 4
/**
 * Where the input starts in the WebAssembly memory. The space before the input is reserved, because
 * `Divider.divide` reads the `degreeBytes` bytes that precede its current position.
 */
const inputAt = Math.ceil(degreeBytes / stepBytes) * stepBytes
/**
 * The position in the WebAssembly memory at which the input must end. The space after this position
 * is reserved for `#appendChecksum`, which adds the expected CRC and some padding to each input.
 */
const inputEnd = pageBytes - stepBytes
/**
 * A CRC is the remainder of a division, with all bits inverted. So `crc32c` returns this value if
 * the remainder is zero.
 */
const noRemainder = 0xffff_ffff

class DividedSeries implements CrcSeries {
  readonly #divide: Divider['divide']
  readonly #bytes: Uint8Array
  readonly #view: DataView
  /**
   * Where the next input is copied to in the WebAssembly memory. The bytes before this position
   * have already been processed. Always a multiple of `stepBytes`.
   */
  #at = inputAt

  constructor({ memory, divide }: Divider) {
    this.#divide = divide
    this.#bytes = new Uint8Array(memory.buffer)
    this.#view = new DataView(memory.buffer)
  }

  begin(): this {
    this.#bytes.fill(0, 0, inputAt)
    this.#at = inputAt
    return this
  }

  add(input: Uint8Array, crc: number): void {
    const view = this.#view
    let taken = 0
    do {
      if (this.#at >= inputEnd) this.#makeRoom()
      const at = this.#at
      const length = Math.min(input.length - taken, inputEnd - at)
      this.#bytes.set(length === input.length ? input : input.subarray(taken, taken + length), at)
      const end =
        taken + length === input.length ? this.#appendChecksum(at + length, crc) : at + length
      // CRC-32C has an initial value of 0xffffffff, but `#divide` has none. Inverting the first
      // four bytes of each input has the same effect as that initial value.
      if (taken === 0) view.setInt32(at, ~view.getInt32(at))
      this.#divide(at, end, at - degreeBytes)
      this.#at = end
      taken += length
    } while (taken < input.length)
  }

  end(): boolean {
    this.#makeRoom()
    // A CRC is the remainder of a polynomial division, but `add` has computed only the quotient.
    // The remainder is the XOR of shifted copies of the quotient's last bytes. `#divide` XORs those
    // copies into the zeroed area between `from` and `to`. That area must not directly follow the
    // quotient, or `#divide` would read its own output as more quotient.
    const [from, to] = [2 * inputAt, 3 * inputAt]
    this.#bytes.fill(0, inputAt, to)
    this.#divide(from, to, inputAt - degreeBytes)
    return crc32c(this.#bytes.subarray(from, to), noRemainder) === noRemainder
  }

  /**
   * Writes the checksum and pads with zeros up to the next multiple of `stepBytes`. Returns the
   * position after the padding.
   */
  #appendChecksum(at: number, crc: number): number {
    this.#view.setInt32(at, ~crc, true)
    let end = at + crcBytes
    while (end % stepBytes !== 0) this.#bytes[end++] = 0
    return end
  }

  #makeRoom(): void {
    this.#bytes.copyWithin(0, this.#at - inputAt, this.#at)
    this.#at = inputAt
  }
}
