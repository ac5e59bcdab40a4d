import { expect, test } from 'vitest'
import { BufferOwner, BufferPool, giveTo, keep, pin, release, retain, unpin } from './buffers.ts'

function poolOf(maxSpareBytes = 10_000) {
  const made = { count: 0, timers: [] as (() => void)[] }
  const pool = new BufferPool({
    minBytes: 100,
    maxSpareBytes,
    allocate: byteLength => {
      made.count += 1
      return new ArrayBuffer(byteLength)
    },
    later: run => made.timers.push(run),
  })
  return { pool, made }
}

test('the last release empties every view, and the memory serves a similar size', () => {
  const { pool, made } = poolOf()
  const bytes = pool.take(1_000).fill(7)
  const view = bytes.subarray(10, 20)
  retain(view)
  release(bytes)
  expect(view[0]).toBe(7)
  release(view)
  expect([bytes.length, view.length, pool.usedBytes]).toEqual([0, 0, 0])
  expect(pool.take(950)[0]).toBe(7)
  expect(made.count).toBe(1)
})

test('a much smaller size gets a buffer of its own', () => {
  const { pool, made } = poolOf()
  release(pool.take(1_000))
  expect(pool.take(700).buffer.byteLength).toBeLessThanOrEqual(1.25 * 700)
  expect(made.count).toBe(2)
})

test('pinned memory outlives a release that comes too early', () => {
  const { pool } = poolOf()
  const bytes = pool.take(1_000).fill(7)
  pin(bytes)
  release(bytes)
  expect(() => release(bytes)).toThrow('released more often')
  pool.take(1_000).fill(9)
  expect(bytes[0]).toBe(7)
  unpin(bytes)
  expect(bytes.length).toBe(0)
})

test.each([retain, release, pin, keep])('a released buffer fails an assertion in %o', use => {
  const bytes = poolOf().pool.take(1_000)
  release(bytes)
  expect(() => use(bytes)).toThrow('used after its release')
})

test('small, foreign and kept buffers are never detached', () => {
  const { pool } = poolOf()
  const all = [pool.take(99), new Uint8Array(1_000), pool.take(1_000)]
  giveTo(undefined, all[2]!)
  for (const bytes of [...all, ...all]) release(bytes)
  expect([...all.map(({ length }) => length), pool.totalBytes]).toEqual([99, 1_000, 1_000, 0])
})

test('an owner releases its references once', () => {
  const bytes = poolOf().pool.take(1_000)
  const owner = new BufferOwner()
  giveTo(owner, bytes)
  for (let i = 0; i < 2; i++) owner[Symbol.dispose]()
  expect(bytes.length).toBe(1_000)
  release(bytes)
  expect(bytes.length).toBe(0)
})

test('spare memory is limited, and freed once it is not needed', () => {
  const { pool, made } = poolOf(3 * 1_024)
  for (const bytes of Array.from({ length: 5 }, () => pool.take(1_024))) release(bytes)
  const totals = [pool.totalBytes]
  for (let i = 0; made.timers.length > 0; i++) {
    if (i === 1) release(pool.take(1_024))
    made.timers.shift()!()
    totals.push(pool.totalBytes)
  }
  expect(totals).toEqual([3 * 1_024, 3 * 1_024, 1_024, 0])
})
