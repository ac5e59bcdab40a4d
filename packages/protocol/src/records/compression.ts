// The four compression codecs of record batches, each with a hard limit on its output size. They
// are synchronous and deterministic, so that the same code runs in simulation tests. For any input,
// decompression either returns bytes or throws RecordsError, and it never allocates memory based
// only on a size that the input declares.

import { constants, gzipSync } from 'node:zlib'
import type { CompressionName } from './batch-header.ts'
import { DecompressedOutput } from './decompressed-output.ts'
import { lz4Compress, lz4Decompress } from './lz4.ts'
import { snappyCompress, snappyDecompress } from './snappy.ts'
import { gzipDecompress, zstdCompress, zstdDecompress } from './zlib-codecs.ts'

interface Codec {
  /** `level` is codec-specific; only gzip and zstd have levels, each with a default. */
  compress(bytes: Uint8Array, level?: number): Uint8Array
  decompress(bytes: Uint8Array, output: DecompressedOutput): void
}

/** Compresses `bytes`. The codec `none` returns the input without copying it. */
export function compress(codec: CompressionName, bytes: Uint8Array, level?: number): Uint8Array {
  return codecs[codec].compress(bytes, level)
}

/**
 * Decompresses `bytes`. With the codec `none`, the input is returned without being copied.
 *
 * `limit` is the maximum output size in bytes. To also measure the work done, pass a new
 * `DecompressedOutput` instead of a number, and read its `costBytes` afterwards.
 *
 * Throws a RecordsError with MESSAGE_TOO_LARGE if the output exceeds the limit, or with
 * INVALID_RECORD if the input is malformed.
 */
export function decompress(
  codec: CompressionName,
  bytes: Uint8Array,
  limit: number | DecompressedOutput,
): Uint8Array {
  const output = typeof limit === 'number' ? new DecompressedOutput(limit) : limit
  codecs[codec].decompress(bytes, output)
  return output.bytes()
}

const codecs: Readonly<Record<CompressionName, Codec>> = {
  none: { compress: bytes => bytes, decompress: (bytes, output) => output.add(bytes) },
  gzip: {
    compress: (bytes, level = constants.Z_DEFAULT_COMPRESSION) => gzipSync(bytes, { level }),
    decompress: gzipDecompress,
  },
  snappy: { compress: bytes => snappyCompress(bytes), decompress: snappyDecompress },
  lz4: { compress: bytes => lz4Compress(bytes), decompress: lz4Decompress },
  zstd: { compress: zstdCompress, decompress: zstdDecompress },
}
