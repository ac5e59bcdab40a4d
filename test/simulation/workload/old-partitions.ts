// Partitions to which one producer has sent two billion records before the run starts, with only
// the first record left after compaction. Offsets soon exceed 2^31, and the producer's sequence
// numbers soon wrap around to 0.

import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { BatchBuilder, batchField, patchBatchStart, stampProducer } from '@klamm/protocol'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import type { Ghost } from '../checkers/ghost.ts'
import type { Replica } from '../checkers/log-reading.ts'

export interface OldPartitionsOptions {
  readonly cluster: SimCluster
  readonly ghost: Ghost
  readonly clock: Clock
  readonly random: Random
  readonly topicId: string
  readonly partitionCount: number
}

/** A producer's id and next sequence number in one partition. */
export interface KnownProducer {
  readonly producerId: number
  readonly nextSequence: number
}

const sequenceCount = 2 ** 31
/** The maximum number of sequence numbers that remain before the wraparound. */
const mostLeft = 20
const lookMs = 50

/**
 * Appends the old batch to each partition and waits for it to be committed, so that no fault can
 * lose it. Resolves with the producer of each partition.
 */
export async function agePartitions(
  options: OldPartitionsOptions,
): Promise<ReadonlyMap<number, KnownProducer>> {
  const { random, partitionCount } = options
  const producers = new Map<number, KnownProducer>()
  for (let partitionIndex = 0; partitionIndex < partitionCount; partitionIndex++) {
    const leftCount = 1 + random.below(mostLeft)
    // The controller never allocates such a high id to another producer.
    const producerId = Number.MAX_SAFE_INTEGER - partitionIndex
    const nextSequence = sequenceCount - leftCount
    const { replica, leader } = await leaderOf(options, partitionIndex)
    const batch = firstOf(options, { producerId, nextSequence }, partitionIndex)
    replica.log.append(batch, patchBatchStart(batch, 0, leader.leaderEpoch))
    replica.leaderAppended(leader)
    while (replica.highWatermark < nextSequence) await options.clock.sleep(lookMs)
    producers.set(partitionIndex, { producerId, nextSequence })
  }
  return producers
}

async function leaderOf(
  { cluster, clock, topicId }: OldPartitionsOptions,
  partitionIndex: number,
): Promise<{ readonly replica: Replica; readonly leader: Replica['leader'] & object }> {
  for (;;) {
    for (const { partitions } of cluster.running) {
      const replica = partitions.get(topicId, partitionIndex)
      if (replica?.leader !== undefined) return { replica, leader: replica.leader }
    }
    await clock.sleep(lookMs)
  }
}

/** Builds a batch that spans all offsets below `nextSequence` but holds only its first record. */
function firstOf(
  { ghost, clock, topicId }: OldPartitionsOptions,
  { producerId, nextSequence }: KnownProducer,
  partitionIndex: number,
): Uint8Array {
  const value = `long-ago/${partitionIndex}`
  ghost.sent({ value, topicId, partitionIndex, producer: 'long-ago', order: 1 })
  const encoder = new TextEncoder()
  const builder = new BatchBuilder()
  const timestamp = clock.wallMs()
  builder.append({ key: encoder.encode('old'), value: encoder.encode(value), timestamp })
  const batch = builder.build()
  const view = new DataView(batch.buffer, batch.byteOffset, batch.byteLength)
  view.setInt32(batchField.lastOffsetDelta, nextSequence - 1)
  stampProducer(batch, { producerId, producerEpoch: 0, baseSequence: 0 })
  return batch
}
