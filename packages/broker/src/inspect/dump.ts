// Lists the batches of a data directory as they are stored.

import { unlessThrown } from '@klamm/base'
import { StorageError } from '@klamm/base/env'
import {
  type CompressionName,
  compressionOf,
  type EndTransactionMarker,
  isControlBatch,
  isTransactionalBatch,
  RecordsError,
  readRecords,
  type StoredRecord,
} from '@klamm/protocol'
import { maxTimestampOf } from '../log/core/append-time.ts'
import { segmentName } from '../storage/segments/segments.ts'
import { storedBatches } from '../storage/segments/stored-batch.ts'
import { StoredData, type StoredReplica } from './stored-data.ts'

export interface DumpOptions {
  /** The topic's name, or its id if the metadata is unreadable. Default: all topics. */
  readonly topic?: string | undefined
  readonly partition?: number | undefined
  /** The dump starts with the batch that contains this offset. */
  readonly offset?: number | undefined
  readonly withRecords?: boolean | undefined
}

export interface DumpedBatch {
  readonly topic: string
  readonly partition: number
  /** The first offset of the batch. Both this offset and `lastOffset` are inclusive. */
  readonly firstOffset: number
  readonly lastOffset: number
  readonly recordCount: number
  readonly sizeInBytes: number
  readonly maxTimestamp: number
  readonly leaderEpoch: number
  /** -1 if the producer is not idempotent; `baseSequence` is then -1 too. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  /** Undefined for an unknown codec. */
  readonly compression: CompressionName | undefined
  readonly isTransactional: boolean
  /** Whether the batch holds a transaction marker. */
  readonly isControl: boolean
  /** Present if `isControl` is set. */
  readonly marker?: EndTransactionMarker
  readonly segment: string
  /**
   * Whether the stored bytes of the batch are corrupt. The other fields are still valid in that
   * case, because they come from the index.
   */
  readonly isDamaged: boolean
  /** Present if `withRecords` is set and the records are readable. */
  readonly records?: readonly StoredRecord[]
}

/**
 * Yields the stored batches, ordered by topic, partition and offset. Rejects with the same errors
 * as `checkDataDirectory`.
 */
export async function* dumpLog(
  path: string,
  options: DumpOptions = {},
): AsyncGenerator<DumpedBatch> {
  await using data = await StoredData.open(path)
  for (const replica of data.replicas) {
    if (isWanted(replica, options)) yield* dumpReplica(data, replica, options)
  }
}

function isWanted({ topic, partition }: StoredReplica, wanted: DumpOptions): boolean {
  if (wanted.topic !== undefined && wanted.topic !== topic) return false
  return wanted.partition === undefined || wanted.partition === partition
}

function* dumpReplica(
  { segments }: StoredData,
  { state, topic, partition }: StoredReplica,
  { offset = 0, withRecords = false }: DumpOptions,
): Generator<DumpedBatch> {
  const { index } = state
  let n = index.findPosition(Math.max(offset, state.startOffset))
  for (; n < index.end; n = index.next(n)) {
    const bytes = unlessThrown(StorageError, () => storedBatches(segments, index, [n], topic)[0])
    const info = index.info(n)
    const records = withRecords && bytes !== undefined ? recordsOf(bytes) : undefined
    yield {
      topic,
      partition,
      firstOffset: info.baseOffset,
      lastOffset: info.lastOffset,
      recordCount: info.recordCount,
      sizeInBytes: info.sizeInBytes,
      maxTimestamp: maxTimestampOf(info),
      leaderEpoch: info.partitionLeaderEpoch,
      producerId: info.producerId,
      producerEpoch: info.producerEpoch,
      baseSequence: info.baseSequence,
      compression: compressionOf(info),
      isTransactional: isTransactionalBatch(info),
      isControl: isControlBatch(info),
      ...(info.marker === undefined ? {} : { marker: info.marker }),
      segment: segmentName(index.segmentId(n)),
      isDamaged: bytes === undefined,
      ...(records === undefined ? {} : { records }),
    }
  }
}

/** Returns undefined if the producer wrote malformed records. */
function recordsOf(batch: Uint8Array): readonly StoredRecord[] | undefined {
  return unlessThrown(RecordsError, () => [...readRecords(batch)])
}
