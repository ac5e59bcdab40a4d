// One connection to a broker, along with the API versions that the broker supports. Requests are
// written in the order of the `send()` calls, and responses are matched by correlation id. A
// `Connection` never reconnects: `Channel` opens a new one instead.

import { int32At, TransientMap } from '@klamm/base'
import {
  type ByteStream,
  beginsWithTls,
  type Clock,
  NetworkError,
  type Timer,
} from '@klamm/base/env'
import {
  type ApiSchema,
  ApiVersions,
  DecodeError,
  decodeResponse,
  encodeRequest,
  errorCodes,
  errorNameOf,
  FrameReader,
  type ResponseOf,
} from '@klamm/protocol'
import { HandedOver, KafkaError } from '../errors.ts'
import { maxResponseBytes, silentBrokerRefreshMs, silentMs } from '../limits.ts'
import type { Call } from './call.ts'
import { Versions } from './versions.ts'

export interface ConnectionOptions {
  readonly clock: Clock
  readonly clientId: string
  /** The remote address for error messages, such as `127.0.0.1:9092`. */
  readonly address: string
  /**
   * The connection is closed after this many ms without any response. If a request with a shorter
   * timeout times out, only that request fails and the connection stays open.
   */
  readonly requestTimeoutMs: number
  /**
   * Called when the broker throttles the client, which must then send nothing for that time
   * (KIP-219).
   */
  readonly onThrottled: (throttleTimeMs: number) => void
  /** Called periodically while the broker is not responding. */
  readonly onSilent: (api: string) => void
  /** Called by the same periodic check if no response is late. */
  readonly onResponsive?: () => void
  /** Called when the socket's write buffer has drained, so `isCongested` is false again. */
  readonly onDrain: () => void
  /**
   * Called once when either side closes the connection. `isInDoubt` is true if acks=0 requests were
   * written: the broker may have closed the connection to reject them.
   */
  readonly onClosed: (error: Error | undefined, isInDoubt: boolean) => void
}

/**
 * The version of the ApiVersions request. Every broker since Kafka 2.4 supports it, and the fields
 * of later versions are not needed here.
 */
const handshakeVersion = 3

export class Connection {
  readonly #options: ConnectionOptions
  readonly #stream: ByteStream
  readonly #frames = new FrameReader({ maxFrameBytes: maxResponseBytes })
  /**
   * Requests awaiting a response. Includes timed-out and aborted requests, because the broker still
   * responds to them.
   */
  readonly #inFlight = new TransientMap<number, Call>()
  #versions = new Versions(new Map())
  #lastCorrelationId = 0
  /** When the oldest request in `#inFlight` reached the front of that queue (monotonic ms). */
  #oldestAtMs = 0
  /**
   * Detects a broker that stops responding. The timer is not cancelled when the last response
   * arrives; it then fires without effect.
   */
  #silenceTimer: Timer | undefined
  #isSilent = false
  #hasSentAcksZero = false
  #isCongested = false
  /** Number of requests that have timed out since the last response. */
  #overdue = 0
  #hasReceived = false
  #hasServed = false
  #isUnordered = false
  #failure: Error | undefined
  #isClosed = false

  /**
   * Takes ownership of the stream. Must be called in the same event loop iteration in which the
   * caller obtained the stream.
   */
  constructor(stream: ByteStream, options: ConnectionOptions) {
    this.#options = options
    this.#stream = stream
    stream.handle({
      onData: chunk => this.#onData(chunk),
      room: () => this.#frames.room(),
      onDrain: () => {
        if (!this.#isCongested) return
        this.#isCongested = false
        options.onDrain()
      },
      onClose: error => this.#onClose(error),
    })
  }

  get inFlight(): number {
    return this.#inFlight.size
  }

  /**
   * Whether the broker has sent no response for `silentMs`. For a long-polling request, that time
   * starts only after the request's maximum wait.
   */
  get isSilent(): boolean {
    return this.#isSilent
  }

  /**
   * Whether acks=0 requests have filled the socket's write buffer. They get no responses, so
   * nothing else limits how many are sent.
   */
  get isCongested(): boolean {
    return this.#isCongested
  }

  /** Whether a response is overdue, which delays all later responses too. */
  get isOverdue(): boolean {
    return this.#overdue > 0
  }

  get versions(): Versions {
    return this.#versions
  }

  /** Whether the broker sends each response as soon as it is ready. */
  get isUnordered(): boolean {
    return this.#isUnordered
  }

  /** Whether the broker has responded to any request other than ApiVersions. */
  get hasServed(): boolean {
    return this.#hasServed
  }

  /**
   * Fetches the broker's API versions. No other request may be sent before it completes. Rejects
   * with KafkaError.
   */
  async handshake(makeCall: () => Call): Promise<void> {
    let response = await this.#requestVersions(makeCall(), handshakeVersion)
    if (response.errorCode === errorCodes.UNSUPPORTED_VERSION) {
      // This error response has the v0 format. Since Kafka 2.4, it lists the versions of
      // ApiVersions that the broker supports (KIP-511).
      const range = rangesOf(response).get(ApiVersions.key)
      const version = Math.min(range?.maxVersion ?? 0, handshakeVersion)
      response = await this.#requestVersions(makeCall(), version)
    }
    if (response.errorCode === errorCodes.BROKER_NOT_AVAILABLE) {
      const why = 'it is starting, and needs a majority of the voters to join the cluster'
      const message = `the broker at ${this.#options.address} is not ready: ${why}`
      throw new KafkaError('ERR_CONNECTION', message)
    }
    if (response.errorCode === errorCodes.FENCED_LEADER_EPOCH) {
      const why = "it is handing over to another instance, or cannot reach its backup's store"
      throw new KafkaError(
        'ERR_CONNECTION',
        `the broker at ${this.#options.address} is paused: ${why}`,
      )
    }
    if (response.errorCode === errorCodes.STALE_BROKER_EPOCH) {
      const cause = new HandedOver('another instance has taken over: repeat the call there')
      const message = `the broker at ${this.#options.address} no longer serves: ${cause.message}`
      throw new KafkaError('ERR_CONNECTION', message, { cause })
    }
    if (response.errorCode !== errorCodes.NONE) {
      const code = errorNameOf(response.errorCode)
      throw new KafkaError('ERR_PROTOCOL', `the broker rejected ApiVersions: ${code}`)
    }
    this.#versions = new Versions(rangesOf(response))
    this.#isUnordered = response.klammUnordered
    this.requireOpen()
  }

  /**
   * Throws if the connection is closed. The connection may close just as a response arrives, and
   * without this check the caller that awaited the response would not notice the close.
   */
  requireOpen(): void {
    if (this.#isClosed)
      throw (
        this.#failure ?? new NetworkError('closed', 'the broker closed the connection immediately')
      )
  }

  /** Writes the request now. Never throws: an error rejects the request's promise instead. */
  send(call: Call): void {
    try {
      const version = this.#versions.choose(call.schema, call.maxVersion)
      this.#write(call, version)
    } catch (error) {
      call.fail(error)
    }
  }

  /**
   * Closes the connection immediately. In-flight requests fail with ERR_CONNECTION, with `error` as
   * the cause.
   */
  close(error: Error): void {
    if (this.#isClosed) return
    this.#failure ??= error
    this.#stream.destroy()
    this.#ended(this.#failure)
  }

  async #requestVersions(call: Call, version: number): Promise<ResponseOf<typeof ApiVersions>> {
    this.#write(call, version)
    return (await call.promise) as ResponseOf<typeof ApiVersions>
  }

  #write(call: Call, version: number): void {
    const correlationId = this.#lastCorrelationId
    const body = call.bodyFor(version)
    const { clientId } = this.#options
    const chunks = encodeRequest(call.schema, version, correlationId, clientId, body)
    this.#lastCorrelationId = (correlationId + 1) & 0x7fffffff
    if (call.hasAnswer) {
      if (this.#inFlight.size === 0) this.#oldestAtMs = this.#options.clock.monotonicMs()
      if (this.#isUnordered) call.writtenAtMs = this.#options.clock.monotonicMs()
      this.#inFlight.set(correlationId, call)
      const { clock } = this.#options
      this.#silenceTimer ??= (clock.background ?? clock).setTimer(silentMs, this.#onSilence)
      call.onAbandoned = this.#onAbandoned
    }
    const hasCapacity = this.#stream.write(chunks)
    call.written(correlationId, this.#options.address)
    if (call.hasAnswer) return
    this.#hasSentAcksZero = true
    this.#isCongested = !hasCapacity
    call.succeed(undefined)
  }

  readonly #onSilence = (): void => {
    this.#silenceTimer = undefined
    const open = this.#inFlight.values().filter(({ isOver }) => !isOver)
    const isServing = this.#hasServed && !this.isOverdue
    if (open.length === 0 && isServing) this.#options.onResponsive?.()
    if (open.length === 0) return
    const { clock, requestTimeoutMs, onSilent } = this.#options
    const dueAtMs = ({ timeoutMs, writtenAtMs }: Call): number =>
      Math.max(this.#oldestAtMs, writtenAtMs) + Math.max(0, timeoutMs - requestTimeoutMs)
    const next = this.#isUnordered ? open : open.slice(0, 1)
    const dueMs = next.reduce((ms, call) => Math.min(ms, dueAtMs(call)), Number.POSITIVE_INFINITY)
    const untilSilentMs = dueMs + silentMs - clock.monotonicMs()
    // A later request can be due before those in flight if responses are unordered.
    const leftMs = this.#isUnordered ? Math.min(untilSilentMs, silentMs) : untilSilentMs
    this.#isSilent = leftMs <= 0
    this.#silenceTimer = (clock.background ?? clock).setTimer(
      this.#isSilent ? silentBrokerRefreshMs : leftMs,
      this.#onSilence,
    )
    // Unordered responses to other requests keep the connection from counting as silent.
    const isOverdue = ({ timeoutMs, writtenAtMs }: Call): boolean =>
      writtenAtMs + Math.max(0, timeoutMs - requestTimeoutMs) + silentMs <= clock.monotonicMs()
    const late = (this.#isUnordered && open.find(isOverdue)) || (this.#isSilent && open[0])
    if (late) onSilent(late.schema.name)
    else if (isServing) this.#options.onResponsive?.()
  }

  /**
   * Called when a written request times out or is aborted. After a timeout, closes the connection
   * if the oldest request has waited too long: responses arrive in order, so one missing response
   * blocks all later ones.
   */
  readonly #onAbandoned = (call: Call, why: 'timeout' | 'abort'): void => {
    if (why === 'abort') return
    this.#overdue += 1
    const { clock, requestTimeoutMs, address } = this.#options
    const [oldest = call] = this.#inFlight.values()
    // A long poll has a longer timeout than `requestTimeoutMs`, so allow the oldest request its own
    // timeout. Reduce the limit by 10% because timers are inexact.
    const limitMs = 0.9 * Math.max(requestTimeoutMs, oldest.timeoutMs)
    const silentMs = Math.round(clock.monotonicMs() - this.#oldestAtMs)
    if (silentMs < limitMs) return
    const problem = `no response to ${oldest.schema.name} within ${silentMs} ms`
    const message = `closed the connection to ${address}: ${problem}`
    this.close(new KafkaError('ERR_CONNECTION', message))
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isClosed) return
    try {
      if (!this.#hasReceived) {
        this.#hasReceived = true
        checkFirstBytes(chunk)
      }
      this.#frames.push(chunk)
      for (let frame = this.#frames.next(); frame !== undefined; frame = this.#frames.next()) {
        this.#onFrame(frame)
        if (this.#isClosed) return
      }
    } catch (error) {
      if (!(error instanceof DecodeError || KafkaError.is(error))) throw error
      this.close(protocolError(error, this.#options.address))
    }
  }

  #onFrame(frame: Uint8Array): void {
    if (frame.byteLength < 4) {
      throw new DecodeError(`the response is too short (${frame.byteLength} bytes)`)
    }
    const correlationId = int32At(frame, 0)
    const call = this.#inFlight.get(correlationId)
    if (call === undefined) throw new DecodeError(`unknown correlation id ${correlationId}`)
    this.#inFlight.delete(correlationId)
    if (this.#inFlight.size > 0) this.#oldestAtMs = this.#options.clock.monotonicMs()
    // The overdue response, or a later one, has arrived.
    this.#overdue = 0
    this.#isSilent = false
    if (call.isOver) return
    try {
      const { body } = decodeResponse(call.schema, versionOf(call, frame), frame)
      if (throttleTimeOf(body) > 0) this.#options.onThrottled(throttleTimeOf(body))
      this.#hasServed ||= call.schema !== ApiVersions
      call.succeed(body, frame.byteLength)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      call.fail(call.error('ERR_PROTOCOL', error.message, error))
      throw error
    }
  }

  /** Returns the error for a request that is still in flight when the connection closes. */
  #failureOf(call: Call, error: Error | undefined): unknown {
    if (KafkaError.is(error) && error.code !== 'ERR_CONNECTION') {
      if (error.code !== 'ERR_PROTOCOL') return error
      return call.error('ERR_PROTOCOL', error.message, error)
    }
    // With TLS 1.3 the client learns only after the handshake that its certificate was rejected.
    const isRefused = !this.#hasReceived && error instanceof NetworkError && error.code === 'tls'
    if (!isRefused) return call.error('ERR_CONNECTION', this.#connectionLostMessage, error)
    const options = { cause: error, retriable: false }
    return call.wrap(new KafkaError('ERR_CONNECTION', error.message, options))
  }

  /**
   * The error message for a lost connection. It includes the likely cause, because a broker that
   * expects TLS or SASL closes the connection without sending an error.
   */
  get #connectionLostMessage(): string {
    if (this.#hasServed) return 'the connection was lost before the response arrived'
    const [feature, option] = this.#hasReceived ? ['SASL', 'sasl'] : ['TLS', 'ssl']
    return `the connection was closed before the first response; the broker may require ${feature} (option \`${option}\`)`
  }

  #onClose(error: Error | undefined): void {
    this.#ended(this.#failure ?? error)
  }

  #ended(error: Error | undefined): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#silenceTimer?.cancel()
    const calls = this.#inFlight.values()
    this.#inFlight.clear()
    for (const call of calls) {
      call.onAbandoned = undefined
      call.fail(this.#failureOf(call, error))
    }
    this.#options.onClosed(error, this.#hasSentAcksZero)
  }
}

/** Returns 0 for the few responses without a throttle time. */
function throttleTimeOf(body: ResponseOf<ApiSchema>): number {
  return 'throttleTimeMs' in body && typeof body.throttleTimeMs === 'number'
    ? body.throttleTimeMs
    : 0
}

/** An UNSUPPORTED_VERSION response to ApiVersions is always v0, whatever the request's version. */
function versionOf(call: Call, frame: Uint8Array): number {
  if (call.schema.key !== ApiVersions.key || frame.byteLength < 6) return call.version
  const errorCode = new DataView(frame.buffer, frame.byteOffset).getInt16(4)
  return errorCode === errorCodes.UNSUPPORTED_VERSION ? 0 : call.version
}

function rangesOf(response: ResponseOf<typeof ApiVersions>) {
  return new Map(response.apiKeys.map(range => [range.apiKey, range] as const))
}

function protocolError(error: Error, address: string): KafkaError {
  if (KafkaError.is(error)) return error
  return new KafkaError('ERR_PROTOCOL', `${address} sent a malformed response: ${error.message}`, {
    cause: error,
  })
}

/**
 * Throws a clear error for the two most common cases of connecting to the wrong port: a TLS
 * listener and an HTTP server.
 */
function checkFirstBytes(chunk: Uint8Array): void {
  const [first, second] = chunk
  if (beginsWithTls(chunk)) {
    throw new KafkaError('ERR_PROTOCOL', 'the broker requires TLS: set the option `ssl`')
  }
  if (first === 0x48 && second === 0x54) {
    throw new KafkaError('ERR_PROTOCOL', 'the address is an HTTP server, not a Kafka broker')
  }
}
