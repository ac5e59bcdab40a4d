// Reads one BullMQ queue in Redis, and changes nothing. It uses BullMQ's API, apart from what this
// lacks: a job's due time and log length, the expiry of keys, counters and the last event.

import { splitLast } from '@klamm/client/internal/bullmq'
import { type BullmqState, bullmqLimits, type ChildSet, childSets } from '@klamm/protocol/bullmq'
import type { IQueueBackend, JobJson, JobSchedulerJson, JobType, Queue } from 'bullmq'
import type { RedisServer } from './redis.ts'

export type CopiedState = Exclude<BullmqState, 'active'>

/** BullMQ 5 moves the waiting jobs of a paused queue to the list `paused`, which runs first. */
export const lists = [
  'paused',
  'wait',
  'prioritized',
  'delayed',
  'waiting-children',
  'failed',
  'completed',
] as const
export type List = (typeof lists)[number]

export interface Survey {
  readonly exists: boolean
  readonly isPaused: boolean
  readonly counts: Readonly<Record<List | 'active' | 'schedulers', number>>
  /** The global concurrency and rate limit, as BullMQ's fields of the queue. */
  readonly limits: readonly (readonly [string, string])[]
  readonly lastEvent: string | undefined
}

export interface SourceChild {
  readonly set: ChildSet
  readonly key: string
  /** The result as JSON, or the reason of an ignored failure. */
  readonly value?: string | undefined
}

export interface SourceJob {
  readonly id: string
  readonly state: CopiedState
  readonly json: JobJson
  readonly logs: readonly string[]
  readonly children: readonly SourceChild[]
  readonly dueAt: number | undefined
  /** Set if a deduplication key still names the job. */
  readonly deduplication: { readonly id: string; readonly ttl?: number } | undefined
  readonly isPending: boolean
  readonly next: JobJson | undefined
}

/** Why one job or scheduler cannot be copied. */
export class Refusal extends Error {}

/** The score of a delayed job is its due time, times this, plus a counter. */
const scoresPerMs = 0x1000
/** A hundred years, which is the most that brokers accept. */
const maxTtlMs = 3_155_760_000_000

export class SourceQueue {
  readonly name: string
  readonly qualifiedName: string
  readonly #server: RedisServer
  readonly #queue: Queue
  readonly #backend: IQueueBackend
  readonly #withCompleted: boolean

  /** `name` is what messages call the queue. */
  constructor(server: RedisServer, qualifiedName: string, name: string, withCompleted: boolean) {
    this.name = name
    this.qualifiedName = qualifiedName
    this.#withCompleted = withCompleted
    this.#server = server
    this.#queue = server.queue(...splitLast(qualifiedName))
    this.#backend = this.#queue.getBackend()
  }

  survey(): Promise<Survey> {
    return this.#server.read(async () => {
      const meta = await this.#backend.getQueueMeta()
      const counts = await this.#queue.getJobCounts(...([...lists, 'active'] as JobType[]))
      if (!this.#withCompleted) counts.completed = 0
      const schedulers = await this.#queue.getJobSchedulersCount()
      const events = this.#queue.toKey('events')
      const [last] = await this.#server.client.xrevrange(events, '+', '-', 'COUNT', 1)
      return {
        exists: Object.keys(meta).length > 0 || Object.values(counts).some(count => count > 0),
        isPaused: 'paused' in meta,
        counts: { ...counts, schedulers } as Survey['counts'],
        limits: Object.entries(meta).filter(([name]) =>
          /^(?:concurrency|max|duration)$/.test(name),
        ),
        lastEvent: last?.[0],
      }
    })
  }

  /** The last number that was used as an id, and the window of the rate limit. */
  async counters(): Promise<{ lastId: number; limiter: [number, number] | undefined }> {
    const lastId = Number(
      await this.#server.read(() => this.#server.client.get(this.#queue.toKey('id'))),
    )
    const window = await this.expiring('limiter')
    const count = Math.min(Number(window?.value), Number.MAX_SAFE_INTEGER)
    return { lastId, limiter: window && [count, window.ttl] }
  }

  /** Undefined unless the queue has this key, and it expires. */
  expiring(name: string): Promise<{ value: string; ttl: number } | undefined> {
    const [{ client }, key] = [this.#server, this.#queue.toKey(name)]
    return this.#server.read(async () => {
      const ttl = Math.min(await client.pttl(key), maxTtlMs)
      const value = ttl > 0 ? await client.get(key) : null
      return value === null ? undefined : { value, ttl }
    })
  }

  /** In the order in which the jobs would run. `end` is exclusive, and within the list. */
  async ids(list: List, start: number, end: number): Promise<string[]> {
    const [ids = []] = await this.#server.read(() =>
      this.#backend.getRanges([list as JobType], start, end - 1, true),
    )
    return list === 'paused' || list === 'wait' ? ids.toReversed() : ids
  }

  /** Undefined for a job that does not exist, or has completed and is not wanted. */
  async stateOf(id: string): Promise<CopiedState | undefined> {
    const state = await this.#server.read(() => this.#queue.getJobState(id))
    if ((state === 'completed' && !this.#withCompleted) || state === 'unknown') return undefined
    if (state === 'active') throw new Refusal('it is running')
    return state === 'waiting' ? 'wait' : state
  }

  /** Undefined if the job has been removed. */
  async job(id: string, state: CopiedState): Promise<SourceJob | undefined> {
    const { logLines, flowJobs } = bullmqLimits
    const [json, count, counts, score] = await this.#server.read(() =>
      Promise.all([
        this.#backend.getJobData(id).catch(unreadable),
        // Asking for the log of every job would double the time of an import.
        this.#server.client.llen(this.#queue.toKey(`${id}:logs`)),
        this.#backend.getDependencyCounts(id, [...childSets]),
        state === 'delayed' ? this.#server.client.zscore(this.#queue.toKey('delayed'), id) : null,
      ]),
    )
    if (json === undefined) return undefined
    if (json instanceof Refusal) throw json
    const childCount = counts.reduce((sum, each) => sum + each, 0)
    if (count > logLines)
      throw new Refusal(`it has ${count} log lines, but the limit is ${logLines}`)
    if (childCount > flowJobs) {
      throw new Refusal(`it has ${childCount} children, but the limit is ${flowJobs}`)
    }
    return await this.#server.read(async () => ({
      ...{ id, state, json },
      logs: count === 0 ? [] : (await this.#queue.getJobLogs(id, 0, logLines - 1)).logs,
      children: childCount === 0 ? [] : await this.#children(id),
      dueAt: score === null ? undefined : Math.floor(Number(score) / scoresPerMs),
      deduplication: await this.#deduplication(id, json.deduplicationId),
      isPending: await this.#isPending(id, json),
      next: await this.#next(id, json),
    }))
  }

  /** What `keepLastIfActive` has kept during an attempt. It is stored like a job, in no list. */
  async #next(jobId: string, job: JobJson): Promise<JobJson | undefined> {
    const key = `dn:${job.deduplicationId}`
    const json = job.deduplicationId && (await this.#backend.getJobData(key))
    if (!json || !(await this.#deduplication(jobId, job.deduplicationId))) return undefined
    const id = (await this.#server.client.hget(this.#queue.toKey(key), 'jid')) ?? ''
    return { ...json, id, timestamp: job.timestamp }
  }

  async #children(id: string): Promise<SourceChild[]> {
    const { unprocessed = [] } = await this.#backend.getDependencies(id, {})
    // Without a page, BullMQ gives the ignored children as the failed ones.
    const page = { failed: { cursor: 0, count: bullmqLimits.flowJobs } }
    const { failed = [] } = await this.#backend.getDependencies(id, page)
    const withValues = (set: ChildSet, values: Record<string, string>): SourceChild[] =>
      Object.entries(values).map(([key, value]) => ({ set, key, value }))
    return [
      ...unprocessed.map(key => ({ set: 'unprocessed', key }) as const),
      ...withValues('processed', await this.#backend.getProcessedChildrenValues(id)),
      ...withValues('ignored', await this.#backend.getIgnoredChildrenFailures(id)),
      ...failed.map(key => ({ set: 'failed', key }) as const),
    ]
  }

  async #deduplication(jobId: string, id: string | undefined): Promise<SourceJob['deduplication']> {
    if (id === undefined || (await this.#queue.getDeduplicationJobId(id)) !== jobId)
      return undefined
    const ttl = await this.#server.client.pttl(this.#queue.toKey(`de:${id}`))
    if (ttl === -1) return { id }
    return ttl > 0 ? { id, ttl } : undefined
  }

  async #isPending(id: string, { repeatJobKey, attemptsStarted }: JobJson): Promise<boolean> {
    if (repeatJobKey === undefined || attemptsStarted > 0) return false
    const [, next] = await this.#backend.getJobScheduler(repeatJobKey)
    return id === pendingIdOf(repeatJobKey, Number(next))
  }

  /** `getJobSchedulers` would delete the entries that it cannot read. `end` is exclusive. */
  async schedulerIds(start: number, end: number): Promise<string[]> {
    const withTimes = await this.#server.read(() =>
      this.#backend.getJobSchedulersRange(start, end - 1, true),
    )
    return withTimes.filter((_, i) => i % 2 === 0)
  }

  async scheduler(id: string): Promise<JobSchedulerJson> {
    const found = await this.#server.read(async () => {
      const isScheduler = await this.#backend.isJobScheduler(id)
      return isScheduler ? await this.#queue.getJobScheduler(id).catch(unreadable) : undefined
    })
    if (found instanceof Refusal) throw found
    if (found !== undefined) return found
    throw new Refusal(
      'it was added with the old option `repeat`; declare it with upsertJobScheduler',
    )
  }
}

export function pendingIdOf(schedulerId: string, next: number): string {
  return `repeat:${schedulerId}:${next}`
}

function unreadable(error: unknown): Refusal {
  if (error instanceof SyntaxError) return new Refusal('BullMQ cannot parse what Redis has of it')
  throw error
}
