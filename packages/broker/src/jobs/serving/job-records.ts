// The ordinary records that a store's leader appends for jobs that have become due, so that plain
// consumers of the queue's topic see them.

import { Buffer } from 'node:buffer'
import {
  BatchBuilder,
  type BatchHeader,
  jobHeaders,
  type NewRecord,
  type RecordHeader,
  textHeader,
} from '@klamm/protocol'
import type { JobRecord } from '../state/store.ts'

/**
 * The base sequence of the ordinary batches that the store writes itself, whose records are jobs
 * already. Clients ignore the sequence of a batch without a producer id.
 */
const ownSequence = -2

const maxBatchBytes = 256 * 1024

export function isOwnBatch(header: Pick<BatchHeader, 'baseSequence' | 'producerId'>): boolean {
  return header.producerId < 0 && header.baseSequence === ownSequence
}

export function jobRecordBatches(jobs: readonly JobRecord[], wallMs: number): Uint8Array[] {
  const builders = [new BatchBuilder()]
  for (const job of jobs) {
    const record = recordOf(job, wallMs)
    const { recordCount, sizeInBytes } = builders.at(-1) as BatchBuilder
    const bytes = sizeInBytes + (record.value?.length ?? 0)
    if (recordCount > 0 && bytes > maxBatchBytes) builders.push(new BatchBuilder())
    builders.at(-1)?.append(record)
  }
  return builders.map(builder => builder.build({ baseSequence: ownSequence }))
}

/** A job as the record that a Kafka client would have produced. */
export function recordOf(
  { id, name, payload }: JobRecord,
  timestamp: number,
): NewRecord & { readonly headers: RecordHeader[] } {
  const headers = [textHeader(jobHeaders.id, id), textHeader(jobHeaders.name, name)]
  for (const [key, value] of payload.headers ?? []) headers.push({ key, value: bytesOf(value) })
  return { key: bytesOf(payload.key ?? null), value: bytesOf(payload.data), headers, timestamp }
}

function bytesOf(base64: string | null): Uint8Array | null {
  return base64 === null ? null : Buffer.from(base64, 'base64')
}
