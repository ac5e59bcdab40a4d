// Reads from a data directory what a recovery decides on. It reads the header of every batch, and
// the records of the coordinators' topics.

import { StorageError } from '@klamm/base/env'
import { isControlBatch, isTransactionalBatch } from '@klamm/protocol'
import type { StoredData, StoredReplica } from '../inspect/stored-data.ts'
import { maxTimestampOf } from '../log/core/append-time.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { logIdOf } from '../partition/replica-id.ts'
import type { Meta } from '../storage/meta-store.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'
import { storedBatches } from '../storage/segments/stored-batch.ts'
import { CoordinatorState } from './core/coordinator-state.ts'
import { type SurvivingLog, Survivor } from './core/survivor.ts'
import { replayers } from './replay.ts'

export interface DiskContents {
  readonly survivor: Survivor
  readonly coordinators: CoordinatorState
  /** The latest timestamp among the last batches of the logs; undefined if there is none. */
  readonly newestRecordMs: number | undefined
}

export function readDisk(data: StoredData, meta: Meta, image: MetadataImage): DiskContents {
  const logs = new Map<string, SurvivingLog>()
  const producerEpochs = new Map<number, number>()
  let newestMs = -1
  for (const replica of data.replicas) {
    const { state, error } = replica
    const openTransactions = new Map<number, number>()
    let lastMs = -1
    for (const { info } of batchesOf(replica)) {
      lastMs = maxTimestampOf(info)
      if (!isTransactionalBatch(info)) continue
      const { producerId, producerEpoch } = info
      producerEpochs.set(producerId, Math.max(producerEpoch, producerEpochs.get(producerId) ?? 0))
      if (isControlBatch(info)) openTransactions.delete(producerId)
      else openTransactions.set(producerId, producerEpoch)
    }
    newestMs = Math.max(newestMs, lastMs)
    const { startOffset, endOffset } = state
    const isCorrupt =
      error !== undefined || (replayers.has(replica.topic) && !isIntact(data, replica))
    logs.set(state.id, { startOffset, endOffset, isCorrupt, openTransactions })
  }
  const { brokerId, directoryId } = meta
  const { hasLostTail } = data
  const logOf = (topicId: string, partitionIndex: number) =>
    logs.get(logIdOf({ topicId, partitionIndex }))
  const survivor = new Survivor({ brokerId, directoryId, image, logOf, hasLostTail })
  const coordinators = new CoordinatorState(survivor, producerEpochs)
  for (const replica of data.replicas) {
    const replay = replayers.get(replica.topic)
    if (replay === undefined || logs.get(replica.state.id)?.isCorrupt) continue
    for (const { n } of batchesOf(replica)) {
      for (const bytes of bytesOf(data, replica, n)) replay(coordinators, bytes)
    }
    coordinators.groupLogEnded()
  }
  return { survivor, coordinators, newestRecordMs: newestMs < 0 ? undefined : newestMs }
}

function* batchesOf({ state }: StoredReplica): Iterable<{ n: number; info: BatchInfo }> {
  const { index } = state
  for (let n = state.first; n < index.end; n = index.next(n)) yield { n, info: index.info(n) }
}

function bytesOf({ segments }: StoredData, { state, topic }: StoredReplica, n: number) {
  return storedBatches(segments, state.index, [n], topic)
}

function isIntact(data: StoredData, replica: StoredReplica): boolean {
  try {
    for (const { n } of batchesOf(replica)) bytesOf(data, replica, n)
    return true
  } catch (error) {
    if (error instanceof StorageError) return false
    throw error
  }
}
