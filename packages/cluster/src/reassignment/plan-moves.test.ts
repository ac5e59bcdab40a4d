// Invariants of reassignment plans, checked on many random clusters, and a few examples.

import { seededTest } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { type MoveRequest, type PlacedPartition, planMoves } from './plan-moves.ts'

const brokers = (...zones: string[]) => zones.map((zone, i) => ({ id: i + 1, zone }))

function partitionsOf(...replicas: number[][]): PlacedPartition[] {
  return replicas.map((ids, partition) => ({ topic: 'a', partition, replicas: ids }))
}

function after(request: MoveRequest): readonly (readonly number[])[] {
  const moves = planMoves(request)
  return request.partitions.map(({ partition, replicas }) => {
    return moves.find(move => move.partition === partition)?.replicas ?? replicas
  })
}

test('a removed broker’s replicas stay in its zone if the other zones have one already', () => {
  const partitions = partitionsOf([1, 2, 3], [2, 3, 1])
  const left = brokers('a', 'b', 'c', 'a').filter(({ id }) => id !== 1)
  expect(after({ partitions, brokers: left, spread: false })).toEqual([
    [4, 2, 3],
    [2, 3, 4],
  ])
})

test('a new broker gets its share of the replicas and of the leaders', () => {
  const partitions = partitionsOf([1, 2], [2, 1], [1, 2], [2, 1], [1, 2], [2, 1])
  const targets = after({ partitions, brokers: brokers('a', 'a', 'a'), spread: true })
  expect(targets.flat().filter(id => id === 3)).toHaveLength(4)
  expect(targets.filter(([leader]) => leader === 3)).toHaveLength(2)
})

test('a restarting broker keeps its replicas, except in partitions of a removed broker', () => {
  const partitions = partitionsOf([1, 2], [2, 1], [2, 3], [1, 3], [3, 1])
  const [one, , three, four] = brokers('a', 'a', 'a', 'a')
  const away = new Set([2])
  const serving = [one, three, four].filter(broker => broker !== undefined)
  const spread = after({ partitions, brokers: serving, away, spread: true })
  expect(spread.slice(0, 3)).toEqual([
    [1, 2],
    [2, 1],
    [2, 3],
  ])
  const left = serving.filter(({ id }) => id !== 3)
  expect(after({ partitions, brokers: left, away, spread: false })).toEqual([
    [1, 2],
    [2, 1],
    expect.not.arrayContaining([3]),
    expect.not.arrayContaining([3]),
    expect.not.arrayContaining([3]),
  ])
})

test('the error names the topic if too few brokers would remain for its replicas', () => {
  const request = { partitions: partitionsOf([1, 2]), brokers: brokers('a'), spread: false }
  expect(() => planMoves(request)).toThrow('a has 2 replicas, but only 1 broker would be left')
})

seededTest('plans keep zone spread, move only what is needed, and converge', 200, random => {
  const zoneCount = 1 + random.below(4)
  const count = 2 + random.below(8)
  const all = Array.from({ length: count }, (_, i) => ({ id: i + 1, zone: `${i % zoneCount}` }))
  const factor = 1 + random.below(Math.min(3, count - 1))
  const partitions = partitionsOf(
    ...Array.from({ length: random.below(40) }, () => {
      const ids = all.map(({ id }) => id)
      return Array.from({ length: factor }, () => ids.splice(random.below(ids.length), 1)[0] ?? 0)
    }),
  )
  const leaves = random.chance(0.5)
  const left = leaves ? all.slice(1) : all
  const spread = random.chance(0.5)
  const request = { partitions, brokers: left, spread }
  const targets = after(request)
  const zones = (ids: readonly number[]) => new Set(ids.map(id => all[id - 1]?.zone)).size
  targets.forEach((target, i) => {
    const before = partitions[i]?.replicas ?? []
    expect(new Set(target).size).toBe(factor)
    expect(target.every(id => left.some(broker => broker.id === id))).toBe(true)
    const possible = Math.min(zones(before), new Set(left.map(({ zone }) => zone)).size)
    expect(zones(target)).toBeGreaterThanOrEqual(possible)
    // No replica is moved unnecessarily: only the order of the replicas may change.
    if (!spread && !(leaves && before.includes(1))) {
      expect([...target].sort()).toEqual([...before].sort())
    }
  })
  const again = partitions.map((partition, i) => ({ ...partition, replicas: targets[i] ?? [] }))
  expect(planMoves({ ...request, partitions: again })).toEqual([])
  if (!spread || zoneCount > 1) return
  const loads = left.map(({ id }) => targets.flat().filter(each => each === id).length)
  expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1)
})
