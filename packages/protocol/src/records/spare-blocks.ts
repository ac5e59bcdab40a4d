// Reuses the buffers that batches were built in. V8 answers the allocation of large buffers with
// full collections, which would cost a producer as much as its compression.

import { Buffer } from 'node:buffer'

/** Smaller buffers come from Node's pool, or are too cheap to keep. */
const minBytes = 16 * 1024
const maxBytes = 2 * 1024 * 1024
const maxCount = 16
/** How much larger than its block a reused buffer may be. Memory budgets count only the block. */
const maxExcess = 1.25

/** The oldest first. A full collection drops them all, so an idle program keeps none. */
let spare: WeakRef<ArrayBufferLike[]> | undefined

/** Like `Buffer.allocUnsafe`. */
export function takeBlock(byteLength: number): Buffer {
  if (byteLength < minBytes) return Buffer.allocUnsafe(byteLength)
  const buffers = spare?.deref() ?? []
  const at = buffers.findLastIndex(
    each => each.byteLength >= byteLength && each.byteLength <= maxExcess * byteLength,
  )
  const [buffer] = at < 0 ? [] : buffers.splice(at, 1)
  return buffer ? Buffer.from(buffer, 0, byteLength) : Buffer.allocUnsafeSlow(byteLength)
}

/** `block` must be a result of `takeBlock`, and no view of it may be used afterwards. */
export function releaseBlock(block: Buffer): void {
  if (block.length < minBytes || block.length > maxBytes) return
  const buffers = spare?.deref()
  if (buffers === undefined) spare = new WeakRef([block.buffer])
  else if (buffers.push(block.buffer) > maxCount) buffers.shift()
}
