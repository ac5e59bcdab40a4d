// Tests the parsing of command-line arguments, and the errors for invalid ones.

import { expect, test } from 'vitest'
import {
  integerList,
  nonNegativeInteger,
  parseNameValue,
  parseOffsetSpec,
  positive,
  time,
} from './arguments.ts'

const nowMs = Date.UTC(2026, 0, 31, 12)

test.each([
  ['15m', nowMs - 900_000],
  ['2h', nowMs - 7_200_000],
  ['7d', nowMs - 604_800_000],
  ['1769860800000', 1_769_860_800_000],
  ['2026-01-31T12:00Z', nowMs],
  ['Sat, 31 Jan 2026 12:00:00 GMT', nowMs],
  ['0', 0],
])('parses %s as a time', (text, expected) => {
  expect(time(text, nowMs)).toBe(expected)
})

test('rejects an invalid time, number or pair and names the expected format', () => {
  expect(() => time('soon', nowMs)).toThrow('must be a time')
  for (const text of ['', '-1', '1.5', 'x'])
    expect(() => nonNegativeInteger(text)).toThrow('non-negative integer')
  expect(() => positive('0')).toThrow('greater than 0')
  expect(() => integerList('1,,2')).toThrow('non-negative integer')
  for (const text of ['a', '=1']) expect(() => parseNameValue(text)).toThrow('name=value')
})

test('collects name=value pairs; a value may contain an equals sign or be empty', () => {
  expect(parseNameValue('c=', parseNameValue('b=x=y', parseNameValue('a=1')))).toEqual({
    a: '1',
    b: 'x=y',
    c: '',
  })
})

test.each([
  ['1769860800', 'if you meant seconds, write 1769860800000'],
  ['1769860800000000', 'if it is in microseconds'],
  ['7', 'it cannot be an offset'],
  ['20260131', 'must be a time'],
  ['0226-01-31', 'before 1970'],
  ['2062-01-31T12:00', 'far in the future'],
  ['2026-02-30', 'must be a time'],
  ['build 2026', 'must be a time'],
])('the time %s is refused', (text, message) => {
  expect(() => time(text, nowMs)).toThrow(message)
})

test.each(['-5', 'offset 5', 'constructor'])('rejects %s as an offset specification', text => {
  expect(() => parseOffsetSpec(text, nowMs)).toThrow(`got '${text}'`)
})
