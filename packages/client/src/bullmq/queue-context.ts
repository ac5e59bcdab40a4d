// What the parts of one backend share: its queue, its options, and the way to send commands.

import type { EventEmitter } from 'node:events'
import type { BullmqCommand, BullmqCommands, Claimer } from '@klamm/protocol/bullmq'
import { workerIdOn } from '@klamm/protocol/suspicion'
import type { WorkerOptions } from 'bullmq'
import { hasCode } from '../queue/errors/errors.ts'
import { randomId } from '../queue/payloads/records.ts'
import { asOutage, closedConnection, type Subject } from './errors.ts'
import type { Link } from './link.ts'
import { defaultPrefix } from './names.ts'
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

export class QueueContext {
  readonly given: BackendOptions
  readonly session: Session
  /** The backend, on which BullMQ listens. */
  readonly events: EventEmitter
  readonly prefix: string
  readonly qualifiedName: string
  /** Set by `Connection` when it starts to close. */
  closing: Promise<void> | undefined
  /**
   * Set from a claim that has found no job until the next one, or until a wait reports a job.
   * `isConfirmed`: the leader has just answered a wait without one.
   */
  empty: { readonly dueAt: number | undefined; isConfirmed: boolean } | undefined
  #id: string | undefined
  #lastProblem: string | undefined
  #claims: AbortController | undefined

  constructor(given: BackendOptions, events: EventEmitter) {
    this.given = given
    this.session = given.session
    this.events = events
    this.prefix = given.options.prefix ?? defaultPrefix
    this.qualifiedName = `${this.prefix}:${given.name}`
  }

  toKey(type: string): string {
    return `${this.qualifiedName}:${type}`
  }

  get link(): Link {
    return this.session.link(this.qualifiedName)
  }

  /** Unique, and shown as the name of a worker. */
  get id(): string {
    const { env, clientId } = this.link.core
    const name = (this.given.options.name ?? clientId).slice(0, 200)
    this.#id ??= `${name}-${randomId(env.random, 8)}`
    // A new instance has no broker id until it has joined, which is before its first request.
    return workerIdOn(this.#id, env.localBrokerId?.(), undefined, env.isBrokerCutOff !== undefined)
  }

  now(): number {
    return Math.floor(this.session.links.clock.wallMs())
  }

  run<N extends keyof BullmqCommands>(
    command: BullmqCommand<N> & { readonly do: N },
    subject?: Subject,
  ): Promise<Result<N>> {
    return this.session.run<N>(this.qualifiedName, command, subject)
  }

  /** Undefined if the claim was withdrawn. */
  async claim(claimer: Claimer): Promise<Result<'claim'> | undefined> {
    this.#claims ??= new AbortController()
    const { signal } = this.#claims
    const command = { do: 'claim', now: this.now(), claimer } as const
    try {
      return await this.session.run(this.qualifiedName, command, undefined, signal)
    } catch (error) {
      if (signal.aborted && hasCode(error, 'ERR_ABORTED')) return undefined
      throw error
    }
  }

  /** Ends the claims that wait for the queue to open. One that was sent may have taken a job. */
  withdrawClaims(): void {
    this.#claims?.abort()
    this.#claims = undefined
  }

  /** Sends a command, and returns only its value. */
  async ask<N extends keyof BullmqCommands>(
    command: BullmqCommand<N> & { readonly do: N },
    subject?: Subject,
  ): Promise<BullmqCommands[N][1]> {
    return (await this.run<N>(command, subject)).value
  }

  /**
   * For the calls that BullMQ makes in a loop. It would repeat them at once after most errors, so a
   * problem is reported one time, and then counts as an outage.
   */
  async looping<T>(call: () => Promise<T>): Promise<T> {
    try {
      const result = await call()
      this.#lastProblem = undefined
      return result
    } catch (error) {
      if (this.session.isClosed) throw closedConnection()
      const { message } = error as Error
      if (message !== this.#lastProblem) this.events.emit('error', error)
      this.#lastProblem = message
      throw asOutage(error as Error)
    }
  }
}
