// One pending request: it waits for a connection, then for its response. It settles exactly once,
// on the response, a failure, an abort or the timeout.

import type { Clock, Timer } from '@klamm/base/env'
import type { ApiSchema, RequestOf } from '@klamm/protocol'
import { abortedError, KafkaError } from '../errors.ts'

/**
 * The trace data of a request. The fields that are set when the request is written to the socket
 * are undefined before that.
 */
export interface RequestTrace {
  readonly clientId: string
  readonly brokerId: number | undefined
  readonly api: string
  readonly apiKey: number
  version: number | undefined
  /** `host:port` of the broker to which the request is sent. */
  address: string | undefined
  correlationId: number | undefined
  /** When the request was created and when it was sent, in ms since the epoch. */
  readonly createdAtMs: number
  sentAtMs: number | undefined
  /** Size of the response; 0 if there is none. */
  answerBytes: number
}

/** Observes the requests of one client. */
export interface RequestObserver {
  /**
   * Called when a request is issued. At that point, the request is either queued for a connection
   * or already written to the socket.
   */
  begun(request: RequestTrace): void
  /**
   * Called when the request has been written to the socket. If the request can be written at once,
   * the observer gets this call before its `begun` call.
   */
  written(request: RequestTrace): void
  /** The request completed with a response or failed with `error`. */
  ended(request: RequestTrace, error?: unknown): void
}

/**
 * The request body of any API. `Brokers.request` has already type-checked it against the schema.
 */
type Body = RequestOf<ApiSchema> | ((version: number) => RequestOf<ApiSchema>)

export interface CallOptions {
  readonly schema: ApiSchema
  readonly body: Body
  readonly clock: Clock
  readonly timeoutMs: number
  readonly signal: AbortSignal | undefined
  readonly maxVersion: number | undefined
  /** False for a request without a response, which completes when it is written. */
  readonly hasAnswer: boolean
  /** The broker id, if known; used in errors. */
  readonly brokerId: number | undefined
  readonly trace: RequestTrace | undefined
  readonly observer?: RequestObserver | undefined
}

export class Call {
  readonly schema: ApiSchema
  readonly maxVersion: number | undefined
  readonly hasAnswer: boolean
  readonly brokerId: number | undefined
  /** Resolves with the response, or with undefined for a request that has no response. */
  readonly promise: Promise<unknown>
  /** The API version in which the request was written; -1 until then. */
  version = -1
  /** When the request was written, on a connection with unordered responses (monotonic ms). */
  writtenAtMs = 0
  /** Called when a written request times out or is aborted before its response arrives. */
  onAbandoned: ((call: Call, why: 'timeout' | 'abort') => void) | undefined
  readonly #body: Body
  readonly #timeoutMs: number
  readonly #signal: AbortSignal | undefined
  readonly #clock: Clock
  readonly #trace: RequestTrace | undefined
  readonly #observer: RequestObserver | undefined
  readonly #resolve: (response: unknown) => void
  readonly #reject: (error: unknown) => void
  #timer: Timer | undefined
  #isOver = false

  constructor(options: CallOptions) {
    this.schema = options.schema
    this.maxVersion = options.maxVersion
    this.hasAnswer = options.hasAnswer
    this.brokerId = options.brokerId
    this.#body = options.body
    this.#timeoutMs = options.timeoutMs
    this.#signal = options.signal
    this.#clock = options.clock
    this.#trace = options.trace
    this.#observer = options.observer
    const { promise, resolve, reject } = Promise.withResolvers<unknown>()
    this.promise = promise
    this.#resolve = resolve
    this.#reject = reject
    if (options.signal?.aborted === true) {
      this.#isOver = true
      reject(abortedError(options.signal))
      return
    }
    options.signal?.addEventListener('abort', this.#onAbort)
    this.#timer = options.clock.setTimer(options.timeoutMs, this.#onTimeout)
  }

  /** True once the promise has settled. */
  get isOver(): boolean {
    return this.#isOver
  }

  /** The total timeout, in ms. */
  get timeoutMs(): number {
    return this.#timeoutMs
  }

  /**
   * Builds the request body for this API version. If the caller passed a function as the body, any
   * error that the function throws is propagated.
   */
  bodyFor(version: number): RequestOf<ApiSchema> {
    this.version = version
    if (this.#trace !== undefined) this.#trace.version = version
    return typeof this.#body === 'function' ? this.#body(version) : this.#body
  }

  written(correlationId: number, address: string): void {
    const trace = this.#trace
    if (trace === undefined) return
    trace.correlationId = correlationId
    trace.address = address
    trace.sentAtMs = this.#clock.wallMs()
    this.#observer?.written(trace)
  }

  succeed(response: unknown, answerBytes = 0): void {
    if (this.#trace !== undefined) this.#trace.answerBytes = answerBytes
    if (this.#end()) this.#resolve(response)
  }

  fail(error: unknown): void {
    if (this.#end()) this.#reject(error)
  }

  /** Creates an error whose message names the API and the broker. */
  error(code: 'ERR_CONNECTION' | 'ERR_PROTOCOL', what: string, cause?: unknown): KafkaError {
    return new KafkaError(code, `${this.#what}: ${what}`, { ...this.#where, cause })
  }

  /** Wraps a connection error so that it names this request. */
  wrap(error: KafkaError): KafkaError {
    const { code, message, cause, retriable } = error
    if (code !== 'ERR_CONNECTION' && code !== 'ERR_PROTOCOL') return error
    return new KafkaError(code, `${this.#what}: ${message}`, { ...this.#where, cause, retriable })
  }

  get #what(): string {
    const { name } = this.schema
    return this.brokerId === undefined ? name : `${name} to broker ${this.brokerId}`
  }

  get #where(): { brokerId?: number } {
    return this.brokerId === undefined ? {} : { brokerId: this.brokerId }
  }

  /**
   * After a process pause, timers fire before pending socket data is read. Waiting one more event
   * loop iteration lets a response that has already arrived be processed.
   */
  readonly #onTimeout = (): void => {
    this.#timer = this.#clock.setTimer(0, this.#giveUp)
  }

  readonly #giveUp = (): void => {
    const isWritten = this.version >= 0
    const what = isWritten ? 'no response' : 'no connection'
    this.fail(
      new KafkaError(
        'ERR_REQUEST_TIMEOUT',
        `${this.#what}: ${what} within ${Math.round(this.#timeoutMs)} ms`,
        this.#where,
      ),
    )
    this.onAbandoned?.(this, 'timeout')
  }

  readonly #onAbort = (): void => {
    const signal = this.#signal
    if (signal === undefined) return
    this.fail(abortedError(signal, `${this.#what}: aborted by the caller`))
    this.onAbandoned?.(this, 'abort')
  }

  #end(): boolean {
    if (this.#isOver) return false
    this.#isOver = true
    this.#timer?.cancel()
    this.#signal?.removeEventListener('abort', this.#onAbort)
    return true
  }
}
