// The minimal interface that a coordinator shard needs from its partition's log.

import type { Marker, Producer } from './core/outcome.ts'

/** One record of an internal topic. A null value is a tombstone. */
export interface ShardLogRecord {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

export interface ShardLogChunk {
  /**
   * Whole record batches as stored, in order. If there are none, `nextOffset` is the end of the
   * log.
   */
  readonly batches: readonly Uint8Array[]
  /** The offset at which the next read continues. */
  readonly nextOffset: number
}

/**
 * The log of one partition of an internal topic during one leader epoch. Each epoch gets a new
 * ShardLog, so that a coordinator that has lost leadership of the partition cannot write to the log
 * in a later epoch.
 */
export interface ShardLog {
  readonly leaderEpoch: number
  readonly logStartOffset: number
  /**
   * The log end offset (exclusive). Records below this offset have been appended on this broker,
   * but are not necessarily committed.
   */
  readonly logEndOffset: number
  /** The high watermark (exclusive). All records below this offset are committed. */
  readonly highWatermark: number
  /**
   * Appends one batch and returns the new log end offset. On failure it appends nothing and throws
   * KafkaError: NOT_COORDINATOR (or NOT_LEADER_OR_FOLLOWER) if this broker is no longer the leader,
   * NOT_ENOUGH_REPLICAS, or MESSAGE_TOO_LARGE. With `producer` the batch is transactional, and
   * INVALID_PRODUCER_EPOCH is possible too.
   */
  append(records: readonly ShardLogRecord[], producer?: Producer): number
  /** Like `append`, for a transaction marker. May also throw TRANSACTION_COORDINATOR_FENCED. */
  appendMarker(marker: Marker): number
  /**
   * Resolves when the high watermark has reached `offset`; rejects with KafkaError when the
   * leadership is lost first.
   */
  whenCommitted(offset: number): Promise<void>
  /** Reads about `maxBytes` of batches, starting with the one that contains `fromOffset`. */
  read(fromOffset: number, maxBytes: number): Promise<ShardLogChunk>
}
