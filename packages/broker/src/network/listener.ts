// Accepts connections on one address and owns them until it is disposed. Refuses those beyond the
// limits, and closes those that nobody uses.

import {
  type Address,
  type ByteStream,
  type Clock,
  type Listener,
  type Logger,
  type Network,
  Seldom,
  type Timer,
} from '@klamm/base/env'
import type { ListenerKind } from '../apis/handler.ts'
import { Connection, type ConnectionOptions, type Identity } from './connection.ts'
import type { ConnectionCensus } from './connection-census.ts'
import { type ConnectionLimits, hostOf, mayConnect, refusalOf } from './connection-limits.ts'

export interface BrokerListenerOptions {
  readonly kind: ListenerKind
  /** As clients are told it; undefined where they are told those of any. */
  readonly name: string | undefined
  readonly network: Network
  readonly address: Address
  /** Who has connected, or how he is to prove it; undefined: nobody who may. */
  readonly identify: (stream: ByteStream) => Identity | undefined
  /** Who is connected on all listeners that share the limits. */
  readonly census: ConnectionCensus
  readonly clock: Clock
  readonly log: Logger
  readonly answer: ConnectionOptions['answer']
  readonly nextConnectionId: () => number
  /** As the configs are now. Undefined: no limits, on the private network. */
  readonly limits: (() => ConnectionLimits) | undefined
  /** Whether the address may open one more now, as quotas have it. */
  readonly admits: ((host: string, maxRate: number) => boolean) | undefined
  readonly maxFrameBytes: number
  readonly requestMemory: ConnectionOptions['requestMemory']
  readonly answerMemory: ConnectionOptions['answerMemory']
  readonly requestTurns: ConnectionOptions['requestTurns']
  readonly meter: ConnectionOptions['meter']
}

/**
 * For how long who connects too often is kept before it is refused, in ms: a client that tries
 * again at once would else do nothing but that.
 */
export const refusalDelayMs = 1_000

/** Of all connections that there may be, so many are kept like that; others are refused at once. */
const shareToDelay = 0.1

/** Between two lines about connections that were refused, in ms. */
const refusalPauseMs = 10_000

/** How often connections are looked at that may be idle, in ms; so much later they are closed. */
export const idleCheckMs = 5_000

export class BrokerListener implements AsyncDisposable {
  readonly #options: BrokerListenerOptions
  readonly #connections = new Set<Connection>()
  #listener: Listener | undefined
  #idleTimer: Timer | undefined
  /** Connections that came too soon after others. */
  readonly #refused = new Map<ByteStream, Timer>()
  readonly #refusals: Seldom
  #isClosed = false

  private constructor(options: BrokerListenerOptions) {
    this.#options = options
    this.#refusals = new Seldom(options.clock, refusalPauseMs)
  }

  /** Fails with NetworkError `addressInUse` when somebody listens there already. */
  static async open(options: BrokerListenerOptions): Promise<BrokerListener> {
    const self = new BrokerListener(options)
    self.#listener = await options.network.listen(options.address, stream => self.#accept(stream))
    return self
  }

  /** The bound address, with the real port. */
  get address(): Address {
    return this.#listener?.address ?? this.#options.address
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  #accept(stream: ByteStream): void {
    const host = hostOf(stream.remoteAddress)
    const limits = this.#options.limits?.()
    const refusal = this.#isClosed ? 'the broker stops' : this.#refusal(limits, host)
    if (refusal !== undefined) {
      this.#refuse(stream, refusal, 0)
      return
    }
    if (limits !== undefined && this.#options.admits?.(host, limits.maxCreationRate) === false) {
      const isDelayed = this.#refused.size < limits.maxConnections * shareToDelay
      this.#refuse(stream, 'it connects too often', isDelayed ? refusalDelayMs : 0)
      return
    }
    const identity = this.#options.identify(stream)
    if (identity === undefined) {
      this.#refuse(stream, 'nobody is known by its certificate', 0)
      return
    }
    const { kind, name, clock, log, answer, meter } = this.#options
    const { maxFrameBytes, requestMemory, answerMemory, requestTurns } = this.#options
    const connection = new Connection({
      id: this.#options.nextConnectionId(),
      stream,
      listener: kind,
      listenerName: name,
      identity,
      maxFrameBytes,
      clock,
      log,
      requestMemory,
      answerMemory,
      requestTurns,
      meter,
      answer,
      onClosed: closed => this.#forget(closed, host),
    })
    this.#connections.add(connection)
    this.#options.census.opened(host)
    this.#watchIdle()
  }

  #refusal(limits: ConnectionLimits | undefined, host: string): string | undefined {
    const { address } = this
    // Whoever has the cluster in his process is not kept out of it by others.
    if (limits === undefined || address.kind !== 'tcp') return undefined
    if (!mayConnect(limits, host, address.port)) return 'nobody may connect from there'
    if (this.#connections.size >= limits.maxListenerConnections) {
      return 'too many connections on this listener'
    }
    const { census } = this.#options
    const openConnections = census.count + this.#refused.size
    return refusalOf(limits, openConnections, census.countOf(host), host)
  }

  #refuse(stream: ByteStream, reason: string, delayMs: number): void {
    const { log, clock } = this.#options
    const { remoteAddress: remote } = stream
    this.#refusals.tell(others => log.warn('connection refused', { reason, remote, others }))
    stream.handle({
      onData() {},
      onClose: () => {
        this.#refused.get(stream)?.cancel()
        this.#refused.delete(stream)
      },
    })
    if (delayMs === 0) {
      stream.destroy()
      return
    }
    stream.pause()
    this.#refused.set(
      stream,
      clock.setTimer(delayMs, () => stream.destroy()),
    )
  }

  #forget(connection: Connection, host: string): void {
    this.#connections.delete(connection)
    this.#options.census.closed(host)
  }

  #watchIdle(): void {
    const { limits, clock } = this.#options
    if (limits === undefined || this.#idleTimer !== undefined) return
    this.#idleTimer = clock.setTimer(idleCheckMs, () => {
      this.#idleTimer = undefined
      const { idle } = limits()
      for (const connection of this.#connections) {
        const reason = connection.idleReason(idle)
        if (reason !== undefined) connection.close(reason)
      }
      if (this.#connections.size > 0 && !this.#isClosed) this.#watchIdle()
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    this.#idleTimer?.cancel()
    await this.#listener?.close()
    for (const connection of [...this.#connections]) connection.close('the broker stops')
    for (const stream of [...this.#refused.keys()]) stream.destroy()
  }
}
