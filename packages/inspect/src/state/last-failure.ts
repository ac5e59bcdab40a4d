// Finds the error with which the jobs of a queue are failing, before they become dead letters.

import type { QueueInspector } from '@klamm/client/internal'
import type { DescribedJob, JobQuery, JobWait, StoreSummary } from '@klamm/protocol/jobs'
import { describeAllJobs, readSummaries } from './stores.ts'
import type { LastFailure } from './types.ts'

/** How many dead, delayed and suspended jobs of each partition are searched for failed attempts. */
const maxFailedJobs = 20

/** Undefined if no job is known to have failed, or if jobs succeed again and none is delayed. */
export async function readLastFailure(queue: QueueInspector): Promise<LastFailure | undefined> {
  // Apache Kafka keeps no errors.
  if (queue.onKafka !== undefined) return undefined
  return await lastFailureOfStore(queue, await readSummaries(queue.core, queue.topic))
}

/** The step of a suspended job that waits for its next attempt. Any part makes a list show it. */
export function backOffOf({ waits }: DescribedJob): JobWait | undefined {
  return waits?.find(({ retryAt }) => retryAt !== undefined)
}

/** A store has no count of the failures in a row, so it is put together from its latest jobs. */
export async function lastFailureOfStore(
  { core, topic }: QueueInspector,
  summaries: readonly StoreSummary[],
): Promise<LastFailure | undefined> {
  const [last] = summaries.flatMap(each => each.lastError ?? []).sort((a, b) => b.at - a.at)
  if (last === undefined) return undefined
  const sum = (of: (summary: StoreSummary) => number): number =>
    summaries.reduce((total, each) => total + of(each), 0)
  const failure = { error: last.error, time: last.at }
  const recoveries = summaries.flatMap(({ recoveredAt }) => recoveredAt ?? [])
  const completed = sum(({ totals }) => totals.completed)
  if (completed + recoveries.length === 0) {
    return { ...failure, inARow: sum(({ totals }) => totals.failed) }
  }
  const newest = async (state: JobQuery<'list'>['state'], limit: number) => {
    const parts = state === 'suspended' ? (['dependencies'] as const) : undefined
    const query = { op: 'list', state, order: 'newest', limit, parts } as const
    const pages = await describeAllJobs(core, topic, query)
    return pages.flatMap(({ items }) => items)
  }
  // If the completed jobs have left the history, nobody knows whether one came after the error.
  const ends = (await newest('completed', 1)).map(({ finishedAt = 0 }) => finishedAt)
  const isKnown = ends.length > 0 || completed === 0 || Math.max(...recoveries) >= last.at
  const successMs = isKnown ? Math.max(...ends, ...recoveries) : undefined
  if (successMs === undefined || successMs >= last.at) {
    const isOver = successMs !== undefined || sum(({ counts }) => counts.dead) === 0
    return isOver && sum(({ retrying }) => retrying) === 0 ? undefined : { ...failure, inARow: 0 }
  }
  const failed = await Promise.all([
    newest('dead', maxFailedJobs),
    newest('delayed', maxFailedJobs),
    sum(({ counts }) => counts.suspended) > 0 ? newest('suspended', maxFailedJobs) : [],
  ])
  const attempts = failed.flat().map(job => {
    const { addedAt, startedAt = 0 } = job
    const attemptsMade = job.attemptsMade + (backOffOf(job)?.attemptsMade ?? 0)
    if (addedAt > successMs) return attemptsMade
    return startedAt > successMs ? Math.min(1, attemptsMade) : 0
  })
  const inARow = attempts.reduce((total, count) => total + count, 0)
  return { ...failure, inARow: Math.max(1, inARow) }
}
