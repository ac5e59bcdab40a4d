// A reconnecting connection to one address, for one traffic type (`Lane`). It connects on demand,
// queues requests in order while connecting, and backs off after each failure.

import { Backoff, type BackoffOptions } from '@klamm/base'
import {
  type Address,
  addressText,
  type ByteStream,
  Deadline,
  NetworkError,
  type Timer,
} from '@klamm/base/env'
import { releaseVersion } from '@klamm/base/version'
import {
  type ApiSchema,
  ApiVersions,
  type RequestOf,
  type ResponseOf,
  recoverySoftwareName,
} from '@klamm/protocol'
import { diagnostics } from '../diagnostics.ts'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import type { LastingProblem } from '../lasting-problem.ts'
import { maxHandshakeMs, maxQueuedRequests, silentBrokerRefreshMs, silentMs } from '../limits.ts'
import type { AuthProbe } from './auth-probe.ts'
import { Call } from './call.ts'
import { Connection } from './connection.ts'
import type { SaslAuthenticator, SendRequest } from './sasl-authenticator.ts'
import type { Versions } from './versions.ts'

/** The options of a client that apply to each of its connections. */
export interface ConnectionSettings {
  readonly clientId: string
  readonly authenticationRetryMs: number
  readonly connectionTimeoutMs: number
  readonly requestTimeoutMs: number
  readonly retry: BackoffOptions
}

export interface ChannelOptions extends ConnectionSettings {
  readonly env: ClientEnv
  readonly address: Address
  readonly lane: string
  /** Whether to ask the broker to send each response as soon as it is ready. */
  readonly wantsUnordered: boolean
  /** Undefined if SASL is not configured. */
  readonly login: SaslAuthenticator | undefined
  readonly authProbe: AuthProbe
  /** For the waits that end in no error for a long time, so that no caller can log them. */
  readonly problem: LastingProblem
  /** Returns the id of the broker at this address, once known. */
  readonly brokerId: () => number | undefined
  /**
   * Called when the connection closes after acks=0 requests were sent. Such a request has no
   * response, so a broker can report an error only by closing the connection. The error may mean
   * that the partition's leader has changed.
   */
  readonly onStaleMetadata: () => void
  readonly onSilent: () => void
}

/** Fraction of the SASL session lifetime after which to re-authenticate, as in Kafka. */
const earliestRenewal = 0.85

/**
 * The body of the ApiVersions request. `clientSoftwareName` may contain only letters, digits, dots
 * and dashes (KIP-511).
 */
export const apiVersionsBody = {
  clientSoftwareName: 'klamm',
  clientSoftwareVersion: releaseVersion,
  clusterId: null,
  nodeId: -1,
  klammUnordered: false,
}

export class Channel {
  readonly lane: string
  /** The address formatted as a string. */
  readonly address: string
  readonly #options: ChannelOptions
  readonly #backoff: Backoff
  readonly #closed = new AbortController()
  /** Requests waiting for a connection or for throttling to end, in order. */
  #queue: Call[] = []
  #connection: Connection | undefined
  #connecting: Promise<void> | undefined
  /**
   * The handshake in progress. It outlives an attempt that times out, and the next attempt waits
   * for it: a slow broker would never finish a handshake that keeps starting again.
   */
  #handshake: Promise<void> | undefined
  /** Whether the current attempt to connect to a known broker has taken `silentMs`. */
  #isSlowToConnect = false
  /** Earliest time of the next connection attempt (monotonic ms). */
  #notBeforeMs = 0
  /** End of the broker's throttling (monotonic ms). */
  #throttledUntilMs = 0
  #throttleTimer: Timer | undefined
  /** Triggers re-authentication before the SASL session expires. */
  #loginTimer: Timer | undefined
  /** No other requests are sent during re-authentication. */
  #isReauthenticating = false

  constructor(options: ChannelOptions) {
    this.#options = options
    this.lane = options.lane
    this.address = addressText(options.address)
    this.#backoff = new Backoff(options.retry, options.env.random)
  }

  get isReady(): boolean {
    return this.#connection !== undefined
  }

  /**
   * Whether this broker should be avoided, which is the case if:
   * - the last connection attempt failed
   * - the client closed the last connection after a timeout or a malformed response
   * - responses are overdue
   * - the broker is throttling the client
   */
  get isSuspect(): boolean {
    if (this.#backoff.failures > 0 || this.#connection?.isOverdue === true) return true
    return this.isSilent || this.#throttledMs > 0
  }

  /** True if the broker does not respond to a request, or to the attempt to connect. */
  get isSilent(): boolean {
    return this.#connection?.isSilent ?? this.#isSlowToConnect
  }

  /** Whether the channel is connected, and a waiting request does not delay other responses. */
  get isUnordered(): boolean {
    return this.#connection?.isUnordered === true
  }

  /** Number of queued and in-flight requests. */
  get load(): number {
    return this.#queue.length + (this.#connection?.inFlight ?? 0)
  }

  /** Undefined while there is no connection. */
  get versions(): Versions | undefined {
    return this.#connection?.versions
  }

  /** Writes the request now if possible, and otherwise queues it. */
  send(call: Call): void {
    if (call.isOver) return
    const isFree = this.#queue.length === 0 && !this.#isReauthenticating && this.#throttledMs <= 0
    if (this.#connection?.isCongested === false && isFree) {
      this.#connection.send(call)
      return
    }
    if (this.#queue.length >= maxQueuedRequests) {
      call.fail(call.error('ERR_CONNECTION', `too many requests are queued for ${this.address}`))
      return
    }
    this.#queue.push(call)
    if (this.#connection !== undefined) {
      this.#flush()
      return
    }
    this.#connectSoon()
  }

  /** Resolves once connected. Rejects with KafkaError if the connection attempt fails. */
  ready(): Promise<void> {
    if (this.#connection !== undefined) return Promise.resolve()
    this.#connecting ??= this.#connect()
    return this.#connecting
  }

  /** Closes the channel permanently. Pending and future requests fail with `error`. */
  close(error: KafkaError): void {
    if (this.#closed.signal.aborted) return
    this.#closed.abort(error)
    // The broker has left the cluster, and its requests go to others.
    if (error.code !== 'ERR_CLOSED') this.#options.problem.succeeded(this.#name)
    this.#throttleTimer?.cancel()
    this.#loginTimer?.cancel()
    this.#connection?.close(error)
    this.#fail(error)
  }

  /** Starts connecting on behalf of the queued requests. */
  #connectSoon(): void {
    this.ready().then(undefined, () => {
      // Ignore the error: `#connect` has already rejected every queued request with it.
    })
  }

  get #throttledMs(): number {
    if (this.#throttledUntilMs === 0) return 0
    return this.#throttledUntilMs - this.#options.env.clock.monotonicMs()
  }

  #throttled(throttleTimeMs: number): void {
    const { clock } = this.#options.env
    const untilMs = clock.monotonicMs() + throttleTimeMs
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, untilMs)
    if (!diagnostics.throttle.hasSubscribers) return
    diagnostics.throttle.publish({ ...this.#event, throttleTimeMs })
  }

  /** Writes the queued requests, now or when throttling ends. */
  #flush(): void {
    this.#throttleTimer?.cancel()
    this.#throttleTimer = undefined
    if (this.#queue.length === 0 || this.#isReauthenticating || this.#connection?.isCongested)
      return
    const waitMs = this.#throttledMs
    if (waitMs > 0) {
      this.#throttleTimer = this.#options.env.clock.setTimer(waitMs, () => this.#flush())
      return
    }
    const connection = this.#connection
    if (connection === undefined) {
      this.#connectSoon()
      return
    }
    const queue = this.#queue
    this.#queue = []
    for (const call of queue) if (!call.isOver) connection.send(call)
  }

  async #connect(): Promise<void> {
    try {
      await (this.#options.login?.hasSucceeded ? this.#openRetryingLogin() : this.#open())
    } catch (error) {
      const { clock } = this.#options.env
      this.#notBeforeMs = clock.monotonicMs() + this.#backoff.failed()
      const failure = this.#asKafkaError(error)
      // Clear `#connecting` before failing the requests, because their callers may retry
      // immediately.
      this.#connecting = undefined
      this.#fail(failure)
      throw failure
    }
    this.#connecting = undefined
    // The connection may have been lost again since its handshake.
    this.#flush()
  }

  /** Credentials that have worked are refused briefly while a broker starts or a token is stale. */
  async #openRetryingLogin(): Promise<void> {
    const { env, authenticationRetryMs, problem } = this.#options
    for (let untilMs: number | undefined; ;) {
      try {
        return await this.#open()
      } catch (error) {
        const nowMs = env.clock.monotonicMs()
        untilMs ??= nowMs + authenticationRetryMs
        if (!isRefusedLogin(error) || nowMs >= untilMs) throw error
        problem.failed(error, this.#name)
        this.#notBeforeMs = Math.min(untilMs, nowMs + this.#backoff.failed())
      }
    }
  }

  async #open(): Promise<void> {
    const { env, address, connectionTimeoutMs } = this.#options
    this.#closed.signal.throwIfAborted()
    const waitMs = this.#handshake === undefined ? this.#notBeforeMs - env.clock.monotonicMs() : 0
    if (waitMs > 0) await env.clock.sleep(waitMs, this.#closed.signal)
    const what = `connecting to ${this.address}`
    using deadline = new Deadline(env.clock, connectionTimeoutMs, what, this.#closed.signal)
    const { signal } = deadline
    using _watch = this.#watchAttempt()
    if (this.#handshake === undefined) {
      const stream = await env.network.connect(address, signal)
      this.#handshake = this.#shakeHands(stream).finally(() => {
        this.#handshake = undefined
      })
    }
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#handshake.then(resolve, reject)
    signal.addEventListener('abort', () => reject(signal.reason))
    await promise
  }

  /**
   * A frozen or unreachable broker leaves a new connection waiting in TCP, in TLS or in the
   * handshake. The queued requests must learn of a failover as early as written ones do.
   */
  #watchAttempt(): Disposable | undefined {
    const { env, brokerId, onSilent } = this.#options
    if (brokerId() === undefined) return undefined
    const check = (): void => {
      this.#isSlowToConnect = true
      timer = env.clock.setTimer(silentBrokerRefreshMs, check)
      // During the handshake, the connection reports the silence.
      if (this.#handshake !== undefined) return
      if (this.#queue.length > 0) this.#noteSilence('an attempt to connect')
      onSilent()
    }
    let timer = env.clock.setTimer(silentMs, check)
    return {
      [Symbol.dispose]: () => {
        timer.cancel()
        this.#isSlowToConnect = false
      },
    }
  }

  /** Negotiates versions and authenticates, and then makes the connection the channel's. */
  async #shakeHands(stream: ByteStream): Promise<void> {
    const { env, clientId, requestTimeoutMs, wantsUnordered } = this.#options
    const connection = new Connection(stream, {
      clock: env.clock,
      clientId,
      address: this.address,
      requestTimeoutMs,
      onThrottled: throttleTimeMs => this.#throttled(throttleTimeMs),
      onSilent: api => {
        // The group logs a long rebalance itself.
        if (this.lane !== 'coordinator') this.#noteSilence(api)
        this.#options.onSilent()
      },
      onResponsive: () => this.#options.problem.succeeded(this.#name),
      onDrain: () => this.#flush(),
      onClosed: (error, isInDoubt) => this.#onClosed(connection, error, isInDoubt),
    })
    const what = `connecting to ${this.address}`
    using deadline = new Deadline(env.clock, this.#handshakeMs, what, this.#closed.signal)
    const { signal } = deadline
    try {
      const body = { ...apiVersionsBody, klammUnordered: wantsUnordered }
      if (this.lane === 'recovery') body.clientSoftwareName = recoverySoftwareName
      await connection.handshake(() => this.#call(ApiVersions, body, signal))
      await this.#authenticate(connection, signal)
      signal.throwIfAborted()
      connection.requireOpen()
    } catch (error) {
      connection.close(this.#asKafkaError(signal.aborted ? signal.reason : error))
      throw signal.aborted ? signal.reason : error
    }
    this.#backoff.succeeded()
    this.#notBeforeMs = 0
    this.#connection = connection
    if (diagnostics.connect.hasSubscribers) diagnostics.connect.publish(this.#event)
    this.#flush()
  }

  #noteSilence(request: string): void {
    const error = new KafkaError('ERR_REQUEST_TIMEOUT', `no response to ${request}`)
    this.#options.problem.failed(error, this.#name, silentMs)
  }

  get #name(): string {
    return `${this.address} ${this.lane}`
  }

  get #handshakeMs(): number {
    const { connectionTimeoutMs, requestTimeoutMs } = this.#options
    return Math.max(connectionTimeoutMs, Math.min(requestTimeoutMs, maxHandshakeMs))
  }

  /** Authenticates, and schedules re-authentication before the session expires (KIP-368). */
  async #authenticate(connection: Connection, signal: AbortSignal): Promise<void> {
    const { login, authProbe, env } = this.#options
    const ask: SendRequest = (schema, body) => {
      const call = this.#call(schema, body, signal)
      connection.send(call)
      return call.promise as Promise<ResponseOf<typeof schema>>
    }
    if (login === undefined) return authProbe.check(connection.versions, ask)
    const lifetimeMs = await login.run(ask, signal)
    if (lifetimeMs === 0) return
    // Jitter keeps connections from all re-authenticating at the same time.
    const waitMs = lifetimeMs * (earliestRenewal + 0.1 * env.random.float())
    this.#loginTimer?.cancel()
    this.#loginTimer = env.clock.setTimer(waitMs, () => void this.#reauthenticate(connection))
  }

  async #reauthenticate(connection: Connection): Promise<void> {
    if (this.#connection !== connection) return
    const { env, connectionTimeoutMs } = this.#options
    this.#isReauthenticating = true
    const what = `re-authenticating with ${this.address}`
    using deadline = new Deadline(env.clock, connectionTimeoutMs, what, this.#closed.signal)
    try {
      await this.#authenticate(connection, deadline.signal)
    } catch (thrown) {
      // After a timeout the login fails with ERR_ABORTED, which other requests would not retry.
      const error = deadline.signal.aborted ? deadline.signal.reason : thrown
      // The next connection retries the login, and reports a refusal that lasts.
      const isRetried = isRefusedLogin(error) && this.#options.authenticationRetryMs > 0
      connection.close(isRetried ? this.#connectionError(error) : this.#asKafkaError(error))
    } finally {
      this.#isReauthenticating = false
      this.#flush()
    }
  }

  #call<S extends ApiSchema>(schema: S, body: RequestOf<S>, signal: AbortSignal): Call {
    const { env, brokerId } = this.#options
    return new Call({
      schema,
      body,
      clock: env.clock,
      timeoutMs: this.#handshakeMs,
      signal,
      maxVersion: undefined,
      hasAnswer: true,
      brokerId: brokerId(),
      trace: undefined,
    })
  }

  #onClosed(connection: Connection, error: Error | undefined, isInDoubt: boolean): void {
    if (this.#connection !== connection) return
    this.#connection = undefined
    this.#loginTimer?.cancel()
    if (diagnostics.disconnect.hasSubscribers) {
      diagnostics.disconnect.publish({ ...this.#event, error })
    }
    const { log } = this.#options.env
    if (this.#closed.signal.aborted) return
    if (!connection.hasServed) this.#options.authProbe.closedEarly()
    // A KafkaError means that the client closed the connection after a timeout or a malformed
    // response. Count this as a failure, so that other brokers are preferred for now.
    if (KafkaError.is(error)) this.#backoff.failed()
    log.debug('connection lost', { ...this.#event, error })
    if (isInDoubt) this.#options.onStaleMetadata()
    if (connection.isCongested) this.#flush()
  }

  get #event(): { readonly [field: string]: unknown } {
    const { clientId, lane, brokerId } = this.#options
    return { clientId, brokerId: brokerId(), address: this.address, lane }
  }

  #fail(error: KafkaError): void {
    const queue = this.#queue
    this.#queue = []
    for (const call of queue) {
      if (call.isOver) continue
      call.fail(call.wrap(error))
    }
  }

  #asKafkaError(error: unknown): KafkaError {
    if (this.#closed.signal.aborted) return this.#closed.signal.reason
    if (KafkaError.is(error)) {
      return error.code === 'ERR_REQUEST_TIMEOUT' ? this.#connectionError(error) : error
    }
    return this.#connectionError(error)
  }

  #connectionError(cause: unknown): KafkaError {
    const reason = cause instanceof Error ? cause.message : `${cause}`
    const what = reason.includes(this.address) ? reason : `connecting to ${this.address}: ${reason}`
    const code = cause instanceof NetworkError ? cause.code : undefined
    const hint = code === 'closed' ? '; the broker might not use TLS (check the option `ssl`)' : ''
    const late =
      code === undefined && this.#options.login?.isAwaitingToken
        ? '; `oauthBearerProvider` has not returned a token yet'
        : ''
    // TLS failures, such as an untrusted certificate, do not go away on retry.
    return new KafkaError('ERR_CONNECTION', what + hint + late, {
      cause,
      retriable: code !== 'tls',
    })
  }
}

function isRefusedLogin(error: unknown): boolean {
  return KafkaError.is(error) && error.code === 'SASL_AUTHENTICATION_FAILED'
}
