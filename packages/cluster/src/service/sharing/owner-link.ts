// A process's connection to the owner, which runs the host's broker.

import type { ByteStream } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { type BrokerStatus, type BrokerView, type ServiceHealth, unknownHealth } from '../member.ts'
import { type FromOwner, receive, send } from './messages.ts'
import type { OwnerContact } from './owner-lock.ts'
import type { SettingsDigest } from './settings-digest.ts'

/** The largest message is the text of the metrics. */
const maxResponseBytes = 256 * 1024 * 1024

/** `health()` promises to take at most 2 s. */
const responseTimeoutMs = 2_000

interface Answers {
  health: ServiceHealth
  metrics: string
}

type Welcome = FromOwner & { readonly kind: 'welcome' }

export class OwnerLink implements BrokerView {
  readonly pid: number
  readonly portSecret: string | undefined
  readonly #stream: ByteStream
  readonly #welcome = Promise.withResolvers<Welcome | undefined>()
  readonly #closed = Promise.withResolvers<undefined>()
  /** The callers that wait for each response. A kind has at most one request in flight. */
  readonly #asked = new Map<keyof Answers, Set<(value: never) => void>>()
  #status: BrokerStatus = { phase: 'opening', hasBeenReady: false }
  #settings: SettingsDigest = {}

  private constructor(stream: ByteStream, { pid, portSecret }: OwnerContact, onStatus: () => void) {
    this.pid = pid
    this.portSecret = portSecret
    this.#stream = stream
    receive<FromOwner>(stream, maxResponseBytes, {
      onMessage: message => {
        if (message.kind === 'health' || message.kind === 'metrics')
          this.#respond(message.kind, message.value)
        if (message.kind !== 'welcome' && message.kind !== 'status') return
        this.#status = message.status
        if (message.kind === 'status') return onStatus()
        this.#settings = message.settings
        this.#welcome.resolve(message)
      },
      onClose: () => {
        this.#welcome.resolve(undefined)
        this.#closed.resolve(undefined)
        for (const kind of this.#asked.keys()) this.#respond(kind, undefined)
      },
    })
  }

  /** Resolves with undefined if the owner is not there, or `signal` aborts before it responds. */
  static async open(
    contact: OwnerContact,
    onStatus: () => void,
    signal: AbortSignal,
  ): Promise<OwnerLink | undefined> {
    const { path, token } = contact
    const link = await new SocketNetwork().connect({ kind: 'unix', path }, signal).then(
      stream => new OwnerLink(stream, contact, onStatus),
      () => undefined,
    )
    if (link === undefined) return undefined
    const onAbort = (): void => link.close()
    signal.addEventListener('abort', onAbort)
    if (signal.aborted) onAbort()
    send(link.#stream, { kind: 'hello', token, intent: 'use' })
    const welcome = await link.#welcome.promise
    signal.removeEventListener('abort', onAbort)
    return welcome && link
  }

  get status(): BrokerStatus {
    return this.#status
  }

  /** The settings that the owner runs the broker with. */
  get settings(): SettingsDigest {
    return this.#settings
  }

  get closed(): Promise<undefined> {
    return this.#closed.promise
  }

  async health(): Promise<ServiceHealth> {
    const health = await this.#ask('health')
    return health ?? unknownHealth(`process ${this.pid}, which runs the broker, does not respond`)
  }

  async metrics(): Promise<string> {
    return (await this.#ask('metrics')) ?? ''
  }

  announceClosing(): void {
    send(this.#stream, { kind: 'closing' })
  }

  unref(): void {
    this.#stream.unref?.()
  }

  close(): void {
    this.#stream.destroy()
  }

  async #ask<Kind extends keyof Answers>(kind: Kind): Promise<Answers[Kind] | undefined> {
    if (!this.#asked.has(kind)) send(this.#stream, { kind })
    const { promise, resolve } = Promise.withResolvers<Answers[Kind] | undefined>()
    const waiting = this.#asked.get(kind) ?? new Set()
    this.#asked.set(kind, waiting.add(resolve))
    const timer = nodeClock.setTimer(responseTimeoutMs, () => resolve(undefined))
    const value = await promise
    timer.cancel()
    waiting.delete(resolve)
    return value
  }

  #respond(kind: keyof Answers, value: unknown): void {
    for (const resolve of this.#asked.get(kind) ?? []) resolve(value as never)
    this.#asked.delete(kind)
  }
}
