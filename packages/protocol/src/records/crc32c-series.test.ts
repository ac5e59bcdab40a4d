// A `CrcSeries` gives the same result as checking each input with the CRC library.

import { seededRandom } from '@klamm/base'
import { describe, expect, test } from 'vitest'
import { crc32cNative } from './crc32c.ts'
import { crcSeries } from './crc32c-series.ts'

const source = seededRandom('series').bytes(200_000)

describe.each([0, 1_000_000])('a series that expects %i bytes', expectedBytes => {
  function isRight(inputs: readonly Uint8Array[], damage = (): void => {}): boolean {
    const crcs = inputs.map(input => crc32cNative(input))
    damage()
    const series = crcSeries(expectedBytes)
    for (const [i, input] of inputs.entries()) series.add(input, crcs[i] as number)
    return series.end()
  }

  function flip(input: Uint8Array, at: number): void {
    input[at] = (input[at] as number) ^ (1 << (at % 8))
  }

  test('accepts inputs of any length, and detects a flipped bit at either end', () => {
    expect(isRight([])).toBe(true)
    expect(isRight([new Uint8Array(0)])).toBe(true)
    // Lengths around the degree of the divisor polynomial, and around the points where one or two
    // inputs fill the divider's memory once or twice.
    for (const from of [1, 5_200, 30_000, 60_080, 120_240]) {
      for (let length = from; length < from + 160; length++) {
        const inputs = [0, 1, 2].map(i => source.slice(i, i + length))
        const victim = inputs[length % 3] as Uint8Array
        const damaged = [0, length - 1].map(at => isRight(inputs, () => flip(victim, at)))
        expect([length, isRight(inputs), ...damaged]).toEqual([length, true, false, false])
      }
    }
  })

  test('detects a flipped bit anywhere, even the same bit in two identical inputs', () => {
    for (let at = 0; at < source.length; at += 997) {
      const input = source.slice()
      expect(isRight([input], () => flip(input, at))).toBe(false)
      expect(isRight([input, input], () => flip(input, at))).toBe(false)
    }
  })

  test('detects an input that was overwritten with zeros', () => {
    const input = source.slice(0, 4_096)
    expect(isRight([source, input, source], () => void input.fill(0))).toBe(false)
  })

  test('an abandoned series does not affect the next one', () => {
    crcSeries(expectedBytes).add(source, 1)
    expect(isRight([source])).toBe(true)
  })
})
