// The encodings of uploaded and of stored `server.properties`.

import { Buffer } from 'node:buffer'
import { expect, test } from 'vitest'
import { parseServerProperties, storedServerProperties } from './server-properties.ts'

const text = '# für das Labor 上\r\nnum.partitions=3\r\nlog.retention.hours=24\r\n'
const configs = { 'num.partitions': '3', 'log.retention.hours': '24' }
const utf16 = (content: string) => Buffer.from(content, 'utf16le')
const latin1 = Buffer.from('# für\nnum.partitions=3\xa0\nlog.retention.hours=24\n', 'latin1')

test.each([
  ['UTF-8', Buffer.from(`\uFEFF${text}`)],
  ['UTF-16LE', utf16(`\uFEFF${text}`)],
  ['UTF-16BE', utf16(`\uFEFF${text}`).swap16()],
])('%s with a byte order mark is accepted, and opens once stored', (_encoding, bytes) => {
  expect(parseServerProperties(bytes)).toEqual(configs)
  expect(storedServerProperties(bytes.toString('base64'))).toEqual(configs)
})

test.each([
  ['Latin-1', latin1],
  ['UTF-8 and Latin-1', Buffer.concat([Buffer.from(`\uFEFF${text}`), latin1])],
  ['UTF-16LE without a mark', utf16(text)],
  ['UTF-16BE without a mark', utf16(text).swap16()],
])('an upload in %s is rejected, but a stored one opens', (_encoding, bytes) => {
  expect(() => parseServerProperties(bytes)).toThrow(/^serverProperties: .*save it as UTF-8$/)
  expect(storedServerProperties(bytes.toString('base64'))).toEqual(configs)
})
