import { concatBytes } from '@klamm/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { layOut, type PackableBatch } from './value-layout.ts'

const joined = (batches: PackableBatch[]) =>
  layOut(batches).map(value => (Array.isArray(value) ? concatBytes(value) : value))

/** Builds a batch for each [log, size] pair, filled with the batch's 1-based position. */
function batchesOf(shapes: readonly (readonly [log: number, bytes: number])[]): PackableBatch[] {
  const states = new Map(shapes.map(([number]) => [number, { number }]))
  return shapes.map(([number, length], i) => ({
    state: states.get(number) ?? { number },
    bytes: new Uint8Array(length).fill(i + 1),
    valueIndex: -1,
    offsetInValue: -1,
  }))
}

test('every batch is at its recorded position, and the values contain nothing else', async () => {
  const shape = fc.tuple(fc.nat(5), fc.integer({ min: 61, max: 20_000 }))
  await fc.assert(
    fc.property(fc.array(shape, { maxLength: 200, size: 'max' }), shapes => {
      const batches = batchesOf(shapes)
      const values = joined(batches)
      for (const [i, { valueIndex, offsetInValue: at, bytes }] of batches.entries()) {
        const wanted = Buffer.alloc(shapes[i]?.[1] ?? 0, i + 1)
        const stored = values[valueIndex]?.subarray(at, at + wanted.length) ?? new Uint8Array()
        expect([wanted.equals(stored), wanted.equals(bytes)]).toEqual([true, true])
      }
      const allBytes = shapes.reduce((sum, [, bytes]) => sum + bytes, 0)
      expect(values.reduce((sum, { length }) => sum + length, 0)).toBe(allBytes)
    }),
  )
})

test('logs with little data share a value, and a log with a lot gets its own', () => {
  const logs = [1, 2, 3, 2, 1]
  const values = joined(batchesOf(logs.map(log => [log, log === 2 ? 8_000 : 100])))
  expect(values.map(({ length }) => length)).toEqual([16_000, 300])
})

test("a full batch of Kafka's default size is not copied", () => {
  const batches = batchesOf([1, 2].map(log => [log, 15_600]))
  const before = batches.map(({ bytes }) => bytes)
  expect(joined(batches).map(value => before.indexOf(value))).toEqual([0, 1])
})

test('tiny batches are not copied, unless one would keep a large request in memory', () => {
  const batches = batchesOf([1, 2].map(log => [log, 100]))
  const before = batches.map(({ bytes }) => bytes)
  layOut(batches)
  expect(batches.map(({ bytes }) => before.indexOf(bytes))).toEqual([0, 1])
  for (const batch of batches.slice(1)) batch.bytes = new Uint8Array(50_000).subarray(0, 100)
  layOut(batches)
  expect(batches.map(({ bytes }) => bytes.buffer.byteLength)).toEqual([200, 200])
})
