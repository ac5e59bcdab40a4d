// Reads the counts and the workers of a queue.

import { type AdminCallOptions, type JobCounts, KafkaError, type QueueSummary } from '@klamm/client'
import { Admin, type QueueInspector } from '@klamm/client/internal'
import {
  describeOverdue,
  describeStuck,
  type OverdueJobs,
  type StuckQueue,
} from './core/stuck-text.ts'
import { countWorkers } from './groups.ts'
import { orError } from './or-error.ts'

export interface QueueState {
  readonly counts: JobCounts | KafkaError
  readonly workers: number | KafkaError
  /** Undefined unless the queue is a job store and could be read. */
  readonly summary?: QueueSummary | undefined
  readonly stuck?: StuckQueue | undefined
  readonly overdue?: OverdueJobs | undefined
  /** See `QueueInspector.isMigrating`. */
  readonly isMigrating?: boolean | undefined
}

export async function readQueueState(
  queue: QueueInspector,
  options?: AdminCallOptions,
): Promise<QueueState> {
  if (queue.onKafka !== undefined) {
    const [counts, workers] = await Promise.all([
      orError(queue.onKafka.counts()),
      orError(countWorkers(new Admin(queue.core), queue.topic, options)),
    ])
    const jobs = KafkaError.is(counts) ? 0 : counts.waiting
    // Apache Kafka does not know for how long a job has run.
    if (workers !== 0 || jobs === 0) return { counts, workers }
    return { counts, workers, stuck: describeStuck({ reason: 'no_workers', jobs }) }
  }
  const summary = await orError(queue.summary())
  if (KafkaError.is(summary)) return { counts: summary, workers: summary }
  const { waiting, active, delayed, dead } = summary.counts
  const counts = { waiting, active, delayed, dead, oldestWaitingAt: summary.oldestWaitingAt }
  const stuck = summary.stuck && describeStuck(summary.stuck, summary.heldAfterCrash)
  return {
    counts,
    workers: summary.workers.length,
    summary,
    stuck,
    overdue: describeOverdue(summary),
    isMigrating: (await orError(queue.isMigrating())) === true || undefined,
  }
}
