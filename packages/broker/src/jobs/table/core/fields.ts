// A compact form for the rows that change most: integers, and then texts that each end with a tab.
//
// An integer is zigzag-encoded in base 32, lowest digit first. Its last digit is a character from
// `0` on, and the others are from `P` on. A text is plain, or JSON if it starts with `"`.

import type { ByteWriter } from './bytes.ts'

const lastZero = 48
const zero = 80
const tab = 9
const quote = 34
/** Of a safe integer. */
const maxDigits = 11

export interface Fields {
  readonly integers: readonly number[]
  readonly texts: readonly string[]
}

export function writeFields(
  target: ByteWriter,
  integers: readonly number[],
  texts: readonly string[],
): void {
  const array = target.reserve(integers.length * maxDigits)
  let at = target.length
  for (let i = 0; i < integers.length; i++) {
    const integer = Math.floor(integers[i] as number)
    let rest = integer < 0 ? -2 * integer - 1 : 2 * integer
    for (; rest >= 2 ** 30; rest = Math.floor(rest / 32)) array[at++] = zero + (rest & 31)
    let small = rest | 0
    for (; small >= 32; small >>= 5) array[at++] = zero + (small & 31)
    array[at++] = lastZero + small
  }
  target.length = at
  for (const text of texts) {
    const isPlain = text === '' || (text.charCodeAt(0) !== quote && target.ascii(text))
    if (!isPlain) target.text(JSON.stringify(text))
    target.byte(tab)
  }
}

/** The text that `FieldReader.json` reads. */
export function jsonOf(value: object | undefined): string {
  return value === undefined ? '' : JSON.stringify(value)
}

/** Returns the fields of a row in order. */
export class FieldReader {
  readonly #row: string
  #at = 0

  constructor(row: string) {
    this.#row = row
  }

  get hasMore(): boolean {
    return this.#at < this.#row.length
  }

  integer(): number {
    let code = this.#row.charCodeAt(this.#at++)
    if (code < zero) return ((code - lastZero) >> 1) ^ -(code & 1)
    let sum = 0
    let weight = 1
    for (; code >= zero; code = this.#row.charCodeAt(this.#at++)) {
      sum += (code - zero) * weight
      weight *= 32
    }
    sum += (code - lastZero) * weight
    const half = Math.floor(sum / 2)
    return sum === 2 * half ? half : -half - 1
  }

  text(): string {
    const from = this.#at
    if (this.#row.charCodeAt(from) === tab) {
      this.#at += 1
      return ''
    }
    this.#at = this.#row.indexOf('\t', from) + 1
    const text = this.#row.slice(from, this.#at - 1)
    return this.#row.charCodeAt(from) === quote ? (JSON.parse(text) as string) : text
  }

  /** Reads a text that is JSON, or empty for undefined. */
  json<T>(): T | undefined {
    const text = this.text()
    return text === '' ? undefined : (JSON.parse(text) as T)
  }
}
