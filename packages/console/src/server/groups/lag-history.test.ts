import { expect, test } from 'vitest'
import { LagHistory } from './lag-history.ts'

test('a history keeps the latest 360 points, about 2 s apart', () => {
  const history = new LagHistory()
  for (let second = 0; second <= 1_000; second++)
    history.add('g', { timeMs: second * 1_000, lag: second })
  expect(history.of('g').map(({ lag }) => lag)).toEqual(
    Array.from({ length: 360 }, (_, i) => 282 + 2 * i),
  )
  history.add('g', { timeMs: 5, lag: 1 })
  expect(history.of('g'), 'the clock was set back').toEqual([{ timeMs: 5, lag: 1 }])
})

test('beyond 500 groups, the least recently updated one is evicted', () => {
  const history = new LagHistory()
  for (let i = 0; i < 500; i++) history.add(`${i}`, { timeMs: 0, lag: 0 })
  for (const groupId of ['0', 'new']) history.add(groupId, { timeMs: 2_000, lag: 0 })
  expect(['0', '1', '2', 'new'].map(groupId => history.of(groupId).length)).toEqual([2, 0, 1, 1])
})
