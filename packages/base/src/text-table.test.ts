// Alignment of text tables.

import { expect, test } from 'vitest'
import { textTable } from './text-table.ts'

test('columns are aligned, numbers to the right, without trailing spaces', () => {
  const text = textTable(
    [
      ['orders', 12, true],
      ['x', 3, undefined],
    ],
    ['topic', 'partitions', 'internal'],
  )
  expect(text.split('\n')).toEqual([
    'topic   partitions  internal',
    'orders          12  true',
    'x                3  -',
  ])
})

test('a column that mixes numbers and text is left-aligned', () => {
  expect(textTable([[1], ['many']])).toBe('1\nmany')
})

test('a table without rows is an empty string', () => {
  expect(textTable([])).toBe('')
})
