import { expect, test } from 'vitest'
import { maxSwept, maxSweptAgeMs, Sweep } from './sweep.ts'

test('each request continues where the last one stopped, and old values become unknown', async () => {
  let nowMs = 0
  const sweep = new Sweep<number>({ monotonicMs: () => nowMs })
  const names = ['a', 'b', 'c', 'd', 'e']
  const read = async (chunk: readonly string[]) => {
    nowMs += 1_000
    return chunk.map(() => nowMs / 1_000)
  }
  const advance = async () => {
    await sweep.advance({ names, budgetMs: 1_500, chunkSize: 2, read })
    return names.map(name => sweep.get(name))
  }
  expect(await advance()).toEqual([1, 1, 2, 2, undefined])
  expect(await advance()).toEqual([3, 4, 2, 2, 3])
  nowMs += maxSweptAgeMs
  expect(names.map(name => sweep.get(name))).toEqual([
    undefined,
    4,
    undefined,
    undefined,
    undefined,
  ])
})

test('names beyond the limit stay unknown until others are gone', async () => {
  const sweep = new Sweep<string>({ monotonicMs: () => 0 })
  const names = Array.from({ length: maxSwept + 1 }, (_, i) => `${i}`)
  const plan = { budgetMs: 1, chunkSize: 5_000, read: async (chunk: readonly string[]) => chunk }
  await sweep.advance({ ...plan, names })
  expect(names.filter(name => sweep.get(name) === undefined)).toEqual([`${maxSwept}`])
  sweep.keepOnly(names.slice(1))
  await sweep.advance({ ...plan, names: names.slice(1) })
  expect(sweep.get(`${maxSwept}`)).toBe(`${maxSwept}`)
})
