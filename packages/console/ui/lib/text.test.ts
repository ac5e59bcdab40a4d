import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { describeFilter, parseFilters } from './filters.ts'
import { bytes, count, duration, timestamp } from './format.ts'
import { hexDump, indentJson } from './payload-text.ts'
import { href, parseRoute } from './route.ts'
import { textParts, visible } from './visible.ts'

test('invisible and reordering characters are escaped, but emoji and other scripts are not', () => {
  expect(visible('a\u202eb\u200b\0\n\u{e0041}\ud800\u3164')).toBe(
    'a\\u202Eb\\u200B\\u0000\\n\\u{E0041}\\uD800\\u3164',
  )
  const readable = 'שלום 日本語 é 👩🏽‍💻 ❤️'
  expect(visible(readable)).toBe(readable)
  expect(visible('ab😀', 3)).toBe('ab…')
  expect(textParts('a\n\tb\r', true)).toEqual([
    { text: 'a\n\tb', isEscape: false },
    { text: '\\r', isEscape: true },
  ])
})

test('a route round-trips with any name and any parameter', async () => {
  const name = fc.string({ unit: fc.constantFrom(...'a./\\?#%&=+ \n\0é😀', '..', '%2E') })
  await fc.assert(
    fc.property(name, name, (group, search) => {
      const { hash } = new URL(href(['groups', group], { search }), 'http://127.0.0.1/')
      const { path, query } = parseRoute(hash)
      expect([path, query.get('search') ?? '']).toEqual([['groups', group], search])
    }),
  )
  expect(parseRoute('#/groups/100%').path).toEqual(['groups', '100%'])
})

test('JSON is indented as JSON.stringify does, without changing a token', async () => {
  await fc.assert(
    fc.property(fc.json({ maxDepth: 5 }), json => {
      expect(indentJson(json)).toBe(JSON.stringify(JSON.parse(json), null, 2))
    }),
  )
  expect(indentJson('{"2":1.0,"1":9007199254740993}')).toBe(
    '{\n  "2": 1.0,\n  "1": 9007199254740993\n}',
  )
  expect(indentJson('{"cut": [1,')).toBe('{"cut": [1,')
  const deep = `${'['.repeat(2_000)}1${']'.repeat(2_000)}`
  expect(indentJson(deep).length).toBeLessThan(40 * deep.length)
})

test('a hex dump has offsets and printable characters', () => {
  expect(hexDump(`${'41'.repeat(16)}00ff7e`).split('\n')).toEqual([
    `000000  ${'41 '.repeat(16)} ${'A'.repeat(16)}`,
    `000010  ${'00 ff 7e'.padEnd(47)}  ..~`,
  ])
})

test('numbers are rounded into the next unit, and offsets are exact', () => {
  expect([0, 999, 999_600, 1_234_567].map(bytes)).toEqual(['0 B', '999 B', '1 MB', '1.23 MB'])
  const durations = [0.25, 999.7, 59_700, 90_000, 604_800_000].map(duration)
  expect(durations).toEqual(['0.25 ms', '1 s', '1 min', '1 min 30 s', '7 d'])
  expect(count('9223372036854775807')).toBe('9,223,372,036,854,775,807')
  expect([-1, 9e18].map(timestamp)).toEqual(['–', '9000000000000000000'])
})

test('filters from the URL are checked', () => {
  const filters = parseFilters('[{"field":"value","path":"a.b","op":"gt","value":"1","not":true}]')
  expect(filters?.map(describeFilter)).toEqual(['not (value.a.b is greater than 1)'])
  for (const json of ['{', '{}', '[null]', '[{"field":"key","op":"constructor"}]']) {
    expect(parseFilters(json), json).toBeUndefined()
  }
})
