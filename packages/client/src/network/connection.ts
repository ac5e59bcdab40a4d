// One connection to a broker: requests go out in the order of `send`, answers find them by their
// correlation id. It knows which versions the broker speaks. It is never mended: who loses one
// opens another.

import { int32At } from '@klamm/base'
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
import { KafkaError } from '../errors.ts'
import { lookMs, maxResponseBytes, silentMs } from '../limits.ts'
import type { Call } from './call.ts'
import { Versions } from './versions.ts'

export interface ConnectionOptions {
  readonly clock: Clock
  readonly clientId: string
  /** Where it goes, for messages: `127.0.0.1:9092`. */
  readonly address: string
  /**
   * A connection on which nothing was answered for so long counts as dead, in ms; a request that
   * was given less time by its caller is only given up.
   */
  readonly requestTimeoutMs: number
  /** The broker reads nothing more for so long, in ms: it is to be sent nothing (KIP-219). */
  readonly onThrottled: (throttleTimeMs: number) => void
  /** Called every now and then while the broker answers nothing. */
  readonly onSilent: () => void
  /** The connection is no longer `isCongested`. */
  readonly onDrain: () => void
  /**
   * Called once, when it is over, whoever ended it. `isInDoubt`: requests without answers were
   * written, and closing is how a broker refuses them.
   */
  readonly onClosed: (error: Error | undefined, isInDoubt: boolean) => void
}

/** Understood by every broker since 2.4; what later versions add is not used here. */
const handshakeVersion = 3

export class Connection {
  readonly #options: ConnectionOptions
  readonly #stream: ByteStream
  readonly #frames = new FrameReader({ maxFrameBytes: maxResponseBytes })
  /** Written and not answered, given up ones included: their answers still come. */
  readonly #inFlight = new Map<number, Call>()
  #versions = new Versions(new Map())
  #lastCorrelationId = 0
  /** Since when the oldest of `#inFlight` is the next to be answered: monotonic, in ms. */
  #oldestAtMs = 0
  /** Runs on after the last answer; it finds nothing then. */
  #silenceTimer: Timer | undefined
  #isSilent = false
  #isInDoubt = false
  #isCongested = false
  /** Requests whose callers stopped waiting for an answer that should have been there. */
  #overdue = 0
  #hasReceived = false
  #hasServed = false
  #failure: Error | undefined
  #isClosed = false

  /** Takes the stream over; to be called in the turn it was obtained in. */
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

  /** Whether nothing was answered for longer than was asked for. */
  get isSilent(): boolean {
    return this.#isSilent
  }

  /** Requests without a response have filled the write buffer; nothing else limits their number. */
  get isCongested(): boolean {
    return this.#isCongested
  }

  /** Whether an answer is late, and so everything behind it. */
  get isOverdue(): boolean {
    return this.#overdue > 0
  }

  get versions(): Versions {
    return this.#versions
  }

  /** Whether the broker has answered more than what it speaks. */
  get hasServed(): boolean {
    return this.#hasServed
  }

  /**
   * Learns what the broker speaks; nothing but `call`s made by `handshakeCall` may be sent before.
   * Rejects with KafkaError.
   */
  async handshake(makeCall: () => Call): Promise<void> {
    let response = await this.#askVersions(makeCall(), handshakeVersion)
    if (response.errorCode === errorCodes.UNSUPPORTED_VERSION) {
      // It answered in version 0, with what it speaks instead when it is 2.4 or newer (KIP-511).
      const range = rangesOf(response).get(ApiVersions.key)
      const version = Math.min(range?.maxVersion ?? 0, handshakeVersion)
      response = await this.#askVersions(makeCall(), version)
    }
    if (response.errorCode !== errorCodes.NONE) {
      const code = errorNameOf(response.errorCode)
      throw new KafkaError('ERR_PROTOCOL', `the broker refuses ApiVersions: ${code}`)
    }
    this.#versions = new Versions(rangesOf(response))
    this.demandOpen()
  }

  /**
   * Throws when it is over: the last answer and the end may come together, and whoever has waited
   * for the answer is not told of the end again.
   */
  demandOpen(): void {
    if (this.#isClosed) throw this.#failure ?? new NetworkError('closed', 'it was closed at once')
  }

  /** Writes the request now. A failure is the call's. */
  send(call: Call): void {
    try {
      const version = this.#versions.choose(call.schema, call.maxVersion)
      this.#write(call, version)
    } catch (error) {
      call.fail(error)
    }
  }

  /** Ends it now; what waits for an answer fails with ERR_CONNECTION and this cause. */
  close(error: Error): void {
    if (this.#isClosed) return
    this.#failure ??= error
    this.#stream.destroy()
    this.#ended(this.#failure)
  }

  async #askVersions(call: Call, version: number): Promise<ResponseOf<typeof ApiVersions>> {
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
      this.#inFlight.set(correlationId, call)
      this.#silenceTimer ??= this.#options.clock.setTimer(silentMs, this.#onSilence)
      call.onGivenUp = this.#onGivenUp
    }
    const hasCapacity = this.#stream.write(chunks)
    call.written(correlationId, this.#options.address)
    if (call.hasAnswer) return
    this.#isInDoubt = true
    this.#isCongested = !hasCapacity
    call.succeed(undefined)
  }

  readonly #onSilence = (): void => {
    this.#silenceTimer = undefined
    const oldest = this.#inFlight.values().find(({ isOver }) => !isOver)
    if (oldest === undefined) return
    const { clock, requestTimeoutMs, onSilent } = this.#options
    const askedToWaitMs = Math.max(0, oldest.timeoutMs - requestTimeoutMs)
    const leftMs = this.#oldestAtMs + askedToWaitMs + silentMs - clock.monotonicMs()
    this.#isSilent = leftMs <= 0
    this.#silenceTimer = clock.setTimer(this.#isSilent ? lookMs : leftMs, this.#onSilence)
    if (this.#isSilent) onSilent()
  }

  /** Answers come in order: behind one that does not come nothing else will. */
  readonly #onGivenUp = (call: Call, why: 'timeout' | 'abort'): void => {
    if (why === 'abort') return
    this.#overdue += 1
    const { clock, requestTimeoutMs, address } = this.#options
    const [oldest = call] = this.#inFlight.values()
    // A long poll takes its time, and timers are not exact.
    const patienceMs = 0.9 * Math.max(requestTimeoutMs, oldest.timeoutMs)
    const silentMs = Math.round(clock.monotonicMs() - this.#oldestAtMs)
    if (silentMs < patienceMs) return
    const problem = `${oldest.schema.name} was not answered within ${silentMs} ms`
    const message = `the connection to ${address} was given up: ${problem}`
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
    if (frame.byteLength < 4) throw new DecodeError(`an answer of ${frame.byteLength} bytes`)
    const correlationId = int32At(frame, 0)
    const call = this.#inFlight.get(correlationId)
    if (call === undefined) throw new DecodeError(`nothing was asked by the id ${correlationId}`)
    this.#inFlight.delete(correlationId)
    if (this.#inFlight.size > 0) this.#oldestAtMs = this.#options.clock.monotonicMs()
    // The late one has come, or one behind it.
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

  /** What a call fails with that waits for an answer when the connection ends. */
  #failureOf(call: Call, error: Error | undefined): unknown {
    if (KafkaError.is(error) && error.code !== 'ERR_CONNECTION') {
      if (error.code !== 'ERR_PROTOCOL') return error
      return call.error('ERR_PROTOCOL', error.message, error)
    }
    // With TLS 1.3 a client hears only afterwards that its certificate will not do.
    const isRefused = !this.#hasReceived && error instanceof NetworkError && error.code === 'tls'
    if (!isRefused) return call.error('ERR_CONNECTION', this.#lossText, error)
    const options = { cause: error, retriable: false }
    return call.wrap(new KafkaError('ERR_CONNECTION', error.message, options))
  }

  /** With what the broker may miss: it closes the connection and cannot say why. */
  get #lossText(): string {
    if (this.#hasServed) return 'the connection was lost before the answer came'
    const [who, option] = this.#hasReceived ? ['wants a login', 'sasl'] : ['expects TLS', 'ssl']
    return `the connection was closed before the first answer; a broker that ${who} does so (\`${option}\`)`
  }

  #onClose(error: Error | undefined): void {
    this.#ended(this.#failure ?? error)
  }

  #ended(error: Error | undefined): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#silenceTimer?.cancel()
    const calls = [...this.#inFlight.values()]
    this.#inFlight.clear()
    for (const call of calls) {
      call.onGivenUp = undefined
      call.fail(this.#failureOf(call, error))
    }
    this.#options.onClosed(error, this.#isInDoubt)
  }
}

/** 0 for the few answers that do not tell. */
function throttleTimeOf(body: ResponseOf<ApiSchema>): number {
  return 'throttleTimeMs' in body && typeof body.throttleTimeMs === 'number'
    ? body.throttleTimeMs
    : 0
}

/** ApiVersions refused for its version is answered in version 0, whatever was asked. */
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
  return new KafkaError('ERR_PROTOCOL', `${address} sent what is no answer: ${error.message}`, {
    cause: error,
  })
}

/** Says plainly what the two most common wrong ports have to say. */
function checkFirstBytes(chunk: Uint8Array): void {
  const [first, second] = chunk
  if (beginsWithTls(chunk)) {
    throw new KafkaError('ERR_PROTOCOL', 'the broker answers in TLS: set the option `ssl`')
  }
  if (first === 0x48 && second === 0x54) {
    throw new KafkaError('ERR_PROTOCOL', 'this is an HTTP server, not a broker')
  }
}
