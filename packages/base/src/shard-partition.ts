// Maps a group id or transactional id to its partition of an internal topic. Clients and tools
// compute this too, so it must match Kafka exactly.

import { assert } from './assert.ts'

/** Java's `String.hashCode`: over UTF-16 units, in wrapping 32-bit arithmetic. */
export function javaStringHashCode(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}

/**
 * Maps a group id to its partition of `__consumer_offsets`, or a transactional id to its partition
 * of `__transaction_state`.
 */
export function shardPartition(key: string, partitionCount: number): number {
  assert(partitionCount > 0, 'partitionCount must be positive')
  const hash = javaStringHashCode(key)
  // Kafka's `Utils.abs` maps Integer.MIN_VALUE to 0.
  return hash === -2_147_483_648 ? 0 : Math.abs(hash) % partitionCount
}
