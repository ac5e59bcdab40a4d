// Partitions records by the hash of their key, and delegates keyless ones to another partitioner.

import { partitionOfHash } from '@klamm/base'
import type { Partitioner, PartitionsView, RecordToPlace } from './partitioner.ts'

export class KeyedPartitioner implements Partitioner {
  readonly #hash: (key: Uint8Array) => number
  readonly #withoutKey: Partitioner

  constructor(hash: (key: Uint8Array) => number, withoutKey: Partitioner) {
    this.#hash = hash
    this.#withoutKey = withoutKey
  }

  /**
   * Hashes the key over all partitions, including leaderless ones, so that a key maps to the same
   * partition as long as the partition count is unchanged.
   */
  partition(record: RecordToPlace, partitions: PartitionsView): number {
    if (record.key === null) return this.#withoutKey.partition(record, partitions)
    return partitionOfHash(this.#hash(record.key), partitions.count)
  }
}
