// Decides which batches of a commit share an LMDB value. LMDB rounds each value up to whole pages,
// which favors few values; but it only reads whole values, which favors not mixing logs in one
// value (decision 22).

import { uninitialized } from '../uninitialized.ts'
import type { Appended } from './queue-entries.ts'

/** Batches of at least this size get their own value: copying them costs more than padding. */
const standaloneBatchBytes = 16 * 1024
/**
 * A log whose small batches total at least this size shares no value with other logs. One full
 * batch at Kafka's default batch.size, a little under 16 KiB, is enough.
 */
const unsharedValueBytes = 14 * 1024
/** Maximum size of a block that holds one log's batches, and of one shared by several logs. */
const blockBytes = { own: 128 * 1024, shared: 64 * 1024 }

/** The fields of a batch that are read and set when batches are packed into values. */
export interface Placed extends Pick<Appended, 'bytes' | 'valueIndex' | 'offsetInValue'> {
  readonly state: { readonly number: number }
}

/** Returns the values that hold these batches, and sets each batch's position in them. */
export function layOut(batches: readonly Placed[]): Uint8Array[] {
  const values: Uint8Array[] = []
  const small: Placed[] = []
  for (const batch of batches) {
    if (batch.bytes.length >= standaloneBatchBytes) addUnpacked(batch, values)
    else small.push(batch)
  }
  small.sort((a, b) => a.state.number - b.state.number)
  const shared: Placed[] = []
  let [first, bytes] = [0, 0]
  for (let end = 1; end <= small.length; end++) {
    const last = small[end - 1] as Placed
    bytes += last.bytes.length
    if (small[end]?.state === last.state) continue
    if (bytes < unsharedValueBytes)
      for (let i = first; i < end; i++) shared.push(small[i] as Placed)
    else if (end - first === 1) addUnpacked(last, values)
    else pack(small.slice(first, end), blockBytes.own, values)
    first = end
    bytes = 0
  }
  pack(shared, blockBytes.shared, values)
  return values
}

function addUnpacked(batch: Placed, values: Uint8Array[]): void {
  batch.valueIndex = values.length
  batch.offsetInValue = 0
  values.push(batch.bytes)
}

/** Copies the batches, in their order, into blocks of up to `maxBytes`. */
function pack(batches: readonly Placed[], maxBytes: number, values: Uint8Array[]): void {
  for (let first = 0, end = 0; first < batches.length; first = end) {
    let bytes = 0
    for (; end < batches.length; end++) {
      const { length } = (batches[end] as Placed).bytes
      if (bytes + length > maxBytes) break
      bytes += length
    }
    const block = uninitialized(bytes)
    let at = 0
    for (let i = first; i < end; i++) {
      const batch = batches[i] as Placed
      const { length } = batch.bytes
      block.set(batch.bytes, at)
      batch.bytes = block.subarray(at, at + length)
      batch.valueIndex = values.length
      batch.offsetInValue = at
      at += length
    }
    values.push(block)
  }
}
