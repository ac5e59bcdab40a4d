// Waits for the jobs of a job store to finish, and reports their progress.

import type { JobEvent } from '@klamm/protocol/jobs'
import { abortedError, KafkaError } from '../../errors.ts'
import type { Wait } from '../backend.ts'
import { closedError, endError, waitTimeoutError } from '../errors.ts'
import { shortPollMs } from '../limits.ts'
import { whenPrepared } from '../preparing.ts'
import { timeOfId } from '../records.ts'
import type { StoreReceipt } from './job-adder.ts'
import { bytesOf } from './job-format.ts'
import { isFinished, type JobReader } from './job-reader.ts'
import type { Store } from './store.ts'
import { type Follower, WatchSession } from './watch-session.ts'

type AwaitedJob = Omit<StoreReceipt, 'duplicate'>

export class JobWaiter<Result> {
  readonly #store: Store<unknown, Result>
  readonly #reader: JobReader<unknown, Result>
  readonly #sessions = new Map<number, WatchSession>()
  readonly #waits = new Set<Follower>()
  #isClosed = false

  constructor(store: Store<unknown, Result>, reader: JobReader<unknown, Result>) {
    this.#store = store
    this.#reader = reader
  }

  async wait(job: AwaitedJob, { timeoutMs, signal, onProgress }: Wait): Promise<Result> {
    const { format, context } = this.#store
    const { id } = job
    if (this.#isClosed) throw closedError(context.name)
    if (signal?.aborted) throw abortedError(signal)
    const { promise, resolve, reject } = Promise.withResolvers<JobEvent>()
    let reported: string | undefined
    const follower: Follower = {
      onFailure: reject,
      onEvent(event) {
        try {
          const { progress = reported } = event
          if (progress !== reported) onProgress?.(format.progress.decode(bytesOf(progress), id))
          reported = progress
          if (isFinished(event.state)) resolve(event)
        } catch (error) {
          reject(error)
        }
      },
    }
    const onTimeout = (): void => reject(waitTimeoutError(context.name, id, timeoutMs))
    const { clock } = context.core.env
    const endMs = clock.monotonicMs() + timeoutMs
    const timer = clock.setTimer(timeoutMs, onTimeout)
    const onAbort = (): void => reject(abortedError(signal as AbortSignal))
    signal?.addEventListener('abort', onAbort)
    this.#waits.add(follower)
    this.#follow(job, follower).catch(reject)
    try {
      const { state, error, result } = await promise
      const failure = endError(`job ${id} in queue ${context.name}`, state, error)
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
      for (const session of this.#sessions.values()) session.unfollow(id, follower)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const session of this.#sessions.values()) session[Symbol.dispose]()
    this.#sessions.clear()
    for (const wait of this.#waits) wait.onFailure(closedError(this.#store.context.name))
  }

  async #follow(job: AwaitedJob, follower: Follower): Promise<void> {
    const { leaders } = this.#store
    const isUnique = job.addedAt === undefined && timeOfId(job.id) !== undefined
    const own = job.partition ?? (isUnique ? undefined : await this.#locate(job, follower))
    if (this.#isClosed || !this.#waits.has(follower)) return
    for (let partition = 0; partition < leaders.count; partition++) {
      if ((own ?? partition) !== partition) continue
      const session = this.#sessions.get(partition) ?? new WatchSession(leaders, partition)
      this.#sessions.set(partition, session)
      session.follow(job.id, follower)
    }
  }

  /**
   * Finds the partition of a job whose id may have been used before; undefined if the id is
   * unknown. While the job is still outside the store, a watch would report the end of the earlier
   * one.
   */
  async #locate({ id, addedAt = 0 }: AwaitedJob, follower: Follower): Promise<number | undefined> {
    const { env, scope } = this.#store.context.core
    while (this.#waits.has(follower)) {
      try {
        const { job, partition } = (await this.#reader.find(id)) ?? {}
        if (job === undefined) return undefined
        if (partition !== undefined && (job.finishedAt ?? addedAt) >= addedAt) return partition
      } catch (error) {
        if (!(KafkaError.is(error) && error.retriable)) throw error
      }
      await env.clock.sleep(shortPollMs, scope.signal)
    }
    return undefined
  }
}
