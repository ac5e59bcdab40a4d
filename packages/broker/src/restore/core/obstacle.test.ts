import { expect, test } from 'vitest'
import { historyObstacle } from './obstacle.ts'

const later = '20270101T000000000Z-0000'
const history = (id: string, timeMs?: number) => {
  const point = { term: 1, round: 1, timeMs, isPoint: true }
  return { id, manifests: timeMs === undefined ? [] : [point] } as never
}

test.each([
  ['original', undefined, false],
  ['original', 1, true],
  ['original', 9, true],
  [later, undefined, false],
  [later, 1, true],
  [later, 9, false],
])('writing to %s, and a later history of time %s, is an obstacle: %s', (own, laterMs, is) => {
  const found = historyObstacle([history('original', 5), history(later, laterMs)], own)
  expect(found?.isDegrading).toBe(is || undefined)
})
