// Reads the log of a replica for the checkers: batches with their records, or only the fingerprints
// that identify the batches.

import { Buffer } from 'node:buffer'
import type { Broker } from '@klamm/broker'
import {
  type BatchHeader,
  isControlBatch,
  readBatches,
  readRecords,
  splitBatches,
} from '@klamm/protocol'
import { fingerprintOf } from './durable-batches.ts'

export type Replica = ReturnType<Broker['partitions']['get']> & object

export interface ReadBatch {
  readonly header: BatchHeader
  readonly bytes: Uint8Array
  readonly baseOffset: number
  readonly endOffset: number
  readonly fingerprint: number
}

/** Strings are decoded as Latin-1, with one character per byte. */
export interface ReadRecord {
  readonly offset: number
  readonly timestamp: number
  readonly key: string | null
  readonly value: string | null
  /** Identifies the record among all sent records: its value or, for a tombstone, its id header. */
  readonly id: string
}

/** The name of the header that identifies a record without a value. */
export const idHeader = 'id'

/** Yields the batches that end at or before `to`, starting with the one that contains `from`. */
export function* batchesOf(partition: Replica, from: number, to: number): Generator<ReadBatch> {
  let offset = Math.max(from, partition.log.logStartOffset)
  while (offset < to) {
    const { chunks, nextOffset } = partition.log.read(offset, 1 << 20, to, true)
    if (nextOffset === offset) return
    for (const chunk of chunks) {
      for (const bytes of splitBatches(chunk)) yield readBatch(bytes)
    }
    offset = nextOffset
  }
}

/** The records of a batch. Returns none for a transaction marker. */
export function recordsOf({ bytes, header }: ReadBatch): ReadRecord[] {
  if (isControlBatch(header)) return []
  return [...readRecords(bytes, header)].map(({ offset, timestamp, key, value, headers }) => {
    const id = value ?? headers.find(each => each.key === idHeader)?.value ?? null
    return { offset, timestamp, key: textOf(key), value: textOf(value), id: textOf(id) ?? '' }
  })
}

export function readBatch(bytes: Uint8Array): ReadBatch {
  const [header] = readBatches(bytes)
  if (header === undefined) throw new Error('a batch must have a header')
  const { baseOffset } = header
  return {
    header,
    bytes,
    baseOffset,
    endOffset: baseOffset + header.lastOffsetDelta + 1,
    fingerprint: fingerprintOf(header),
  }
}

function textOf(bytes: Uint8Array | null): string | null {
  if (bytes === null) return null
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1')
}
