// Reads the batches of a replica's log, committed or not, for an index that is derived from it.

import type { BufferOwner } from '@klamm/base'
import { StorageError } from '@klamm/base/env'
import { splitBatches } from '@klamm/protocol'
import type { Partition } from '../partition/partition.ts'
import type { BatchInfo, ReadRequest } from '../storage/segments/store-api.ts'

/**
 * Reads whole batches, starting with the one that contains `offset`. Returns at least one batch
 * unless the log has none.
 */
export function batchesFrom(
  partition: Pick<Partition, 'key' | 'log' | 'read'>,
  offset: number,
  maxBytes: number,
  endOffset: number = partition.log.logEndOffset,
  owner?: BufferOwner,
): Uint8Array[] {
  const read = partition.read(offset, maxBytes, endOffset, true, owner)
  if (read === undefined) throw new StorageError('corrupt', `the log ${partition.key} is corrupt`)
  return read.chunks.flatMap(splitBatches)
}

/** The request to load what `batchesFrom` reads. */
export function loadFrom(
  { log }: Pick<Partition, 'log'>,
  fromOffset: number,
  maxBytes: number,
): ReadRequest {
  return { fromOffset, maxBytes, endOffset: log.logEndOffset, atLeastOne: true }
}

export function batchAt({ log }: Partition, offset: number): BatchInfo | undefined {
  const [batch] = offset < log.logStartOffset ? [] : log.batches(offset, offset + 1)
  return batch
}
