import { expect, test } from 'vitest'
import { KeyOffsets } from './key-offsets.ts'

const keyOf = (n: number) => new TextEncoder().encode(`key ${n}`)

test('returns the highest offset of every key when filled to capacity', () => {
  const count = 5_000
  const memory = new SharedArrayBuffer(KeyOffsets.bytesFor(count))
  const offsets = new KeyOffsets(memory)
  for (let n = 0; n < count; n++) offsets.note(keyOf(n), n + 2 ** 40)
  for (let n = 0; n < count; n += 2) offsets.note(keyOf(n), n)
  for (let n = 0; n < count; n += 3) offsets.note(keyOf(n), n + 2 ** 45)
  // A second instance on the same memory, as in another thread, sees the same offsets.
  const same = new KeyOffsets(memory)
  for (let n = 0; n < count; n++) {
    expect(same.latest(keyOf(n))).toBe(n + (n % 3 === 0 ? 2 ** 45 : 2 ** 40))
  }
  expect(same.latest(keyOf(count))).toBeUndefined()
})

test('distinguishes offset 0 from an absent key', () => {
  const offsets = new KeyOffsets(new ArrayBuffer(KeyOffsets.bytesFor(1)))
  expect(offsets.latest(keyOf(1))).toBeUndefined()
  offsets.note(keyOf(1), 0)
  expect(offsets.latest(keyOf(1))).toBe(0)
})

test('the keys that capacityOf() allows fit in the given number of bytes', () => {
  for (const bytes of [1, 100, 10_000, 128 * 1024 * 1024]) {
    expect(KeyOffsets.bytesFor(KeyOffsets.capacityOf(bytes))).toBeLessThanOrEqual(
      Math.max(bytes, 72),
    )
  }
})
