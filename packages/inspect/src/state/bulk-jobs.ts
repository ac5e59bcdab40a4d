// Counts, changes and exports all jobs that match a filter, for the console and the command line.
// A count returns a snapshot, and a change or an export takes it, so that neither reaches a job
// that has arrived since. Each of them can stop after any step, and go on from its cursor.

import { Buffer, isUtf8 } from 'node:buffer'
import type { JobState, Queue } from '@klamm/client'
import {
  type ChangeStep,
  type JobTally,
  type Listing,
  queueLink,
  queueNameOf,
  type Selection,
} from '@klamm/client/internal'
import type { JobAction } from '@klamm/protocol/jobs'
import type { ErrorCount, NeededJobs } from './types.ts'

export type { Selection }

/** Beyond this, the smallest groups of errors are forgotten. Their jobs stay in the total. */
const maxErrorGroups = 1_000

const maxDependents = 10

/** Fewer if they are large: a partition responds with about 2 MB at most. */
const exportedPerStep = 500

export interface JobCount extends Omit<JobTally, 'needed'> {
  readonly needed?: NeededJobs | undefined
  readonly total: number
  readonly snapshot: string
  /** Set if the count is partial. */
  readonly cursor: string | undefined
}

interface Steps<Progress> {
  readonly cursor?: string | undefined
  /** Called after each step but the last, with the result so far. */
  readonly mayContinue?: (progress: Progress) => boolean
}

/** Only `byError` fills in `needed` and `errors`, which starts with the largest group. */
export async function countJobs<Data, Result>(
  queue: Queue<Data, Result>,
  selection: Selection,
  { byError = false, cursor, mayContinue }: Steps<JobCount> & { readonly byError?: boolean } = {},
): Promise<JobCount> {
  let tally: JobTally = { counts: {}, errors: [] }
  for (let { snapshot } = selection; ;) {
    const selector = queue[queueLink].selector()
    const step = await selector.count({ ...selection, snapshot }, byError, cursor)
    snapshot = step.snapshot
    cursor = step.cursor
    tally = sumOf([tally, ...step.tallies])
    const count = countOf(tally, snapshot, cursor)
    if (cursor === undefined || mayContinue?.(count) === false) return count
  }
}

/** Like `countJobs`, for selections without a common job. */
export async function countParts<Data, Result>(
  queue: Queue<Data, Result>,
  parts: readonly Selection[],
  snapshot: string,
  byError: boolean,
): Promise<JobCount> {
  let tally: JobTally = { counts: {}, errors: [] }
  for (const part of parts) {
    let cursor: string | undefined
    do {
      const step = await queue[queueLink].selector().count({ ...part, snapshot }, byError, cursor)
      tally = sumOf([tally, ...step.tallies])
      cursor = step.cursor
    } while (cursor !== undefined)
  }
  return countOf(tally, snapshot, undefined)
}

function countOf(tally: JobTally, snapshot: string, cursor: string | undefined): JobCount {
  const total = Object.values(tally.counts).reduce((sum, each) => sum + each, 0)
  const needed = tally.needed && {
    jobs: tally.needed.jobs,
    by: tally.needed.by.map(({ topic, id }) => ({ queue: queueNameOf(topic), id })),
  }
  return { ...tally, needed, total, snapshot, cursor }
}

function sumOf(tallies: readonly JobTally[]): JobTally {
  const counts: Partial<Record<JobState, number>> = {}
  const groups = new Map<string, ErrorCount>()
  for (const tally of tallies) {
    for (const [state, count] of Object.entries(tally.counts) as [JobState, number][]) {
      if (count > 0) counts[state] = (counts[state] ?? 0) + count
    }
    for (const group of tally.errors) {
      const { count = 0, lastAt = 0 } = groups.get(group.id) ?? {}
      const sum = { count: count + group.count, lastAt: Math.max(lastAt, group.lastAt) }
      groups.set(group.id, { ...group, ...sum })
    }
  }
  const errors = [...groups.values()].sort((a, b) => b.count - a.count || b.lastAt - a.lastAt)
  const jobs = tallies.reduce((sum, { needed }) => sum + (needed?.jobs ?? 0), 0)
  const named = tallies.flatMap(({ needed }) => needed?.by ?? [])
  const by = [...new Map(named.map(each => [`${each.topic} ${each.id}`, each])).values()]
  const needed = jobs === 0 ? undefined : { jobs, by: by.slice(0, maxDependents) }
  return { counts, errors: errors.slice(0, maxErrorGroups), needed }
}

/**
 * A failed request ends the work, and is returned as `error` with the jobs that were changed before
 * it. Once there is no cursor, the counted jobs that are neither done nor failed were skipped.
 */
export async function changeJobs<Data, Result>(
  queue: Queue<Data, Result>,
  action: JobAction,
  selection: Selection & { readonly snapshot: string },
  { cursor, mayContinue }: Steps<ChangeStep> = {},
): Promise<ChangeStep> {
  let sum: ChangeStep = { done: 0, failed: 0, cursor }
  do {
    const step: ChangeStep = await queue[queueLink]
      .selector()
      .change(action, selection, sum.cursor)
      .catch((error: unknown) => ({ done: 0, failed: 0, cursor: sum.cursor, error }))
    const [done, failed] = [sum.done + step.done, sum.failed + step.failed]
    sum = { ...step, done, failed, reason: sum.reason ?? step.reason }
  } while (sum.error === undefined && sum.cursor !== undefined && mayContinue?.(sum) !== false)
  return sum
}

/** Yields the jobs as JSON lines, oldest first, a page at a time. A page can be empty. */
export async function* exportJobs(
  queue: Queue<Buffer, Buffer>,
  filter: Omit<Listing, 'limit' | 'order' | 'cursor'>,
): AsyncGenerator<string[], void> {
  let cursor: string | undefined
  do {
    const listing = { ...filter, order: 'oldest', limit: exportedPerStep, cursor } as const
    const page = await queue[queueLink].selector().list(listing)
    yield page.jobs.map(({ ref: _, data, result, bullmqOptions, ...job }) => {
      const options = bullmqOptions ? fieldOf('bullmqOptions', Buffer.from(bullmqOptions)) : ''
      const rest = JSON.stringify(job).slice(0, -1)
      return `${rest}${options}${fieldOf('data', data)}${fieldOf('result', result)}}\n`
    })
    cursor = page.cursor
  } while (cursor !== undefined)
}

/** JSON is copied, not parsed, to keep 64-bit numbers. Its line breaks are outside its strings. */
function fieldOf(name: string, bytes: Buffer | null | undefined): string {
  if (bytes === undefined || bytes === null) return ''
  const encoding = isUtf8(bytes) ? 'utf8' : 'base64'
  const text = bytes.toString(encoding)
  if (encoding === 'utf8' && isJson(text)) return `,"${name}":${text.replace(/[\r\n]/g, '')}`
  return `,"${name}":${JSON.stringify(text)},"${name}Encoding":"${encoding}"`
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
