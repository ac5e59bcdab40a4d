// One connection: frames in, requests handed to dispatch, responses out. Back-pressure both ways:
// a client with too much in progress, or one that does not read its answers, is not read from, nor
// is one with a large request while the memory of all connections is used up, or one whose requests
// have to wait for their turn.

import {
  type ByteStream,
  beginsWithTls,
  type Clock,
  type Logger,
  type Timer,
  tlsMismatchAlert,
} from '@klamm/base/env'
import { DecodeError, FrameReader } from '@klamm/protocol'
import type { ListenerKind } from '../apis/handler.ts'
import {
  freeRequestBytesPerConnection,
  maxPeerRequestBytesInFlight,
  maxPeerRequestsInFlight,
  maxRequestBytesInFlightPerConnection,
  maxRequestsInFlightPerConnection,
  maxResponseBytesQueuedPerConnection,
} from '../limits.ts'
import type { RequestMeter, RequestTimes } from '../observe/request-meter.ts'
import type { Principal } from '../security/principal.ts'
import { SaslSession } from '../security/sasl-session.ts'
import type { AnswerMemory } from './answer-memory.ts'
import type { RequestClaim, RequestMemory } from './request-memory.ts'
import type { RequestTurns } from './request-turns.ts'
import { ResponseQueue } from './response-queue.ts'

/** Chunks ready for the socket, length prefix included; undefined when nothing is to be sent. */
export type ResponseChunks = readonly Uint8Array[] | undefined

/** What is known of who is at the other end of a connection: for good, or so far. */
export interface Identity {
  readonly principal: Principal
}

export interface ConnectionOptions {
  readonly id: number
  readonly stream: ByteStream
  readonly listener: ListenerKind
  /** As clients are told it; undefined where they are told those of any. */
  readonly listenerName: string | undefined
  /** Who is there, or the login by which he has to prove it. */
  readonly identity: Identity
  /** A longer request closes the connection. */
  readonly maxFrameBytes: number
  readonly clock: Clock
  readonly log: Logger
  /** Shared by the connections of clients. Brokers bound what they ask of each other themselves. */
  readonly requestMemory: RequestMemory | undefined
  readonly answerMemory: AnswerMemory | undefined
  readonly requestTurns: RequestTurns | undefined
  /** Shared by all connections of a kind. */
  readonly meter: RequestMeter
  /**
   * Answers one frame. Called in the order of arrival, and its synchronous part has run before the
   * next frame is looked at. A rejection closes the connection.
   */
  readonly answer: (connection: Connection, frame: Uint8Array) => Promise<ResponseChunks>
  readonly onClosed: (connection: Connection) => void
}

/** After how long a connection is closed, in ms; Infinity: never. */
export interface IdleLimits {
  /** Nothing was asked and nothing answered: Kafka's connections.max.idle.ms. */
  readonly maxIdleMs: number
  /** Nobody has proved who he is, on a listener that wants to know. */
  readonly loginMs: number
  /** Not one whole request has come. Clients send the first one as soon as they are connected. */
  readonly firstRequestMs: number
  /** Answers wait and none was taken, while others want the memory. */
  readonly stalledMs: number
}

/**
 * One for all. Fetch sessions keep a signal, that keeps its reason, and an error keeps whoever was
 * at work when it was made: the connection, its socket, and the memory that this reads to.
 */
const connectionClosed = new Error('the connection closed')

export class Connection {
  readonly id: number
  readonly listener: ListenerKind
  readonly remoteAddress: string
  readonly listenerName: string | undefined
  /** Undefined where nobody has to log in. */
  readonly sasl: SaslSession | undefined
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
  #isPaused = false
  #isTaking = false
  /** Asked to close: nothing more is answered. */
  #isClosing = false
  #isClosed = false
  /** The next request waits for those of other connections. */
  #awaitsTurn = false
  /** The same, or for memory that they have: it is not for the client that nothing happens. */
  #isInLine = false
  readonly #openedMs: number
  #lastActiveMs: number
  #lastReceivedMs = 0
  #hasAsked = false
  /** Received since something happened last. */
  #quietBytes = 0
  /** `write` has said stop, and the stream has not drained yet. */
  #mustDrain = false
  /** Set while the client has used more than its quota. */
  #muted: Timer | undefined
  #mutedUntilMs = 0
  /** As counted by the memory for answers. */
  #answerBytes = 0
  /** When they became fewer, or more than none. */
  #lastTakenMs = 0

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
      readOn: () => this.#balance(),
      evict: reason => this.close(reason),
    })
    const isPeer = options.listener === 'peer'
    this.#frames = new FrameReader()
    this.#maxRequests = isPeer ? maxPeerRequestsInFlight : maxRequestsInFlightPerConnection
    this.#maxRequestBytes = isPeer
      ? maxPeerRequestBytesInFlight
      : maxRequestBytesInFlightPerConnection
    // Between brokers answers are matched by correlation id, so a parked fetch holds up nothing.
    this.#responses = new ResponseQueue({
      ordered: !isPeer,
      send: chunks => this.#send(chunks),
      finished: times => options.meter.finished(times, this.remoteAddress),
    })
    this.#stream.handle({
      room: () => this.#room(),
      onData: chunk => this.#onData(chunk),
      onDrain: () => this.#onDrain(),
      onClose: () => this.#onClose(),
    })
  }

  /** Who is at the other end, as far as he has proved it. */
  get principal(): Principal {
    return this.#identity.principal
  }

  /** Aborted when the connection is gone: whatever is being done for it is pointless. */
  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** Why the connection is to be closed now; undefined while it is used. */
  idleReason(limits: IdleLimits): string | undefined {
    this.#countAnswers()
    const nowMs = this.#options.clock.monotonicMs()
    const isStranger = this.sasl?.hasOpened === false
    if (isStranger && nowMs - this.#openedMs >= limits.loginMs) return 'it does not log in'
    if (this.#answerBytes > 0 && this.#options.answerMemory?.isShort === true) {
      if (nowMs - this.#lastTakenMs >= limits.stalledMs) return 'it does not take its answers'
    }
    if (this.#requestsInFlight > 0 || this.#isInLine || this.#muted !== undefined) {
      this.#lastActiveMs = nowMs
      return undefined
    }
    const idleMs = nowMs - this.#lastActiveMs
    if (idleMs >= limits.maxIdleMs) return 'idle'
    if (!this.#hasAsked && idleMs >= limits.firstRequestMs) return 'no request came'
    return undefined
  }

  /** Nothing more is read for so long, be it there already. */
  mute(durationMs: number): void {
    const nowMs = this.#options.clock.monotonicMs()
    const longerMs = durationMs - Math.max(0, this.#mutedUntilMs - nowMs)
    if (this.#isGone || longerMs <= 0) return
    this.#options.meter.throttled(longerMs)
    this.#mutedUntilMs = nowMs + durationMs
    this.#muted?.cancel()
    this.#muted = this.#options.clock.setTimer(durationMs, () => {
      this.#muted = undefined
      this.#takeFrames()
    })
  }

  close(reason: string): void {
    if (this.#isClosing || this.#isClosed) return
    this.#isClosing = true
    this.#options.log.info('connection closed', {
      reason,
      remote: this.remoteAddress,
      connection: this.id,
    })
    this.#stream.destroy()
    this.#giveBack()
  }

  /** A large request is read to where it stays, if there is memory for that. */
  #room(): Uint8Array | undefined {
    const { awaitedBytes } = this.#frames
    if (awaitedBytes <= freeRequestBytesPerConnection || this.#claim === undefined) return undefined
    return this.#requestMemory?.advance(this.#claim, awaitedBytes) ? this.#frames.room() : undefined
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isClosing) return
    const isFirst = !this.#hasAsked && this.#frames.bufferedBytes === 0
    if (isFirst && beginsWithTls(chunk)) {
      this.#stream.write([tlsMismatchAlert])
      this.#end()
      return
    }
    this.#frames.push(chunk)
    this.#lastReceivedMs = this.#options.clock.monotonicMs()
    this.#quietBytes += chunk.byteLength
    // A large request on a slow line is activity; a byte now and then is none.
    if (this.#quietBytes >= freeRequestBytesPerConnection) this.#isActive()
    this.#takeFrames()
  }

  #onDrain(): void {
    this.#mustDrain = false
    this.#isActive()
    this.#countAnswers()
    this.#takeFrames()
  }

  #isActive(): void {
    this.#quietBytes = 0
    this.#lastActiveMs = this.#options.clock.monotonicMs()
  }

  readonly #goOn = (): void => this.#takeFrames()

  /** Begins what may begin now; one chunk can hold more requests than may be in progress. */
  #takeFrames(): void {
    if (this.#isTaking) return
    this.#isTaking = true
    this.#awaitsTurn = false
    try {
      while (!this.#isClosing && !this.#isClosed && !this.#isBusy) {
        const maxBytes = this.sasl?.maxRequestBytes ?? Number.POSITIVE_INFINITY
        this.#frames.maxFrameBytes = Math.min(this.#options.maxFrameBytes, maxBytes)
        if (!this.#frames.hasNext()) break
        this.#awaitsTurn = this.#options.requestTurns?.mayBegin(this.#goOn) === false
        const frame = this.#awaitsTurn ? undefined : this.#frames.next()
        if (frame === undefined) break
        this.#onFrame(frame)
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.close(error.message)
    } finally {
      this.#isTaking = false
    }
    this.#balance()
  }

  #onFrame(frame: Uint8Array): void {
    const { answer, meter, requestTurns } = this.#options
    const isToken = this.sasl?.expectsBareToken === true
    const times = meter.begin(frame, this.#lastReceivedMs, isToken)
    const ticket = this.#responses.enter(times)
    if (this.#claim !== undefined) this.#requestMemory?.settle(this.#claim)
    this.#hasAsked = true
    this.#isActive()
    this.#requestsInFlight += 1
    this.#requestBytesInFlight += frame.byteLength
    const answered = answer(this, frame)
    meter.returned(times)
    requestTurns?.worked(frame.byteLength, times.returnedMs - times.begunMs)
    answered.then(
      chunks => {
        meter.answered(times, frame)
        this.#finished(frame.byteLength)
        this.#responses.settle(ticket, chunks)
        this.#countAnswers()
        if (this.sasl?.isOver === true) this.#end()
        else this.#takeFrames()
      },
      (error: unknown) => {
        this.#finished(frame.byteLength)
        this.close(error instanceof Error ? error.message : 'unknown failure')
        this.#balance()
      },
    )
  }

  /** Whoever was refused has been told so; that is the last he hears. */
  #end(): void {
    if (this.#isGone) return
    this.#isClosing = true
    this.#stream.end()
    this.#giveBack()
  }

  #finished(frameBytes: number): void {
    this.#requestsInFlight -= 1
    this.#requestBytesInFlight -= frameBytes
  }

  #send(chunks: readonly Uint8Array[]): void {
    if (this.#isGone) return
    this.#isActive()
    if (!this.#stream.write(chunks)) this.#mustDrain = true
  }

  get #isGone(): boolean {
    return this.#isClosing || this.#isClosed
  }

  get #isBusy(): boolean {
    const responseBytes = this.#stream.queuedBytes + this.#responses.bytes
    // What a login ends with decides what the next request is.
    if (this.sasl?.isExchanging === true && this.#requestsInFlight > 0) return true
    // Others need the memory: what it has got already is to be taken first.
    if (this.#answerBytes > 0 && this.#options.answerMemory?.isShort === true) return true
    return (
      this.#muted !== undefined ||
      this.#requestsInFlight >= this.#maxRequests ||
      this.#requestBytesInFlight >= this.#maxRequestBytes ||
      responseBytes >= maxResponseBytesQueuedPerConnection
    )
  }

  /** Stops or resumes reading, by what this connection has in progress and by what all hold. */
  #balance(): void {
    this.#countRequests()
    if (this.#isGone) return
    const mustWait = !this.#mayRead()
    if (mustWait === this.#isPaused) return
    this.#isPaused = mustWait
    if (mustWait) this.#stream.pause()
    else this.#stream.resume()
  }

  #mayRead(): boolean {
    const [memory, claim] = [this.#requestMemory, this.#claim]
    this.#isInLine = this.#awaitsTurn
    if (this.#awaitsTurn || this.#isBusy) {
      if (claim !== undefined) memory?.leave(claim)
      return false
    }
    if (memory === undefined || claim === undefined) return true
    this.#isInLine = !memory.mayRead(claim)
    return !this.#isInLine
  }

  #countRequests(): void {
    if (this.#claim === undefined) return
    const receivingBytes = this.#isGone ? 0 : this.#frames.bufferedBytes
    this.#requestMemory?.holds(this.#claim, receivingBytes, this.#requestBytesInFlight)
    // Not before: a request in progress keeps the socket, and that the room it was to read into.
    if (this.#isGone && this.#requestsInFlight === 0) this.#requestMemory?.settle(this.#claim)
  }

  #countAnswers(): void {
    const memory = this.#options.answerMemory
    if (memory === undefined) return
    const queuedBytes = this.#mustDrain ? this.#stream.queuedBytes : 0
    const bytes = this.#isGone ? 0 : queuedBytes + this.#responses.bytes
    const before = this.#answerBytes
    if (bytes === before) return
    if (bytes < before || before === 0) this.#lastTakenMs = this.#options.clock.monotonicMs()
    this.#answerBytes = bytes
    memory.changed(bytes - before)
  }

  /** Nothing that waits here will be needed any more. */
  #giveBack(): void {
    this.#frames.discard()
    this.#muted?.cancel()
    this.#muted = undefined
    if (this.#claim !== undefined) this.#requestMemory?.end(this.#claim)
    this.#countRequests()
    this.#countAnswers()
  }

  #onClose(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#giveBack()
    this.#responses.discard()
    this.#abort.abort(connectionClosed)
    this.#options.onClosed(this)
  }
}
