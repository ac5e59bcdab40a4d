// Tests how a byte budget grants requests when too few bytes are available.

import { expect, test } from 'vitest'
import { ByteBudget } from './byte-budget.ts'

test('bytes can be acquired up to the limit and then released', () => {
  const budget = new ByteBudget('fetches', 100)
  expect([budget.tryAcquire(60), budget.tryAcquire(41), budget.tryAcquire(40)]).toEqual([
    ...[true, false, true],
  ])
  budget.release(60)
  expect(budget.takenBytes).toBe(40)
})

test('grants waiting requests in FIFO order, a large one before later small ones', () => {
  const budget = new ByteBudget('fetches', 100)
  const granted: string[] = []
  budget.tryAcquire(90)
  budget.acquire(50, () => granted.push('large'))
  budget.acquire(6, () => granted.push('small'))
  // Five bytes are available, but earlier requests are still waiting.
  expect(budget.tryAcquire(5)).toBe(false)
  budget.release(30)
  expect([granted, budget.waiters]).toEqual([[], 2])
  budget.release(15)
  expect([granted, budget.takenBytes]).toEqual([['large'], 95])
  budget.release(95)
  expect([granted, budget.takenBytes]).toEqual([['large', 'small'], 6])
})

test('does not call the callback of a request that is granted immediately', () => {
  const budget = new ByteBudget('fetches', 100)
  const granted: string[] = []
  expect(budget.acquire(10, () => granted.push('again'))).toBeUndefined()
  budget.release(10)
  expect(granted).toEqual([])
})

test('cancelling a waiting request unblocks the requests behind it', () => {
  const budget = new ByteBudget('fetches', 100)
  const granted: string[] = []
  budget.tryAcquire(60)
  const first = budget.acquire(50, () => granted.push('first'))
  const second = budget.acquire(40, () => granted.push('second'))
  first?.cancel()
  expect([granted, budget.takenBytes]).toEqual([['second'], 100])
  first?.cancel()
  second?.cancel()
  expect(budget.takenBytes).toBe(100)
})

test('grants a request larger than the limit only if no bytes are in use', () => {
  const budget = new ByteBudget('fetches', 100)
  expect(budget.tryAcquire(500)).toBe(true)
  expect(budget.tryAcquire(1)).toBe(false)
  budget.release(500)
  expect(budget.tryAcquire(1)).toBe(true)
  expect(budget.tryAcquire(500)).toBe(false)
})

test('preserves FIFO order when a callback acquires and releases bytes', () => {
  const budget = new ByteBudget('fetches', 10)
  const granted: string[] = []
  budget.tryAcquire(10)
  budget.acquire(10, () => {
    granted.push('a')
    budget.acquire(10, () => granted.push('c'))
    budget.release(10)
  })
  budget.acquire(10, () => {
    granted.push('b')
    budget.release(10)
  })
  budget.release(10)
  expect([granted, budget.takenBytes]).toEqual([['a', 'b', 'c'], 10])
})

test('throws if more bytes are released than were acquired', () => {
  const budget = new ByteBudget('fetches', 10)
  budget.tryAcquire(3)
  expect(() => budget.release(4)).toThrow('fetches: tried to release 4 bytes, but 3 are in use')
})
