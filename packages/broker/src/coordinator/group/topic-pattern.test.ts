import { expect, test } from 'vitest'
import { compilePattern } from './topic-pattern.ts'

function matches(pattern: string, name: string): boolean | string {
  const compiled = compilePattern(pattern)
  return typeof compiled === 'string' ? compiled : compiled.matches(name)
}

test.each([
  ['^topic', 'topic-1', false],
  ['topic', 'my-topic', false],
  ['topic.*', 'topic-1', true],
  ['a|ab', 'ab', true],
  ['(^a.*)|(^b$)', 'b', true],
  ['(?i)ORDERS-[0-9a-f]{8}(-[0-9a-f]{4}){3}', 'orders-0123abcd-0000-1111-2222', true],
  ['(a+)+b', 'a'.repeat(249), false],
])('%s must match the whole name', (pattern, name, expected) => {
  expect(matches(pattern, name)).toBe(expected)
})

test.each([
  ['[', /missing closing/],
  ['(?=a)', /unsupported/],
  ['(?i)[A-\\x{1e900}]', /ASCII/],
  ['a'.repeat(5_000), /at most 4096/],
  ['[\\pL]'.repeat(200), /at most 4096/],
  ['a{1000}'.repeat(5), /at most 4096/],
  ['((abcde){10}){100}', /at most 4096/],
  ['(abcde[)]){1000}', /at most 4096/],
  ['(abcde)(?i){1000}', /at most 4096/],
  ['(abcde)\\Q\\E{1000}', /at most 4096/],
])('invalid pattern %# is rejected', (pattern, message) => {
  expect(matches(pattern, 'a')).toMatch(message)
})
