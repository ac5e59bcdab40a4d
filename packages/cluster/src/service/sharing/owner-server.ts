// The owner's side of a shared broker: tells the other processes of the host about the broker's
// status, and answers their requests for its health and metrics.

import { backgroundClock } from '@klamm/base/clock'
import { type ByteStream, type Listener, Notifier } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import type { BrokerView } from '../member.ts'
import { receive, send, type ToOwner } from './messages.ts'
import { isSameToken, newContact, publishContact } from './owner-lock.ts'
import type { SettingsDigest } from './settings-digest.ts'

/** Far more than the processes of any host. */
const maxConnections = 1_024
const maxRequestBytes = 1_024

/** How long a connection may take to present the token, in ms. */
const helloTimeoutMs = 5_000

/** A signal to all processes of a host reaches them within about this many ms. */
const signalSpreadMs = 200

type UserState = 'unknown' | 'running' | 'closing'

export class OwnerServer implements AsyncDisposable {
  readonly portSecret: string | undefined
  readonly #broker: BrokerView
  readonly #settings: SettingsDigest
  readonly #contact = newContact()
  readonly #users = new Map<ByteStream, UserState>()
  readonly #changed = new Notifier(nodeClock)
  #listener: Listener | undefined
  #published: Disposable | undefined

  constructor(broker: BrokerView, settings: SettingsDigest, portSecret: string | undefined) {
    this.#broker = broker
    this.#settings = settings
    this.portSecret = portSecret
  }

  /** With `isUnref`, the other processes do not keep this one running. */
  async open(directory: string, isUnref = false): Promise<void> {
    const address = { kind: 'unix', path: this.#contact.path } as const
    const listening = new SocketNetwork().listen(address, stream => {
      if (isUnref) stream.unref?.()
      this.#accept(stream)
    })
    try {
      // Before any await: others give up on an owner that they cannot find, and the application
      // may block the event loop while it starts.
      this.#published = publishContact(directory, { ...this.#contact, portSecret: this.portSecret })
    } finally {
      this.#listener = await listening
      if (isUnref) this.#listener.unref?.()
    }
  }

  /** Whether a process that is not shutting down uses the broker. */
  get isNeeded(): boolean {
    return this.#has('running')
  }

  /** Call this whenever the broker's status changes. */
  announce(): void {
    const { status } = this.#broker
    for (const [stream, state] of this.#users) {
      if (state !== 'unknown') send(stream, { kind: 'status', status })
    }
  }

  /**
   * Waits for the processes that are shutting down too, so that their running jobs can finish. The
   * owner began to shut down at `sinceMs`. Resolves early when `signal` aborts.
   */
  async drain(sinceMs: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const spreadMs = this.isNeeded ? sinceMs + signalSpreadMs - nodeClock.monotonicMs() : 0
      if (spreadMs <= 0 && !this.#has('closing')) return
      await this.#changed.wait(spreadMs > 0 ? spreadMs : undefined, signal).catch(() => undefined)
    }
  }

  /** Removes the contact file. Call this before releasing the lock, when it is still our file. */
  withdraw(): void {
    this.#published?.[Symbol.dispose]()
    this.#published = undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = this.#listener?.close()
    for (const stream of this.#users.keys()) stream.destroy()
    await closed
  }

  #has(wanted: UserState): boolean {
    return [...this.#users.values()].includes(wanted)
  }

  #accept(stream: ByteStream): void {
    const timer = backgroundClock.setTimer(helloTimeoutMs, () => {
      // If the event loop was blocked, the token may have arrived and not been read yet.
      nodeClock.setTimer(0, () => this.#users.get(stream) === 'unknown' && stream.destroy())
    })
    this.#users.set(stream, 'unknown')
    receive<ToOwner>(stream, maxRequestBytes, {
      onMessage: message => this.#answer(stream, message).catch(() => stream.destroy()),
      onClose: () => {
        timer.cancel()
        this.#users.delete(stream)
        this.#changed.notify()
      },
    })
    if (this.#users.size > maxConnections) stream.destroy()
  }

  async #answer(stream: ByteStream, message: ToOwner): Promise<void> {
    const { kind } = message
    const state = this.#users.get(stream)
    if (state === 'unknown') {
      if (kind !== 'hello' || !isSameToken(`${message.token}`, this.#contact.token))
        return stream.destroy()
      this.#users.set(stream, 'running')
      send(stream, { kind: 'welcome', settings: this.#settings, status: this.#broker.status })
    } else if (kind === 'health') send(stream, { kind, value: await this.#broker.health() })
    else if (kind === 'metrics') send(stream, { kind, value: await this.#broker.metrics() })
    else if (kind === 'closing' && state === 'running') {
      this.#users.set(stream, 'closing')
      this.#changed.notify()
    }
  }
}
