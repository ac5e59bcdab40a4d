// Accepts connections on one address and owns them until it is disposed. Rejects connections beyond
// the limits, and closes those that are idle or whose login has ended.

import {
  type Address,
  type ByteStream,
  type Clock,
  type Listener,
  type Logger,
  LogThrottle,
  type Network,
  type Timer,
} from '@klamm/base/env'
import { hostOf } from '../security/remote-host.ts'
import { Connection, type ConnectionOptions, type Identity } from './connection.ts'
import type { ConnectionCounts } from './connection-counts.ts'
import { type ConnectionLimits, mayConnect, rejectionReason } from './connection-limits.ts'
import type { ListenerKind } from './listener-kind.ts'

export interface BrokerListenerOptions {
  readonly kind: ListenerKind
  /**
   * The name of this listener. When a response such as Metadata lists broker addresses, it uses
   * each broker's listener of this name. If undefined, any listener's address may be used.
   */
  readonly name: string | undefined
  readonly network: Network
  readonly address: Address
  /** Returns the connection's identity or SASL session, or undefined to reject the connection. */
  readonly identify: (stream: ByteStream) => Identity | undefined
  /** Connection counts across all listeners that share the limits. */
  readonly connectionCounts: ConnectionCounts
  readonly clock: Clock
  readonly log: Logger
  readonly answer: ConnectionOptions['answer']
  readonly nextConnectionId: () => number
  /** Returns the current limits. Undefined on the inter-broker listener, which has none. */
  readonly limits: (() => ConnectionLimits) | undefined
  /** Whether the connection rate quotas allow another connection from the address. */
  readonly admits: ((host: string, maxRate: number) => boolean) | undefined
  /** Called when a connection is refused because of the memory budget. */
  readonly onNoMemory?: () => void
  readonly maxFrameBytes: number
  readonly requestMemory: ConnectionOptions['requestMemory']
  readonly responseMemory: ConnectionOptions['responseMemory']
  readonly requestTurns: ConnectionOptions['requestTurns']
  readonly meter: ConnectionOptions['meter']
  readonly buffers?: ConnectionOptions['buffers']
}

/**
 * How long a connection that exceeds the rate limit is kept open before it is closed, in ms. The
 * delay keeps a client that reconnects immediately from doing so in a tight loop.
 */
export const refusalDelayMs = 1_000

/**
 * A connection that exceeds the connection rate limit is closed after a delay. The number of
 * connections that wait in this way is limited to this fraction of max.connections. Beyond that,
 * they are closed immediately.
 */
const maxDelayedFraction = 0.1

/** Minimum interval between log messages about rejected connections, in ms. */
const rejectionLogIntervalMs = 10_000

/** Interval between idle checks, in ms. Closing an idle connection may be delayed by this long. */
export const idleCheckMs = 5_000

/**
 * How long a connection stays open after its password has changed, in ms. It starts no request in
 * that time, but a client that has changed its own password gets the response.
 */
const revokedGraceMs = 1_000

export class BrokerListener implements AsyncDisposable {
  readonly #options: BrokerListenerOptions
  readonly #connections = new Set<Connection>()
  #listener: Listener | undefined
  #idleTimer: Timer | undefined
  /** Whether `usersChanged` has set that timer. */
  #isCheckForLogins = false
  /** Connections over the rate limit that are waiting to be closed. */
  readonly #refused = new Map<ByteStream, Timer>()
  readonly #refusals: LogThrottle
  #isClosed = false

  private constructor(options: BrokerListenerOptions) {
    this.#options = options
    this.#refusals = new LogThrottle(options.clock, rejectionLogIntervalMs)
  }

  /** Fails with NetworkError `addressInUse` if the address is already bound. */
  static async open(options: BrokerListenerOptions): Promise<BrokerListener> {
    const self = new BrokerListener(options)
    self.#listener = await options.network.listen(options.address, stream => self.#accept(stream))
    return self
  }

  /** The bound address, with the port that was actually assigned. */
  get address(): Address {
    return this.#listener?.address ?? this.#options.address
  }

  get connections(): Iterable<Connection> {
    return this.#connections
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  /** Ends the logins whose password has changed. Takes time linear in the connections. */
  usersChanged(): void {
    let isAnyRevoked = false
    for (const { sasl } of this.#connections) if (sasl?.checkRevoked()) isAnyRevoked = true
    if (!isAnyRevoked || this.#isClosed) return
    // Changes that follow each other must not put the check off for ever.
    if (this.#isCheckForLogins) return
    this.#isCheckForLogins = true
    this.#idleTimer?.cancel()
    this.#idleTimer = undefined
    this.#watchIdle(revokedGraceMs)
  }

  #accept(stream: ByteStream): void {
    const host = hostOf(stream.remoteAddress)
    const limits = this.#options.limits?.()
    const refusal = this.#isClosed ? 'the broker is shutting down' : this.#refusal(limits, host)
    if (refusal !== undefined) {
      this.#refuse(stream, refusal, 0)
      return
    }
    if (limits !== undefined && this.#options.admits?.(host, limits.maxCreationRate) === false) {
      const isDelayed = this.#refused.size < limits.maxConnections * maxDelayedFraction
      this.#refuse(stream, 'connection rate limit exceeded', isDelayed ? refusalDelayMs : 0)
      return
    }
    const identity = this.#options.identify(stream)
    if (identity === undefined) {
      this.#refuse(stream, 'the client certificate cannot be mapped to a user name', 0)
      return
    }
    const { kind, name, clock, log, answer, meter, buffers } = this.#options
    const { maxFrameBytes, requestMemory, responseMemory, requestTurns } = this.#options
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
      responseMemory,
      requestTurns,
      meter,
      buffers,
      answer,
      onClosed: closed => this.#forget(closed, host),
    })
    this.#connections.add(connection)
    this.#options.connectionCounts.opened(host)
    this.#watchIdle()
  }

  #refusal(limits: ConnectionLimits | undefined, host: string): string | undefined {
    const { address } = this
    // In-process clients are exempt from the limits, so that remote clients cannot lock them out.
    if (limits === undefined || address.kind !== 'tcp') return undefined
    if (!mayConnect(limits, host, address.port)) return 'address is not in allowed.connections'
    if (this.#connections.size >= limits.maxListenerConnections) {
      return 'too many connections on this listener'
    }
    const { connectionCounts } = this.#options
    const openConnections = connectionCounts.count + this.#refused.size
    if (limits.isLimitedByMemory && openConnections >= limits.maxConnections)
      this.#options.onNoMemory?.()
    return rejectionReason(limits, openConnections, connectionCounts.countOf(host), host)
  }

  #refuse(stream: ByteStream, reason: string, delayMs: number): void {
    const { log, clock } = this.#options
    const { remoteAddress: remote } = stream
    this.#refusals.log(others => log.warn('connection refused', { reason, remote, others }))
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
    this.#options.connectionCounts.closed(host)
  }

  #watchIdle(afterMs = idleCheckMs): void {
    const { limits, clock } = this.#options
    if (limits === undefined || this.#idleTimer !== undefined) return
    this.#idleTimer = clock.setTimer(afterMs, () => {
      this.#idleTimer = undefined
      this.#isCheckForLogins = false
      const { idle } = limits()
      for (const connection of this.#connections) {
        const reason = connection.endedLoginReason() ?? connection.idleReason(idle)
        if (reason !== undefined) connection.close(reason)
      }
      if (this.#connections.size > 0 && !this.#isClosed) this.#watchIdle()
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    this.#idleTimer?.cancel()
    await this.#listener?.close()
    for (const connection of [...this.#connections])
      connection.close('the broker is shutting down', 'debug')
    for (const stream of [...this.#refused.keys()]) stream.destroy()
  }
}
