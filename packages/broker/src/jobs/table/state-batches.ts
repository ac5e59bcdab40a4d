// The batches that a store's leader appends: changed rows in a control batch, which consumers skip,
// and ordinary records for the jobs that have become due.

import { Buffer } from 'node:buffer'
import {
  BatchBuilder,
  type BatchHeader,
  isControlBatch,
  jobHeaders,
  type NewRecord,
  openRecords,
  type RecordHeader,
  textHeader,
} from '@klamm/protocol'
import type { Announcement } from '../state/store.ts'

/** The key of a control record: version 0, and Klamm's type 10000. */
const stateKey = Uint8Array.of(0, 0, 0x27, 0x10)

/**
 * The base sequence of the ordinary batches that the store writes itself, whose records are jobs
 * already. Clients ignore the sequence of a batch without a producer id.
 */
const announcedSequence = -2

const announcementBatchBytes = 256 * 1024

export function stateBatch(value: Uint8Array, wallMs: number): Uint8Array {
  const builder = new BatchBuilder({ initialBytes: value.length + 100 })
  builder.append({ key: stateKey, value, timestamp: wallMs })
  return builder.build({ isControl: true })
}

export function isStateBatch(header: Pick<BatchHeader, 'attributes' | 'producerId'>): boolean {
  return isControlBatch(header) && header.producerId < 0
}

export function changesIn(batch: Uint8Array, header: BatchHeader): Uint8Array {
  const cursor = openRecords(batch, header)
  return (cursor.next() ? cursor.value : null) ?? new Uint8Array(0)
}

export function isAnnouncement(header: Pick<BatchHeader, 'baseSequence' | 'producerId'>): boolean {
  return header.producerId < 0 && header.baseSequence === announcedSequence
}

export function announcementBatches(jobs: readonly Announcement[], wallMs: number): Uint8Array[] {
  const builders = [new BatchBuilder()]
  for (const job of jobs) {
    const record = recordOf(job, wallMs)
    const { recordCount, sizeInBytes } = builders.at(-1) as BatchBuilder
    const bytes = sizeInBytes + (record.value?.length ?? 0)
    if (recordCount > 0 && bytes > announcementBatchBytes) builders.push(new BatchBuilder())
    builders.at(-1)?.append(record)
  }
  return builders.map(builder => builder.build({ baseSequence: announcedSequence }))
}

/** A job as the record that a Kafka client would have produced. */
export function recordOf(
  { id, name, payload }: Announcement,
  timestamp: number,
): NewRecord & { readonly headers: RecordHeader[] } {
  const headers = [textHeader(jobHeaders.id, id), textHeader(jobHeaders.name, name)]
  for (const [key, value] of payload.headers ?? []) headers.push({ key, value: bytesOf(value) })
  return { key: bytesOf(payload.key ?? null), value: bytesOf(payload.data), headers, timestamp }
}

function bytesOf(base64: string | null): Uint8Array | null {
  return base64 === null ? null : Buffer.from(base64, 'base64')
}
