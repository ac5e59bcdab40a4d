// The buffer pool of a real broker.

import { Buffer } from 'node:buffer'
import { BufferPool } from '../buffers.ts'
import { setTimeout } from './real-time.ts'

/**
 * A spare buffer is freed after one to two of these. V8 collects when memory has fallen and risen
 * again by a few megabytes, so the pool must not follow every change of the load.
 */
const spareMs = 15_000

/** `maxSpareBytes` counts as garbage in the memory budget. */
export function nodeBufferPool(maxSpareBytes: number): BufferPool {
  return new BufferPool({
    // Half of a batch of Java's default size. Below it, giving back costs more than it saves.
    minBytes: 8 * 1024,
    maxSpareBytes,
    allocate: byteLength => Buffer.allocUnsafeSlow(byteLength).buffer,
    later: run => void setTimeout(run, spareMs).unref(),
  })
}
