// Tests splitting a byte stream into lines, regardless of chunk boundaries.

import { Buffer } from 'node:buffer'
import { expect, test } from 'vitest'
import { type LineOptions, LineTooLongError, linesOf } from './text-lines.ts'

const defaults: LineOptions = { name: 'the input', maxBytes: () => 100 }

/** The input and the resulting lines are Latin-1 strings, one character per byte. */
async function split(text: string, chunkBytes: number, options: Partial<LineOptions> = {}) {
  const bytes = Buffer.from(text, 'latin1')
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
  }
  const found: string[] = []
  for await (const lines of linesOf(chunks(), { ...defaults, ...options })) {
    for (const line of lines) found.push(line.toString('latin1'))
  }
  return found
}

const chunkSizes = [1, 2, 3, 1_000]
const bom = '\xef\xbb\xbf'

test.each([
  ['', []],
  [bom, []],
  ['a\nb\r\nc', ['a', 'b', 'c']],
  ['\n\r\n\n', ['', '', '']],
  ['a\rb\r\r\nc\r', ['a\rb\r', 'c\r']],
  ['a\xe2\x80\xa8b\xc2\x85c\n', ['a\xe2\x80\xa8b\xc2\x85c']],
  ['M\xfcller\n\x08\xff\xfe\x00\x80', ['M\xfcller', '\x08\xff\xfe\x00\x80']],
  [`${bom}a\r\n${bom}b\n`, ['a', `${bom}b`]],
  ['\xef\xbb\n', ['\xef\xbb']],
])('%j is split into %j', async (text, expected) => {
  for (const size of chunkSizes) expect(await split(text, size)).toEqual(expected)
})

test.each([
  ['\xff\xfea\0\r\0\n\0', 'UTF-16LE; save it as UTF-8'],
  ['\xfe\xff\0a\0\n', 'UTF-16BE'],
  ['\xff\xfe\0\0a\0\0\0', 'save it as UTF-8'],
])('%j is rejected as %s', async (text, message) => {
  for (const size of chunkSizes) await expect(split(text, size)).rejects.toThrow(message)
})

test('binary mode removes only the line feeds', async () => {
  expect(await split('\xff\xfea\r\nb', 2, { isBinary: true })).toEqual(['\xff\xfea\r', 'b'])
})

test('the line length limit excludes the line terminator', async () => {
  const options = { maxBytes: () => 3 }
  for (const size of chunkSizes) {
    expect(await split('\nabc\r\nabc', size, options)).toEqual(['', 'abc', 'abc'])
    await expect(split('\nabcd\n', size, options)).rejects.toThrow(LineTooLongError)
    await expect(split('\nabcd', size, options)).rejects.toThrow(LineTooLongError)
  }
})

test('yields the earlier lines, then rejects an endless line and stops reading', async () => {
  let chunksRead = 0
  async function* endless() {
    yield Buffer.from('first\n')
    for (; ; chunksRead++) yield Buffer.alloc(60, 'x')
  }
  const found: string[] = []
  const reading = async () => {
    for await (const lines of linesOf(endless(), defaults)) {
      for (const line of lines) found.push(`${line}`)
    }
  }
  await expect(reading()).rejects.toThrow(LineTooLongError)
  expect({ found, chunksRead }).toEqual({ found: ['first'], chunksRead: 1 })
})
