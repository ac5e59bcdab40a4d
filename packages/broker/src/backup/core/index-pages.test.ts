import { expect, test } from 'vitest'
import { type Extent, emptyLog } from './catalogue.ts'
import { damageOf } from './damage.ts'
import { withPages } from './index-pages.ts'

const piece = { object: 'o', position: 0, length: 1, crc: 0 }

/** A digit is an extent of that level, and `x` a damaged one of level 0. */
function paged(levels: string): string {
  const extents = [...levels].map((text, from): Extent => {
    const sizes = { sizeBytes: 1, maxTimestamp: -1, isFinal: true }
    const extent = { ...piece, ...sizes, from, to: from + 1, level: Number(text) || 0 }
    return text === 'x' ? { ...extent, damage: damageOf(extent) } : extent
  })
  const log = withPages({ ...emptyLog, extents }, 2, () => piece)
  expect(log.extents.map(({ from }) => from)).toEqual([
    0,
    ...log.extents.slice(0, -1).map(e => e.to),
  ])
  return log.extents.map(({ level, damage }) => (damage ? 'x' : level)).join('')
}

test.each([
  ['000', '000'],
  ['0000', '100'],
  ['0000000000', '21100'],
  ['00x000', '00x000'],
  ['x0000', 'x100'],
  ['20010000', '2001100'],
])('the levels %s become %s', (before, after) => {
  expect(paged(before)).toBe(after)
})
