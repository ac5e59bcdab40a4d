import {
  addCells,
  bucketsIn,
  durationBoundsMs,
  durationCells,
} from '@klamm/protocol/job-statistics'
import { expect, test } from 'vitest'
import { PageCache } from '../table/core/page-cache.ts'
import { PageTree } from '../table/core/page-tree.ts'
import { Rows } from '../table/core/rows.ts'
import { utf8 } from '../table/utf8.ts'
import type { Job } from './job.ts'
import { firstMeta } from './meta.ts'
import {
  closeStatistics,
  countClaim,
  countEvent,
  countRun,
  longestRunMs,
  readStatistics,
  readStatisticsHead,
  saveStatistics,
} from './statistics.ts'
import { newStore, type Store, type StoreOptions } from './store.ts'

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]
const startMs = 20_000 * day

function storeOf(): Store {
  const read = (): never => expect.unreachable()
  const rows = new Rows(new PageTree({ read, cache: new PageCache(2 ** 30), utf8 }, undefined))
  return newStore({ rows, meta: firstMeta(0, 0) } as StoreOptions)
}

function add(store: Store, nowMs: number, ...names: string[]): void {
  store.nowMs = nowMs
  for (const name of names) countEvent(store, { name } as Job, 'added')
  saveStatistics(store)
  store.rows.takeChanges()
}

function addedIn(store: Store, span: 'hour' | 'day' | 'week'): Record<string, number> {
  const sums = readStatistics(store, span)!.names.map(({ name, intervals }) => {
    const figures = intervals.reduce((sum, [, cells]) => addCells(sum, cells), new Map())
    return [name, figures.get(0)]
  })
  return Object.fromEntries(sums.filter(([, sum]) => sum !== undefined))
}

test('the cells of the two histograms do not overlap', () => {
  expect(durationCells.running).toBe(durationCells.waiting + durationBoundsMs.length + 2)
})

test('each span has its own jobs, whether or not the store was idle between them', () => {
  const store = storeOf()
  for (const agoMs of [8 * day, 3 * day, 5 * hour, 10 * minute, 0]) {
    add(store, startMs - agoMs, 'send')
    closeStatistics(store)
    add(store, startMs - agoMs, 'send')
  }
  const all = () => (['hour', 'day', 'week'] as const).map(span => addedIn(store, span).send)
  expect(all()).toEqual([4, 6, 8])
  store.nowMs += 2 * hour
  expect(all()).toEqual([undefined, 6, 8])
})

test('a name for each job grows neither the table nor the metrics', () => {
  const store = storeOf()
  let [count, peak] = [0, 0]
  for (let ms = 0; ms < 20 * day; ms += 20 * minute) {
    add(store, startMs + ms, 'send', `a${count++}`, `a${count++}`)
    peak = Math.max(peak, store.rows.tree.root.length)
    expect(store.statistics.counted.size).toBeLessThanOrEqual(21)
  }
  expect(peak).toBeLessThan(6_000)
  expect(addedIn(store, 'day')).toEqual({ send: 72, '(other)': 144 })
})

test('a name that has been unused for a week makes room, and leaves nothing to the next', () => {
  const store = storeOf()
  add(store, startMs, ...Array.from({ length: 21 }, (_, i) => `old${i}`))
  add(store, startMs + 6 * day, 'new')
  add(store, startMs + 7 * day, 'new')
  expect(addedIn(store, 'week')).toEqual({ '(other)': 1, new: 1 })
})

test('a small step back of the clock loses nothing, and a large one leaves a gap', () => {
  const store = storeOf()
  add(store, startMs, 'send')
  add(store, startMs - 3 * minute, 'send')
  expect(addedIn(store, 'hour')).toEqual({ send: 2 })
  add(store, startMs + 30 * day, 'send')
  store.nowMs = startMs + minute
  expect(readStatistics(store, 'week')).toMatchObject({ lostAt: startMs + minute, names: [] })
  add(store, startMs + 2 * minute, 'send')
  expect(readStatistics(store, 'week')?.lostAt).toBe(startMs + 2 * minute)
  expect(addedIn(store, 'week')).toEqual({ send: 1 })
})

test('a wait counts from when the job was due', () => {
  const store = storeOf()
  store.nowMs = startMs
  for (const ms of [-5, 1_000, 1_001, 30 * day])
    countClaim(store, { name: '', at: startMs - ms } as Job)
  const bounds = bucketsIn(store.statistics.counted.get('')!, 'waiting').flatMap((count, i) =>
    count > 0 ? [durationBoundsMs[i]] : [],
  )
  expect(bounds).toEqual([0, 1_000, 1_200, undefined])
})

test.for([hour, 7 * day])(
  'runs that recur every %d ms stay usual, and are forgotten after two weeks',
  everyMs => {
    const store = storeOf()
    const usualAt = (ms: number) => longestRunMs(readStatisticsHead(store)!, 'render', ms)
    for (let ms = startMs; ms < startMs + 22 * day; ms += everyMs) {
      add(store, ms, 'render')
      if (ms > startMs) expect(usualAt(ms)).toBe(20 * minute)
      countRun(store, { name: 'render', state: 'active', startedAt: ms - 20 * minute } as Job, true)
    }
    expect(usualAt(store.nowMs + 14 * day)).toBe(0)
  },
)
