import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { sequenceKey } from '../segments/segments.ts'
import { temporaryEngine } from './temporary-engine.ts'

test('a thread reads parts of values, and nothing if one is missing', async () => {
  await using stack = new AsyncDisposableStack()
  const engine = temporaryEngine(stack)
  const store = engine.open('segment', { appendOnly: true })
  const random = seededRandom('parts')
  const values = Array.from({ length: 200 }, () => random.bytes(random.pick([50, 3_000, 20_000])))
  await store.commit(values.map((value, i) => ({ key: sequenceKey(i), value })))
  const parts = [...values.entries()]
    .filter(() => random.chance(0.7))
    .map(([i, value]) => ({ key: sequenceKey(i), from: 7, length: value.length - 9, value }))
  const load = engine.reads!.load.bind(engine.reads)

  const expected = Buffer.concat(parts.map(({ value }) => value.subarray(7, -2)))
  expect(expected.equals((await load('segment', parts))!)).toBe(true)
  const empty = [{ key: sequenceKey(0), from: 0, length: 0 }]
  for (let i = 0; i < 2; i++) expect(await load('segment', empty)).toHaveLength(0)
  for (const [i, length] of [
    [200, 1],
    [0, 30_000],
  ] as const) {
    const missing = { key: sequenceKey(i), from: 0, length }
    expect(await load('segment', [missing, ...parts])).toBeUndefined()
  }
  await store.close()
  await engine.drop('segment')
  expect(await load('segment', parts)).toBeUndefined()
  expect(engine.list()).toEqual([])
})
