// An in-memory shard log. The test controls when appended records are committed.

import { KafkaError, markerBatch } from '@klamm/protocol'
import type { Marker, Producer } from '../core/outcome.ts'
import type { ShardLog, ShardLogChunk, ShardLogRecord } from '../shard-log.ts'

/** Encodes a batch as it would be stored. */
export type BatchWriter = (
  records: readonly ShardLogRecord[],
  baseOffset: number,
  producer?: Producer,
) => Uint8Array

interface Waiter {
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

export class MemoryShardLog implements ShardLog {
  leaderEpoch = 0
  readonly logStartOffset = 0
  logEndOffset = 0
  highWatermark = 0
  /** If set, `append` throws this error. */
  refusal: Error | undefined
  /** If true, records are committed before `append` returns. */
  commitsAtOnce = false
  /** The maximum number of batches that one read returns. */
  batchesPerRead = 100
  readonly #writeBatch: BatchWriter
  readonly #batches: { readonly bytes: Uint8Array; readonly endOffset: number }[] = []
  #waiters: Waiter[] = []
  #isLost = false

  constructor(writeBatch: BatchWriter) {
    this.#writeBatch = writeBatch
  }

  /** The log of a later leader: the batches below `endOffset`, with the given high watermark. */
  successor(endOffset: number, highWatermark: number): MemoryShardLog {
    const log = new MemoryShardLog(this.#writeBatch)
    for (const batch of this.#batches) if (batch.endOffset <= endOffset) log.#batches.push(batch)
    log.logEndOffset = log.#batches.at(-1)?.endOffset ?? 0
    log.highWatermark = highWatermark
    log.leaderEpoch = this.leaderEpoch + 1
    return log
  }

  append(records: readonly ShardLogRecord[], producer?: Producer): number {
    return this.#append(this.#writeBatch(records, this.logEndOffset, producer), records.length)
  }

  appendMarker(marker: Marker): number {
    return this.#append(markerBatch({ ...marker, baseOffset: this.logEndOffset, timestamp: 1 }), 1)
  }

  #append(bytes: Uint8Array, recordCount: number): number {
    if (this.#isLost) throw new KafkaError('NOT_LEADER_OR_FOLLOWER', 'another broker leads')
    if (this.refusal !== undefined) throw this.refusal
    this.logEndOffset += recordCount
    this.#batches.push({ bytes, endOffset: this.logEndOffset })
    if (this.commitsAtOnce) this.commit()
    return this.logEndOffset
  }

  whenCommitted(offset: number): Promise<void> {
    if (offset <= this.highWatermark) return Promise.resolve()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiters.push({ offset, resolve, reject })
    return promise
  }

  async read(fromOffset: number): Promise<ShardLogChunk> {
    const rest = this.#batches.filter(({ endOffset }) => endOffset > fromOffset)
    const some = rest.slice(0, this.batchesPerRead)
    return {
      batches: some.map(({ bytes }) => bytes),
      nextOffset: some.at(-1)?.endOffset ?? this.logEndOffset,
    }
  }

  commit(offset = this.logEndOffset): void {
    this.highWatermark = offset
    for (const waiter of this.#waiters) if (waiter.offset <= offset) waiter.resolve()
    this.#waiters = this.#waiters.filter(waiter => waiter.offset > offset)
  }

  /** Simulates the loss of the partition's leadership to another broker. */
  lose(): void {
    this.#isLost = true
    const error = new KafkaError('NOT_LEADER_OR_FOLLOWER', 'another broker leads')
    for (const waiter of this.#waiters) waiter.reject(error)
    this.#waiters = []
  }
}
