// Looks up, lists and counts the jobs of a job store, across its partitions.

import { maxCrashHolds, mergedHeld, mergedUnhandled, stuckAcross } from '@klamm/protocol/job-holds'
import {
  type DescribedJob,
  type JobCriteria,
  type JobPart,
  type JobQueries,
  type JobQuery,
  jobLimits,
  jobParts,
  jobStates,
  type Page,
  type StoreSummary,
} from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { checkOneOf, formatValue } from '../../option-checks.ts'
import { whenPrepared } from '../backend/preparing.ts'
import { endError } from '../errors/errors.ts'
import { checkLabel, limitOf } from '../options/options.ts'
import { bytesOf, referenceTo, tryDecode } from '../store/job-format.ts'
import { pageAcross } from '../store/merged-pages.ts'
import type { Store } from '../store/store.ts'
import type {
  JobDetails,
  JobFilter,
  JobPage,
  JobState,
  QueueSummary,
} from '../types/lookup-types.ts'
import type { DeadLetter, DelayedJob, JobCounts, JobStatus, WaitingJob } from '../types/types.ts'

type ListQuery = Omit<JobQuery<'list'>, 'op'>
type ListedJob = JobQueries['list'][1]['items'][number] & { readonly partition: number }

/** A filter that differs between partitions. */
interface Narrowing {
  readonly rounds: number
  readonly criteria: (partition: number) => JobCriteria
}

export interface FoundJob {
  readonly job: DescribedJob
  readonly partition: number
}

export function isFinished(state: JobState | null): boolean {
  return state === 'completed' || state === 'dead' || state === 'cancelled'
}

export class JobReader<Data, Result> {
  readonly #store: Store<Data, Result>

  constructor(store: Store<Data, Result>) {
    this.#store = store
  }

  /** Finds the latest job with an id; one that is not finished comes first. */
  async find(id: string, parts: readonly JobPart[] = []): Promise<FoundJob | undefined> {
    const { leaders } = this.#store
    const found = await leaders.each(async partition => {
      const [job] = await leaders.query(partition, { op: 'find', ids: [id], parts })
      return job ? [{ job, partition }] : []
    })
    const rank = ({ job }: FoundJob): number => (job.isOutdated ? 2 : Number(isFinished(job.state)))
    return found.flat().sort((a, b) => rank(a) - rank(b) || b.job.addedAt - a.job.addedAt)[0]
  }

  async job(id: string): Promise<JobDetails<Data, Result> | undefined> {
    const { job } = (await this.find(id, jobParts)) ?? {}
    if (job === undefined || job.isOutdated) return undefined
    const { format } = this.#store
    // As in lists, a value that cannot be decoded must not hide its job.
    await format.steps.prepareDecoding(job.steps)?.catch(() => {})
    await format.prepareListed([job])
    const { attempts = [], log = [], steps = [], dependencies = [], dependents = [] } = job
    return {
      ...format.info(job),
      attempts,
      log: log.map(([at, text]) => ({ at, text })),
      steps: steps.map(({ name, kind, startedAt, until, error, errors, retryAt, ...step }) => ({
        ...{ name, kind, startedAt, until, error, errors, retryAt },
        ...(step.event !== undefined && { event: step.event }),
        ...(step.events !== undefined && { events: step.events }),
        stack: step.stack,
        endedAt: step.endedAt ?? step.failedAt,
        value: tryDecode(format.steps, step.value, id).value,
        child: step.child && referenceTo(step.child),
      })),
      dependencies: dependencies.map(each => {
        return { ...referenceTo(each), ref: each.ref, state: each.state, error: each.error }
      }),
      dependents: dependents.map(each => ({ ...referenceTo(each), ref: each.ref })),
      bullmqOptions: job.bullmqOptions,
    }
  }

  async status(id: string): Promise<JobStatus<Result>> {
    const { format, context } = this.#store
    const { job } = (await this.find(id, ['progress', 'result'])) ?? {}
    if (job === undefined || job.isOutdated) return { state: 'pending' }
    const { state, runAt, error, attemptsMade, result } = job
    const progress = job.progress && { progress: format.progress.decode(bytesOf(job.progress), id) }
    if (state === 'delayed') return { state, ...progress, ...(runAt !== undefined && { runAt }) }
    if (state === 'cancelled') return { state, ...progress }
    if (state === 'dead') return { state, ...progress, error: `${error}`, attemptsMade }
    if (state !== 'completed')
      return { state: 'pending', ...progress, ...(job.held && { held: job.held }) }
    const failure = endError(`job ${id} in queue ${context.name}`, state, error)
    if (failure !== undefined) throw failure
    if (result === undefined) return { state, ...progress }
    const bytes = bytesOf(result)
    const timeoutMs = context.core.options.requestTimeoutMs
    await whenPrepared(context, () => format.results.prepareDecoding(bytes), { timeoutMs })
    return { state, ...progress, result: format.results.decode(bytes, id) }
  }

  async page(filter: JobFilter): Promise<JobPage<Data, Result>> {
    const names = ['state', 'name', 'group', 'search', 'order', 'cursor']
    const limit = limitOf('getJobs', filter, names)
    const { state, name, group, search, order = 'newest', cursor } = filter
    checkOneOf('state', state, jobStates)
    checkOneOf('order', order, ['newest', 'oldest'])
    if (group !== undefined) checkLabel('group', group)
    if (search !== undefined && search !== '') checkLabel('search', search)
    if (name !== undefined && name !== '') checkLabel('name', name)
    if (cursor !== undefined && typeof cursor !== 'string') {
      throw invalid(`cursor must be that of an earlier page, got ${formatValue(cursor)}`)
    }
    const parts = ['data', 'result', 'progress'] as const
    const query = { state, name, group, search: search || undefined, order, parts, limit, cursor }
    const page = await this.list(query)
    await this.#store.format.prepareListed(page.items)
    return { jobs: page.items.map(job => this.#store.format.info(job)), cursor: page.cursor }
  }

  async waiting(limit: number): Promise<WaitingJob<Data>[]> {
    const waiting = await this.#all({ state: 'waiting', order: 'run', limit })
    const active = await this.#all({ state: 'active', order: 'oldest', limit })
    const running = new Set(active.map(({ id, addedAt }) => `${addedAt} ${id}`))
    const jobs = [
      ...active,
      ...waiting.filter(({ id, addedAt }) => !running.has(`${addedAt} ${id}`)),
    ]
    const { format } = this.#store
    return jobs.slice(0, limit).map(job => ({ ...format.stored(job), timestamp: job.timestamp }))
  }

  async delayed(limit: number): Promise<DelayedJob<Data>[]> {
    const jobs = await this.#all({ state: 'delayed', order: 'oldest', limit })
    return jobs.map(job => {
      const { runAt = job.timestamp, error } = job
      return { ...this.#store.format.stored(job), runAt, error: error?.slice(0, 500) }
    })
  }

  async dead(limit: number): Promise<DeadLetter<Data>[]> {
    const jobs = await this.#all({ state: 'dead', order: 'oldest', limit })
    return jobs.map(job => {
      const { error = 'unknown error', stack, finishedAt: failedAt = job.timestamp } = job
      return { ...this.#store.format.stored(job), error, ...(stack && { stack }), failedAt }
    })
  }

  async counts(): Promise<JobCounts> {
    const { counts, oldestWaitingAt } = await this.summary()
    const { waiting, active, delayed, dead } = counts
    return { waiting, active, delayed, dead, oldestWaitingAt }
  }

  async summary(): Promise<QueueSummary> {
    return await summarize(this.#store)
  }

  async #all(query: ListQuery): Promise<ListedJob[]> {
    const jobs: ListedJob[] = []
    let cursor: string | undefined
    do {
      const limit = query.limit - jobs.length
      const page = await this.list({ ...query, parts: ['data'], limit, cursor })
      jobs.push(...page.items)
      cursor = page.cursor
    } while (cursor !== undefined && jobs.length < query.limit)
    await this.#store.format.prepareListed(jobs)
    return jobs
  }

  list(query: ListQuery, narrowing?: Narrowing): Promise<Page<ListedJob>> {
    const { leaders } = this.#store
    const { state, order } = query
    const limit = Math.min(query.limit, jobLimits.items)
    const fetch = async (partition: number, cursor: string | undefined) => {
      const own = { ...query, ...narrowing?.criteria(partition), limit, cursor }
      const page = await leaders.query(partition, { ...own, op: 'list' })
      return { ...page, items: page.items.map(job => ({ ...job, partition })) }
    }
    const timeOf = (job: DescribedJob): number => {
      if (state === undefined) return job.addedAt
      return job.finishedAt ?? job.runAt ?? (state === 'waiting' ? job.timestamp : job.addedAt)
    }
    const compare = (a: DescribedJob, b: DescribedJob): number => {
      const byPriority = order === 'run' ? (a.rules?.priority ?? 0) - (b.rules?.priority ?? 0) : 0
      return byPriority || (order === 'newest' ? timeOf(b) - timeOf(a) : timeOf(a) - timeOf(b))
    }
    const options = { limit: query.limit, cursor: query.cursor, compare, rounds: narrowing?.rounds }
    return pageAcross<ListedJob>(leaders, fetch, options)
  }
}

export async function summarize({
  leaders,
  context,
}: Pick<Store, 'leaders' | 'context'>): Promise<QueueSummary> {
  const all = await leaders.each(partition => leaders.query(partition, { op: 'summary' }))
  const errors = all.flatMap(({ lastError }) => lastError ?? [])
  const limits = all[0]?.limits
  const stuck = stuckAcross(all, context.core.env.clock.wallMs())
  const unhandled = mergedUnhandled(all.map(each => each.unhandled))
  const held = mergedHeld(all.map(each => each.held))
  const heldAfterCrash = all.flatMap(each => each.heldAfterCrash ?? []).slice(0, maxCrashHolds)
  const withWaiting = all.filter(each => each.counts.waiting > 0)
  return {
    counts: sums(all.map(each => each.counts)),
    ...sums(all.map(({ retrying, bytes }) => ({ retrying, bytes }))),
    oldestWaitingAt: earliest(all.map(each => each.oldestWaitingAt)),
    nextDueAt: earliest(all.map(each => each.nextDueAt)),
    paused: all.some(({ isPaused }) => isPaused),
    heldBy: withWaiting.every(({ heldBy }) => heldBy !== undefined)
      ? withWaiting[0]?.heldBy
      : undefined,
    ...tooNewIn(all),
    ...(unhandled && { unhandled }),
    ...(held && { held }),
    ...(heldAfterCrash.length > 0 && { heldAfterCrash }),
    ...(all.some(each => each.invalid) && {
      invalid: sums(all.flatMap(each => each.invalid ?? [])),
    }),
    ...(all.some(each => each.deadBytes) && sums(all.map(({ deadBytes = 0 }) => ({ deadBytes })))),
    ...(all.some(each => each.keptResultBytes) &&
      sums(all.map(({ keptResultBytes = 0 }) => ({ keptResultBytes })))),
    ...(stuck && { stuck }),
    ...(all.some(each => each.overdue) && sums(all.map(({ overdue = 0 }) => ({ overdue })))),
    totals: sums(all.map(({ totals }) => totals)),
    lastError: errors.sort((a, b) => b.at - a.at)[0],
    ...(all[0]?.states !== undefined && sums(all.map(({ states = 0 }) => ({ states })))),
    workers: workersIn(all),
    bullmq: limits && {
      concurrency: limits.concurrency ?? false,
      limiter: limits.rate ? { max: limits.rate.max, duration: limits.rate.windowMs } : false,
    },
  }
}

function sums<Name extends string>(all: readonly Record<Name, number>[]): Record<Name, number> {
  const total: Record<string, number> = {}
  for (const each of all) {
    for (const [name, count] of Object.entries<number>(each))
      total[name] = (total[name] ?? 0) + count
  }
  return total
}

function earliest(times: readonly (number | undefined)[]): number | undefined {
  const known = times.filter(time => time !== undefined)
  return known.length === 0 ? undefined : Math.min(...known)
}

function tooNewIn(all: readonly StoreSummary[]): Pick<QueueSummary, 'tooNew'> {
  const found = all.flatMap(({ tooNew }) => tooNew ?? [])
  if (found.length === 0) return {}
  const jobs = found.reduce((sum, each) => sum + each.jobs, 0)
  return { tooNew: { jobs, version: Math.max(...found.map(({ version }) => version)) } }
}

function workersIn(all: readonly StoreSummary[]): QueueSummary['workers'] {
  const byName = new Map<string, QueueSummary['workers'][number]>()
  for (const { label: name, active, version } of all.flatMap(({ workers }) => workers)) {
    const sum = active + (byName.get(name)?.active ?? 0)
    byName.set(name, { name, active: sum, ...(version && { version }) })
  }
  return [...byName.values()]
}
