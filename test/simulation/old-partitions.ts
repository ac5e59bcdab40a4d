// Partitions in which one producer has sent two billion records before a run begins, of which
// compaction has left the first: offsets beyond 2^31 come soon, and so does the end of its
// sequences, which begin again at 0 then.

import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { BatchBuilder, batchField, patchBatchStart, stampProducer } from '@klamm/protocol'
import type { SimCluster } from '../../packages/cluster/src/simulation/sim-cluster.ts'
import type { Ghost } from './ghost.ts'
import type { Replica } from './log-reading.ts'

export interface OldPartitionsOptions {
  readonly cluster: SimCluster
  readonly ghost: Ghost
  readonly clock: Clock
  readonly random: Random
  readonly topicId: string
  readonly partitionCount: number
}

/** Where a producer is in one partition. */
export interface KnownProducer {
  readonly producerId: number
  readonly nextSequence: number
}

const sequenceCount = 2 ** 31
/** Of sequences that are left. */
const mostLeft = 20
const lookMs = 50

/** Resolves when it is committed, lest a fault lose it, with the producer of each partition. */
export async function agePartitions(
  options: OldPartitionsOptions,
): Promise<ReadonlyMap<number, KnownProducer>> {
  const { random, partitionCount } = options
  const producers = new Map<number, KnownProducer>()
  for (let partitionIndex = 0; partitionIndex < partitionCount; partitionIndex++) {
    const leftCount = 1 + random.below(mostLeft)
    // No controller gives such an id to anybody else.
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

/** A batch up to the offset before `nextSequence`, with the first of its records alone. */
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
