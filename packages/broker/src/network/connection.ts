// One connection: reads frames, dispatches requests and writes responses. Applies backpressure by
// pausing reads when the client has too many requests in flight or does not read its responses,
// when the shared request memory is insufficient for a large request, or while the connection
// yields the event loop to other connections.

import { BufferOwner, type BufferPool, keep, release, retain } from '@klamm/base'
import {
  type ByteStream,
  beginsWithTls,
  type Clock,
  type Logger,
  type Timer,
  tlsMismatchAlert,
} from '@klamm/base/env'
import {
  AlterUserScramCredentials,
  DecodeError,
  FrameReader,
  Produce,
  SaslAuthenticate,
  SaslHandshake,
} from '@klamm/protocol'
import {
  freeRequestBytesPerConnection,
  maxPeerRequestBytesInFlight,
  maxPeerRequestsInFlight,
  maxRequestBytesInFlightPerConnection,
  maxRequestsInFlightPerConnection,
  maxResponseBytesQueuedPerConnection,
} from '../limits.ts'
import type { RequestMeter, RequestTimes } from '../metrics/request-meter.ts'
import { SaslSession } from '../security/authentication/sasl-session.ts'
import type { Principal } from '../security/principal.ts'
import type { ListenerKind } from './listener-kind.ts'
import { ReportedRefusal } from './reported-refusal.ts'
import type { RequestClaim, RequestMemory } from './request-memory.ts'
import type { RequestTurns } from './request-turns.ts'
import type { ResponseMemory } from './response-memory.ts'
import { ResponseQueue } from './response-queue.ts'

/** Their responses hold nobody's data, so a login that is revoked meanwhile still gets them. */
const outcomeKeys: readonly number[] = [
  Produce,
  AlterUserScramCredentials,
  SaslHandshake,
  SaslAuthenticate,
].map(({ key }) => key)

const revokedReason = 'the password or key of its login was changed or deleted'

export function apiKeyOf(frame: Uint8Array): number {
  return frame.byteLength < 2 ? -1 : ((frame[0] ?? 0) << 8) | (frame[1] ?? 0)
}

/** Chunks ready for the socket, length prefix included; undefined when nothing is to be sent. */
export type ResponseChunks = readonly Uint8Array[] | undefined

/**
 * Handles one request frame. If the promise rejects, the connection is closed. The frame is only
 * borrowed. The response may have bytes that `owner` has retained.
 */
export type Answer = (
  connection: Connection,
  frame: Uint8Array,
  owner?: BufferOwner,
) => Promise<ResponseChunks>

/** The identity of the remote end; with SASL it changes on authentication. */
export interface Identity {
  readonly principal: Principal
}

export interface ConnectionOptions {
  readonly id: number
  readonly stream: ByteStream
  readonly listener: ListenerKind
  /**
   * The name of the listener that accepted this connection. When a response lists broker addresses,
   * it uses each broker's listener of this name. If undefined, any listener's address may be used.
   */
  readonly listenerName: string | undefined
  /** A fixed identity, or the SASL session that will establish it. */
  readonly identity: Identity
  /** Maximum request size in bytes. A larger request closes the connection. */
  readonly maxFrameBytes: number
  readonly clock: Clock
  readonly log: Logger
  /**
   * The memory budget for requests, shared by all client connections. Undefined for inter-broker
   * connections, where the sending broker limits its own requests.
   */
  readonly requestMemory: RequestMemory | undefined
  readonly responseMemory: ResponseMemory | undefined
  readonly requestTurns: RequestTurns | undefined
  /**
   * Records request latency metrics. All client connections share one meter, and all inter-broker
   * connections share another.
   */
  readonly meter: RequestMeter
  readonly buffers?: BufferPool | undefined
  /** Called in arrival order. Its synchronous part completes before the next frame is processed. */
  readonly answer: Answer
  readonly onClosed: (connection: Connection) => void
}

/** Timeouts after which a connection is closed, in ms. A value of Infinity disables a timeout. */
export interface IdleLimits {
  /** Time without requests or responses: Kafka's connections.max.idle.ms. */
  readonly maxIdleMs: number
  /** Time allowed for SASL authentication. */
  readonly loginMs: number
  /** Time allowed for the first complete request, which clients send right after connecting. */
  readonly firstRequestMs: number
  /** How long a client may leave its responses unread while response memory is exhausted. */
  readonly stalledMs: number
}

/**
 * How a connection is stopped from starting further requests:
 * - `briefly` also stops reading, so requests that were sent before a disconnect still run.
 * - `indefinitely` reads on a little, so that the client's disconnect is noticed.
 * - `silently` is like `indefinitely`, and keeps the responses back too.
 */
type Suspension = 'briefly' | 'indefinitely' | 'silently'

/**
 * The abort reason that all connections share, to avoid a memory leak.
 *
 * Suppose that each connection created its own Error. The Error's stack trace would refer to the
 * connection, and the connection's AbortSignal would refer to the Error. A fetch session keeps that
 * signal after the connection closes. So the connection, its socket and its read buffer could not
 * be garbage-collected.
 */
const connectionClosed = new Error('the connection closed')

export class Connection {
  readonly id: number
  readonly listener: ListenerKind
  readonly remoteAddress: string
  readonly listenerName: string | undefined
  /** Undefined on listeners without SASL. */
  readonly sasl: SaslSession | undefined
  /** The client id of the first request. */
  clientId: string | undefined
  /** What the client has stated in ApiVersions (KIP-511). */
  software: { readonly name: string } | undefined
  readonly #identity: Identity
  readonly #stream: ByteStream
  readonly #options: ConnectionOptions
  readonly #frames: FrameReader
  readonly #responses: ResponseQueue<RequestTimes>
  readonly #abort = new AbortController()
  readonly #maxRequests: number
  readonly #maxRequestBytes: number
  readonly #requestMemory: RequestMemory | undefined
  readonly #claim: RequestClaim | undefined
  #requestsInFlight = 0
  #requestBytesInFlight = 0
  /** The request that was read last, until it is answered. */
  #newestRequest: RequestTimes | undefined
  #isPaused = false
  #isProcessingFrames = false
  /** Closing was requested; no more responses are sent. */
  #isClosing = false
  #isClosed = false
  /**
   * Set while the next request waits for a later event loop iteration, so that other connections
   * are served first.
   */
  #awaitsTurn = false
  /**
   * Set while the connection waits for a later event loop iteration or for request memory. This
   * wait does not count as idle time.
   */
  #isWaitingForResources = false
  readonly #openedMs: number
  #lastActiveMs: number
  #lastReceivedMs = 0
  #hasRequested = false
  /** Bytes received since the connection was last marked active. */
  #bytesSinceActive = 0
  /** `write` returned false, and the stream has not drained yet. */
  #mustDrain = false
  /** Set while the connection is throttled by a quota. */
  #muted: Timer | undefined
  #mutedUntilMs = 0
  /** The bytes of unsent responses that this connection has reported to `ResponseMemory`. */
  #responseBytes = 0
  /** When the client last read response bytes, or when unread responses began to queue up. */
  #lastResponseReadMs = 0
  /** Undefined unless the connection is suspended. */
  #suspensions: Suspension[] | undefined
  /** Responses that a silent suspension keeps back: at most those that were in flight. */
  #unsent: (readonly Uint8Array[])[] | undefined

  constructor(options: ConnectionOptions) {
    this.id = options.id
    this.listener = options.listener
    this.listenerName = options.listenerName
    this.#identity = options.identity
    this.sasl = options.identity instanceof SaslSession ? options.identity : undefined
    this.remoteAddress = options.stream.remoteAddress
    this.#options = options
    this.#stream = options.stream
    this.#openedMs = options.clock.monotonicMs()
    this.#lastActiveMs = this.#openedMs
    this.#requestMemory = options.requestMemory
    this.#claim = options.requestMemory?.claim({
      resumeReading: () => this.#pauseOrResume(),
      evict: reason => this.close(reason),
    })
    const isPeer = options.listener === 'peer'
    this.#frames = new FrameReader({ buffers: options.buffers })
    this.#maxRequests = isPeer ? maxPeerRequestsInFlight : maxRequestsInFlightPerConnection
    this.#maxRequestBytes = isPeer
      ? maxPeerRequestBytesInFlight
      : maxRequestBytesInFlightPerConnection
    // Responses to brokers are unordered, because brokers match them by correlation id. A waiting
    // fetch therefore does not delay other responses.
    this.#responses = new ResponseQueue({
      ordered: !isPeer,
      send: chunks => this.#send(chunks),
      finished: times => options.meter.finished(times, this.remoteAddress),
    })
    this.#stream.handle({
      buffers: options.buffers,
      room: () => this.#readBuffer(),
      onData: chunk => this.#onData(chunk),
      onDrain: () => this.#onDrain(),
      onClose: () => this.#onClose(),
    })
  }

  /**
   * The principal of this connection. On a SASL listener, it changes when the client authenticates.
   */
  get principal(): Principal {
    return this.#identity.principal
  }

  /** Aborted when the connection closes, to cancel work on its behalf. */
  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** False as soon as closing begins, which is before `signal` aborts. */
  get isOpen(): boolean {
    return !this.#isDisconnected
  }

  /** Sends responses as soon as they are ready, for a client that has asked for that. */
  stopOrdering(): void {
    this.#responses.stopOrdering()
  }

  /** Sends a frame that answers no request. Only between brokers. */
  post(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) retain(chunk)
    this.#send(chunks)
  }

  /** Restarts the idle time, for a client that is known to be working. */
  keepAlive(): void {
    this.#lastActiveMs = this.#options.clock.monotonicMs()
  }

  /** Returns the reason to close the connection now, or undefined to keep it. */
  idleReason(limits: IdleLimits): string | undefined {
    this.#updateResponseMemory()
    const nowMs = this.#options.clock.monotonicMs()
    const isUnauthenticated = this.sasl?.hasAuthenticated === false
    if (isUnauthenticated && nowMs - this.#openedMs >= limits.loginMs)
      return 'authentication timed out'
    if (this.#responseBytes > 0 && this.#options.responseMemory?.isExhausted === true) {
      if (nowMs - this.#lastResponseReadMs >= limits.stalledMs)
        return 'client is not reading its responses'
    }
    const isStopped = this.#muted !== undefined || this.#suspensions !== undefined
    if (this.#requestsInFlight > 0 || this.#isWaitingForResources || isStopped) {
      this.#lastActiveMs = nowMs
      return undefined
    }
    const idleMs = nowMs - this.#lastActiveMs
    if (idleMs >= limits.maxIdleMs) return 'idle'
    if (!this.#hasRequested && idleMs >= limits.firstRequestMs)
      return 'timed out waiting for the first request'
    return undefined
  }

  /**
   * Returns the reason to close the connection if its login has ended (SEC-7). An expired session
   * stays open while it waits for no response, because Kafka's clients renew it only at their next
   * request.
   */
  endedLoginReason(): string | undefined {
    const { sasl } = this
    if (sasl === undefined) return undefined
    if (sasl.checkRevoked()) return revokedReason
    const loginRequests = sasl.isExchanging && this.#newestRequest !== undefined ? 1 : 0
    const isWaiting = this.#requestsInFlight > loginRequests
    return isWaiting && sasl.isExpired ? 'its login has expired' : undefined
  }

  /** Stops processing requests for `durationMs`, including those already buffered. */
  mute(durationMs: number): void {
    const nowMs = this.#options.clock.monotonicMs()
    const longerMs = durationMs - Math.max(0, this.#mutedUntilMs - nowMs)
    if (this.#isDisconnected || longerMs <= 0) return
    this.#options.meter.throttled(longerMs)
    this.#mutedUntilMs = nowMs + durationMs
    this.#muted?.cancel()
    this.#muted = this.#options.clock.setTimer(durationMs, () => {
      this.#muted = undefined
      this.#processFrames()
    })
  }

  /** Starts no further request until the result is disposed, which must happen only once. */
  suspend(how: Suspension): Disposable {
    const all = this.#suspensions ?? []
    this.#suspensions = all
    all.push(how)
    if (how === 'silently') this.#unsent ??= []
    const resume = (): void => {
      all.splice(all.indexOf(how), 1)
      if (all.length === 0) this.#suspensions = undefined
      if (!all.includes('silently')) {
        const unsent = this.#unsent ?? []
        this.#unsent = undefined
        for (const chunks of unsent) this.#send(chunks)
        this.#updateResponseMemory()
      }
      this.#processFrames()
    }
    return { [Symbol.dispose]: resume }
  }

  close(reason: string, level: 'info' | 'debug' = 'info'): void {
    if (this.#isClosing || this.#isClosed) return
    this.#isClosing = true
    this.#options.log[level]('connection closed', {
      reason,
      remote: this.remoteAddress,
      connection: this.id,
    })
    this.#stream.destroy()
    this.#release()
  }

  /** Closes with a TCP reset, which clients treat like a refused connection. */
  reset(reason: string): void {
    if (!this.#isDisconnected) this.#stream.reset?.()
    this.close(reason)
  }

  /** Preallocates the buffer for a whole large request, if memory can be reserved for it. */
  #readBuffer(): Uint8Array | undefined {
    const { awaitedBytes } = this.#frames
    if (awaitedBytes <= freeRequestBytesPerConnection || this.#claim === undefined) return undefined
    return this.#requestMemory?.reserveBuffer(this.#claim, awaitedBytes)
      ? this.#frames.room()
      : undefined
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isClosing) return
    const isFirst = !this.#hasRequested && this.#frames.bufferedBytes === 0
    if (isFirst && beginsWithTls(chunk)) {
      this.#stream.write([tlsMismatchAlert])
      this.#end()
      return
    }
    this.#frames.push(chunk)
    this.#lastReceivedMs = this.#options.clock.monotonicMs()
    this.#bytesSinceActive += chunk.byteLength
    // Receiving a large request over a slow network resets the idle timeout, but receiving an
    // occasional byte does not.
    if (this.#bytesSinceActive >= freeRequestBytesPerConnection) this.#markActive()
    this.#processFrames()
  }

  #onDrain(): void {
    this.#mustDrain = false
    this.#markActive()
    this.#updateResponseMemory()
    this.#processFrames()
  }

  #markActive(): void {
    this.#bytesSinceActive = 0
    this.#lastActiveMs = this.#options.clock.monotonicMs()
  }

  readonly #resume = (): void => this.#processFrames()

  /**
   * Starts as many buffered requests as the limits allow. One chunk from the socket may contain
   * more requests than can be started.
   */
  #processFrames(): void {
    if (this.#isProcessingFrames) return
    this.#isProcessingFrames = true
    this.#awaitsTurn = false
    try {
      while (!this.#isDisconnected && !this.#isBusy && this.#suspensions === undefined) {
        const maxBytes = this.sasl?.maxRequestBytes ?? Number.POSITIVE_INFINITY
        this.#frames.maxFrameBytes = Math.min(this.#options.maxFrameBytes, maxBytes)
        if (!this.#frames.hasNext()) break
        this.#awaitsTurn = this.#options.requestTurns?.mayBegin(this.#resume) === false
        const frame = this.#awaitsTurn ? undefined : this.#frames.next()
        if (frame === undefined) break
        this.#onFrame(frame)
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.close(error.message)
    } finally {
      this.#isProcessingFrames = false
    }
    this.#pauseOrResume()
  }

  #onFrame(frame: Uint8Array): void {
    const { answer, meter, requestTurns } = this.#options
    const isToken = this.sasl?.expectsRawToken === true
    const times = meter.begin(frame, this.#lastReceivedMs, isToken)
    const slot = this.#responses.enter(times)
    if (this.#claim !== undefined) this.#requestMemory?.releaseBuffer(this.#claim)
    this.#hasRequested = true
    this.#markActive()
    this.#requestsInFlight += 1
    this.#newestRequest = times
    this.#requestBytesInFlight += frame.byteLength
    const owner = new BufferOwner()
    const answered = answer(this, frame, owner)
    meter.returned(times)
    requestTurns?.worked(frame.byteLength, times.returnedMs - times.begunMs)
    answered.then(
      chunks => {
        meter.answered(times, frame)
        // A request that has waited may hold what was written after its login was revoked.
        const isSuspect = this.sasl?.isExpired && !isToken && !outcomeKeys.includes(apiKeyOf(frame))
        if (isSuspect && this.sasl?.checkRevoked()) this.close(revokedReason)
        if (this.#newestRequest === times) this.#newestRequest = undefined
        const response = this.#isDisconnected ? undefined : chunks
        if (response !== undefined) for (const chunk of response) retain(chunk)
        this.#finished(frame, owner)
        this.#responses.settle(slot, response)
        this.#updateResponseMemory()
        if (this.sasl?.hasFailed === true && this.#newestRequest === undefined) this.#end()
        else this.#processFrames()
      },
      (error: unknown) => {
        this.#finished(frame, owner)
        const level = error instanceof ReportedRefusal ? 'debug' : 'info'
        this.close(error instanceof Error ? error.message : 'unknown failure', level)
        this.#pauseOrResume()
      },
    )
  }

  /** Closes the connection after flushing the error response that was already written. */
  #end(): void {
    if (this.#isDisconnected) return
    this.#isClosing = true
    this.#stream.end()
    this.#release()
  }

  #finished(frame: Uint8Array, owner: BufferOwner): void {
    this.#requestsInFlight -= 1
    this.#requestBytesInFlight -= frame.byteLength
    release(frame)
    owner[Symbol.dispose]()
  }

  /** Takes over a reference to each chunk. */
  #send(chunks: readonly Uint8Array[]): void {
    if (!this.#isDisconnected) {
      this.#markActive()
      if (this.#unsent !== undefined) {
        for (const chunk of chunks) keep(chunk)
        this.#unsent.push(chunks)
      } else if (!this.#stream.write(chunks)) this.#mustDrain = true
    }
    for (const chunk of chunks) release(chunk)
  }

  get #isDisconnected(): boolean {
    return this.#isClosing || this.#isClosed
  }

  get #isBusy(): boolean {
    const responseBytes = this.#stream.queuedBytes + this.#responses.bytes
    // Wait for the SASL request in flight to finish, because its result determines how the next
    // frame is interpreted. Earlier requests may be long polls, which must not delay a login.
    if (this.sasl?.isExchanging === true && this.#newestRequest !== undefined) return true
    // Response memory is exhausted: the client must read its pending responses first.
    if (this.#responseBytes > 0 && this.#options.responseMemory?.isExhausted === true) return true
    return (
      this.#muted !== undefined ||
      this.#requestsInFlight >= this.#maxRequests ||
      this.#requestBytesInFlight >= this.#maxRequestBytes ||
      responseBytes >= maxResponseBytesQueuedPerConnection
    )
  }

  get #isReadingSuspended(): boolean {
    if (this.#suspensions === undefined) return false
    const isFull = this.#frames.bufferedBytes >= freeRequestBytesPerConnection
    return isFull || this.#suspensions.includes('briefly')
  }

  /** Pauses or resumes reading, based on this connection's load and the shared request memory. */
  #pauseOrResume(): void {
    this.#updateRequestMemory()
    if (this.#isDisconnected) return
    const mustWait = !this.#mayRead()
    if (mustWait === this.#isPaused) return
    this.#isPaused = mustWait
    if (mustWait) this.#stream.pause()
    else this.#stream.resume()
  }

  #mayRead(): boolean {
    const [memory, claim] = [this.#requestMemory, this.#claim]
    this.#isWaitingForResources = this.#awaitsTurn
    if (this.#awaitsTurn || this.#isBusy || this.#isReadingSuspended) {
      if (claim !== undefined) memory?.leave(claim)
      return false
    }
    if (memory === undefined || claim === undefined) return true
    this.#isWaitingForResources = !memory.mayRead(claim)
    return !this.#isWaitingForResources
  }

  #updateRequestMemory(): void {
    if (this.#claim === undefined) return
    const receivingBytes = this.#isDisconnected ? 0 : this.#frames.bufferedBytes
    this.#requestMemory?.setHeldBytes(this.#claim, receivingBytes, this.#requestBytesInFlight)
    // After a disconnect, the preallocated buffer stays in memory until the last request has
    // finished, because that request keeps the socket alive. So release the buffer's reservation
    // only then.
    if (this.#isDisconnected && this.#requestsInFlight === 0)
      this.#requestMemory?.releaseBuffer(this.#claim)
  }

  #updateResponseMemory(): void {
    const memory = this.#options.responseMemory
    if (memory === undefined) return
    const queuedBytes = this.#mustDrain ? this.#stream.queuedBytes : 0
    const bytes = this.#isDisconnected ? 0 : queuedBytes + this.#responses.bytes
    const before = this.#responseBytes
    if (bytes === before) return
    if (bytes < before || before === 0) this.#lastResponseReadMs = this.#options.clock.monotonicMs()
    this.#responseBytes = bytes
    memory.changed(bytes - before)
  }

  /** Releases the connection's buffers, timer and shared memory. */
  #release(): void {
    this.#frames.discard()
    this.#muted?.cancel()
    this.#muted = undefined
    if (this.#claim !== undefined) this.#requestMemory?.end(this.#claim)
    this.#updateRequestMemory()
    this.#updateResponseMemory()
  }

  #onClose(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#release()
    for (const chunk of this.#responses.discard()) release(chunk)
    this.#abort.abort(connectionClosed)
    this.#options.onClosed(this)
  }
}
