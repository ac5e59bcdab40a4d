// Sends requests to the leaders of a job store's partitions.

import { Buffer } from 'node:buffer'
import { murmur2, partitionOfHash, TransientSet } from '@klamm/base'
import {
  type AlterJobs,
  attachData,
  type ClaimJobs,
  DescribeJobs,
  type JobsRequest,
  type JobsResponse,
} from '@klamm/protocol'
import type { ClaimJobsResult, JobQueries, JobQuery } from '@klamm/protocol/jobs'
import { errorOf } from '../../admin/results.ts'
import { shouldRetry } from '../../admin/retry-loop.ts'
import type { ClientCore } from '../../core.ts'
import { isHandedOver, KafkaError } from '../../errors.ts'
import type { LastingProblem } from '../../lasting-problem.ts'
import { silentMs } from '../../limits.ts'
import type { Watch } from '../../metadata/metadata.ts'
import type { Lane } from '../../network/brokers.ts'
import { pause, retrying } from '../../network/retry.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { deliveryMs, shortPollMs, upgradeLagMs } from '../common/limits.ts'
import { closedError } from '../errors/errors.ts'
import { textOf } from '../payloads/records.ts'
import type { Polls } from './polls.ts'

type JobsApi = typeof AlterJobs | typeof ClaimJobs | typeof DescribeJobs

const activities = { AlterJobs: 'storing jobs', ClaimJobs: 'a worker', DescribeJobs: 'a query' }

export interface SendOptions {
  readonly lane?: Lane | undefined
  /** The longest that the broker may hold the request. */
  readonly waitMs?: number | undefined
}

/** A body whose large jobs have their data beside the JSON. */
export interface BodyWithData {
  readonly text: string
  readonly data: readonly Uint8Array[]
}

interface Pending {
  readonly partition: number
  readonly leaderId: number
  readonly reject: (error: unknown) => void
}

/** The queues that have logged the brokers' `klamm.queue.warning`. */
const warned = new WeakSet<ClientCore>()

export class Leaders implements Disposable {
  readonly core: ClientCore
  readonly polls: Polls
  readonly name: string
  readonly topic: string
  readonly #watch: Watch
  readonly #pending = new TransientSet<Pending>()
  readonly #listeners = new Set<() => void>()
  #count: number
  /** The most partitions that a broker has reported. It is reset if the topic is replaced. */
  #reportedCount = 0

  constructor({ core, name, topics }: QueueContext, polls: Polls) {
    this.core = core
    this.polls = polls
    this.name = name
    this.topic = topics.normal
    this.#count = core.metadata.cached(this.topic)?.partitions.length ?? 1
    this.#watch = core.metadata.watch([this.topic], { looksForMissing: false })
    this.#watch.onChange(() => this.#onMetadata())
  }

  /** The number of partitions. */
  get count(): number {
    return this.#count
  }

  /** Calls the listener when the partitions or their leaders have changed. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  /** The partition that Kafka's producers choose for this key. */
  partitionOf(key: string, count: number = this.#count): number {
    return count === 1 ? 0 : partitionOfHash(murmur2(Buffer.from(key)), count)
  }

  /** Call when a broker has refused this number of partitions. */
  async waitForOtherCount(count: number): Promise<void> {
    const { env, options, scope, metadata } = this.core
    const deadlineMs = env.clock.monotonicMs() + deliveryMs
    await retrying(env, { retry: options.retry, deadlineMs, closed: scope.signal }, async () => {
      if (this.#count === count) await metadata.topics([this.topic])
      if (this.#count !== count) return
      const message = `the new partitions of queue ${this.name} are not known yet`
      throw new KafkaError('LEADER_NOT_AVAILABLE', message, { topic: this.topic })
    })
  }

  /** Calls `work` for all partitions at once, and then for those that its responses reveal. */
  async each<T>(work: (partition: number) => Promise<T>): Promise<T[]> {
    const results: T[] = []
    while (results.length < this.#count) {
      const [first, count] = [results.length, this.#count]
      const parts = Array.from({ length: count - first }, (_, i) => work(first + i))
      results.push(...(await Promise.all(parts)))
      if (this.#reportedCount > count) await this.waitForOtherCount(count)
    }
    return results
  }

  /** Calls `work` with the number of partitions, and again if its responses reveal more. */
  async withCount<T>(work: (count: number) => Promise<T>): Promise<T> {
    for (;;) {
      const count = this.#count
      const result = await work(count)
      if (Math.max(this.#count, this.#reportedCount) <= count) return result
      await this.waitForOtherCount(count)
    }
  }

  /**
   * Sends one request, without retries. `body` gets the time that the request may wait. Rejects as
   * soon as the partition has another leader.
   */
  async send<T>(
    api: JobsApi,
    partition: number,
    body: (waitMs: number) => string | BodyWithData,
    { lane, waitMs = 0 }: SendOptions = {},
  ): Promise<T> {
    const { core, topic } = this
    const problem = core.problem.of(activities[api.name])
    const leaderId = this.#leaderOf(partition) ?? (await this.#findLeader(partition, problem))
    const { probed } = this.polls
    const isProbe = waitMs > 0 && !probed.has(leaderId)
    const askedMs = isProbe ? Math.min(waitMs, shortPollMs) : waitMs
    const content = body(askedMs)
    // A small `Buffer` is part of a shared block, which a request would keep alive while it waits.
    const request = () => ({ topic, partitionIndex: partition, ...fieldsOf(content) })
    const options = { lane, timeoutMs: core.options.requestTimeoutMs + askedMs }
    const sentMs = core.env.clock.monotonicMs()
    const sent = core.brokers.request(leaderId, api, request, options)
    const { promise, resolve, reject } = Promise.withResolvers<Awaited<typeof sent>>()
    const pending = { partition, leaderId, reject }
    sent.then(resolve, reject)
    this.#pending.add(pending)
    if (isProbe) probed.add(leaderId)
    try {
      const response = await promise
      if (response.partitionCount > this.#count) {
        this.#reportedCount = Math.max(this.#reportedCount, response.partitionCount)
        core.metadata.invalidate(topic)
      }
      if (response.errorCode === 0 && response.errorMessage && !warned.has(core)) {
        warned.add(core)
        core.env.log.warn(response.errorMessage, { queue: this.name })
      }
      if (response.errorCode === 0 && problem.isFailing) problem.succeeded(`${topic}-${partition}`)
      if (response.errorCode === 0) return resultOf(response) as T
      const where = { topic, partition, brokerId: leaderId }
      throw errorOf(response.errorCode, response.errorMessage, `queue ${this.name}`, where)
    } catch (error) {
      if (!KafkaError.is(error) || !error.retriable) throw error
      core.metadata.invalidate(topic)
      // A leader that has held the request was working, unless the connection logs its silence.
      if (askedMs > silentMs && core.env.clock.monotonicMs() - sentMs > silentMs)
        problem.interrupted(`${topic}-${partition}`)
      problem.failed(error, `${topic}-${partition}`)
      throw error
    } finally {
      this.#pending.delete(pending)
      if (isProbe) probed.delete(leaderId)
    }
  }

  /** Retries until the client's request timeout. */
  async query<N extends keyof JobQueries>(
    partition: number,
    query: JobQuery<N> & { readonly op: N },
  ): Promise<JobQueries[N][1]> {
    const { env, options, scope } = this.core
    if (scope.signal.aborted) throw closedError(this.name)
    const startMs = env.clock.monotonicMs()
    const text = JSON.stringify(query)
    const retries = {
      retry: options.retry,
      deadlineMs: startMs + options.requestTimeoutMs,
      problem: this.core.problem,
      closed: scope.signal,
      isRetriable: (error: unknown) =>
        !isHandedOver(error) && mayRetry(error, env.clock.monotonicMs() - startMs),
    }
    return await retrying(env, retries, () => this.send(DescribeJobs, partition, () => text))
  }

  /** Repeats the query until it is answered with true. Resolves with false after `timeoutMs`. */
  async poll(
    partition: number,
    query: JobQuery<'delivered' | 'keptIn' | 'retriesReported'>,
    timeoutMs: number,
  ): Promise<boolean> {
    const { env, scope } = this.core
    const startMs = env.clock.monotonicMs()
    while (!(await this.query(partition, query))) {
      const elapsedMs = env.clock.monotonicMs() - startMs
      if (elapsedMs >= timeoutMs) return false
      const delayMs = Math.min(Math.ceil(elapsedMs / 2) + 1, shortPollMs)
      await pause(env.clock, delayMs, { closed: scope.signal })
    }
    return true
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]()
  }

  #leaderOf(partition: number): number | undefined {
    const leaderId = this.core.metadata.cached(this.topic)?.partitions[partition]?.leaderId
    return leaderId === -1 ? undefined : leaderId
  }

  async #findLeader(partition: number, problem: LastingProblem): Promise<number> {
    const { topic } = this
    this.core.metadata.invalidate(topic)
    try {
      await this.core.metadata.topic(topic)
    } catch (cause) {
      if (!KafkaError.is(cause) || cause.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw cause
      const { code, retriable } = cause
      problem.failed(cause, `${topic}-${partition}`) // `Metadata` logs the other causes.
      throw new KafkaError(code, `queue ${this.name} does not exist`, { topic, retriable, cause })
    }
    const leaderId = this.#leaderOf(partition)
    if (leaderId !== undefined) return leaderId
    const message = `queue ${this.name} is unavailable: no running instance serves it`
    throw new KafkaError('LEADER_NOT_AVAILABLE', message, { topic, partition })
  }

  #onMetadata(): void {
    const { topic } = this
    const count = this.core.metadata.cached(topic)?.partitions.length ?? this.#count
    if (count < this.#count) this.#reportedCount = 0
    this.#count = count
    for (const { partition, leaderId, reject } of this.#pending.values()) {
      if ((this.#leaderOf(partition) ?? leaderId) === leaderId) continue
      const message = `queue ${this.name} has moved to another instance`
      reject(new KafkaError('NOT_LEADER_OR_FOLLOWER', message, { topic, partition }))
    }
    for (const listener of this.#listeners) listener()
  }
}

function fieldsOf(body: string | BodyWithData): Pick<JobsRequest, 'body' | 'data'> {
  if (typeof body === 'string') return { body: Buffer.from(body), data: [] }
  return { body: Buffer.from(body.text), data: body.data }
}

function resultOf({ body, data }: JobsResponse): unknown {
  const result: unknown = JSON.parse(textOf(body))
  if (data.length === 0 || attachData((result as ClaimJobsResult).jobs, data)) return result
  throw new KafkaError('ERR_PROTOCOL', 'the data of a response does not match its jobs')
}

/** Whether to repeat a request that has been failing for `elapsedMs`. */
export function mayRetry(error: unknown, elapsedMs: number): boolean {
  if (!KafkaError.is(error)) return false
  if (error.code === 'INVALID_TOPIC_EXCEPTION') return elapsedMs < upgradeLagMs
  return shouldRetry(error, elapsedMs)
}
