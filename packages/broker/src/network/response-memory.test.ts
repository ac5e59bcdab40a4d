// How many bytes a fetch may read for its response, and which waiters are woken when memory is
// freed.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { ResponseMemory } from './response-memory.ts'

const mib = 1024 * 1024

test('as memory fills, a response gets the remaining bytes, then one batch, then nothing', () => {
  const memory = new ResponseMemory(100, new TestClock())
  const rooms = [0, 60, 39, 1, 99, 1].map(bytes => {
    memory.changed(bytes)
    return [memory.availableBytes, memory.isExhausted]
  })
  expect(rooms).toEqual([
    [100, false],
    [40, false],
    [1, false],
    [0, true],
    [0, true],
    [undefined, true],
  ])
})

test('memory that was given up lowers both limits', () => {
  const memory = new ResponseMemory(100, new TestClock())
  memory.giveUp(80)
  expect(memory.availableBytes).toBe(60)
  memory.changed(120)
  expect(memory.availableBytes).toBeUndefined()
})

test('counts bytes just read from the log until their connection reports them', () => {
  const clock = new TestClock()
  const memory = new ResponseMemory(100, clock)
  memory.read(70)
  memory.read(20)
  expect(memory.availableBytes).toBe(10)
  // The connection has queued 70 of these bytes, which it cannot send immediately.
  memory.changed(70)
  clock.advance(0)
  expect(memory.availableBytes).toBe(30)
  memory.read(5)
  expect(memory.availableBytes).toBe(25)
  clock.advance(0)
  expect([memory.availableBytes, clock.pendingTimers]).toEqual([30, 0])
})

test('wakes each waiter once and in order, and skips waiters that have cancelled', () => {
  const clock = new TestClock()
  const memory = new ResponseMemory(10 * mib, clock)
  memory.changed(30 * mib)
  const woken: string[] = []
  memory.whenAvailable(() => woken.push('a'))
  memory.whenAvailable(() => woken.push('b'))()
  memory.whenAvailable(() => woken.push('c'))
  memory.whenAvailable(() => woken.push('d'))
  memory.changed(-9 * mib)
  expect(woken).toEqual([])
  // Memory for two batches is free, so only two waiters are woken. Others would find no memory
  // left.
  memory.changed(-3 * mib)
  expect(woken).toEqual(['a', 'c'])
  memory.changed(-mib)
  memory.changed(-mib)
  expect(woken).toEqual(['a', 'c', 'd'])
})
