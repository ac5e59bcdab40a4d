// What one BullMQ object uses of the cluster, from its creation to its close: its own queue, and
// those of the parents and children that it touches.

import type { BullmqCommand, BullmqCommands, BullmqResult } from '@klamm/protocol/bullmq'
import { KafkaError } from '../errors.ts'
import { within } from '../network/with-timeout.ts'
import { deliveryMs } from '../queue/common/limits.ts'
import { randomId } from '../queue/payloads/records.ts'
import { closedConnection, deniedError, isDenial, type Subject } from './errors.ts'
import type { Link } from './link.ts'
import type { Links } from './links.ts'
import type { RedisDatabase } from './redis-database.ts'

type Sent = NonNullable<BullmqResult['sent']>
export type Result<N extends keyof BullmqCommands> = BullmqResult<BullmqCommands[N][1]>

/** How long a call waits for effects in other queues that will happen in any case. */
const courtesyMs = 5_000
/** After this long, a wait checks whether the other queues still exist. */
const firstWaitMs = 200
const closeMs = 10_000

export class Session {
  /** A function until it has found the cluster. */
  #links: Links | (() => Promise<Links>)
  /** The calls that wait for that, in their order. */
  readonly #waiting: { readonly run: () => void; readonly fail: (error: unknown) => void }[] = []
  #onOpen: (() => void) | undefined
  readonly #used = new Map<string, Link>()
  readonly #closed = new AbortController()
  readonly #late = Promise.withResolvers<void>()
  readonly #database: RedisDatabase | undefined

  constructor(links: Links | (() => Promise<Links>), database?: RedisDatabase) {
    this.#database = database
    this.#links = links
  }

  get hasCluster(): boolean {
    return typeof this.#links !== 'function'
  }

  get links(): Links {
    if (typeof this.#links === 'function') throw closedConnection()
    return this.#links
  }

  /** Calls the one listener as soon as the session has its cluster. */
  onCluster(listener: () => void): void {
    if (this.hasCluster) listener()
    else this.#onOpen = listener
  }

  /** Finds the cluster, and then makes the call. After a failure, the next call tries again. */
  withCluster<T>(call: () => T | Promise<T>): Promise<T> {
    const find = this.#links
    if (typeof find !== 'function' || this.isClosed) return Promise.try(call)
    const { promise, resolve, reject: fail } = Promise.withResolvers<T>()
    if (this.#waiting.push({ run: () => resolve(Promise.try(call)), fail }) > 1) return promise
    find().then(
      links => {
        this.#links = links
        this.#onOpen?.()
        for (const { run } of this.#waiting.splice(0)) run()
      },
      (error: unknown) => {
        for (const each of this.#waiting.splice(0)) each.fail(error)
      },
    )
    return promise
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted
  }

  link(qualifiedName: string): Link {
    if (this.isClosed) throw closedConnection()
    return this.#used.getOrInsertComputed(qualifiedName, () =>
      this.links.acquire(qualifiedName, this.#database),
    )
  }

  /**
   * Resolves when other queues show the command's effects too. A new child must be known to its
   * parent by then; for other effects, a queue that is unavailable delays the call only briefly.
   */
  async run<N extends keyof BullmqCommands>(
    qualifiedName: string,
    command: BullmqCommand<N> & { readonly do: N },
    subject?: Subject,
    signal?: AbortSignal,
  ): Promise<Result<N>> {
    const link = this.link(qualifiedName)
    const isAdd = command.do === 'add' || command.do === 'flow'
    const result = await link.command(command as BullmqCommand, signal)
    if (isDenial(result)) throw deniedError(result, subject ?? { command: command.do })
    if (result.sent !== undefined) {
      await this.delivered(link, result.sent, isAdd)
    }
    return result as Result<N>
  }

  /** Waits until the queue has delivered these messages. */
  async delivered(link: Link, { sequence, topics }: Sent, isRequired: boolean): Promise<void> {
    const { env } = link.core
    const client = randomId(env.random, 12)
    const endMs = env.clock.monotonicMs() + (isRequired ? deliveryMs : courtesyMs)
    const wait = async (waitMs: number): Promise<boolean> => {
      const body = (ms: number) =>
        ({ for: 'delivery', client, sequence, topics, waitMs: ms }) as const
      return await link.wait(body, waitMs, this.#closed.signal)
    }
    const all = async (): Promise<void> => {
      if (await wait(firstWaitMs)) return
      const found = await Promise.all(topics.map(topic => link.mayExist(topic)))
      if (isRequired) await Promise.all(topics.filter((_, i) => !found[i]).map(recreate))
      else topics = topics.filter((_, i) => found[i])
      while (env.clock.monotonicMs() < endMs && !this.isClosed) if (await wait(1_000)) return
      throw closedConnection()
    }
    // Another process has obliterated the queue. Without it, the jobs would be dropped.
    const recreate = async (topic: string): Promise<void> => {
      const links = [...this.#used.values()].filter(each => each.lastTopic === topic)
      await Promise.all(links.map(each => each.query({ get: 'overview' })))
    }
    try {
      await within(all(), env.clock, endMs - env.clock.monotonicMs(), 'waiting for queues', {})
    } catch (cause) {
      if (!isRequired) return
      const message = `the jobs are stored, but have not reached ${topics.join(', ')} yet`
      throw new KafkaError('ERR_DELIVERY_TIMEOUT', message, { cause, mayBeStored: true })
    }
  }

  /** Makes `close` wait no longer than with `force`, even if it has begun. */
  hurry(): void {
    this.#late.resolve()
  }

  /** `last` is what else the owner must wait for. */
  async close(force: boolean, last?: Promise<void>): Promise<void> {
    const links = [...this.#used.values()]
    const clock = links[0]?.core.env.clock
    this.#closed.abort()
    if (clock !== undefined) {
      const pending = Promise.all([last, ...(force ? [] : links.map(link => link.idle()))])
      // A command that is cut off rejects for its own caller.
      const wait = (work: Promise<unknown>, ms: number): Promise<unknown> =>
        within(work, clock, ms, 'closing', {}).catch(() => {})
      if (!force) await wait(Promise.race([pending, this.#late.promise]), closeMs)
      await wait(pending, firstWaitMs)
    }
    await Promise.all(links.map(link => this.links.release(link)))
  }
}
