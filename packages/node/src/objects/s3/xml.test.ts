// Reading the responses of S3, and what a gateway sends in their place.

import { Buffer } from 'node:buffer'
import { expect, test } from 'vitest'
import { errorCodeOf, textsIn } from './xml.ts'

const list = `<?xml version="1.0"?>
<List xmlns="s3"><!-- <Key>no</Key> --><Key> a&amp;&#x62;</Key><Key><![CDATA[<c>]]></Key></List>`

test('texts keep their spaces, and entities and CDATA are decoded', () => {
  expect(textsIn(list).get('Key')).toEqual([' a&b', '<c>'])
})

test('only a whole document has its root', () => {
  expect(textsIn(list).has('List')).toBe(true)
  expect(textsIn(list.slice(0, -1)).has('List')).toBe(false)
  expect(textsIn(list.replace(']]></Key>', ']]>')).has('List')).toBe(false)
})

test.each([
  [`<Error><Code>SlowDown</Code><Message>${'x'.repeat(5000)}</Message></Error>`, 'SlowDown'],
  ['<Error><Code>token=secret</Code></Error>', ''],
  [`<html><body><style>${'a{}'.repeat(5000)}</style></body></html>`, ''],
  ['Bad Gateway', ''],
])('an error response has a code only if it is a plain name: %#', (body, code) => {
  expect(errorCodeOf({ status: 503, headers: {}, body: Buffer.from(body) })).toBe(code)
})
