// Generates the writer's data. Each batch is a deterministic function of its log and position, so
// the checker process can recompute what must be stored.

import { seededRandom } from '@klamm/base'
import { BatchBuilder, type NewRecord, patchBatchStart } from '@klamm/protocol'
import { type MadeBatch, makeBatch } from '../../packages/broker/src/storage/testing/batches.ts'

export const logIds = ['log-0', 'log-1', 'log-2', 'log-3']

/** Small limits, so that there are many segments, index pages and checkpoints. */
export const storeOptions = {
  segmentBytes: 300_000,
  cacheBytes: 0,
  indexCacheBytes: 5_000,
  pageRows: 16,
  checkpointRows: 100,
}

/** The limit is so low that segment files are constantly closed and reopened. */
export const maxOpenFiles = 2

/** The file in which the writer reports durable writes. It is not part of the simulated disk. */
export const reportFile = '.reports'

/** The batch that a leader of this epoch appends at an offset. */
export function batchAt(id: string, baseOffset: number, leaderEpoch: number): MadeBatch {
  const random = seededRandom(`${id} ${baseOffset} ${leaderEpoch}`)
  return makeBatch({
    baseOffset,
    leaderEpoch,
    count: 1 + random.below(3),
    sizeBytes: 61 + random.below(random.chance(0.05) ? 60_000 : 1_500),
    seed: logIds.indexOf(id) + leaderEpoch * 10,
  })
}

/** There are few keys, so that most records are soon compacted away. */
const keyCount = 40

/** The record at `offset` of the compacted log. */
export function keyedRecordAt(offset: number): NewRecord {
  const random = seededRandom(`record ${offset}`)
  const key = new TextEncoder().encode(`key ${random.below(keyCount)}`)
  // A null value is a tombstone.
  const value = random.chance(0.1) ? null : random.bytes(random.below(2_000))
  return { key, value, timestamp: offset }
}

/** The batch that the writer appends to the compacted log at `baseOffset`. */
export function keyedBatchAt(baseOffset: number): MadeBatch {
  const random = seededRandom(`batch ${baseOffset}`)
  const endOffset = baseOffset + 1 + random.below(6)
  const builder = new BatchBuilder()
  for (let offset = baseOffset; offset < endOffset; offset++) builder.append(keyedRecordAt(offset))
  const bytes = new Uint8Array(builder.build())
  return { bytes, header: patchBatchStart(bytes, baseOffset, 1) }
}
