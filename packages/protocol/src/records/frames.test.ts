// Compressed records in several frames, with bytes after them, or truncated. What counts as valid
// was checked against an Apache Kafka 4.4 broker.

import { Buffer } from 'node:buffer'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import type { CompressionName } from './batch-header.ts'
import { compress, decompress } from './compression.ts'
import { DecompressedOutput } from './decompressed-output.ts'
import { errorNameOf } from './testing/error-name.ts'

const codecs = ['gzip', 'snappy', 'lz4', 'zstd'] as const
const hex = (text: string) => Buffer.from(text, 'hex')
const frame = (codec: CompressionName, text: string) => compress(codec, Buffer.from(text))
const skippable = hex('502a4d1803000000010203')

function read(codec: CompressionName, ...parts: Uint8Array[]) {
  const output = new DecompressedOutput(1 << 20)
  const text = Buffer.from(decompress(codec, Buffer.concat(parts), output)).toString()
  return { text, javaCanRead: output.javaIncompatibility === undefined }
}

test.each(codecs)('all %s frames are read, including empty ones', codec => {
  const frames = ['ab', '', 'cd', 'e', ''].map(text => frame(codec, text))
  expect(read(codec, ...frames)).toEqual({ text: 'abcde', javaCanRead: codec !== 'lz4' })
  expect(read(codec, frame(codec, 'ab'), frame(codec, ''))).toEqual({
    text: 'ab',
    javaCanRead: true,
  })
})

test.each(codecs)('the size limit applies to all %s frames together', codec => {
  const frames = Buffer.concat([frame(codec, 'abc'), frame(codec, 'def')])
  expect(decompress(codec, frames, 6)).toHaveLength(6)
  for (const limit of [3, 5]) {
    expect(errorNameOf(() => decompress(codec, frames, limit))).toBe('MESSAGE_TOO_LARGE')
  }
})

test.each(codecs)('thousands of tiny %s frames count as too large', codec => {
  const frames = Buffer.concat(Array(5_000).fill(frame(codec, 'a')))
  expect(errorNameOf(() => decompress(codec, frames, 1 << 20))).toBe('MESSAGE_TOO_LARGE')
})

test('skippable frames are skipped', () => {
  const [ab, cd] = [frame('zstd', 'ab'), frame('zstd', 'cd')]
  const zstd = read('zstd', skippable, ab, skippable, cd, skippable)
  expect(zstd).toEqual({ text: 'abcd', javaCanRead: true })
  expect(read('lz4', frame('lz4', 'ab'), skippable)).toEqual({ text: 'ab', javaCanRead: true })
  expect(read('lz4', frame('lz4', 'ab'), skippable, frame('lz4', 'cd')).text).toBe('abcd')
})

test.each([
  ['gzip', 'deadbeefdeadbeef01deadbeef', true],
  ['gzip', '1f8b08', true],
  ['snappy', 'ffffff', true],
  ['lz4', 'deadbeefdeadbeef01', true],
  ['zstd', '00', false],
] as const)('%s data followed by %s is read', (codec, tail, javaCanRead) => {
  expect(read(codec, frame(codec, 'ab'), hex(tail))).toEqual({ text: 'ab', javaCanRead })
})

test.each(['gzip', 'snappy'] as const)('a truncated second %s frame is an error', codec => {
  const truncated = frame(codec, 'cd').subarray(0, -1)
  expect(errorNameOf(() => read(codec, frame(codec, 'ab'), truncated))).toBe('INVALID_RECORD')
})

// A release of Node.js has decoded a truncated zstd frame without an error.
test('detects a zstd frame that is truncated at any point, even within its checksum', () => {
  const params = { [constants.ZSTD_c_checksumFlag]: 1 }
  // A block of literals and matches, then blocks of one repeated byte.
  const whole = zstdCompressSync('abc'.padEnd(300_000, 'x'), { params })
  expect(read('zstd', whole).text).toHaveLength(300_000)
  for (const next of [whole, skippable]) {
    for (let end = 1; end < next.length; end++) {
      const truncated = next.subarray(0, end)
      expect(() => read('zstd', truncated)).toThrow('zstd: a frame is truncated')
      expect(read('zstd', frame('zstd', 'ab'), truncated).javaCanRead).toBe(false)
    }
  }
})

test('the window of a zstd frame, which the decoder allocates, counts toward the limits', () => {
  const withWindow = (descriptor: string) => hex(`28b52ffd00${descriptor}09000061`)
  // The windows of a streaming encoder at the levels 3 and 22: 2 MiB and 128 MiB.
  const [usual, largest] = [withWindow('58'), withWindow('88')]
  expect(read('zstd', ...Array(100).fill(usual)).text).toHaveLength(100)
  expect(decompress('zstd', largest, 1)).toHaveLength(1)
  expect(errorNameOf(() => read('zstd', ...Array(10).fill(largest)))).toBe('MESSAGE_TOO_LARGE')
  expect(errorNameOf(() => read('zstd', withWindow('f8')))).toBe('INVALID_RECORD')
})

test('a gzip member may have extra data, a name and a comment; its checksum must match', () => {
  const plain = gzipSync('abc')
  const header = hex('1f8b081c0000000000ff' + '02000000' + '6e00' + '6300')
  expect(read('gzip', header, plain.subarray(10)).text).toBe('abc')
  plain.writeUInt32LE(1, plain.length - 8)
  expect(errorNameOf(() => read('gzip', plain))).toBe('INVALID_RECORD')
})

test('Java cannot read an lz4 frame with linked blocks', () => {
  const linked = hex('04224d184040c0' + '03000080616263' + '00000000')
  expect(read('lz4', linked)).toEqual({ text: 'abc', javaCanRead: false })
})
