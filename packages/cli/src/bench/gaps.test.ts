import { expect, test } from 'vitest'
import { Gaps } from './gaps.ts'

test.each([
  [[0, 1, 2], 3, 0],
  [[0, 1, 0, 1], 0, 0],
  [[5, 6], 5, 5],
  [[0, 4], 0, 3],
  [[], 7, 7],
])(
  'a reader of the offsets %j of a log that now starts at %i missed %i',
  (offsets, low, missed) => {
    const gaps = new Gaps()
    for (const offset of offsets) gaps.read(1, offset)
    expect(gaps.count([{ partition: 1, low }])).toBe(missed)
  },
)
