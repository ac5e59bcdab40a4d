// Compares the heap with a sorted list.

import { expect, test } from 'vitest'
import { Heap } from './heap.ts'
import { seededRandom } from './random.ts'

interface Item {
  readonly rank: number
  readonly arrival: number
}

test('pops elements by rank, and elements of equal rank in insertion order', () => {
  const random = seededRandom(1)
  const heap = new Heap<Item>()
  const model: Item[] = []
  for (let step = 0; step < 5_000; step++) {
    if (random.chance(0.55)) {
      const item = { rank: random.below(20), arrival: step }
      heap.push(item.rank, item)
      model.push(item)
      continue
    }
    model.sort((a, b) => a.rank - b.rank || a.arrival - b.arrival)
    expect(heap.peek()).toBe(model[0])
    expect(heap.pop()).toBe(model.shift())
    expect(heap.size).toBe(model.length)
  }
})

test('retain() preserves the order of the remaining elements', () => {
  const random = seededRandom(2)
  const heap = new Heap<Item>()
  const items = Array.from({ length: 200 }, (_, arrival) => ({ rank: random.below(9), arrival }))
  for (const item of items) heap.push(item.rank, item)
  heap.retain(item => item.arrival % 3 !== 0)
  const expected = items
    .filter(item => item.arrival % 3 !== 0)
    .sort((a, b) => a.rank - b.rank || a.arrival - b.arrival)
  const actual: (Item | undefined)[] = []
  while (heap.size > 0) actual.push(heap.pop())
  expect(actual).toEqual(expected)
})

test('peek() and pop() return undefined for an empty heap', () => {
  const heap = new Heap<Item>()
  expect(heap.peek()).toBeUndefined()
  expect(heap.pop()).toBeUndefined()
  heap.push(1, { rank: 1, arrival: 1 })
  heap.clear()
  expect(heap.size).toBe(0)
})
