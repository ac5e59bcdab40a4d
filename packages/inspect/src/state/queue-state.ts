// Reads the counts and the workers of a queue of either kind.

import { type AdminCallOptions, type JobCounts, KafkaError, type QueueSummary } from '@klamm/client'
import { Admin, type QueueInspector } from '@klamm/client/internal'
import { countWorkers } from './groups.ts'
import { orError } from './or-error.ts'

export interface QueueState {
  readonly counts: JobCounts | KafkaError
  readonly workers: number | KafkaError
  /** Undefined unless the queue is a job store and could be read. */
  readonly summary?: QueueSummary | undefined
}

export async function readQueueState(
  queue: QueueInspector,
  options?: AdminCallOptions,
): Promise<QueueState> {
  if (!queue.isStore) {
    const [counts, workers] = await Promise.all([
      orError(queue.counts()),
      orError(countWorkers(new Admin(queue.core), queue.topic, options)),
    ])
    return { counts, workers }
  }
  const summary = await orError(queue.summary())
  if (KafkaError.is(summary)) return { counts: summary, workers: summary }
  const { waiting, active, delayed, dead } = summary.counts
  const counts = { waiting, active, delayed, dead, oldestWaitingAt: summary.oldestWaitingAt }
  return { counts, workers: summary.workers.length, summary }
}
