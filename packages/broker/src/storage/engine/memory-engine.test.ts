// Large commits to the in-memory engine, which it merges into its contents.

import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { MemoryEngine } from './memory-engine.ts'

test('a large commit has the same effect as applying its puts in order', async () => {
  const random = seededRandom(1)
  const engine = new MemoryEngine()
  const environment = engine.open('index')
  const model = new Map<number, number>()
  for (let round = 0; round < 30; round++) {
    const puts = Array.from({ length: 50 }, (_, i) => {
      const key = round + random.below(100)
      const isDelete = random.below(3) === 0
      if (isDelete) model.delete(key)
      else model.set(key, i)
      return { key: Uint8Array.of(key), value: isDelete ? null : Uint8Array.of(i) }
    })
    await environment.commit(puts)
    const found: unknown[] = []
    environment.visit(undefined, undefined, ([key], [value]) => found.push([key, value]) > 0)
    expect(found).toEqual([...model].sort(([a], [b]) => a - b))
    expect(engine.usage().usedBytes).toBe(2 * model.size)
  }
})
