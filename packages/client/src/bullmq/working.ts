// The part of the backend for workers: claiming jobs, their locks, and the ends of attempts.

import {
  type BullmqCommand,
  type BullmqCommands,
  bullmqLimits,
  type Claimer,
  noToken,
} from '@klamm/protocol/bullmq'
import { jobLimits } from '@klamm/protocol/jobs'
import type { IQueueBackend, KeepJobs, MinimalJob } from 'bullmq'
import { KafkaError } from '../errors.ts'
import { within } from '../network/with-timeout.ts'
import { warnOfUnconfirmed } from '../queue/common/unconfirmed.ts'
import { hasCode } from '../queue/errors/errors.ts'
import type { Connection } from './connection.ts'
import { asOutage, resultTooLarge } from './errors.ts'
import { encoded, failureOf, nextJobOf, positive } from './job-json.ts'
import type { QueueContext } from './queue-context.ts'
import type { Result } from './session.ts'

type Keep = boolean | number | KeepJobs | undefined
type Finished = Promise<{ result: unknown[]; finishedOn: number }>
type Argument<N extends 'moveToDelayed' | 'moveToWaitingChildren' | 'retryJob'> = Parameters<
  IQueueBackend[N]
>
type Ending = 'finish' | 'delay' | 'retry' | 'release' | 'waitForChildren'

const defaultLockMs = 30_000

export class Working {
  readonly #queue: QueueContext
  readonly #connection: Connection
  /** The ids of the jobs that this worker has claimed and not yet reported on. */
  readonly #held = new Set<string>()
  /** Those of them whose results are on their way. */
  readonly #ended = new Set<string>()
  #hasUnconfirmedResults = false
  /** The claims under way. */
  #claiming = 0
  /** Set once the client's embedded broker is closing. It is called when no job is held. */
  #onIdle: (() => void) | undefined

  constructor(queue: QueueContext, connection: Connection) {
    this.#queue = queue
    this.#connection = connection
    if (queue.given.role === 'worker') queue.session.onCluster(() => this.#closeWithOwner())
  }

  #closeWithOwner(): void {
    const { session, events } = this.#queue
    const { owner } = session.links
    if (owner === undefined || owner.isClosed) return
    const closed = new AbortController()
    const destroy = (): Promise<void> => {
      session.hurry()
      return this.#connection.close(true)
    }
    events.once('close', () => closed.abort())
    owner.adopt({
      isConsumer: true,
      closed: closed.signal,
      close: ms => this.#drain(ms),
      destroy,
      hasUnconfirmedResults: () => this.#hasUnconfirmedResults,
    })
  }

  /** Takes no more jobs, and lets the running ones finish. */
  async #drain(timeoutMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onIdle = resolve
    this.#queue.withdrawClaims()
    this.#noteIfIdle()
    if (this.#queue.closing === undefined) {
      const { clock, log } = this.#queue.link.core.env
      // The timeout only ends the wait; each job reports its own outcome.
      await within(promise, clock, timeoutMs, 'finishing jobs', {}).catch(() => {})
      this.#hasUnconfirmedResults ||= this.#ended.size > 0
      if (this.#ended.size > 0) warnOfUnconfirmed(log, this.#queue.given.name, [...this.#ended])
    }
    await this.#connection.close()
  }

  #noteIfIdle(): void {
    if (this.#held.size + this.#claiming === 0) this.#onIdle?.()
  }

  #claimer(token: string | undefined, name = this.#queue.given.options.name): Claimer | undefined {
    if (this.#onIdle !== undefined || this.#queue.closing !== undefined) return undefined
    const { lockDuration: lockMs = defaultLockMs, limiter } = this.#queue.given.options
    const limit = limiter && { max: limiter.max, duration: limiter.duration }
    return { worker: this.#queue.id, name, token: token ?? '', lockMs, limiter: limit }
  }

  #next({ claimed }: Result<'claim'>): unknown[] {
    if (claimed?.job !== undefined) this.#held.add(claimed.job.id)
    const isEmpty = claimed !== undefined && (claimed.job ?? claimed.limitedMs) === undefined
    this.#queue.empty = isEmpty ? { dueAt: claimed.dueAt, isConfirmed: false } : undefined
    return nextJobOf(claimed)
  }

  moveToActive(token: string, name?: string): Promise<unknown[]> {
    return this.#queue.looping(async () => {
      const claimer = this.#claimer(token, name)
      // A rate limit makes the worker wait quietly.
      if (claimer === undefined) return nextJobOf({ limitedMs: 1_000 })
      // BullMQ claims after each wait. The leader stores every command, even one that finds no job.
      const { empty } = this.#queue
      if (empty?.isConfirmed && (empty.dueAt === undefined || this.#queue.now() < empty.dueAt)) {
        empty.isConfirmed = false
        return nextJobOf({ dueAt: empty.dueAt })
      }
      this.#claiming += 1
      try {
        const result = await this.#queue.claim(claimer)
        return result === undefined ? nextJobOf(undefined) : this.#next(result)
      } finally {
        this.#claiming -= 1
        this.#noteIfIdle()
      }
    })
  }

  /** An outage must not become the job's error: BullMQ repeats the call instead. */
  async #end<N extends Ending>(given: BullmqCommand<N> & { readonly do: N }, command: string) {
    const { id } = given as BullmqCommand<Ending>
    if (given.do === 'finish' && this.#held.has(id)) this.#ended.add(id)
    try {
      const result = await this.#queue.run<N>(given, { command, id, state: 'active' })
      this.#ended.delete(id)
      if (result.value !== false) this.#held.delete(id)
      const next = this.#next(result as Result<'claim'>)
      const hasNews = given.do === 'finish' ? next.some(Boolean) : next[0] !== null
      return { value: result.value, next: hasNews ? next : [] }
    } catch (error) {
      const isOutage = KafkaError.is(error) && (error.retriable || error.mayBeStored)
      if (!isOutage) for (const each of [this.#held, this.#ended]) each.delete(id)
      throw isOutage ? asOutage(error) : error
    } finally {
      this.#noteIfIdle()
    }
  }

  async moveToCompleted(
    job: MinimalJob,
    value: unknown,
    keep: Keep,
    token: string,
    fetchNext: boolean,
  ): Finished {
    const json = JSON.stringify(value) ?? 'null'
    const result = encoded(json)
    const kept = keepOf(keep ?? this.#queue.given.options.removeOnComplete)
    try {
      return await this.#finish(job, token, fetchNext, result, undefined, kept)
    } catch (error) {
      throw hasCode(error, 'MESSAGE_TOO_LARGE') ? resultTooLarge(json, error) : error
    }
  }

  async moveToFailed(
    job: MinimalJob,
    failedReason: string,
    keep: Keep,
    token: string,
    fetchNext: boolean,
    fields?: Record<string, unknown>,
  ): Finished {
    const failure = failureOf({ ...fields, failedReason })
    const kept = keepOf(keep ?? this.#queue.given.options.removeOnFail)
    return await this.#finish(job, token, fetchNext, undefined, failure, kept)
  }

  async #finish(
    job: MinimalJob,
    token: string | undefined,
    fetchNext: boolean,
    result: string | undefined,
    failure: BullmqCommands['finish'][0]['failure'],
    keep: BullmqCommands['finish'][0]['keep'],
  ): Finished {
    const now = this.#queue.now()
    const points = positive(this.#queue.given.options.metrics?.maxDataPoints)
    const command = {
      do: 'finish',
      id: `${job.id}`,
      token: token ?? '',
      now,
      result,
      failure,
      keep,
      attempts: positive(job.opts.attempts) ?? 0,
      dataPoints: points && Math.min(Math.ceil(points), bullmqLimits.dataPoints),
      claimer: fetchNext ? this.#claimer(token) : undefined,
    } as const
    return { result: (await this.#end(command, 'moveToFinished')).next, finishedOn: now }
  }

  async moveToDelayed(...given: Argument<'moveToDelayed'>): Promise<unknown[]> {
    const [id, now, delay, token = noToken, { skipAttempt, fieldsToUpdate, fetchNext } = {}] = given
    const failure = skipAttempt ? undefined : failureOf(fieldsToUpdate)
    const claimer = fetchNext ? this.#claimer(token) : undefined
    const command = {
      do: 'delay',
      id,
      token,
      now,
      delay: positive(delay) ?? 0,
      failure,
      claimer,
    } as const
    return (await this.#end(command, 'moveToDelayed')).next
  }

  async retryJob(...[id, lifo, token = noToken, options]: Argument<'retryJob'>): Promise<void> {
    const failure = failureOf(options?.fieldsToUpdate)
    await this.#end(
      { do: 'retry', id, token, now: this.#queue.now(), lifo: Boolean(lifo), failure },
      'retryJob',
    )
  }

  async moveJobFromActiveToWait(id: string, token: string = noToken): Promise<number> {
    return (await this.#end({ do: 'release', id, token }, 'moveJobFromActiveToWait')).value
  }

  async moveToWaitingChildren(
    ...[id, token, options]: Argument<'moveToWaitingChildren'>
  ): Promise<boolean> {
    const child = options?.child && `${options.child.queue}:${options.child.id}`
    const command = { do: 'waitForChildren', id, token: token ?? '', child } as const
    return (await this.#end(command, 'moveToWaitingChildren')).value
  }

  async extendLock(id: string, token: string, duration: number): Promise<number> {
    return 1 - (await this.extendLocks([id], [token], duration)).length
  }

  async extendLocks(ids: string[], tokens: string[], ms: number): Promise<string[]> {
    const locks = ids.map((id, i) => ({ id, token: tokens[i] ?? '' }))
    const lost: string[] = []
    for (let i = 0; i < locks.length;) {
      const part = await this.#queue.ask({
        do: 'extend',
        locks: locks.slice(i, i + jobLimits.items),
        ms,
      })
      lost.push(...part.lost)
      i += part.count
    }
    return lost
  }

  moveStalledJobsToWait(): Promise<string[]> {
    const { maxStalledCount: maxStalls = 1, stalledInterval: intervalMs = 30_000 } =
      this.#queue.given.options
    return this.#queue.looping(async () => {
      // Only an active job can stall, and a query writes nothing.
      if (this.#held.size === 0) {
        const { counts } = await this.#queue.link.query({ get: 'overview' })
        if (counts.active === 0) return []
      }
      const stalled: string[] = []
      let cursor: string | undefined
      do {
        const batch = await this.#queue.ask({ do: 'sweep', maxStalls, intervalMs, cursor })
        stalled.push(...batch.ids)
        cursor = batch.cursor
      } while (cursor !== undefined)
      return stalled
    })
  }
}

/** Undefined keeps all jobs. */
function keepOf(keep: Keep): BullmqCommands['finish'][0]['keep'] {
  if (keep === undefined || keep === false) return undefined
  const given: { count?: number; age?: number; limit?: number } =
    typeof keep === 'object' ? keep : { count: keep === true ? 0 : keep }
  const valid = (value: number | undefined): number | undefined =>
    typeof value === 'number' && value >= 0 && Number.isFinite(value) ? value : undefined
  return { count: valid(given.count), age: valid(given.age), limit: valid(given.limit) }
}
