// A layered table reads like a plain map, while its changes are sealed, stored and discarded.

import { seededRandom } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { type Changes, LayeredTable } from './layered-table.ts'
import { pack, unpack } from './packed.ts'

function rowsOf(map: ReadonlyMap<string, string>, from: string, to: string) {
  return [...map].filter(([key]) => key >= from && key < to).sort(([a], [b]) => (a < b ? -1 : 1))
}

test.for(seeds(1))('random operations give the same results as a Map (seed %i)', seed => {
  const random = seededRandom(seed)
  const stored = new Map<string, string>()
  const count = { total: 0 }
  const table = new LayeredTable(
    {
      get: key => stored.get(key),
      visit: (from, to, visit) => void rowsOf(stored, from, to).every(row => visit(...row)),
    },
    () => true,
    count,
  )
  let model = new Map<string, string>()
  let sealed: { changes: Changes; model: typeof model; isVisible: boolean } | undefined
  const keyIn = (list: string): string => list + pack(random.below(20))
  for (let step = 0; step < 2_000; step++) {
    const list = random.pick(['a', 'b'])
    const [key, action] = [keyIn(list), random.below(40)]
    if (action < 17) {
      table.set(key, `${step}`, !model.has(key))
      model.set(key, `${step}`)
    } else if (action < 36) {
      table.delete(key)
      model.delete(key)
    } else if (action === 36) {
      const keepsSealed = sealed?.isVisible === true
      table.discard(keepsSealed)
      if (!keepsSealed) sealed = undefined
      model = new Map(sealed?.model ?? stored)
    } else if (sealed === undefined) {
      sealed = { changes: table.seal(), model: new Map(model), isVisible: false }
    } else if (sealed.isVisible) {
      table.stored()
      sealed = undefined
    } else {
      // A commit becomes visible some time before it resolves.
      for (const [k, value] of sealed.changes)
        value === null ? stored.delete(k) : stored.set(k, value)
      sealed.isVisible = true
    }
    const [from, to, limit] = [random.pick([list, key]), keyIn(list), 1 + random.below(4)]
    expect([table.get(key), count.total, table.range(from, to, limit)]).toEqual([
      model.get(key),
      table.size,
      rowsOf(model, from, to).slice(0, limit),
    ])
  }
})

test('packed integers sort like the integers', () => {
  const numbers = [0, 255, 256, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 48, Number.MAX_SAFE_INTEGER]
  const sorted = numbers
    .map(number => pack(number))
    .reverse()
    .sort()
  expect(sorted.map(text => unpack(text, 0))).toEqual(numbers)
})
