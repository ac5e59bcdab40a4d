// A process's connection to the job store of one BullMQ queue, which all its `Queue`, `Worker` and
// `QueueEvents` objects share. Commands keep their order, and a query sees the earlier commands.
// The exception is an add that waits for space in a full store.

import { DescribeJobs } from '@klamm/protocol'
import type {
  BullmqCommand,
  BullmqDenial,
  BullmqQueries,
  BullmqQuery,
  BullmqResult,
  BullmqWait,
  BullmqWaits,
} from '@klamm/protocol/bullmq'
import { jobLimits } from '@klamm/protocol/jobs'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { retrying } from '../network/retry.ts'
import type { QueueContext } from '../queue/cluster/stored-queue.ts'
import { deliveryMs } from '../queue/common/limits.ts'
import { hasCode, isDenied } from '../queue/errors/errors.ts'
import { deleteQueue, locate, setUp } from '../queue/setup/setup.ts'
import { Leaders, mayRetry } from '../queue/store/leaders.ts'
import type { Polls } from '../queue/store/polls.ts'
import { Lanes } from './lanes.ts'
import { klammNameOf } from './names.ts'
import { Presence } from './presence.ts'
import {
  checkSameDatabase,
  missingFields,
  type RedisDatabase,
  storedDatabase,
} from './redis-database.ts'

export interface LinkOptions {
  readonly qualifiedName: string
  /** That of the first object that uses the queue. */
  readonly database: RedisDatabase | undefined
  readonly core: ClientCore
  readonly openCore: () => ClientCore
  readonly polls: Polls
}

export interface OpenStore {
  readonly context: QueueContext
  readonly leaders: Leaders
  readonly lanes: Lanes
  /** Tells a queue that was deleted and created again from the earlier one. */
  readonly topicId: string | undefined
}

interface Read {
  readonly query: BullmqQuery
  readonly resolve: (answer: unknown) => void
  readonly reject: (error: unknown) => void
}

export class Link {
  readonly qualifiedName: string
  readonly core: ClientCore
  readonly presence: Presence
  /** Set once the queue has been opened. */
  lastTopic: string | undefined
  readonly #options: LinkOptions
  #store: OpenStore | undefined
  /** Set while the queue is being opened or deleted. Calls wait for it in their order. */
  #waiting: ((store: Promise<OpenStore>) => void)[] | undefined
  #lastCommand: Promise<unknown> = Promise.resolve()
  #lastAdd: Promise<unknown> = Promise.resolve()
  /** Resolves when the last add has been answered, or waits for space. */
  #lastAddTried: Promise<unknown> = Promise.resolve()
  readonly #reads: Read[] = []
  #isReading = false

  constructor(options: LinkOptions) {
    this.qualifiedName = options.qualifiedName
    this.core = options.core
    this.#options = options
    this.presence = new Presence(options.core)
  }

  get database(): RedisDatabase | undefined {
    return this.#options.database
  }

  /** Creates the queue if it is missing, and returns its topic. */
  topic(): Promise<string> {
    return this.#onStore(async ({ leaders }) => leaders.topic)
  }

  /** False only if the cluster says that it lacks the topic. */
  mayExist(topic: string): Promise<boolean> {
    const { metadata } = this.core
    metadata.invalidate(topic)
    return metadata.topic(topic).then(
      () => true,
      error => !hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION'),
    )
  }

  /** Resolves when the commands so far have been answered. */
  async idle(adds: Promise<unknown> = this.#lastAdd): Promise<void> {
    await Promise.allSettled([adds, this.#lastCommand, this.#store?.lanes.idle()])
  }

  /** `signal` withdraws a command that still waits for the queue to open, with ERR_ABORTED. */
  command(command: BullmqCommand, signal?: AbortSignal): Promise<BullmqResult | BullmqDenial> {
    if (signal !== undefined && this.#store === undefined) {
      const result = this.#whenOpen(({ lanes }) => lanes.run(command), signal)
      this.#lastCommand = Promise.allSettled([this.#lastCommand, result]).then(() => {})
      return result
    }
    if (command.do !== 'add' && command.do !== 'flow') {
      const result = this.#onStore(({ lanes }) => lanes.run(command))
      this.#lastCommand = result
      return result
    }
    const { promise, resolve } = Promise.withResolvers<unknown>()
    const result = this.#onStore(({ lanes }) => lanes.run(command, () => resolve(undefined)))
    result.then(resolve, resolve)
    this.#lastAdd = result
    this.#lastAddTried = promise
    return result
  }

  query<N extends keyof BullmqQueries>(
    query: BullmqQuery<N> & { readonly get: N },
  ): Promise<BullmqQueries[N][1]> {
    return new Promise((resolve, reject) => {
      this.#reads.push({ query: query as BullmqQuery, resolve: resolve as Read['resolve'], reject })
      if (!this.#isReading) void this.#readAll()
    })
  }

  /** `wait` gets the time that the request may wait, which can be less than `waitMs`. */
  wait<N extends keyof BullmqWaits>(
    wait: (waitMs: number) => BullmqWait<N> & { readonly for: N },
    waitMs: number,
    signal: AbortSignal,
  ): Promise<BullmqWaits[N][1]> {
    const { env, options } = this.core
    const body = (ms: number): string => JSON.stringify({ op: 'bullmqWait', wait: wait(ms) })
    return this.#onStore(async ({ leaders }) => {
      using slot = this.#options.polls.take()
      const startMs = env.clock.monotonicMs()
      const retries = {
        retry: options.retry,
        deadlineMs: startMs + options.requestTimeoutMs + waitMs,
        problem: this.core.problem,
        closed: this.core.scope.signal,
        isRetriable: (error: unknown) =>
          !signal.aborted && mayRetry(error, env.clock.monotonicMs() - startMs),
      }
      const sent = { lane: slot.lane, waitMs: Math.min(waitMs, jobLimits.waitMs) }
      return await retrying(env, retries, () => leaders.send(DescribeJobs, 0, body, sent))
    })
  }

  /**
   * Deletes the topics of an empty queue, unless it is in use, or other queues have yet to get its
   * messages. The next call creates them.
   */
  async deleteIfUnused(): Promise<void> {
    const targets = await this.query({ get: 'outbox' })
    if ((await Promise.all(targets.map(topic => this.mayExist(topic)))).includes(true)) return
    const store = await this.#onStore(async each => each)
    const clients = await store.leaders.query(0, { op: 'bullmqWait', wait: { for: 'clients' } })
    if ((clients as BullmqWaits['clients'][1]).length > 0 || this.#store !== store) return
    const waiting: ((store: Promise<OpenStore>) => void)[] = []
    this.#waiting = waiting
    this.#leave(store)
    try {
      await store.lanes.close(deliveryMs)
      await deleteQueue(store.context)
    } catch (error) {
      if (!isDenied(error) && !hasCode(error, 'NON_EMPTY_GROUP', 'TOPIC_DELETION_DISABLED'))
        throw error
    } finally {
      this.#waiting = undefined
      if (waiting.length > 0) this.#startOpening(waiting)
    }
  }

  async close(timeoutMs: number): Promise<void> {
    const store = this.#store
    await store?.lanes.close(timeoutMs)
    if (store !== undefined) this.#leave(store)
    await this.core[Symbol.asyncDispose]()
  }

  /** Runs `work` once more if another process has deleted the queue. */
  #onStore<T>(work: (store: OpenStore) => Promise<T>): Promise<T> {
    const store = this.#store
    if (store === undefined) return this.#whenOpen(work)
    return work(store).catch((error: unknown) => {
      if (!hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')) throw error
      this.#leave(store)
      return this.#whenOpen(next =>
        next.topicId === store.topicId ? Promise.reject(error) : work(next),
      )
    })
  }

  #whenOpen<T>(work: (store: OpenStore) => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.#store !== undefined) return work(this.#store)
    return new Promise((resolve, reject) => {
      const withdraw = (): void => reject(new KafkaError('ERR_ABORTED', 'nothing was sent'))
      signal?.throwIfAborted()
      signal?.addEventListener('abort', withdraw)
      const run = (failed: Promise<OpenStore>): void => {
        signal?.removeEventListener('abort', withdraw)
        if (signal?.aborted) return
        const result = this.#store === undefined ? failed.then(work) : work(this.#store)
        result.then(resolve, reject)
      }
      if (this.#waiting === undefined) this.#startOpening([run])
      else this.#waiting.push(run)
    })
  }

  #startOpening(waiting: ((store: Promise<OpenStore>) => void)[]): void {
    this.#waiting = waiting
    const opening = this.#open()
    const resume = (store?: OpenStore): void => {
      this.#waiting = undefined
      this.#store = store
      this.presence.use(store?.leaders)
      for (const run of waiting) run(opening)
    }
    opening.then(resume, () => resume())
  }

  async #open(): Promise<OpenStore> {
    const { core, openCore, polls, qualifiedName } = this.#options
    const options = { isBullmq: true }
    const found = await locate(core, klammNameOf(qualifiedName), options).catch(
      (error: unknown) => {
        throw hasCode(error, 'ERR_UNSUPPORTED_VERSION') ? needsKlamm(error) : error
      },
    )
    if (!found.isKlamm) throw needsKlamm()
    const context = { ...found, openCore }
    core.metadata.invalidate(context.topics.normal)
    await setUp(context, options)
    const leaders = new Leaders(context, polls)
    const lanes = new Lanes(leaders)
    try {
      await this.#checkStore(leaders, lanes)
    } catch (error) {
      leaders[Symbol.dispose]()
      throw error
    }
    this.lastTopic = leaders.topic
    const topicId = core.metadata.cached(leaders.topic)?.topicId
    return { context, leaders, lanes, topicId }
  }

  /** Rejects unless the store is a BullMQ queue, and one of this link's Redis database. */
  async #checkStore(leaders: Leaders, lanes: Lanes): Promise<void> {
    const { database, qualifiedName } = this.#options
    const read = async (): Promise<RedisDatabase | undefined> => {
      const [overview] = await leaders.query(0, { op: 'bullmq', queries: [{ get: 'overview' }] })
      return storedDatabase((overview as BullmqQueries['overview'][1]).fields)
    }
    let stored = await read()
    if (!database?.isNamed) return
    const fields = missingFields(stored, database)
    if (fields.length > 0) {
      await lanes.run({ do: 'setMeta', fields }).catch((error: unknown) => {
        // A user who may only read the queue.
        if (!isDenied(error)) throw error
      })
      stored = await read()
    }
    if (stored !== undefined) checkSameDatabase(qualifiedName, stored, database)
  }

  #leave(store: OpenStore): void {
    if (this.#store !== store) return
    this.#store = undefined
    this.presence.use(undefined)
    store.leaders[Symbol.dispose]()
  }

  async #readAll(): Promise<void> {
    this.#isReading = true
    /** How many of the next queries go alone, so that a refused one fails no others. */
    let apart = 0
    while (this.#reads.length > 0) {
      await new Promise<void>(resolve => this.core.env.clock.setTimer(0, resolve))
      const batch = this.#reads.slice(0, apart-- > 0 ? 1 : jobLimits.items)
      await this.idle(this.#lastAddTried)
      try {
        const queries = batch.map(({ query }) => query)
        const answers = await this.#onStore(({ leaders }) =>
          leaders.query(0, { op: 'bullmq', queries }),
        )
        for (const [i, read] of this.#reads.splice(0, answers.length).entries())
          read.resolve(answers[i])
      } catch (error) {
        const isRefused = isDenied(error) || hasCode(error, 'INVALID_REQUEST', 'MESSAGE_TOO_LARGE')
        if (isRefused && batch.length > 1) apart = batch.length
        else for (const { reject } of this.#reads.splice(0, batch.length)) reject(error)
      }
    }
    this.#isReading = false
  }
}

function needsKlamm(cause?: unknown): KafkaError {
  const reason = KafkaError.is(cause) ? cause.message : 'the brokers are Apache Kafka'
  const message = `BullMQ needs a Klamm cluster with job stores: ${reason}`
  return new KafkaError('ERR_UNSUPPORTED_VERSION', message, { cause })
}
