// Waits for the jobs of a job store to finish, and reports their progress.

import { Buffer } from 'node:buffer'
import { addedHeader, type DescribedJob, type JobEvent } from '@klamm/protocol/jobs'
import { retryDelayKey, retryTimeKey } from '../../error-marks.ts'
import { abortedError, KafkaError } from '../../errors.ts'
import type { StoreReceipt } from '../adding/job-adder.ts'
import type { Wait } from '../backend/backend.ts'
import { whenPrepared } from '../backend/preparing.ts'
import { shortPollMs } from '../common/limits.ts'
import { copyOfFields, fromCopy } from '../errors/error-copies.ts'
import {
  closedError,
  endError,
  isDenied,
  jobGoneError,
  waitTimeoutError,
} from '../errors/errors.ts'
import { timeOfId } from '../payloads/records.ts'
import { bytesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { StoreIds } from '../store/store-ids.ts'
import { isFinished, type JobReader } from './job-reader.ts'
import { type Follower, WatchSession } from './watch-session.ts'

type AwaitedJob = Omit<StoreReceipt, 'duplicate'>

interface Followed {
  readonly id: string
  count: number
}

export class JobWaiter<Result> {
  readonly #store: Store<unknown, Result>
  readonly #reader: JobReader<unknown, Result>
  readonly #ids: StoreIds
  readonly #sessions = new Map<number, WatchSession>()
  readonly #waits = new Set<Follower>()
  /** The waits whose job may come to any partition, and how many of those each follows. */
  readonly #everywhere = new Map<Follower, Followed>()
  #isClosed = false
  /** Why no job starts, if the latest check has found a reason. */
  #outlook: string | undefined
  #isChecking = false

  constructor(store: Store<unknown, Result>, reader: JobReader<unknown, Result>, ids: StoreIds) {
    this.#store = store
    this.#reader = reader
    this.#ids = ids
    store.leaders.onChange(() => {
      for (const [follower, followed] of this.#everywhere) this.#followAll(follower, followed)
    })
  }

  async wait(job: AwaitedJob, { timeoutMs, signal, onProgress }: Wait): Promise<Result> {
    const { format, context } = this.#store
    const { id } = job
    if (this.#isClosed) throw closedError(context.name)
    if (signal?.aborted) throw abortedError(signal)
    const { promise, resolve, reject } = Promise.withResolvers<JobEvent>()
    let reported: string | undefined
    let isMissed = false
    /** Of a debounced job: the number that it had when the wait began. */
    let number: number | undefined
    const follower: Follower = {
      onFailure: reject,
      onEvent: event => {
        // The end of the job that a debounced one was blocked behind.
        if (event.hasSuccessor && (number === undefined || (event.number ?? 0) < number)) {
          return void this.#follow(job, follower).catch(reject)
        }
        number ??= event.number
        try {
          if (event.state === null && !isMissed) {
            isMissed = true
            this.#rejectIfGone(job, follower).catch(() => {}) // The wait goes on.
          }
          const { progress = reported } = event
          if (progress !== reported) onProgress?.(format.progress.decode(bytesOf(progress), id))
          reported = progress
          if (isFinished(event.state)) resolve(event)
        } catch (error) {
          reject(error)
        }
      },
    }
    const onTimeout = (): void =>
      reject(waitTimeoutError(context.name, id, timeoutMs, this.#outlook))
    const { clock } = context.core.env
    const endMs = clock.monotonicMs() + timeoutMs
    let timer = clock.setTimer(Math.max(timeoutMs >> 1, timeoutMs - 1_000), () => {
      this.#checkWorkers()
      timer = clock.setTimer(Math.max(0, endMs - clock.monotonicMs()), onTimeout)
    })
    const onAbort = (): void => reject(abortedError(signal as AbortSignal))
    signal?.addEventListener('abort', onAbort)
    this.#waits.add(follower)
    this.#follow(job, follower).catch(reject)
    try {
      const { state, error, result, thrown } = await promise
      const cause = causeOfDeath(thrown)
      const failure = endError(`job ${id} in queue ${context.name}`, state, error, cause)
      if (failure !== undefined) throw failure
      if (result === undefined) return undefined as Result
      const bytes = bytesOf(result)
      const limit = { timeoutMs: Math.max(0, endMs - clock.monotonicMs()), signal }
      await whenPrepared(context, () => format.results.prepareDecoding(bytes), limit)
      return format.results.decode(bytes, id)
    } finally {
      timer.cancel()
      signal?.removeEventListener('abort', onAbort)
      this.#waits.delete(follower)
      this.#everywhere.delete(follower)
      for (const session of this.#sessions.values()) session.unfollow(id, follower)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const session of this.#sessions.values()) session[Symbol.dispose]()
    this.#sessions.clear()
    this.#everywhere.clear()
    for (const wait of this.#waits) wait.onFailure(closedError(this.#store.context.name))
  }

  /** Call shortly before a timeout, which must not wait for it. A failure only costs the hint. */
  #checkWorkers(): void {
    if (this.#isChecking) return
    this.#isChecking = true
    void Promise.allSettled([this.#reader.summary()]).then(([result]) => {
      const { paused, workers } = result.status === 'fulfilled' ? result.value : {}
      const ofWorkers = workers?.length === 0 ? 'no worker is connected; start one' : undefined
      this.#outlook = paused ? 'the queue is paused; resume it' : ofWorkers
      this.#isChecking = false
    })
  }

  async #follow(job: AwaitedJob, follower: Follower): Promise<void> {
    const isUnique = job.addedAt === undefined && timeOfId(job.id) !== undefined
    const own = job.partition ?? (isUnique ? undefined : await this.#locate(job, follower))
    if (this.#isClosed || !this.#waits.has(follower)) return
    if (own === undefined) this.#followAll(follower, { id: job.id, count: 0 })
    else this.#sessionOf(own).follow(job.id, follower)
  }

  #followAll(follower: Follower, followed: Followed): void {
    this.#everywhere.set(follower, followed)
    for (; followed.count < this.#store.leaders.count; followed.count++) {
      this.#sessionOf(followed.count).follow(followed.id, follower)
    }
  }

  #sessionOf(partition: number): WatchSession {
    const session =
      this.#sessions.get(partition) ?? new WatchSession(this.#store.leaders, partition)
    this.#sessions.set(partition, session)
    return session
  }

  /**
   * Call when a partition does not know the id. The pause spares most waits these requests, and
   * lets a job that was produced to the topic catch up with the reservation of its id.
   */
  async #rejectIfGone(job: AwaitedJob, follower: Follower): Promise<void> {
    const { context, leaders } = this.#store
    const { env, scope } = context.core
    const { id } = job
    const kind = this.#ids.kindOf(id)
    const wasStored = job.isStored ?? kind === 'stored'
    if ((kind === 'early' && !wasStored) || job.addedAt !== undefined) return
    for (let isChecked = false; !isChecked;) {
      await env.clock.sleep(shortPollMs, scope.signal)
      if (!this.#waits.has(follower)) return
      try {
        const reserved = (at: number) => leaders.query(at, { op: 'reserved', ids: [id] })
        if (!(wasStored || (await leaders.each(reserved)).flat().includes(true))) return
        const found = await this.#reader.find(id)
        if (found === undefined) follower.onFailure(jobGoneError(context.name, id))
        else if (job.partition !== undefined && this.#waits.has(follower) && !this.#isClosed) {
          // A job in another partition has taken the id.
          this.#followAll(follower, { id, count: 0 })
        }
        isChecked = true
      } catch (error) {
        isChecked = !(KafkaError.is(error) && error.retriable)
      }
    }
  }

  /**
   * Finds the partition of a job whose id may have been used before; undefined if the id is
   * unknown. While the job is still outside the store, a watch would report the end of the earlier
   * one.
   */
  async #locate(
    { id, addedAt = 0, target, isDebounced }: AwaitedJob,
    follower: Follower,
  ): Promise<number | undefined> {
    const { env, scope } = this.#store.context.core
    let readsHeaders = isDebounced
    while (this.#waits.has(follower)) {
      try {
        const { job, partition } = (await this.#reader.find(id, readsHeaders ? ['data'] : [])) ?? {}
        if (job === undefined) return undefined
        // An earlier job in another partition will end as cancelled, when this one replaces it.
        const isElsewhere = (target ?? partition) !== partition
        const sinceMs = isElsewhere || isDebounced ? addedAtOf(job) : (job.finishedAt ?? addedAt)
        if (partition !== undefined && sinceMs >= addedAt) return partition
      } catch (error) {
        // A user may wait for results without the permission to read jobs.
        if (readsHeaders && isDenied(error)) readsHeaders = false
        else if (!(KafkaError.is(error) && error.retriable)) throw error
      }
      await env.clock.sleep(shortPollMs, scope.signal)
    }
    return undefined
  }
}

/** The later of the times by the broker's clock and by that of its client, which may be ahead. */
function addedAtOf({ addedAt, payload }: DescribedJob): number {
  const header = payload?.headers?.findLast(([key]) => key === addedHeader)?.[1]
  return Math.max(addedAt, Number(Buffer.from(header ?? '', 'base64').toString()) || 0)
}

/** A handler that passes on the error keeps its own back-off. */
function causeOfDeath(thrown: string | undefined): unknown {
  const kept = (key: string, value: unknown): unknown =>
    key === retryDelayKey || key === retryTimeKey ? undefined : value
  try {
    return thrown && fromCopy(copyOfFields(JSON.parse(thrown, kept).error), {})
  } catch {
    // Another client has sent it. The caller still gets the error's text.
    return undefined
  }
}
