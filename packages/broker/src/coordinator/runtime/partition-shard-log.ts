// Implements `ShardLog`, the log of a coordinator shard, on top of a partition that this broker
// leads. An instance is valid for one leader epoch.

import { BatchBuilder, KafkaError, maxOpenedBatchBytes, splitBatches } from '@klamm/protocol'
import type { PartitionLeader } from '../../partition/core/partition-leader.ts'
import type { Partition } from '../../partition/partition.ts'
import { type AppendOutcome, appendProduced } from '../../produce/append.ts'
import { appendMarker } from '../../produce/append-marker.ts'
import type { Marker, Producer } from './core/outcome.ts'
import type { ShardLog, ShardLogChunk, ShardLogRecord } from './shard-log.ts'

export class PartitionShardLog implements ShardLog {
  readonly #partition: Partition
  readonly #leader: PartitionLeader
  readonly #wallMs: () => number

  constructor(partition: Partition, leader: PartitionLeader, wallMs: () => number) {
    this.#partition = partition
    this.#leader = leader
    this.#wallMs = wallMs
  }

  get leaderEpoch(): number {
    return this.#leader.leaderEpoch
  }

  get logStartOffset(): number {
    return this.#partition.log.logStartOffset
  }

  get logEndOffset(): number {
    return this.#partition.log.logEndOffset
  }

  get highWatermark(): number {
    return this.#partition.highWatermark
  }

  append(records: readonly ShardLogRecord[], producer?: Producer): number {
    if (this.#partition.leader !== this.#leader) throw notLeader()
    const wallMs = this.#wallMs()
    const batch = this.#batchOf(records, producer, wallMs)
    const options = { acks: -1, origin: 'coordinator', zstdIsAllowed: true, wallMs } as const
    return endOffsetOf(appendProduced(this.#partition, batch, options))
  }

  appendMarker(marker: Marker): number {
    if (this.#partition.leader !== this.#leader) throw notLeader()
    return endOffsetOf(appendMarker(this.#partition, marker, this.#wallMs()))
  }

  /**
   * Builds the record batch, and compresses it if it exceeds max.message.bytes. A group's member
   * data compresses well, so the compressed batch can still fit within that limit.
   */
  #batchOf(
    records: readonly ShardLogRecord[],
    producer: Producer | undefined,
    wallMs: number,
  ): Uint8Array {
    const builder = new BatchBuilder()
    for (const { key, value } of records) {
      builder.append({ key, value, headers: [], timestamp: wallMs })
      if (builder.sizeInBytes <= maxOpenedBatchBytes) continue
      // The next coordinator would be unable to read a batch this large.
      throw new KafkaError('MESSAGE_TOO_LARGE', `the batch exceeds ${maxOpenedBatchBytes} bytes`)
    }
    const isLarge = builder.sizeInBytes > this.#partition.config.maxMessageBytes
    return builder.build({
      compression: isLarge ? 'zstd' : 'none',
      ...producer,
      isTransactional: producer !== undefined,
    })
  }

  whenCommitted(offset: number): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#partition.leader !== this.#leader) {
        reject(notLeader())
        return
      }
      this.#partition.whenCommitted(offset, error => {
        // The records are committed, so it does not matter that the ISR shrank after the append.
        if (error === 'NONE' || error === 'NOT_ENOUGH_REPLICAS_AFTER_APPEND') resolve()
        else reject(new KafkaError(error, "the coordinator's records could not be committed"))
      })
    })
  }

  async read(fromOffset: number, wantedBytes: number): Promise<ShardLogChunk> {
    const { log, leader } = this.#partition
    const maxBytes = await log.loader.load(fromOffset, wantedBytes, log.logEndOffset)
    if (this.#partition.leader !== leader) throw notLeader()
    const { logStartOffset, logEndOffset } = log
    const found = this.#partition.read(
      Math.max(fromOffset, logStartOffset),
      maxBytes,
      logEndOffset,
      true,
    )
    // The log is corrupt, and leadership is about to move to another broker.
    if (found === undefined) throw notLeader()
    return { batches: found.chunks.flatMap(splitBatches), nextOffset: found.nextOffset }
  }
}

function endOffsetOf(outcome: AppendOutcome): number {
  // This error means that the disk is full for now. If we passed it on, the coordinator would
  // conclude that it has lost leadership and would stop. So throw a retriable error instead.
  if (outcome.error === 'KAFKA_STORAGE_ERROR') {
    throw new KafkaError('COORDINATOR_NOT_AVAILABLE', outcome.message)
  }
  if (outcome.error !== 'NONE') throw new KafkaError(outcome.error, outcome.message)
  return outcome.endOffset
}

function notLeader(): KafkaError {
  return new KafkaError('NOT_COORDINATOR', 'this broker no longer leads the partition')
}
