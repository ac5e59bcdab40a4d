// The four codecs of record batches, each with a hard limit on its output. Synchronous and
// deterministic, so that the same code runs under simulation. Any input gives bytes or a
// RecordsError; nothing is allocated because the input declares a size.

import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import type { CompressionName } from './batch-header.ts'
import { DecompressedOutput } from './decompressed-output.ts'
import { lz4Compress, lz4Decompress } from './lz4.ts'
import { snappyCompress, snappyDecompress } from './snappy.ts'
import { gzipDecompress, zstdDecompress } from './zlib-codecs.ts'

interface Codec {
  /** `level` is the codec's own; gzip and zstd have levels, each with a default. */
  compress(bytes: Uint8Array, level?: number): Uint8Array
  decompress(bytes: Uint8Array, output: DecompressedOutput): void
}

/** `none` gives back the same bytes, without copying them. */
export function compress(codec: CompressionName, bytes: Uint8Array, level?: number): Uint8Array {
  return codecs[codec].compress(bytes, level)
}

/**
 * At most `limit` bytes, else RecordsError MESSAGE_TOO_LARGE; INVALID_RECORD for malformed input.
 * `none` gives back the same bytes, without copying them. A caller that needs to know the cost
 * passes a new DecompressedOutput as the limit.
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
  zstd: {
    compress: (bytes, level = constants.ZSTD_CLEVEL_DEFAULT) =>
      zstdCompressSync(bytes, { params: { [constants.ZSTD_c_compressionLevel]: level } }),
    decompress: zstdDecompress,
  },
}
