import { expect, test } from 'vitest'
import type { StoredLog } from '../../backup/core/catalogue.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import { comparedPoint, gapOf } from './gap.ts'

test('a point with the same metadata is newer if it has later records of a topic', () => {
  const topics = { byId: (id: string) => (id === 'kept' ? {} : undefined) }
  const image = { position: { epoch: 1, offset: 9 }, topics } as MetadataImage
  const stateWith = (id: string, endOffset: number) => {
    const catalogue = new Map([[id, { startOffset: 0, endOffset } as StoredLog]])
    return comparedPoint({ name: { timeMs: 1 }, image, catalogue }, { image, endOffsetOf: () => 5 })
      .state
  }
  expect(stateWith('kept-0', 6)).toBe('newer')
  expect(stateWith('kept-0', 5)).toBe('notNewer')
  expect(stateWith('deleted-0', 6)).toBe('notNewer')
})

test('there is a gap only if the other voters were a majority', () => {
  const known = { lastContactMs: 1, backup: { state: 'none' } } as const
  const gaps = [[1], [1, 2], [1, 2, 3], [2]].map(ids => gapOf(1, ids, known).mayLackWrites)
  expect(gaps).toEqual([false, false, true, true])
})
