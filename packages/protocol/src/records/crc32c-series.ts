// Verifies the CRC-32C of many inputs by computing a single remainder.
//
// An input followed by its own checksum has a zero remainder, and so does a concatenation of such
// inputs, with or without zero padding. One corrupt input is detected exactly as it would be alone;
// errors in several inputs cancel out with a probability of about 1 in 2^31. For speed, the long
// concatenation is first divided by a multiple of the CRC polynomial that has only four terms,
// which needs few XORs. The CRC library is then called only once, on the short remainder.

import { crc32c } from './crc32c.ts'
import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

export interface CrcSeries {
  /** `crc` is the expected checksum of `input`. The input is not retained. */
  add(input: Uint8Array, crc: number): void
  /** Ends the series. Returns true if all checksums matched. */
  end(): boolean
}

/**
 * If the buffers to verify total at least this many bytes, their CRCs are verified together, by one
 * polynomial division. Below this size, one CRC per buffer is estimated to be faster, because the
 * division has a fixed cost: a `crc32c` call on its remainder.
 */
const worthDividingBytes = 32 * 1024

let opened: { readonly series: DividedSeries | undefined } | undefined

/**
 * Starts verifying a series of inputs whose total size is about `expectedBytes`. The series
 * returned by the previous call must no longer be used.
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
 * x^5275 + x^4508 + x^2751 + 1 is a multiple of the CRC polynomial, and so is its 8th power. The
 * constants below are the exponents of that power, converted from bits to bytes.
 */
const degreeBytes = 5275
const termBytes = [4508, 2751, 0]

const crcBytes = 4
/**
 * Where the input starts in the WebAssembly memory. The CRC's polynomial long division replaces the
 * input with the quotient, in place. The space before this position holds the last bytes of the
 * quotient so far, which are needed to divide the next input bytes.
 */
const inputAt = Math.ceil(degreeBytes / stepBytes) * stepBytes
/**
 * Where the input area ends in the WebAssembly memory. Each input is followed by its expected CRC,
 * which makes the remainder of the CRC division zero if the input is intact. Only that CRC and the
 * zero padding after it may extend beyond this position.
 */
const inputEnd = pageBytes - stepBytes
/** The value that `crc32c` returns when the remainder is zero. */
const noRemainder = 0xffff_ffff

class DividedSeries implements CrcSeries {
  readonly #divide: Divider['divide']
  readonly #bytes: Uint8Array
  readonly #view: DataView
  /**
   * The position in the WebAssembly memory up to which the CRC's polynomial long division has
   * processed the input. It is a multiple of `stepBytes`.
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
      // The initial CRC value of all ones is equivalent to inverting the first four bytes.
      if (taken === 0) view.setInt32(at, ~view.getInt32(at))
      this.#divide(at, end, at - degreeBytes)
      this.#at = end
      taken += length
    } while (taken < input.length)
  }

  end(): boolean {
    this.#makeRoom()
    // Finish the polynomial long division as if zero bytes followed the input. To get the
    // remainder, multiply the quotient by the divisor without its highest term, and keep the
    // low-order bytes. Write them to a separate zeroed area, so that they are not treated as
    // further terms of the quotient.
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
