// Tests the byte helpers, using Node’s Buffer as the reference.

import { expect, test } from 'vitest'
import { compareBytes, concatBytes, fromHex, readableBytes, toHex, totalBytes } from './bytes.ts'
import { seededRandom } from './random.ts'

test('compareBytes() compares unsigned bytes and sorts a prefix first', () => {
  const random = seededRandom(1)
  for (let i = 0; i < 2_000; i++) {
    const a = random.bytes(random.below(4)).map(byte => byte & 0x81)
    const b = random.bytes(random.below(4)).map(byte => byte & 0x81)
    expect(Math.sign(compareBytes(a, b))).toBe(Buffer.compare(a, b))
  }
})

test('concatBytes() returns a copy, even of a single Buffer', () => {
  const part = Buffer.from('abc')
  const joined = concatBytes([part])
  part.fill(0)
  expect(toHex(joined)).toBe('616263')
  expect(toHex(concatBytes([fromHex('01'), fromHex(''), fromHex('0203')]))).toBe('010203')
  expect(concatBytes([])).toEqual(new Uint8Array(0))
  expect(totalBytes([fromHex('01'), fromHex('0203')])).toBe(3)
})

test('converts to and from hexadecimal and ignores whitespace', () => {
  expect(toHex(fromHex('00 0f\nF0 ff'))).toBe('000ff0ff')
  expect(() => fromHex('0')).toThrow('pairs of hexadecimal digits')
  expect(() => fromHex('0x')).toThrow('pairs of hexadecimal digits')
})

test('readableBytes() escapes unprintable bytes and shows the full size if it truncates', () => {
  expect(readableBytes(Buffer.from('topic-1 \\ \n\xff', 'latin1'))).toBe('topic-1 \\x5c \\x0a\\xff')
  expect(readableBytes(Buffer.from('abcdef'), 3)).toBe('abc… (6 bytes)')
})
