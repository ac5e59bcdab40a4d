import { expect, test } from 'vitest'
import { lineDiff } from './line-diff.ts'

const lines = (count: number, prefix = '') => Array.from({ length: count }, (_, i) => prefix + i)

test('shows a change with four lines around it, and counts the others', () => {
  const before = lines(20)
  const found = lineDiff(before.join('\n'), `${before.with(10, 'new').join('\r\n')}\r\n`)
  expect(found?.map(({ kind, text }) => (kind === 'same' ? text : `${kind} ${text}`))).toEqual([
    'gap 6 unchanged lines',
    ...['6', '7', '8', '9', 'removed 10', 'added new', '11', '12', '13', '14'],
    'gap 5 unchanged lines',
  ])
})

test('equal texts have no lines, and very different ones are not compared', () => {
  expect(lineDiff('a\nb', 'a\nb\n')).toEqual([])
  expect(lineDiff(lines(501, 'a').join('\n'), lines(501, 'b').join('\n'))).toBeUndefined()
})
