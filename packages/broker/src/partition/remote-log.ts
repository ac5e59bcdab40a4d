// How the read paths reach the records of a tiered partition that only the object store has.

import type { BufferOwner } from '@klamm/base'
import type { BatchInfo } from '../storage/segments/store-api.ts'

export interface RemoteBatch extends BatchInfo {
  /** Where the batch begins in its block's bytes. */
  readonly position: number
}

/** The offsets [from, to), in memory. The batches have their `isAborted` flags. */
export interface RemoteBlock {
  readonly from: number
  readonly to: number
  readonly bytes: Uint8Array
  readonly batches: readonly RemoteBatch[]
}

/** Offsets must be below the local log's start. The promises reject with a KafkaError. */
export interface RemoteLog {
  /**
   * The block with `offset`, if it is in memory. Otherwise starts to load it, and wakes the
   * partition's consumers afterwards. `unreadable` means that its object is missing or corrupt.
   * The block's bytes are only borrowed.
   */
  blockAt(offset: number): RemoteBlock | 'loading' | 'unreadable'
  /** The first block that ends after `offset` and may have a timestamp of at least `timestamp`. */
  blockByTime(timestamp: number, offset: number): Promise<RemoteBlock | undefined>
  /** An upper bound for the timestamps from `offset` on; -1 if no record has one. */
  maxTimestamp(offset: number): Promise<number>
  /** The end of the uploaded records, which includes those that are still on disk. */
  uploadedEnd(): Promise<number>
}

/** The block's batches that have a record in [from, to). */
export function* batchesOf(block: RemoteBlock, from: number, to: number): Generator<RemoteBatch> {
  const { batches } = block
  let [low, high] = [0, batches.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((batches[middle] as RemoteBatch).lastOffset < from) low = middle + 1
    else high = middle
  }
  for (let i = low; (batches[i]?.baseOffset ?? to) < to; i++) yield batches[i] as RemoteBatch
}

export interface RemoteRead {
  readonly chunks: readonly Uint8Array[]
  readonly sizeBytes: number
  readonly batches: readonly RemoteBatch[]
}

/** Like `PartitionLog.read`, but ends at the first block that is not in memory. */
export function readRemote(
  remote: RemoteLog,
  from: number,
  maxBytes: number,
  to: number,
  minOneBatch: boolean,
  owner: BufferOwner,
): RemoteRead | 'unreadable' {
  const chunks: Uint8Array[] = []
  const batches: RemoteBatch[] = []
  let sizeBytes = 0
  for (let offset = from, isFull = false; offset < to && !isFull;) {
    const block = remote.blockAt(offset)
    if (block === 'unreadable' && sizeBytes === 0) return block
    if (typeof block === 'string') break
    let [start, end] = [-1, -1]
    for (const batch of batchesOf(block, offset, to)) {
      isFull = sizeBytes + batch.sizeInBytes > maxBytes && !(minOneBatch && sizeBytes === 0)
      if (isFull) break
      if (start < 0) start = batch.position
      end = batch.position + batch.sizeInBytes
      sizeBytes += batch.sizeInBytes
      batches.push(batch)
    }
    if (start >= 0) {
      owner.retain(block.bytes)
      chunks.push(block.bytes.subarray(start, end))
    }
    offset = block.to
  }
  return { chunks, sizeBytes, batches }
}
