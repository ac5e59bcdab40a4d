// Tests how records are formatted as lines: for a pipe, for a terminal and as JSON.

import { Buffer } from 'node:buffer'
import { expect, test } from 'vitest'
import { type FormatOptions, recordFormat } from './record-format.ts'

const place = { topic: 't', partition: 0, offset: 1, timestamp: 2 }
const latin1 = Buffer.from('M\xfc\x1b[2J\x9b', 'latin1')
const text = Buffer.from('\ufeffü\x1b[2J\x9b')

function line(options: Partial<FormatOptions>, key: Buffer | null, value: Buffer | null): Buffer {
  const format = recordFormat({ print: 'key', separator: '→', isTerminal: false, ...options })
  return format({ ...place, key, value, headers: [['h', key]] })
}

test('a pipe gets the bytes unchanged', () => {
  expect(line({}, text, latin1)).toEqual(Buffer.concat([text, Buffer.from('→'), latin1]))
  expect(line({ print: 'value' }, text, null)).toHaveLength(0)
})

test('a terminal gets control characters and invalid UTF-8 as escapes', () => {
  expect(`${line({ isTerminal: true }, text, latin1)}`).toBe(
    '\ufeffü\\u001b[2J\\u009b→M\\xfc\\u001b[2J\\x9b',
  )
})

test('JSON output has text as strings, and binary data as base64 with an encoding marker', () => {
  const json = (key: Buffer | null, value: Buffer | null) =>
    JSON.parse(`${line({ print: 'json' }, key, value)}`)
  const base64 = latin1.toString('base64')
  expect(json(null, text)).toEqual({
    ...place,
    key: null,
    value: `${text}`,
    headers: [['h', null]],
  })
  expect(json(latin1, latin1)).toEqual({
    ...place,
    key: base64,
    keyEncoding: 'base64',
    value: base64,
    valueEncoding: 'base64',
    headers: [['h', base64, 'base64']],
  })
})
