// A compact form for the rows that change most: integers, and then texts that each end with a tab.
//
// An integer is zigzag-encoded in base 32, lowest digit first. Its last digit is a character from
// `0` on, and the others are from `P` on. A text is plain, or JSON if it starts with `"`.

import type { ByteWriter } from './bytes.ts'

const [lastZero, zero, tab, quote] = [48, 80, 9, 34]

export function writeFields(
  target: ByteWriter,
  integers: readonly number[],
  texts: readonly string[],
): void {
  for (const integer of integers) {
    let rest = Math.floor(integer)
    rest = rest < 0 ? -2 * rest - 1 : 2 * rest
    while (rest >= 32) {
      const higher = Math.floor(rest / 32)
      target.byte(zero + rest - 32 * higher)
      rest = higher
    }
    target.byte(lastZero + rest)
  }
  for (const text of texts) {
    if (text.charCodeAt(0) === quote || !target.ascii(text)) target.text(JSON.stringify(text))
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

  integer(): number {
    let sum = 0
    let weight = 1
    let code = this.#row.charCodeAt(this.#at++)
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
