// Fills a page of jobs. Each request to a job store does a bounded amount of work, so a filter that
// few jobs pass takes several.

import type { JobInfo, Queue } from '@klamm/client'
import { type Listing, queueLink, type SelectedPage } from '@klamm/client/internal'

/** Ends with a short page that has a cursor once `mayContinue` returns false. */
export async function searchJobs<Data, Result>(
  queue: Queue<Data, Result>,
  filter: Listing,
  mayContinue: () => boolean = () => true,
): Promise<SelectedPage<Data, Result>> {
  const jobs: SelectedPage<Data, Result>['jobs'][number][] = []
  let { cursor } = filter
  do {
    const limit = filter.limit - jobs.length
    const page = await queue[queueLink].selector().list({ ...filter, limit, cursor })
    jobs.push(...page.jobs)
    cursor = page.cursor
  } while (cursor !== undefined && jobs.length < filter.limit && mayContinue())
  return { jobs, cursor }
}

/** When the job reached its state or, if it is delayed, is due. */
export function timeOfState(job: JobInfo): number {
  const { state, finishedAt, runAt, startedAt, timestamp, addedAt } = job
  if (state === 'blocked' || state === 'suspended') return job.waitsFor?.[0]?.startedAt ?? addedAt
  return finishedAt ?? runAt ?? (state === 'active' ? startedAt : undefined) ?? timestamp
}

const preconditions = {
  retry: 'only a completed, dead or cancelled job can be retried',
  promote: 'only a delayed job can be promoted',
  cancel: 'it had already finished, so it was not cancelled',
  signal: 'a job takes each signal once, and none after it has finished',
}

/** Why an action has returned false for a job. `job` is undefined if there is no such job. */
export function refusalText(
  queue: string,
  id: string,
  action: keyof typeof preconditions | 'remove' | 'update' | 'show',
  job: Pick<JobInfo, 'state'> | undefined,
): string {
  if (job === undefined) return `queue ${queue} has no job ${id}, or its history has expired`
  const rule = (preconditions as Record<string, string>)[action] ?? 'it has just changed; try again'
  return `job ${id} is ${job.state}: ${rule}`
}
