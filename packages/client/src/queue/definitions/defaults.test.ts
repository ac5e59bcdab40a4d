import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { defaultsOf } from './defaults.ts'

test('the manual has a row for each default', () => {
  const page = readFileSync(new URL('../../../../../docs/reference/defaults.md', import.meta.url))
  const rows = `${page}`.match(/^\| (?!subject|\*\*)/gm)
  expect(rows).toHaveLength(Object.keys(defaultsOf('0.7')).length)
})

test.each([0.7, '0.7.0', '0.6', true])('the value %j is refused', value => {
  expect(() => defaultsOf(value as never)).toThrow(/^defaults must be .*'0\.7'.*, got/)
})
