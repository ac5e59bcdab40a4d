import { Buffer } from 'node:buffer'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ConfigError } from '../env/errors.ts'
import { temporaryDirectory } from '../testing/fixture.ts'
import { decodeText, readTextFile, readUserFile } from './text-file.ts'

const directory = temporaryDirectory()

const text = 'name: Müller\nprice: 5 €\n'
const name = 'a.txt'
const utf16 = (content: string) => Buffer.from(content, 'utf16le')

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${text}`)],
  ['two concatenated files', Buffer.from(`\uFEFF${text.replace('\n', '\n\uFEFF')}`)],
  ['CRLF', Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['CR', Buffer.from(text.replaceAll('\n', '\r'))],
  ['UTF-16LE with a byte order mark', utf16(`\uFEFF${text.replaceAll('\n', '\r\n')}`)],
  ['UTF-16BE with a byte order mark', utf16(`\uFEFF${text}`).swap16()],
])('%s decodes to the same text', (_form, bytes) => {
  expect(decodeText(bytes, name)).toBe(text)
})

test('Unicode line separators are not line ends', () => {
  expect(decodeText(Buffer.from('a\u2028b\u0085c'), name)).toBe('a\u2028b\u0085c')
})

test('invalid UTF-8 is rejected with its line number and without its content', () => {
  const bytes = Buffer.from('a\r\nsecr\xe9t\r\n', 'latin1')
  expect(() => decodeText(bytes, name)).toThrow(
    new ConfigError('a.txt: line 2 is not valid UTF-8; save it as UTF-8'),
  )
})

test('a replacement character that the text has itself is kept', () => {
  expect(decodeText(Buffer.from('a\uFFFD'), name)).toBe('a\uFFFD')
})

test.each([
  ['UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0)],
  ['truncated UTF-16', Buffer.of(0xff, 0xfe, 0x61, 0, 0x62)],
  ['UTF-16LE without a byte order mark', utf16('name: a\n')],
  ['UTF-16BE without a byte order mark', utf16(text).swap16()],
  ['a ZIP archive', Buffer.of(0x50, 0x4b, 3, 4, 0, 0, 0xfc, 0)],
])('%s is rejected with the name of the file', (_form, bytes) => {
  expect(() => decodeText(bytes, name)).toThrow(/^a\.txt.*; save it as UTF-8$/)
})

test('a file is read up to the size limit and rejected beyond it', () => {
  const path = join(directory, 'large')
  writeFileSync(path, 'x'.repeat(100_000))
  expect(readTextFile(path, 100_000)).toHaveLength(100_000)
  expect(() => readTextFile(path, 99_999)).toThrow('limit of 99999 bytes')
})

test('an endless device is rejected at the size limit', () => {
  expect(() => readUserFile('/dev/zero')).toThrow('larger than the limit of 1048576 bytes')
})

test('a missing file and a directory are reported with their path', () => {
  const missing = join(directory, 'missing')
  expect(() => readTextFile(missing)).toThrow(`cannot read ${missing}: the file does not exist`)
  expect(() => readTextFile(directory)).toThrow(`cannot read ${directory}: it is a directory`)
})
