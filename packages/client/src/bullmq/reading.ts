// The part of the backend that reads: jobs, lists, counts, children, schedulers and metrics.

import {
  type BullmqChild,
  type BullmqOverview,
  type BullmqState,
  bullmqStates,
  type ChildSet,
  childSets,
  type StoredScheduler,
} from '@klamm/protocol/bullmq'
import { jobLimits } from '@klamm/protocol/jobs'
import type { IQueueBackend, JobJson, JobState } from 'bullmq'
import { childrenOf } from './children.ts'
import { decoded, jobJsonOf } from './job-json.ts'
import { splitLast } from './names.ts'
import type { QueueContext } from './queue-context.ts'
import { isDatabaseField } from './redis-database.ts'

type List = BullmqState | 'schedulers'
type Returned<N extends keyof IQueueBackend> = IQueueBackend[N] extends (...args: never) => infer R
  ? Awaited<R>
  : never

const all = Number.POSITIVE_INFINITY

/** Undefined for a list that is always empty, such as `paused`. */
export function listOf(type: string): List | undefined {
  if (type === 'waiting') return 'wait'
  return type === 'repeat' ? 'schedulers' : bullmqStates.find(each => each === type)
}

/** Both ends are included, and a negative one counts from the end of the list. */
async function sliceOf(
  start: number,
  end: number,
  count: () => Promise<number>,
): Promise<[skip: number, limit: number]> {
  const length = start < 0 || end < -1 ? await count() : all
  const skip = Math.floor(start < 0 ? Math.max(0, length + start) : start)
  return [skip, Math.max(0, Math.floor(end < 0 ? length + end : end) + 1 - skip)]
}

function keyOf({ queue, id }: BullmqChild): string {
  return `${queue}:${id}`
}

export class Reading {
  readonly #queue: QueueContext

  constructor(queue: QueueContext) {
    this.#queue = queue
  }

  async #overview(): Promise<BullmqOverview> {
    return await this.#queue.link.query({ get: 'overview' })
  }

  async getJobData(id: string): Promise<JobJson | undefined> {
    const job = await this.#queue.link.query({ get: 'job', id: `${id}` })
    return job === null ? undefined : jobJsonOf(job)
  }

  async getState(id: string): Promise<JobState | 'unknown'> {
    const state = (await this.#queue.link.query({ get: 'state', id: `${id}` }))?.state
    return state === 'wait' ? 'waiting' : (state ?? 'unknown')
  }

  async isJobInState(state: string, id: string): Promise<boolean> {
    if (state !== 'paused' && listOf(state) === undefined)
      throw new Error(`Unknown job state: ${state}`)
    return (await this.getState(id)) === (state === 'wait' ? 'waiting' : state)
  }

  /** 0 for a job that has not finished, 1 if completed, 2 if failed, and -1 if unknown. */
  async isFinished(id: string, withValue = false): Promise<number | [number, string]> {
    const job = await this.#queue.link.query({ get: 'job', id: `${id}` })
    let answer: [number, string] = [0, '']
    if (job === null) answer = [-1, `Missing key for job ${this.#queue.toKey(id)}. isFinished`]
    else if (job.state === 'completed') answer = [1, decoded(job.result ?? '') || 'null']
    else if (job.state === 'failed') answer = [2, job.failure?.reason ?? '']
    return withValue ? answer : answer[0]
  }

  async getDeduplicationJobId(id: string): Promise<string | null> {
    return await this.#queue.link.query({ get: 'deduplicated', id: `${id}` })
  }

  async getJobLogs(
    id: string,
    start: number,
    end: number,
    asc: boolean,
  ): Promise<Returned<'getJobLogs'>> {
    const read = (skip: number, limit: number) =>
      this.#queue.link.query({
        get: 'logs',
        id: `${id}`,
        skip,
        limit: Math.min(limit, jobLimits.items),
      })
    const { count } = await read(0, 1)
    const [from, wanted] = await sliceOf(start, end, async () => count)
    const limit = Math.min(wanted, count - from)
    const skip = asc ? from : count - from - limit
    const logs: string[] = []
    while (logs.length < limit) {
      const { items } = await read(skip + logs.length, limit - logs.length)
      if (items.length === 0) break
      logs.push(...items)
    }
    return { logs: asc ? logs : logs.reverse(), count }
  }

  async getCounts(types: string[], dueBefore?: number): Promise<number[]> {
    const { counts } = await this.#overview()
    const countOf = async (type: string): Promise<number> => {
      const list = listOf(type)
      if (list !== 'delayed' || dueBefore === undefined) return list ? counts[list] : 0
      return (await this.#walk(list, [2 ** 40, 1], false, Math.max(0, dueBefore))).skipped
    }
    return await Promise.all(types.map(countOf))
  }

  async getCountsPerPriority(priorities: number[]): Promise<number[]> {
    const isValid = (each: number): boolean =>
      Number.isInteger(each) && each >= 0 && each <= jobLimits.priority
    return await Promise.all(
      priorities.map(priority =>
        isValid(priority) ? this.#queue.link.query({ get: 'priority', priority }) : 0,
      ),
    )
  }

  async getRanges(types: string[], start = 0, end = 1, asc = false): Promise<[string][]> {
    const idsOf = async (type: string): Promise<string[]> => {
      const list = listOf(type)
      const ids = list === undefined ? [] : await this.#range(list, start, end, asc)
      // BullMQ reverses these two, because Redis has them newest first.
      return asc && (list === 'wait' || list === 'active') ? ids.reverse() : ids
    }
    return (await Promise.all(types.map(idsOf))) as [string][]
  }

  async #range(list: List, start: number, end: number, asc: boolean): Promise<string[]> {
    const slice = await sliceOf(start, end, async () => (await this.#overview()).counts[list])
    return (await this.#walk(list, slice, !asc)).ids
  }

  async #walk(
    state: List,
    [skip, wanted]: readonly [number, number],
    isBack: boolean,
    before?: number,
  ): Promise<{ ids: string[]; skipped: number }> {
    const ids: string[] = []
    let [skipped, cursor] = [0, undefined as string | undefined]
    while (ids.length < wanted) {
      const slice = { skip: skip - skipped, limit: Math.min(wanted - ids.length, jobLimits.items) }
      const page = await this.#queue.link.query({
        get: 'range',
        state,
        isBack,
        before,
        cursor,
        ...slice,
      })
      ids.push(...page.ids)
      skipped += page.skipped
      cursor = page.cursor
      if (cursor === undefined) break
    }
    return { ids, skipped }
  }

  async getDependencyCounts(id: string, types: string[]): Promise<number[]> {
    const counts = (await this.#queue.link.query({ get: 'state', id: `${id}` }))?.children
    return types.map(type => counts?.[childSets.find(each => each === type) ?? 'failed'] ?? 0)
  }

  async #children(id: string, set: ChildSet, skip = 0, limit = all) {
    const page = await childrenOf(this.#queue.link, `${id}`, set, skip, limit)
    const entryOf = async (child: BullmqChild): Promise<[string, string]> => {
      const value = child.value ?? (await this.#omittedValue(child, set))
      return [keyOf(child), set === 'processed' ? decoded(value) || 'null' : value]
    }
    const hasValues = set === 'processed' || set === 'ignored'
    const entries = hasValues ? await Promise.all(page.items.map(entryOf)) : []
    return { ...page, keys: page.items.map(keyOf), entries }
  }

  /** For a child whose parent had no room for a copy. */
  async #omittedValue(child: BullmqChild, set: ChildSet): Promise<string> {
    const job = await this.#queue.session.link(child.queue).query({ get: 'job', id: child.id })
    const value = set === 'processed' ? job?.result : job?.failure?.reason
    if (value !== undefined) return value
    const problem = `the child ${keyOf(child)} is gone, and its parent had no room for its result`
    throw new Error(`${problem}; keep such children, or return smaller results`)
  }

  async getProcessedChildrenValues(id: string): Promise<Record<string, string>> {
    return Object.fromEntries((await this.#children(id, 'processed')).entries)
  }

  async getIgnoredChildrenFailures(id: string): Promise<Record<string, string>> {
    return Object.fromEntries((await this.#children(id, 'ignored')).entries)
  }

  async getDependencies(
    id: string,
    options: Parameters<IQueueBackend['getDependencies']>[1] = {},
  ): Promise<Returned<'getDependencies'>> {
    const asked = childSets.filter(set => options[set])
    const result: Record<string, unknown> = {}
    const read = async (set: ChildSet): Promise<void> => {
      const { cursor = 0, count = asked.length > 0 ? 20 : all } = options[set] ?? {}
      const { keys, entries, count: total } = await this.#children(id, set, cursor, count)
      const values = entries.map(([key, value]) => [
        key,
        set === 'ignored' ? value : JSON.parse(value),
      ])
      result[set] = set === 'processed' || set === 'ignored' ? Object.fromEntries(values) : keys
      if (asked.length === 0) return
      const next = cursor + keys.length
      result[`next${set[0]?.toUpperCase()}${set.slice(1)}Cursor`] = next < total ? next : 0
    }
    await Promise.all((asked.length > 0 ? asked : childSets).map(read))
    return result
  }

  /** `key` names the processed or the unprocessed children of a job. */
  async paginate(
    key: string,
    { start, end, fetchJobs }: Parameters<IQueueBackend['paginate']>[1],
  ): Promise<Returned<'paginate'>> {
    const [id, type] = splitLast(key.slice(this.#queue.qualifiedName.length + 1))
    const set = type === 'processed' ? type : 'unprocessed'
    const page = await this.#children(id, set, start, end < 0 ? all : end - start + 1)
    const items =
      set === 'processed'
        ? page.entries.map(([id, value]) => ({ id, v: JSON.parse(value) as unknown }))
        : page.keys.map(id => ({ id }))
    const read = ({ queue, id }: BullmqChild) =>
      this.#queue.session.link(queue).query({ get: 'job', id })
    const jobs = fetchJobs ? await Promise.all(page.items.map(read)) : []
    // Like Redis, keep the place of a child that has been removed.
    const empty = { data: '{}', opts: {} } as JobJson
    return {
      cursor: '0',
      items,
      total: page.count,
      jobs: jobs.map(job => (job ? jobJsonOf(job) : empty)),
    }
  }

  async #scheduler(id: string): Promise<StoredScheduler | null> {
    return await this.#queue.link.query({ get: 'scheduler', id: `${id}` })
  }

  async isJobScheduler(id: string): Promise<boolean> {
    return (await this.#scheduler(id)) !== null
  }

  async getJobScheduler(id: string): Promise<[string[] | null, string | null]> {
    const scheduler = await this.#scheduler(id)
    if (scheduler === null) return [null, null]
    return [Object.entries(fieldsOf(scheduler)).flat(), `${scheduler.next}`]
  }

  async getJobSchedulerData(id: string): Promise<Record<string, string>> {
    const scheduler = await this.#scheduler(id)
    return scheduler === null ? {} : fieldsOf(scheduler)
  }

  async getJobSchedulersRange(start: number, end: number, asc: boolean): Promise<string[]> {
    const ids = await this.#range('schedulers', start, end, asc)
    const schedulers = await Promise.all(ids.map(id => this.#scheduler(id)))
    return schedulers.flatMap(each => (each === null ? [] : [each.id, `${each.next}`]))
  }

  async getJobSchedulersCount(): Promise<number> {
    return (await this.#overview()).counts.schedulers
  }

  async getQueueMeta(): Promise<Record<string, string>> {
    const { fields, isPaused } = await this.#overview()
    const shown = fields.filter(field => !isDatabaseField(field))
    return { ...Object.fromEntries(shown), ...(isPaused ? { paused: '1' } : {}) }
  }

  async getQueueMetaFields(names: string[]): Promise<(string | null)[]> {
    const fields = new Map(Object.entries(await this.getQueueMeta()))
    return names.map(name => fields.get(name) ?? null)
  }

  async getQueueMetaField(name: string): Promise<string | null> {
    return (await this.getQueueMetaFields([name]))[0] ?? null
  }

  async hasQueueMetaField(name: string): Promise<boolean> {
    return (await this.getQueueMetaField(name)) !== null
  }

  async isMaxed(): Promise<boolean> {
    const { fields, counts } = await this.#overview()
    return counts.active >= Number(new Map(fields).get('concurrency'))
  }

  /** Without any limit, -2 means that no window is open. */
  async getRateLimitTtl(maxJobs?: number): Promise<number> {
    const { fields, limiter } = await this.#overview()
    const max = maxJobs || Number(new Map(fields).get('max'))
    if (Number.isNaN(max)) return limiter?.leftMs ?? -2
    return limiter !== undefined && limiter.count >= max ? limiter.leftMs : 0
  }

  async getMetrics(
    state: 'completed' | 'failed',
    start = 0,
    end = -1,
  ): Promise<Returned<'getMetrics'>> {
    const metrics = await this.#queue.link.query({ get: 'metrics', state })
    const { count = 0, lastMs = 0, lastCount = 0, points = [] } = metrics ?? {}
    const [skip, limit] = await sliceOf(start, end, async () => points.length)
    const data = points.slice(skip, skip + limit).map(String)
    return [[`${count}`, `${lastMs}`, `${lastCount}`], data, points.length]
  }

  /** BullMQ parses the form of Redis's `CLIENT LIST`. */
  async getClientList(): Promise<string[]> {
    const { signal } = this.#queue.link.core.scope
    const clients = await this.#queue.link.wait(() => ({ for: 'clients' }), 0, signal)
    const word = (text: string): string => text.replace(/\s/g, '_')
    return [clients.map(({ id, name }) => `id=${word(id)} name=${word(name)}`).join('\n')]
  }
}

function fieldsOf({ id, next, jobId, iterations, data, options, ...rest }: StoredScheduler) {
  const filled = (json: string): string | undefined => (json === '{}' ? undefined : json)
  const fields = { ...rest, ic: iterations, data: filled(decoded(data)), opts: filled(options) }
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined)
  return Object.fromEntries(entries.map(([name, value]) => [name, `${value}`]))
}
