// Builds the records in which a share consumer gets its jobs.

import { type BufferPool, totalBytes } from '@klamm/base'
import { BatchBuilder, claimHeader, type RecordHeader, textHeader } from '@klamm/protocol'
import { addedHeader, type ClaimedJob } from '@klamm/protocol/jobs'
import { type Suspicion, suspicions } from '@klamm/protocol/suspicion'
import type { AcquiredRecords } from '../../share/core/share-partition-state.ts'
import type { DeliveredRecords } from '../../share/share-partition.ts'
import { deliveredAddedAt } from '../forwarding/core/cancellations.ts'
import { claimText } from '../forwarding/core/forwarded.ts'
import { recordOf } from '../serving/job-records.ts'
import type { Store } from '../state/store.ts'

const versionHeader = 'klamm.job.version'

/**
 * One batch for each run of consecutive numbers, in ascending order, as clients expect. The caller
 * must release the chunks.
 */
export function recordsOf(
  store: Store,
  jobs: readonly ClaimedJob[],
  isKlamm: boolean,
  buffers: BufferPool | undefined,
): DeliveredRecords {
  const batches: { readonly baseOffset: number; readonly builder: BatchBuilder }[] = []
  const acquired: AcquiredRecords[] = []
  for (const job of [...jobs].sort((a, b) => a.claim[0] - b.claim[0])) {
    const [offset] = job.claim
    const last = acquired.at(-1)
    const follows = last?.lastOffset === offset - 1
    if (!follows) batches.push({ baseOffset: offset, builder: new BatchBuilder({ buffers }) })
    const record = recordOf({ id: job.id, name: job.name, payload: job }, job.timestamp)
    const own = attemptHeaders(store, job, isKlamm)
    // A producer may have copied these headers from another job.
    const others = record.headers.filter(
      ({ key }) => key !== versionHeader && !own.some(each => each.key === key),
    )
    const headers = [...others, ...own]
    batches.at(-1)?.builder.append({ ...record, headers })
    const deliveryCount = job.attemptsMade + 1
    const suspicion = (job.suspicion ?? suspicions.none) as Suspicion
    const joins = follows && last.deliveryCount === deliveryCount && last.suspicion === suspicion
    if (joins) acquired.pop()
    const firstOffset = joins ? last.firstOffset : offset
    acquired.push({ firstOffset, lastOffset: offset, deliveryCount, suspicion })
  }
  const chunks = batches.map(({ baseOffset, builder }) => builder.build({ baseOffset }))
  return { acquired, recordCount: jobs.length, chunks, sizeInBytes: totalBytes(chunks) }
}

function attemptHeaders(store: Store, job: ClaimedJob, isKlamm: boolean): RecordHeader[] {
  const addedAt = deliveredAddedAt(store, job.id, job.headers)
  const headers = addedAt === undefined ? [] : [textHeader(addedHeader, addedAt)]
  if (job.rules?.version !== undefined) headers.push(textHeader(versionHeader, job.rules.version))
  if (!isKlamm) headers.push(textHeader(claimHeader, claimText(store, job.claim)))
  return headers
}
