// The records that a store's leader appends beside its rows. A job that has become due gets an
// ordinary record, so that plain consumers of the queue's topic see it. Data that rows refer to is
// in that record if it can be, and otherwise in a control batch, which consumers skip.

import type { BufferPool } from '@klamm/base'
import {
  BatchBuilder,
  type BatchHeader,
  type BatchOptions,
  bytesOfJobData,
  jobHeaders,
  type NewRecord,
  type RecordHeader,
  textHeader,
} from '@klamm/protocol'
import type { JobData } from '@klamm/protocol/jobs'
import { payloadLogged } from '../state/payloads.ts'
import type { JobRecord, Store } from '../state/store.ts'
import { dataKey, dataSequence } from '../table/state-batches.ts'

/**
 * The base sequence of the ordinary batches that the store writes itself, whose records are jobs
 * already. Clients ignore the sequence of a batch without a producer id.
 */
const ownSequence = -2

/** A batch is read whole for one job, so one that rows refer to is small, or has one record. */
const maxBatchBytes = { referenced: 8 * 1024, other: 256 * 1024 }

export function isOwnBatch(header: Pick<BatchHeader, 'baseSequence' | 'producerId'>): boolean {
  return header.producerId < 0 && header.baseSequence === ownSequence
}

/**
 * Returns the batches that the commit must append at `offset`, before its rows, and then release.
 * Writes the rows that refer to them.
 */
export function takeRecordBatches(
  store: Store,
  offset: number,
  buffers: BufferPool | undefined,
): Uint8Array[] {
  const { newRecords, unloggedPayloads, nowMs } = store
  const maxBytes = maxBatchBytes[unloggedPayloads.size > 0 ? 'referenced' : 'other']
  let next = offset
  const ordinary = newRecords.splice(0).map(job => {
    if (unloggedPayloads.get(job.number)?.data === job.payload.data)
      payloadLogged(store, job.number, next)
    next += 1
    return recordOf(job, nowMs)
  })
  const hidden = [...unloggedPayloads].map(([number, { data }]) => {
    payloadLogged(store, number, next++)
    return { key: dataKey, value: bytesOf(data), timestamp: nowMs }
  })
  return [
    ...batchesOf(ordinary, maxBytes, buffers, { baseSequence: ownSequence }),
    ...batchesOf(hidden, maxBytes, buffers, { baseSequence: dataSequence, isControl: true }),
  ]
}

/** A job as the record that a Kafka client would have produced. */
export function recordOf(
  { id, name, payload }: Omit<JobRecord, 'number'>,
  timestamp: number,
): NewRecord & { readonly headers: RecordHeader[] } {
  const headers = [textHeader(jobHeaders.id, id), textHeader(jobHeaders.name, name)]
  for (const [key, value] of payload.headers ?? []) headers.push({ key, value: bytesOf(value) })
  return { key: bytesOf(payload.key ?? null), value: bytesOf(payload.data), headers, timestamp }
}

function batchesOf(
  records: readonly NewRecord[],
  maxBytes: number,
  buffers: BufferPool | undefined,
  options: BatchOptions,
): Uint8Array[] {
  const builders: BatchBuilder[] = []
  for (const record of records) {
    const last = builders.at(-1)
    if (last === undefined || last.sizeInBytes + last.sizeOf(record) > maxBytes)
      builders.push(new BatchBuilder({ buffers }))
    builders.at(-1)?.append(record)
  }
  return builders.map(builder => builder.build(options))
}

function bytesOf(data: JobData | null): Uint8Array | null {
  return data === null ? null : bytesOfJobData(data)
}
