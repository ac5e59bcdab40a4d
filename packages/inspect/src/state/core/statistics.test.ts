import { bucketOf, durationCells, type StoreStatistics } from '@klamm/protocol/job-statistics'
import { expect, test } from 'vitest'
import { mergeStatistics, throughputOf } from './statistics.ts'

const minute = 60_000
const lastMs = 1_000 * minute

function partition(cells: Record<string, number[]>, more = {}): StoreStatistics {
  const names = Object.entries(cells).map(([name, each]) => {
    return { name, intervals: [[lastMs, each] as const] }
  })
  return { lastMs, since: 0, names, ...more }
}

const lastAdded = (...partitions: StoreStatistics[]) =>
  mergeStatistics(partitions, 'hour')
    .all.points.slice(-4)
    .map(point => point?.added)

test('what no broker knows is a gap, and a minute without jobs is 0', () => {
  const young = partition({ a: [0, 2] }, { since: lastMs - 1.5 * minute })
  const unused = { lastMs: lastMs - minute, names: [] }
  expect(lastAdded(young, unused)).toEqual([undefined, 0, 0, 2])
  const repaired = partition({ a: [0, 1] }, { lostAt: lastMs - 0.5 * minute })
  expect(lastAdded(young, repaired)).toEqual([undefined, undefined, undefined, 3])
  expect(lastAdded(unused)).toEqual([undefined, undefined, undefined, undefined])
})

test('percentiles are those of the jobs of all partitions together', () => {
  const runs = (ms: number, count: number) =>
    partition({ a: [durationCells.running + 1 + bucketOf(ms), count] })
  const { total } = mergeStatistics([runs(45, 980), runs(5_500, 20)], 'hour').all
  expect(total).toMatchObject({ runningMs: { p50: 45, p99: 5_500 }, waitingMs: null })
})

test('a name that a partition may have counted among the others is not shown too low', () => {
  const { names } = mergeStatistics(
    [partition({ a: [0, 1], b: [0, 2] }), partition({ a: [0, 4], '(other)': [0, 8] })],
    'hour',
  )
  expect(names.map(({ name, total }) => `${name} ${total.added}`)).toEqual(['a 5', '(other) 10'])
})

test('the throughput is that of the last five minutes and the open one, as far as they are known', () => {
  const total = { added: 0, completed: 0, failed: 0, dead: 0, waitingMs: null, runningMs: null }
  const at = (nowMs: number, ...counts: (number | null)[]) => {
    const points = counts.map(completed => (completed === null ? null : { ...total, completed }))
    return throughputOf({ times: [0], intervalMs: 60_000, all: { total, points } }, nowMs)
      ?.completed
  }
  expect(at(30_000, 999, 10, 10, 10, 10, 10, 5)).toBe(10)
  expect(at(30_000, null, 10, 5)).toBe(10)
  expect([at(1, 3), at(1e9, 4, 2), at(-1e9, 4, 2), at(0, null)]).toEqual([3, 3, 6, undefined])
})
