// The part of the backend for its life cycle, its client name, and the calls that block.

import { Buffer } from 'node:buffer'
import type { BullmqClient } from '@klamm/protocol/bullmq'
import { closedConnection } from './errors.ts'
import type { QueueContext } from './queue-context.ts'

/** How much later than its timeout a blocking call gives up, by the application's timers. */
const graceMs = 1_000

export class Connection {
  readonly #queue: QueueContext
  #ready: Promise<void> | undefined
  #client: BullmqClient | undefined
  /** The id of the last event when a `QueueEvents` began to run. */
  #position: Promise<string> | undefined
  #blocking = new AbortController()

  constructor(queue: QueueContext) {
    this.#queue = queue
  }

  waitUntilReady(): Promise<void> {
    this.#ready ??= this.#getReady()
    if (this.#position === undefined) return this.#ready
    return Promise.all([this.#ready, this.#position]).then(() => {})
  }

  async #getReady(): Promise<void> {
    const { name, role, options } = this.#queue.given
    if (name === '') return
    try {
      await this.#queue.link.topic()
      if (role === 'worker') {
        const client = this.clientName(options.name ? `:w:${options.name}` : '')
        const look = () => ({ for: 'job', client: '', before: 0, waitMs: 0 }) as const
        // Opens the connection on which the worker will wait.
        const connected = this.#queue.link.wait(look, 0, this.#blocking.signal)
        await Promise.all([connected, this.#announce(client, options.concurrency ?? 1)])
      }
    } catch (error) {
      // The next call tries again. This is asynchronous, so `#ready` has been set.
      await Promise.resolve()
      this.#ready = undefined
      throw this.#queue.session.isClosed ? closedConnection() : error
    }
    this.#queue.events.emit('ready')
  }

  /** A `QueueEvents` calls this when it starts. It gets every event from here on. */
  async setName(name: string): Promise<void> {
    const start = async (): Promise<string> => {
      const id = await this.#queue.ask({ do: 'listen' })
      await this.#announce(name)
      return id
    }
    this.#position = start()
    // `readEvents` tries again, and reports the error.
    await this.#position.catch(() => {
      this.#position = undefined
      this.#client ??= this.#queue.session.isClosed ? undefined : { id: this.#queue.id, name }
    })
  }

  async #announce(name: string, concurrency?: number): Promise<void> {
    if (this.#queue.session.isClosed) return
    const { presence } = this.#queue.link
    if (this.#client !== undefined) void presence.remove(this.#client)
    this.#client = { id: this.#queue.id, name, concurrency }
    await presence.add(this.#client)
  }

  close(force = false): Promise<void> {
    if (this.#queue.given.role === 'sibling') return Promise.resolve()
    this.#queue.closing ??= this.#close(force)
    return this.#queue.closing
  }

  async #close(force: boolean): Promise<void> {
    this.#blocking.abort()
    await this.#queue.session.close(
      force,
      this.#client && this.#queue.link.presence.remove(this.#client),
    )
    this.#queue.events.emit('close')
  }

  disconnect(): Promise<void> {
    return this.close(true)
  }

  async disconnectBlocking(): Promise<void> {
    this.#queue.withdrawClaims()
    this.#blocking.abort()
    if (this.#queue.closing === undefined) this.#blocking = new AbortController()
  }

  async reconnectBlocking(): Promise<void> {}

  clientName(suffix = ''): string {
    return `${this.#queue.prefix}:${Buffer.from(this.#queue.given.name).toString('base64')}${suffix}`
  }

  /** The score is when to claim: 0 for now, a due time, or never if the wait was interrupted. */
  async waitForJob(blockTimeout: number): Promise<{ member: string; score: number } | null> {
    const ms = blockTimeout * 1000
    // A worker that knows a due time waits just until then, and need not be told again.
    const before = Math.max(0, this.#queue.now() + ms - 2)
    let isAnswered = false
    const score = await this.#block(ms, Number.POSITIVE_INFINITY, async (waitMs, signal) => {
      isAnswered = false
      const answer = await this.#queue.link.wait(
        ms => ({ for: 'job', client: this.#queue.id, before, waitMs: ms }),
        waitMs,
        signal,
      )
      isAnswered = true
      return answer
    })
    if (score !== null || !isAnswered) this.#queue.empty = undefined
    else if (this.#queue.empty !== undefined) this.#queue.empty.isConfirmed = true
    return score === null ? null : { member: '0', score }
  }

  async readEvents(id: string, blockTimeout: number): Promise<never> {
    const read = async (waitMs: number, signal: AbortSignal) => {
      if (this.#position === undefined) {
        await this.#queue.link.topic()
        await this.setName(this.#client?.name ?? '')
      }
      const after =
        id === '$' ? await (this.#position ?? this.#queue.ask({ do: 'listen' })) : `${id}`
      const wait = (ms: number) =>
        ({ for: 'events', client: this.#queue.id, after, waitMs: ms }) as const
      const events = await this.#queue.link.wait(wait, waitMs, signal)
      return events.length === 0 ? null : [[this.#queue.toKey('events'), events]]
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
      const { clock } = this.#queue.link.core.env
      const endMs = clock.monotonicMs() + timeoutMs
      for (let leftMs = timeoutMs; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
        const answer = await poll(leftMs, over.signal)
        if (answer !== null || over.signal.aborted) return answer
      }
      return null
    }
    const onAbort = (): void => resolve(interrupted)
    const timer = this.#queue.session.links.clock.setTimer(timeoutMs + graceMs, () => resolve(null))
    signal.addEventListener('abort', onAbort)
    pollAll().then(resolve, reject)
    try {
      return await this.#queue.looping(() => promise)
    } finally {
      over.abort()
      timer.cancel()
      signal.removeEventListener('abort', onAbort)
    }
  }
}
