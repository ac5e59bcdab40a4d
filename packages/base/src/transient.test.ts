import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { seededRandom } from './random.ts'
import { TransientMap } from './transient.ts'

test('a transient map has the entries of a Map, in the same order', () => {
  const [map, model] = [new TransientMap<number, number>(), new Map<number, number>()]
  const random = seededRandom(1)
  for (let i = 0; i < 2_000; i++) {
    const key = random.below(6)
    if (random.below(2) === 0) expect(map.delete(key)).toBe(model.delete(key))
    else for (const each of [map, model]) each.set(key, i)
    expect([map.size, map.get(key)]).toEqual([model.size, model.get(key)])
    expect(map.values()).toEqual([...model.values()])
    expect([[...map], [...map.keys()]]).toEqual([[...model], [...model.keys()]])
  }
})

test.each([3, 100])('a loop that deletes each of %i entries visits them all', size => {
  const map = new TransientMap<number, number>()
  for (let i = 0; i < size; i++) map.set(i, i)
  let deleted = 0
  for (const key of map.keys()) deleted += Number(map.delete(key))
  expect([deleted, map.size]).toEqual([size, 0])
})

/** How much of 8 MB of finished requests survives two collections of the young generation. */
function promotedBytes(holder: string, use: string): number {
  const program = `
    import { transient, TransientMap } from '${new URL('transient.ts', import.meta.url)}'
    const holder = ${holder}
    const use = (i, request) => { ${use} }
    gc(); gc()
    const before = process.memoryUsage().heapUsed
    for (let i = 0; i < 1000; i++) use(i, new Array(1000).fill(0))
    gc({ type: 'minor' }); gc({ type: 'minor' })
    console.log(String(process.memoryUsage().heapUsed - before))`
  const flags = ['--expose-gc', '--no-incremental-marking', '--initial-old-space-size=64']
  return Number(execFileSync(process.execPath, [...flags, '--input-type=module', '-e', program]))
}

test('V8 promotes the deleted values of a Map, but not those of a transient map', () => {
  const use = 'holder.set(i, request); holder.delete(i - 3)'
  expect(promotedBytes('new Map()', use)).toBeGreaterThan(2e6)
  expect(promotedBytes('new TransientMap()', use)).toBeLessThan(1e6)
})

test('V8 promotes the variables of an assigned function, unless it is transient', () => {
  expect(promotedBytes('{}', 'holder.get = () => request')).toBeGreaterThan(2e6)
  expect(promotedBytes('{}', 'holder.get = transient(() => request)')).toBeLessThan(1e6)
})
