// How a stream passes received bytes to a receiver that may have a buffer pool.

import { release } from '../buffers.ts'
import type { StreamHandlers } from './network.ts'

/** Calls `onData`. `chunk` must have no owner, and be the only view of its memory. */
export function lendChunk(handlers: StreamHandlers, chunk: Uint8Array): void {
  const { buffers } = handlers
  buffers?.adopt(chunk)
  handlers.onData(chunk)
  if (buffers !== undefined) release(chunk)
}
