// The first layer of the backend: its names, its life cycle, and the calls that block.

import { Buffer } from 'node:buffer'
import { EventEmitter } from 'node:events'
import type { BullmqClient, BullmqCommand, BullmqCommands } from '@klamm/protocol/bullmq'
import type { WorkerOptions } from 'bullmq'
import { randomId } from '../queue/records.ts'
import { asOutage, closedConnection, type Subject } from './errors.ts'
import type { Link } from './link.ts'
import { defaultPrefix, splitLast } from './names.ts'
import type { Result, Session } from './session.ts'

export interface BackendOptions {
  /** Empty for a `FlowProducer`. */
  readonly name: string
  /** The options of the BullMQ object. Only a worker has all of them. */
  readonly options: Partial<Omit<WorkerOptions, 'connection'>>
  readonly session: Session
  /** A `sibling` borrows the session of another backend. */
  readonly role: 'worker' | 'sibling' | 'other'
}

/** How much later than its timeout a blocking call gives up, by the application's timers. */
const graceMs = 1_000

export class BackendConnection extends EventEmitter {
  readonly qualifiedName: string
  /** Klamm has no keys like those of Redis. */
  readonly keys: Record<string, string> = {}
  readonly minimumBlockTimeout: number = 0.001
  readonly maximumBlockTimeout: number = 10
  closing: Promise<void> | undefined
  protected readonly given: BackendOptions
  protected readonly prefix: string
  protected readonly session: Session
  #id: string | undefined
  #ready: Promise<void> | undefined
  #client: BullmqClient | undefined
  /** The id of the last event when a `QueueEvents` began to run. */
  #position: Promise<string> | undefined
  #blocking = new AbortController()
  #lastProblem: string | undefined

  constructor(given: BackendOptions) {
    super()
    this.given = given
    this.session = given.session
    this.prefix = given.options.prefix ?? defaultPrefix
    this.qualifiedName = `${this.prefix}:${given.name}`
  }

  protected get link(): Link {
    return this.session.link(this.qualifiedName)
  }

  /** Unique, and shown as the name of a worker. */
  protected get id(): string {
    const { env, clientId } = this.link.core
    const name = (this.given.options.name ?? clientId).slice(0, 200)
    this.#id ??= `${name}-${randomId(env.random, 8)}`
    return this.#id
  }

  protected now(): number {
    return Math.floor(this.session.links.clock.wallMs())
  }

  protected run<N extends keyof BullmqCommands>(
    command: BullmqCommand<N> & { readonly do: N },
    subject?: Subject,
  ): Promise<Result<N>> {
    return this.session.run<N>(this.qualifiedName, command, subject)
  }

  /** Sends a command, and returns only its value. */
  protected async ask<N extends keyof BullmqCommands>(
    command: BullmqCommand<N> & { readonly do: N },
    subject?: Subject,
  ): Promise<BullmqCommands[N][1]> {
    return (await this.run<N>(command, subject)).value
  }

  /**
   * For the calls that BullMQ makes in a loop. It would repeat them at once after most errors, so a
   * problem is reported one time, and then counts as an outage.
   */
  protected async looping<T>(call: () => Promise<T>): Promise<T> {
    try {
      const result = await call()
      this.#lastProblem = undefined
      return result
    } catch (error) {
      if (this.session.isClosed) throw closedConnection()
      const { message } = error as Error
      if (message !== this.#lastProblem) this.emit('error', error)
      this.#lastProblem = message
      throw asOutage(error as Error)
    }
  }

  waitUntilReady(): Promise<void> {
    this.#ready ??= this.#getReady()
    if (this.#position === undefined) return this.#ready
    return Promise.all([this.#ready, this.#position]).then(() => {})
  }

  async #getReady(): Promise<void> {
    const { name, role, options } = this.given
    if (name === '') return
    try {
      await this.link.topic()
      if (role === 'worker') {
        const client = this.clientName(options.name ? `:w:${options.name}` : '')
        const look = () => ({ for: 'job', client: '', before: 0, waitMs: 0 }) as const
        // Opens the connection on which the worker will wait.
        const connected = this.link.wait(look, 0, this.#blocking.signal)
        await Promise.all([connected, this.#announce(client, options.concurrency ?? 1)])
      }
    } catch (error) {
      // The next call tries again. This is asynchronous, so `#ready` has been set.
      await Promise.resolve()
      this.#ready = undefined
      throw this.session.isClosed ? closedConnection() : error
    }
    this.emit('ready')
  }

  /** A `QueueEvents` calls this when it starts. It gets every event from here on. */
  async setName(name: string): Promise<void> {
    const start = async (): Promise<string> => {
      const id = await this.ask({ do: 'listen' })
      await this.#announce(name)
      return id
    }
    this.#position = start()
    // `readEvents` tries again, and reports the error.
    await this.#position.catch(() => {
      this.#position = undefined
      this.#client ??= this.session.isClosed ? undefined : { id: this.id, name }
    })
  }

  async #announce(name: string, concurrency?: number): Promise<void> {
    if (this.session.isClosed) return
    const { presence } = this.link
    if (this.#client !== undefined) void presence.remove(this.#client)
    this.#client = { id: this.id, name, concurrency }
    await presence.add(this.#client)
  }

  close(force = false): Promise<void> {
    if (this.given.role === 'sibling') return Promise.resolve()
    this.closing ??= this.#close(force)
    return this.closing
  }

  async #close(force: boolean): Promise<void> {
    this.#blocking.abort()
    await this.session.close(force, this.#client && this.link.presence.remove(this.#client))
    this.emit('close')
  }

  disconnect(): Promise<void> {
    return this.close(true)
  }

  async disconnectBlocking(): Promise<void> {
    this.#blocking.abort()
    if (this.closing === undefined) this.#blocking = new AbortController()
  }

  async reconnectBlocking(): Promise<void> {}

  toKey(type: string): string {
    return `${this.qualifiedName}:${type}`
  }

  parseNodeKey(key: string): { prefix: string; queueName: string; id: string } {
    const [queue, id] = splitLast(key)
    const [prefix, queueName] = splitLast(queue)
    return { prefix, queueName, id }
  }

  clientName(suffix = ''): string {
    return `${this.prefix}:${Buffer.from(this.given.name).toString('base64')}${suffix}`
  }

  /** The score is when to claim: 0 for now, a due time, or never if the wait was interrupted. */
  async waitForJob(blockTimeout: number): Promise<{ member: string; score: number } | null> {
    const ms = blockTimeout * 1000
    // A worker that knows a due time waits just until then, and need not be told again.
    const before = Math.max(0, this.now() + ms - 2)
    const score = await this.#block(ms, Number.POSITIVE_INFINITY, (waitMs, signal) =>
      this.link.wait(ms => ({ for: 'job', client: this.id, before, waitMs: ms }), waitMs, signal),
    )
    return score === null ? null : { member: '0', score }
  }

  async readEvents(id: string, blockTimeout: number): Promise<never> {
    const read = async (waitMs: number, signal: AbortSignal) => {
      if (this.#position === undefined) {
        await this.link.topic()
        await this.setName(this.#client?.name ?? '')
      }
      const after = id === '$' ? await (this.#position ?? this.ask({ do: 'listen' })) : `${id}`
      const wait = (ms: number) => ({ for: 'events', client: this.id, after, waitMs: ms }) as const
      const events = await this.link.wait(wait, waitMs, signal)
      return events.length === 0 ? null : [[this.toKey('events'), events]]
    }
    // BullMQ's type for this result is that of ioredis.
    return (await this.#block(blockTimeout || 60_000, null, read)) as never
  }

  /** Repeats `poll` until it has an answer. Null after `timeoutMs`. */
  async #block<T>(
    timeoutMs: number,
    interrupted: T | null,
    poll: (waitMs: number, signal: AbortSignal) => Promise<T | null>,
  ): Promise<T | null> {
    const { signal } = this.#blocking
    if (signal.aborted) throw closedConnection()
    const { promise, resolve, reject } = Promise.withResolvers<T | null>()
    const over = new AbortController()
    const pollAll = async (): Promise<T | null> => {
      const { clock } = this.link.core.env
      const endMs = clock.monotonicMs() + timeoutMs
      for (let leftMs = timeoutMs; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
        const answer = await poll(leftMs, over.signal)
        if (answer !== null || over.signal.aborted) return answer
      }
      return null
    }
    const onAbort = (): void => resolve(interrupted)
    const timer = this.session.links.clock.setTimer(timeoutMs + graceMs, () => resolve(null))
    signal.addEventListener('abort', onAbort)
    pollAll().then(resolve, reject)
    try {
      return await this.looping(() => promise)
    } finally {
      over.abort()
      timer.cancel()
      signal.removeEventListener('abort', onAbort)
    }
  }
}
