// Makes completed and cancelled jobs of the events that a queue had as a share group. Their records
// are deleted, so these jobs have only an id, a time, a result and a progress.

import { claimHeader, type StoredRecord, storeEventHeader } from '@klamm/protocol'
import { type JobOperation, jobLimits } from '@klamm/protocol/jobs'
import { readRanges } from '../../cluster/log-reader.ts'
import type { QueueContext } from '../../cluster/stored-queue.ts'
import { base64Of } from '../../store/job-format.ts'
import { eventsIn } from '../../topic-records/job-event.ts'
import { merged, offsetRange } from '../../topic-records/offset-ranges.ts'
import { chunksOf, type Destination } from './destination.ts'

type Ended = JobOperation<'importEnded'>

/** These mark the events that a store has written, and the reports about its jobs. */
const storeHeaders: readonly string[] = [storeEventHeader, claimHeader]

/** An event never replaces a job that is unfinished or has ended since, so this may be repeated. */
export async function importResults(
  { core, topics }: QueueContext,
  { leaders, operations }: Destination,
): Promise<void> {
  const at = { topic: topics.events, partition: 0 }
  // Bounded by the topic's `retention.bytes`.
  const progress = new Map<string, string>()
  for await (const page of readRanges(core, at, merged([await offsetRange(core, at)]))) {
    for (const ended of chunksOf(page.flatMap(record => endedIn(record, progress)))) {
      // A job with the id can be in any partition, whereas an import checks only its own.
      const query = { op: 'find', ids: ended.map(({ id }) => id), parts: [] } as const
      const found = await leaders.each(partition => leaders.query(partition, query))
      const isLatest = ({ state, at }: Ended, i: number): boolean =>
        found.every(
          ({ [i]: job }) => !job || (state === 'completed' && (job.finishedAt ?? at) < at),
        )
      const imports = ended
        .filter(isLatest)
        .map(job => operations.run(leaders.partitionOf(job.id), job))
      await Promise.all(imports)
    }
  }
}

/** `reported` has the last progress of the jobs that have not ended up to this record. */
function endedIn(record: StoredRecord, reported: Map<string, string>): Ended[] {
  if (record.headers.some(({ key }) => storeHeaders.includes(key))) return []
  return eventsIn(record).flatMap(({ type: state, id, value, error }) => {
    if (id === '' || id.length > 4 * jobLimits.labelLength) return []
    const fits = (value?.length ?? 0) <= jobLimits.payloadBytes
    const bytes = fits && value !== undefined ? base64Of(value) : undefined
    const progress = reported.get(id)
    reported.delete(id)
    if (state === 'progress' && bytes !== undefined) reported.set(id, bytes)
    if (state !== 'completed' && state !== 'cancelled') return []
    const missing = fits ? error : `its result has more than ${jobLimits.payloadBytes} bytes`
    return {
      op: 'importEnded',
      id,
      state,
      at: Math.max(0, record.timestamp),
      result: bytes,
      progress,
      error: missing?.slice(0, jobLimits.errorLength),
    }
  })
}
