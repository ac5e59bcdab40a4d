// Packs the record batches of one LMDB transaction into LMDB values; a value can hold several
// batches. LMDB rounds each value up to whole pages, so fewer, larger values waste less space. But
// LMDB reads only whole values, so a value that mixes several logs makes reads of one log more
// expensive. See docs/internals/design/storage.md#segments.

import { type BufferPool, release, retain } from '@klamm/base'
import { uninitialized } from '../uninitialized.ts'
import type { Appended } from './log-state.ts'

/**
 * A batch of at least this size is stored alone in an LMDB value. Combining batches wastes less
 * disk space, but requires copying them. For a large batch, the saving is not worth the copy.
 */
export const standaloneBatchBytes = 16 * 1024
/**
 * Small batches from several logs are normally packed into the same LMDB value. But if one log's
 * small batches add up to this size in one LMDB transaction, they are packed separately from the
 * batches of other logs. One full batch at Kafka's default batch.size of 16 KiB is enough to reach
 * this size.
 */
export const unsharedValueBytes = 14 * 1024
/**
 * Small batches are packed together into LMDB values of at most this size. `own` applies if the
 * batches all belong to one log, `shared` if they belong to several logs.
 */
const blockBytes = { own: 128 * 1024, shared: 64 * 1024 }

/**
 * A small batch is copied out of its request, which it would keep in memory. But a value of up to
 * this size is left in parts, unless one of them has a larger buffer.
 */
const uncopiedBytes = 4 * 1024

type Value = Uint8Array | Uint8Array[]

/** The fields of a batch that are read and set when batches are packed into LMDB values. */
export interface PackableBatch extends Pick<Appended, 'bytes' | 'valueIndex' | 'offsetInValue'> {
  readonly state: { readonly number: number }
}

/**
 * Packs the batches into LMDB values, which live as long as their batches. Stores each batch's
 * location in its `valueIndex` and `offsetInValue` fields.
 */
export function layOut(batches: readonly PackableBatch[], buffers?: BufferPool): Value[] {
  const values: Value[] = []
  const small: PackableBatch[] = []
  for (const batch of batches) {
    if (batch.bytes.length >= standaloneBatchBytes) addUnpacked(batch, values)
    else small.push(batch)
  }
  small.sort((a, b) => a.state.number - b.state.number)
  const shared: PackableBatch[] = []
  let [first, bytes] = [0, 0]
  for (let end = 1; end <= small.length; end++) {
    const last = small[end - 1] as PackableBatch
    bytes += last.bytes.length
    if (small[end]?.state === last.state) continue
    if (bytes < unsharedValueBytes)
      for (let i = first; i < end; i++) shared.push(small[i] as PackableBatch)
    else if (end - first === 1) addUnpacked(last, values)
    else pack(small.slice(first, end), blockBytes.own, values, buffers)
    first = end
    bytes = 0
  }
  pack(shared, blockBytes.shared, values, buffers)
  return values
}

function addUnpacked(batch: PackableBatch, values: Value[]): void {
  batch.valueIndex = values.length
  batch.offsetInValue = 0
  values.push(batch.bytes)
}

/** Joins the batches, in their order, into values of up to `maxBytes`. */
function pack(
  batches: readonly PackableBatch[],
  maxBytes: number,
  values: Value[],
  buffers: BufferPool | undefined,
): void {
  for (let first = 0, end = 0; first < batches.length; first = end) {
    let [bytes, heldBytes] = [0, 0]
    for (; end < batches.length; end++) {
      const batch = batches[end] as PackableBatch
      if (bytes + batch.bytes.length > maxBytes) break
      batch.valueIndex = values.length
      batch.offsetInValue = bytes
      bytes += batch.bytes.length
      heldBytes = Math.max(heldBytes, bytes, batch.bytes.buffer.byteLength)
    }
    const joined = batches.slice(first, end)
    if (heldBytes <= uncopiedBytes) values.push(joined.map(each => each.bytes))
    else values.push(moveTo(buffers?.take(bytes) ?? uninitialized(bytes), joined))
  }
}

/** The batches take over the reference to `block`. */
function moveTo(block: Uint8Array, batches: readonly PackableBatch[]): Uint8Array {
  for (const batch of batches) {
    const { bytes, offsetInValue } = batch
    block.set(bytes, offsetInValue)
    batch.bytes = block.subarray(offsetInValue, offsetInValue + bytes.length)
    retain(block)
    release(bytes)
  }
  release(block)
  return block
}
