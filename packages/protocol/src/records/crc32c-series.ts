// Checks the CRC-32C of many inputs by one remainder for all of them.
//
// An input that is followed by its own checksum leaves no remainder, and so does a series of such,
// with zeros between them or not. One damaged input shows exactly when it would by itself; damage
// to several cancels out about once in 2^31 times. So there is only one call of the library
// for all, and the series is long enough for a multiple of the polynomial with only four terms.

import { crc32c } from './crc32c.ts'
import { type Divider, openDivider, pageBytes, stepBytes } from './sparse-division.ts'

export interface CrcSeries {
  /** `crc` is what the checksum of `input` should be. The input is not looked at again. */
  add(input: Uint8Array, crc: number): void
  /** Whether all inputs had theirs. Ends the series. */
  end(): boolean
}

/** An estimate of when a series saves more than its end costs. */
const worthDividingBytes = 32 * 1024

let opened: { readonly series: DividedSeries | undefined } | undefined

/** Begins a series of about so many bytes. One at a time: the last one is of no use any more. */
export function crcSeries(expectedBytes: number): CrcSeries {
  if (expectedBytes < worthDividingBytes) return new OneByOne()
  if (opened === undefined) {
    const divider = openDivider(termBytes)
    opened = { series: divider && new DividedSeries(divider) }
  }
  return opened.series?.begin() ?? new OneByOne()
}

class OneByOne implements CrcSeries {
  #isRight = true

  add(input: Uint8Array, crc: number): void {
    if (crc32c(input) !== crc) this.#isRight = false
  }

  end(): boolean {
    return this.#isRight
  }
}

/** x^5275 + x^4508 + x^2751 + 1 is a multiple of the polynomial; its 8th power, in bytes. */
const degreeBytes = 5275
const termBytes = [4508, 2751, 0]

const crcBytes = 4
/** Before the input stands the end of the quotient so far: all that later bytes depend on. */
const inputAt = Math.ceil(degreeBytes / stepBytes) * stepBytes
/** Behind this only a checksum is written. */
const inputEnd = pageBytes - stepBytes
/** What the library's checksum is while there is no remainder. */
const noRemainder = 0xffff_ffff

class DividedSeries implements CrcSeries {
  readonly #divide: Divider['divide']
  readonly #bytes: Uint8Array
  readonly #view: DataView
  /** Up to here is quotient, in whole steps. */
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
      const end = taken + length === input.length ? this.#close(at + length, crc) : at + length
      // A checksum begins with ones, which act as if they were added to the first four bytes.
      if (taken === 0) view.setInt32(at, ~view.getInt32(at))
      this.#divide(at, end, at - degreeBytes)
      this.#at = end
      taken += length
    } while (taken < input.length)
  }

  end(): boolean {
    this.#makeRoom()
    // Zeros follow that get their share of the quotient, and are no part of it themselves.
    const [from, to] = [2 * inputAt, 3 * inputAt]
    this.#bytes.fill(0, inputAt, to)
    this.#divide(from, to, inputAt - degreeBytes)
    return crc32c(this.#bytes.subarray(from, to), noRemainder) === noRemainder
  }

  /** Writes the checksum, and zeros to the end of the step, which is returned. */
  #close(at: number, crc: number): number {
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
