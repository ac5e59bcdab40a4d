// Cross-checks the WebAssembly zstd fallback against node:zlib.

import { Buffer } from 'node:buffer'
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { wasmZstdCompress, wasmZstdDecompress } from './zstd-wasm.ts'

const text = (length: number): Buffer => Buffer.alloc(length, 'an order of 7 lamps, ')

test.each([0, 1, 70_000, 40_000_000])(
  "the fallback and node:zlib read each other's frames of %i bytes",
  length => {
    const bytes = text(length)
    const compressed = wasmZstdCompress(bytes, 3)
    expect(compressed.length).toBeLessThan(64 + length / 100)
    expect(zstdDecompressSync(compressed).equals(bytes)).toBe(true)
    const streamed = zstdCompressSync(bytes, { params: { [constants.ZSTD_c_contentSizeFlag]: 0 } })
    expect(bytes.equals(wasmZstdDecompress(streamed, Math.max(1, length)))).toBe(true)
  },
)

test('output beyond the limit is a RangeError', () => {
  expect(() => wasmZstdDecompress(zstdCompressSync(text(300_000)), 299_999)).toThrow(RangeError)
})

test('a corrupt or truncated frame throws a decompression error, and the next one decodes', () => {
  const frame = zstdCompressSync(text(1_000), { params: { [constants.ZSTD_c_checksumFlag]: 1 } })
  const corrupt = frame.with(-1, (frame.at(-1) ?? 0) ^ 1)
  for (const bad of [corrupt, frame.subarray(0, -5)]) {
    expect(() => wasmZstdDecompress(bad, 10_000)).toThrow('zstd failed to decompress')
  }
  expect(wasmZstdDecompress(frame, 10_000)).toHaveLength(1_000)
})

test('both decoders accept a window of 128 MiB, and reject a larger one', () => {
  const frame = zstdCompressSync(text(1_000), { params: { [constants.ZSTD_c_contentSizeFlag]: 0 } })
  const [largest, tooLarge] = [frame.with(5, 0x88), frame.with(5, 0x89)]
  for (const decode of [
    zstdDecompressSync,
    (bytes: Uint8Array) => wasmZstdDecompress(bytes, 1e4),
  ]) {
    expect(decode(largest)).toHaveLength(1_000)
    expect(() => decode(tooLarge)).toThrow(/too much memory|window/)
  }
})
