// The part of the backend that adds, changes and removes jobs, schedulers and settings.

import { type BullmqState, childSets } from '@klamm/protocol/bullmq'
import type {
  IQueueBackend,
  JobJson,
  JobProgress,
  JobsOptions,
  MinimalJob,
  RepeatableOptions,
  RetryOptions,
} from 'bullmq'
import { addFlow, descendantsOf, settle, withParent } from './children.ts'
import { deniedError, isDenial } from './errors.ts'
import { encoded, iterationOf, newJobOf, positive, schedulerOptions } from './job-json.ts'
import { splitLast } from './names.ts'
import type { QueueContext } from './queue-context.ts'
import { listOf } from './reading.ts'
import { checkVersion } from './version.ts'

type Given<N extends 'addJobs' | 'addFlow' | 'obliterate'> = Parameters<IQueueBackend[N]>

/** A large bulk goes in parts that fit the client's buffer. A job counts more than its data. */
const [bulkPartLength, bulkJobLength] = [4 * 1024 * 1024, 400]
const noLimit = Number.MAX_SAFE_INTEGER

export class Changing {
  readonly #queue: QueueContext

  constructor(queue: QueueContext) {
    this.#queue = queue
  }

  async addJob(json: JobJson, id: string): Promise<string> {
    const subject = { command: 'addJob', parentKey: json.parentKey }
    const plain = newJobOf(json, id)
    const job = json.parent
      ? await withParent(this.#queue.session, this.#queue.qualifiedName, json, plain)
      : plain
    if (isDenial(job)) throw deniedError(job, subject)
    return (await this.#queue.run({ do: 'add', job }, subject)).value as string
  }

  /** As with Redis, a job that is refused does not keep the others from being added. */
  async addJobs(...[entries, onAdded]: Given<'addJobs'>): Promise<string[]> {
    const results: PromiseSettledResult<string>[] = []
    let [part, length] = [[] as Promise<string>[], 0]
    for (const [i, { job, jobId }] of entries.entries()) {
      part.push(this.addJob(job, jobId))
      length += job.data.length + bulkJobLength
      if (length < bulkPartLength && i + 1 < entries.length) continue
      results.push(...(await Promise.allSettled(part)))
      ;[part, length] = [[], 0]
    }
    const ids: string[] = []
    for (const [i, result] of results.entries()) {
      if (result.status === 'rejected') continue
      ids.push(result.value)
      onAdded?.(i, result.value)
    }
    const failed = results.find(each => each.status === 'rejected')
    if (failed !== undefined) throw failed.reason
    return ids
  }

  async addFlow(...[entries]: Given<'addFlow'>): Promise<[null, string | number][]> {
    return (await addFlow(this.#queue.session, entries)).map(result => [null, result])
  }

  async addJobScheduler(
    id: string,
    nextMillis: number,
    data: string,
    template: JobsOptions,
    repeat: RepeatableOptions,
    options: JobsOptions,
  ): Promise<[string, number]> {
    const scheduler = {
      id: `${id}`,
      name: `${repeat.name}`,
      data: encoded(data),
      options: schedulerOptions(template),
      pattern: repeat.pattern || undefined,
      tz: repeat.tz || undefined,
      every: repeat.every ? Number(repeat.every) : undefined,
      offset: positive(repeat.offset),
      limit: positive(repeat.limit),
      startDate: positive(repeat.startDate),
      endDate: positive(repeat.endDate),
    }
    const next = iterationOf(options, nextMillis)
    const command = { do: 'setScheduler', now: this.#queue.now(), scheduler, next } as const
    return [...(await this.#queue.ask(command, { command: 'addJobScheduler' }))]
  }

  updateJobSchedulerNextMillis(
    id: string,
    nextMillis: number,
    _data: string,
    options: JobsOptions,
    after = '-',
  ): Promise<string | null> {
    const next = iterationOf(options, nextMillis)
    return this.#queue.ask({ do: 'advanceScheduler', now: this.#queue.now(), id, after, next })
  }

  /** 0 means that it was removed. */
  async removeJobScheduler(id: string): Promise<number> {
    return (await this.#queue.ask({ do: 'removeScheduler', id: `${id}` })) ? 0 : 1
  }

  async retryFinishedJob(
    job: MinimalJob,
    state: 'failed' | 'completed',
    options: RetryOptions = {},
  ): Promise<void> {
    const [id, lifo] = [`${job.id}`, Boolean(job.opts.lifo)]
    const { resetAttemptsMade: resetsMade, resetAttemptsStarted: resetsStarted } = options
    const command = { do: 'revive', id, state, lifo, resetsMade, resetsStarted } as const
    await this.#queue.run(command, { command: 'reprocessJob', id, state })
  }

  async retryFinishedJobs(
    state: 'failed' | 'completed' = 'failed',
    count = 1_000,
    until: number = this.#queue.now(),
  ): Promise<number> {
    return Number(
      await this.#queue.ask({ do: 'reviveAll', state, count, until: Math.min(until, noLimit) }),
    )
  }

  async promoteJobs(count = 1_000): Promise<number> {
    return Number(
      await this.#queue.ask({ do: 'reviveAll', state: 'delayed', count, until: noLimit }),
    )
  }

  async promote(id: string): Promise<void> {
    await this.#queue.run({ do: 'promote', id }, { command: 'promote', id, state: 'delayed' })
  }

  async changeDelay(id: string, delay: number): Promise<void> {
    const command = {
      do: 'changeDelay',
      id,
      now: this.#queue.now(),
      delay: positive(delay) ?? 0,
    } as const
    await this.#queue.run(command, { command: 'changeDelay', id, state: 'delayed' })
  }

  async changePriority(id: string, priority = 0, lifo = false): Promise<void> {
    await this.#queue.run(
      { do: 'changePriority', id, priority, lifo },
      { command: 'changePriority', id },
    )
  }

  async updateData({ id = '' }: MinimalJob, value: unknown): Promise<void> {
    const data = encoded(JSON.stringify(value) ?? '{}')
    await this.#queue.run({ do: 'updateData', id, data }, { command: 'updateData', id })
  }

  async updateProgress(id: string, progress: JobProgress): Promise<void> {
    const value = encoded(JSON.stringify(progress) ?? '0')
    await this.#queue.run({ do: 'progress', id, value }, { command: 'updateProgress', id })
  }

  addLog(id: string, text: string, keep?: number): Promise<number> {
    return this.#queue.ask(
      { do: 'log', id, text: `${text}`, keep: positive(keep) },
      { command: 'addLog', id },
    )
  }

  async clearLogs(id: string, keep?: number): Promise<void> {
    await this.#queue.link.command({ do: 'log', id, keep: positive(keep) ?? 0 })
  }

  /** 0 means that the job, or a child that would go with it, is running. */
  async remove(given: string, removeChildren: boolean): Promise<number> {
    const id = `${given}`
    const remove = (children: 'keep' | 'remove' | 'ask') =>
      this.#queue.ask({ do: 'remove', id, children }, { command: 'removeJob', id })
    let outcome = await remove(removeChildren ? 'ask' : 'keep')
    if (outcome === 'hasChildren') {
      const tree = await descendantsOf(
        this.#queue.session,
        { queue: this.#queue.qualifiedName, id },
        childSets,
      )
      outcome = tree.isLocked ? 'locked' : await remove('remove')
      if (outcome === 'removed') await settle(this.#queue.session, tree.levels.slice(1), false)
    }
    return outcome === 'removed' ? 1 : 0
  }

  async removeUnprocessedChildren(id: string): Promise<void> {
    const root = { queue: this.#queue.qualifiedName, id }
    const { levels } = await descendantsOf(this.#queue.session, root, ['unprocessed'])
    await this.#queue.run({ do: 'removeUnprocessedChildren', id })
    await settle(this.#queue.session, levels.slice(1), false)
  }

  async removeChildDependency(id: string, parentKey: string): Promise<boolean> {
    const subject = { command: 'removeChildDependency', id, parentKey }
    const child = await this.#queue.link.query({ get: 'state', id })
    if (child === null) throw deniedError({ denied: 'noJob' }, subject)
    const [queue, parent] = splitLast(parentKey ?? '')
    const link = queue === '' ? undefined : this.#queue.session.link(queue)
    if (link === undefined || (await link.query({ get: 'state', id: parent })) === null) {
      throw deniedError({ denied: 'noParent' }, subject)
    }
    const query = {
      id: parent,
      set: 'unprocessed',
      key: this.#queue.toKey(id),
      skip: 0,
      limit: 1,
    } as const
    if ((await link.query({ get: 'children', ...query })).items.length === 0) return false
    await this.#queue.run({ do: 'detach', id }, subject)
    return true
  }

  async removeDeduplicationKey(id: string, jobId?: string): Promise<number> {
    return Number(await this.#queue.ask({ do: 'removeDeduplication', id: `${id}`, jobId }))
  }

  deleteDeduplicationKey(id: string): Promise<number> {
    return this.removeDeduplicationKey(id)
  }

  async #clean(state: BullmqState, until: number | undefined, limit: number): Promise<string[]> {
    const ids: string[] = []
    let cursor: string | undefined
    do {
      const batch = await this.#queue.ask({
        do: 'clean',
        state,
        until,
        limit: limit - ids.length,
        cursor,
      })
      // Draining a long queue must not collect all its ids.
      if (until !== undefined) ids.push(...batch.ids)
      cursor = batch.cursor
    } while (cursor !== undefined)
    return ids
  }

  async cleanJobsByState(type: string, until: number, limit = 0): Promise<string[]> {
    const state = listOf(type)
    const isEmpty = state === undefined || state === 'schedulers'
    const ids = isEmpty ? [] : await this.#clean(state, until, limit || noLimit)
    await this.#queue.run({ do: 'publish', fields: ['event', 'cleaned', 'count', `${ids.length}`] })
    return ids
  }

  async drain(withDelayed: boolean): Promise<void> {
    const states = ['wait', 'prioritized', ...(withDelayed ? (['delayed'] as const) : [])] as const
    await Promise.all(states.map(state => this.#clean(state, undefined, noLimit)))
  }

  /** 1 means that there is more to remove. */
  async obliterate(...[{ force }]: Given<'obliterate'>): Promise<number> {
    if (await this.#queue.ask({ do: 'obliterate', force: Boolean(force) })) return 1
    await this.#queue.link.deleteIfUnused()
    return 0
  }

  /** A store has no orphans, and no deprecated keys. */
  async removeOrphanedJobs(): Promise<number> {
    return 0
  }

  async removeDeprecatedPriorityKey(): Promise<number> {
    return 0
  }

  async pause(isPaused: boolean): Promise<void> {
    await this.#queue.run({ do: 'pause', isPaused })
  }

  async setQueueMeta(values: Record<string, string | number>): Promise<number> {
    // This is where a bundled BullMQ, which has no package.json, tells its version.
    const version = /^bullmq:(.+)/.exec(`${values.version}`)?.[1]
    if (version !== undefined) await this.#queue.looping(async () => checkVersion(version))
    const fields = Object.entries(values).map(([name, value]) => [name, `${value}`] as const)
    return await this.#queue.ask({ do: 'setMeta', fields })
  }

  removeQueueMetaFields(names: string[]): Promise<number> {
    return this.#queue.ask({ do: 'setMeta', fields: names.map(name => [name, null] as const) })
  }

  async setRateLimit(ms: number): Promise<void> {
    await this.#queue.run({ do: 'holdLimiter', ms })
  }

  async removeRateLimitKey(): Promise<number> {
    return Number(await this.#queue.ask({ do: 'holdLimiter', ms: 0 }))
  }

  trimEvents(keep: number): Promise<number> {
    return this.#queue.ask({ do: 'trimEvents', keep })
  }

  publishEvent(fields: Record<string, string | number>, keep: number): Promise<string> {
    return this.#queue.ask({
      do: 'publish',
      fields: Object.entries(fields).flat().map(String),
      keep,
    })
  }
}
