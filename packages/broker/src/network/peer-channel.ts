// Sends requests to one other broker, pipelined over one connection and matched by correlation id.
// Connects lazily and reconnects after a loss. A peer that stays silent while a response is due is
// pinged, and disconnected if the ping gets no response.

import {
  assert,
  type BufferOwner,
  type BufferPool,
  giveTo,
  int32At,
  release,
  TransientMap,
} from '@klamm/base'
import {
  type ByteStream,
  type Clock,
  Deadline,
  type Logger,
  type Network,
  NetworkError,
  TimeoutError,
  type Timer,
  untilAborted,
} from '@klamm/base/env'
import {
  type ApiSchema,
  ApiVersions,
  DecodeError,
  decodeResponse,
  encodeRequest,
  FrameReader,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import {
  maxPeerBytesQueued,
  maxPeerFrameBytes,
  maxPeerRequestsInFlight,
  peerConnectTimeoutMs,
  peerDeadMs,
  peerSilenceMs,
} from '../limits.ts'

export interface PeerChannelOptions {
  readonly brokerId: number
  readonly network: Network
  readonly buffers?: BufferPool | undefined
  readonly clock: Clock
  readonly log: Logger
  /** The client id that the peer sees in its logs. */
  readonly clientId: string
  /** Called when an established connection is lost, unless this channel was disposed. */
  readonly onLost?: (brokerId: number, isTimeout: boolean) => void
}

/** Marks a frame that a leader sends of its own accord. No request has this id. */
export const pushCorrelationId = -1

/** One-way frames in both directions, which arrive in order unless the connection is lost. */
export interface PushLane {
  post(chunks: readonly Uint8Array[]): void
}

export interface PushListener {
  /** Borrows the frame. May throw DecodeError, which closes the connection. */
  onFrame(frame: Uint8Array): void
  /** The lane has ended. */
  onLost(): void
}

export interface PeerRequestOptions {
  /** See `abandonRequests`. */
  readonly mayAbandon?: boolean | undefined
  /** If set, the bytes of the response are valid only until it is disposed of. */
  readonly owner?: BufferOwner | undefined
}

interface Waiting extends PeerRequestOptions {
  resolve(frame: Uint8Array): void
  reject(error: unknown): void
}

export class PeerChannel implements AsyncDisposable {
  readonly brokerId: number
  readonly #options: PeerChannelOptions
  readonly #waiting = new TransientMap<number, Waiting>()
  #stream: ByteStream | undefined
  #connecting: Promise<ByteStream> | undefined
  #pushListener: PushListener | undefined
  #lastCorrelationId = 0
  /**
   * The start of the current period in which this broker expects a response but has received no
   * data from the peer. Undefined if no response is expected.
   */
  #silentSinceMs: number | undefined
  #isPinged = false
  #silenceTimer: Timer | undefined
  readonly #closed = new AbortController()

  constructor(options: PeerChannelOptions) {
    this.brokerId = options.brokerId
    this.#options = options
  }

  /**
   * Sends a request and resolves with its response. Rejects with NetworkError if the connection
   * fails, is lost or delivers malformed data, in which case the request may have taken effect.
   * Rejects with `signal.reason` on abort.
   */
  async request<S extends ApiSchema>(
    schema: S,
    version: number,
    body: RequestOf<S>,
    signal: AbortSignal,
    options: PeerRequestOptions = {},
  ): Promise<ResponseOf<S>> {
    signal.throwIfAborted()
    const stream = this.#stream ?? (await untilAborted(this.#connect(), signal))
    const correlationId = this.#nextCorrelationId()
    const chunks = encodeRequest(schema, version, correlationId, this.#options.clientId, body)
    const frame = await this.#exchange(stream, correlationId, chunks, signal, options)
    try {
      return decodeResponse(schema, version, frame).body
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#onMalformed(stream, error)
      throw new NetworkError('closed', `malformed response from broker ${this.brokerId}`, {
        cause: error,
      })
    }
  }

  /**
   * Fails the requests that were sent with `mayAbandon` as if the connection were lost, so that
   * their senders turn to the new leaders of the peer's partitions.
   */
  abandonRequests(): void {
    for (const [correlationId, { mayAbandon, reject }] of this.#waiting) {
      if (!mayAbandon) continue
      this.#waiting.delete(correlationId)
      reject(new NetworkError('closed', `broker ${this.brokerId} responds too slowly`))
    }
  }

  /** Sends a one-way frame on a best-effort basis, connecting if necessary. Never waits. */
  post(chunks: readonly Uint8Array[]): void {
    if (this.#stream !== undefined) {
      this.#write(this.#stream, chunks)
      return
    }
    this.#connect().then(
      stream => this.#write(stream, chunks),
      () => {
        // The frame is dropped; callers must tolerate message loss.
      },
    )
  }

  /** Undefined without a connection. A channel has one lane at a time. */
  pushLane(listener: PushListener): PushLane | undefined {
    const stream = this.#stream
    if (stream === undefined) return undefined
    this.#pushListener = listener
    return {
      post: chunks => {
        stream.write(chunks)
        this.#expectResponse()
      },
    }
  }

  /**
   * Resolves if the peer is reachable, otherwise rejects with NetworkError. The code `refused`
   * means that the host is up but no process is listening.
   */
  async connected(): Promise<void> {
    if (this.#stream === undefined) await this.#connect()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort(new NetworkError('closed', 'the broker is shutting down'))
    this.#silenceTimer?.cancel()
    this.#stream?.destroy()
    await this.#connecting?.catch(() => undefined)
  }

  #exchange(
    stream: ByteStream,
    correlationId: number,
    chunks: readonly Uint8Array[],
    signal: AbortSignal,
    { mayAbandon, owner }: PeerRequestOptions,
  ): Promise<Uint8Array> {
    const isBehind = stream.queuedBytes >= maxPeerBytesQueued
    if (isBehind || this.#waiting.size >= maxPeerRequestsInFlight) {
      return Promise.reject(
        new NetworkError('unreachable', `too many pending requests to broker ${this.brokerId}`),
      )
    }
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        this.#waiting.delete(correlationId)
        reject(signal.reason)
      }
      signal.addEventListener('abort', onAbort, { once: true })
      this.#waiting.set(correlationId, {
        mayAbandon,
        owner,
        resolve: frame => {
          signal.removeEventListener('abort', onAbort)
          resolve(frame)
        },
        reject: error => {
          signal.removeEventListener('abort', onAbort)
          reject(error)
        },
      })
      stream.write(chunks)
      this.#expectResponse()
    })
  }

  #nextCorrelationId(): number {
    this.#lastCorrelationId = (this.#lastCorrelationId + 1) & 0x7fffffff
    return this.#lastCorrelationId
  }

  #connect(): Promise<ByteStream> {
    if (this.#closed.signal.aborted) return Promise.reject(this.#closed.signal.reason)
    this.#connecting ??= this.#open().finally(() => {
      this.#connecting = undefined
    })
    return this.#connecting
  }

  async #open(): Promise<ByteStream> {
    const { network, clock, brokerId, buffers } = this.#options
    using deadline = new Deadline(
      clock,
      peerConnectTimeoutMs,
      `connecting to broker ${brokerId}`,
      this.#closed.signal,
    )
    const stream = await network
      .connect({ kind: 'peer', brokerId }, deadline.signal)
      .catch((error: unknown) => {
        // Convert the TimeoutError to a NetworkError. Otherwise callers would mistake this
        // retriable failure for the expiry of their own deadline.
        if (!(error instanceof TimeoutError)) throw error
        throw new NetworkError('timeout', error.message, { cause: error })
      })
    const frames = new FrameReader({ maxFrameBytes: maxPeerFrameBytes, buffers })
    stream.handle({
      buffers,
      room: () => frames.room(),
      onData: chunk => this.#onData(stream, frames, chunk),
      onClose: error => {
        frames.discard()
        this.#onClose(stream, error)
      },
    })
    if (this.#closed.signal.aborted) {
      stream.destroy()
      throw this.#closed.signal.reason
    }
    assert(this.#stream === undefined, 'there must be at most one connection to a broker')
    this.#stream = stream
    return stream
  }

  #onData(stream: ByteStream, frames: FrameReader, chunk: Uint8Array): void {
    try {
      frames.push(chunk)
      for (let frame = frames.next(); frame !== undefined; frame = frames.next()) {
        this.#onFrame(frame)
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#onMalformed(stream, error)
    }
    // Data has arrived, so restart the timeout for an unresponsive peer if responses are still due.
    this.#silentSinceMs = this.#waiting.size > 0 ? this.#options.clock.monotonicMs() : undefined
    this.#isPinged = false
  }

  #onFrame(frame: Uint8Array): void {
    try {
      const correlationId = correlationIdOf(frame)
      if (correlationId === pushCorrelationId) this.#pushListener?.onFrame(frame)
      const waiting = this.#waiting.get(correlationId)
      // The request may have been aborted.
      if (waiting === undefined) return
      this.#waiting.delete(correlationId)
      giveTo(waiting.owner, frame)
      waiting.resolve(frame)
    } finally {
      release(frame)
    }
  }

  #onMalformed(stream: ByteStream, error: DecodeError): void {
    this.#options.log.warn('malformed response from a peer; disconnecting', {
      peer: this.brokerId,
      error,
    })
    stream.destroy()
  }

  /** Writes the frame, or drops it if the write queue is full because the peer is not reading. */
  #write(stream: ByteStream, chunks: readonly Uint8Array[]): void {
    if (stream.queuedBytes >= maxPeerBytesQueued) return
    stream.write(chunks)
    this.#expectResponse()
  }

  /**
   * Starts the timer that detects an unresponsive peer. Some messages have no response, so a
   * healthy peer may stay silent. The timer therefore pings a silent peer first, and disconnects
   * only if the peer does not answer the ping either.
   */
  #expectResponse(): void {
    this.#silentSinceMs ??= this.#options.clock.monotonicMs()
    if (this.#silenceTimer === undefined) this.#scheduleSilenceCheck(peerSilenceMs)
  }

  #scheduleSilenceCheck(delayMs: number): void {
    this.#silenceTimer = this.#options.clock.setTimer(delayMs, () => {
      this.#silenceTimer = undefined
      this.#checkSilence()
    })
  }

  #checkSilence(): void {
    const [stream, sinceMs] = [this.#stream, this.#silentSinceMs]
    if (stream === undefined || sinceMs === undefined) return
    const silentMs = this.#options.clock.monotonicMs() - sinceMs
    if (silentMs >= peerDeadMs) {
      this.#options.log.warn('peer is not responding; disconnecting', {
        peer: this.brokerId,
        silentMs,
      })
      stream.destroy(new NetworkError('timeout', `no data received for ${Math.round(silentMs)} ms`))
      return
    }
    if (silentMs >= peerSilenceMs && !this.#isPinged) this.#ping(stream)
    this.#scheduleSilenceCheck((this.#isPinged ? peerDeadMs : peerSilenceMs) - silentMs)
  }

  /** Sends ApiVersions, which a broker answers immediately even while other requests wait. */
  #ping(stream: ByteStream): void {
    this.#isPinged = true
    const correlationId = this.#nextCorrelationId()
    const { clientId } = this.#options
    this.#waiting.set(correlationId, { resolve() {}, reject() {} })
    stream.write(encodeRequest(ApiVersions, 0, correlationId, clientId, ping))
  }

  #onClose(stream: ByteStream, cause: Error | undefined): void {
    if (this.#stream !== stream) return
    this.#stream = undefined
    this.#silentSinceMs = undefined
    this.#isPinged = false
    this.#silenceTimer?.cancel()
    this.#silenceTimer = undefined
    const waiting = this.#waiting.values()
    this.#waiting.clear()
    const error = new NetworkError('closed', `the connection to broker ${this.brokerId} was lost`, {
      cause,
    })
    for (const { reject } of waiting) reject(error)
    const listener = this.#pushListener
    this.#pushListener = undefined
    listener?.onLost()
    const isTimeout = cause instanceof NetworkError && cause.code === 'timeout'
    if (!this.#closed.signal.aborted) this.#options.onLost?.(this.brokerId, isTimeout)
  }
}

const ping = {
  clientSoftwareName: '',
  klammUnordered: false,
  clientSoftwareVersion: '',
  clusterId: null,
  nodeId: -1,
}

function correlationIdOf(frame: Uint8Array): number {
  if (frame.byteLength < 4) throw new DecodeError('response is too short for a header')
  return int32At(frame, 0)
}
