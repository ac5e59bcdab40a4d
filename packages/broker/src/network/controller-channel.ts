// Sends requests to the active controller: discovers it, follows failovers, and retries until the
// request's deadline.

import { Backoff, ByteBudget, type Random } from '@klamm/base'
import {
  type Clock,
  Deadline,
  NetworkError,
  Notifier,
  TimeoutError,
  untilAborted,
} from '@klamm/base/env'
import {
  type ApiSchema,
  Envelope,
  errorCodes,
  errorNameOf,
  KafkaError,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import { maxForwardedBytes } from '../limits.ts'
import type { Sender } from '../security/principal.ts'
import { toEnvelope } from './envelope-sender.ts'
import type { PeerChannels } from './peer-channels.ts'

export interface ControllerChannelOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly peers: PeerChannels
  /** The quorum leader known to this broker; -1 if unknown. */
  readonly controllerId: () => number
  /** Handles a request locally, when this broker is the controller. */
  readonly local: <S extends ApiSchema>(
    schema: S,
    version: number,
    body: RequestOf<S>,
  ) => Promise<ResponseOf<S>>
  readonly random: Random
}

/** Timeout of a forwarded request, in ms; equal to the clients' default request timeout. */
const forwardTimeoutMs = 30_000

/** Backoff between attempts. The backoff ends early when a controller is discovered. */
const retryBackoff = { initialMs: 20, maxMs: 500 }

export class ControllerChannel {
  readonly #options: ControllerChannelOptions
  /**
   * Bounds forwarded requests, so that clients can neither fill the controller's memory nor
   * saturate the connection, which also carries Raft messages.
   */
  readonly #forwarded = new ByteBudget('forwarded requests', maxForwardedBytes)
  /** Idempotent requests in flight, each with the id of the broker it was sent to. */
  readonly #inFlight = new Map<AbortController, number>()
  /** Signaled when a controller is discovered. */
  readonly #controllerFound: Notifier

  constructor(options: ControllerChannelOptions) {
    this.#options = options
    this.#controllerFound = new Notifier(options.clock)
  }

  /**
   * Called when the controller may have changed. Retries the idempotent requests that were sent to
   * the old controller instead of waiting for them to fail, because a stalled broker keeps its
   * connections open without responding.
   */
  controllerChanged(): void {
    const now = this.#options.controllerId()
    if (now === -1) return
    this.#controllerFound.notify()
    for (const [attempt, brokerId] of this.#inFlight) {
      if (brokerId === now) continue
      attempt.abort(new NetworkError('unreachable', `broker ${brokerId} is not the controller`))
    }
  }

  /**
   * Sends a request to the active controller. `errorOf` extracts the response's error code, to
   * detect NOT_CONTROLLER. By default, the request may be sent several times, so it must be
   * idempotent. With `isIdempotent: false`, a request whose connection is lost after sending is not
   * resent, and the promise rejects with KafkaError REQUEST_TIMED_OUT. Rejects with TimeoutError
   * after `timeoutMs`, or with `signal.reason` on abort.
   */
  async request<S extends ApiSchema>(
    schema: S,
    version: number,
    body: RequestOf<S>,
    options: {
      readonly timeoutMs: number
      readonly signal: AbortSignal
      readonly errorOf: (response: ResponseOf<S>) => number
      readonly isIdempotent?: boolean
    },
  ): Promise<ResponseOf<S>> {
    const { clock } = this.#options
    const backoff = new Backoff(retryBackoff, this.#options.random)
    using deadline = new Deadline(clock, options.timeoutMs, schema.name, options.signal)
    for (;;) {
      deadline.signal.throwIfAborted()
      const controllerId = this.#options.controllerId()
      if (controllerId !== -1) {
        try {
          const answer = this.#send(controllerId, schema, version, body, deadline.signal)
          const response = await (options.isIdempotent === false
            ? answer
            : this.#unlessControllerChanges(answer, controllerId))
          if (options.errorOf(response) !== errorCodes.NOT_CONTROLLER) return response
        } catch (error) {
          if (!isRetriable(error)) throw error
          if (options.isIdempotent === false && mayHaveArrived(error)) throw outcomeUnknown(error)
        }
      }
      const isNews = await this.#controllerFound.wait(backoff.failed(), deadline.signal)
      if (isNews) backoff.succeeded()
    }
  }

  #send<S extends ApiSchema>(
    controllerId: number,
    schema: S,
    version: number,
    body: RequestOf<S>,
    signal: AbortSignal,
  ): Promise<ResponseOf<S>> {
    const { brokerId, peers, local } = this.#options
    if (controllerId === brokerId) return untilAborted(local(schema, version, body), signal)
    return peers.to(controllerId).request(schema, version, body, signal)
  }

  /** Returns the response, or rejects with NetworkError if the controller changes first. */
  async #unlessControllerChanges<T>(answer: Promise<T>, controllerId: number): Promise<T> {
    const attempt = new AbortController()
    this.#inFlight.set(attempt, controllerId)
    try {
      return await untilAborted(answer, attempt.signal)
    } finally {
      this.#inFlight.delete(attempt)
    }
  }

  /**
   * Forwards a client request to the controller (KIP-590) and resolves with the response frame.
   * Rejects with KafkaError REQUEST_TIMED_OUT on timeout or, unless `isIdempotent`, when the
   * connection is lost. The request may still have taken effect.
   */
  async forward(
    frame: Uint8Array,
    sender: Sender & { readonly signal: AbortSignal },
    { isIdempotent }: { readonly isIdempotent: boolean },
  ): Promise<Uint8Array> {
    const { clock } = this.#options
    using deadline = new Deadline(clock, forwardTimeoutMs, 'forwarding a request', sender.signal)
    const bytes = frame.byteLength
    const body = { requestData: frame, ...toEnvelope(sender) }
    try {
      await acquireBytes(this.#forwarded, bytes, deadline.signal)
      const response = await this.request(Envelope, 0, body, {
        timeoutMs: forwardTimeoutMs,
        signal: deadline.signal,
        errorOf: ({ errorCode }) => errorCode,
        isIdempotent,
      }).finally(() => this.#forwarded.release(bytes))
      if (response.responseData !== null && response.errorCode === errorCodes.NONE) {
        return response.responseData
      }
      throw new KafkaError(
        errorNameOf(response.errorCode),
        'the controller rejected the forwarded request',
      )
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      throw new KafkaError('REQUEST_TIMED_OUT', 'timed out waiting for the controller', {
        cause: error,
      })
    }
  }
}

/**
 * Resolves once `bytes` are reserved from the budget. If the signal aborts first, rejects with its
 * reason and reserves nothing.
 */
function acquireBytes(budget: ByteBudget, bytes: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      waiter?.cancel()
      reject(signal.reason)
    }
    const waiter = budget.acquire(bytes, () => {
      signal.removeEventListener('abort', onAbort)
      resolve()
    })
    if (waiter === undefined) resolve()
    else if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort, { once: true })
  })
}

/**
 * Whether the error is a network error, or means that the controller resigned during the request.
 */
function isRetriable(error: unknown): boolean {
  if (error instanceof NetworkError) return true
  return error instanceof KafkaError && error.errorName === 'NOT_CONTROLLER'
}

/**
 * Whether the controller may have received the request despite the error. This is possible only if
 * the connection closed. All other network errors occur before the request is sent.
 *
 * If the request may have arrived and is not idempotent, it is not resent. Kafka does resend it
 * (NodeToControllerChannelManager). There, a resent CreateTopics request can fail because the first
 * attempt has already created the topic.
 */
function mayHaveArrived(error: unknown): boolean {
  return error instanceof NetworkError && error.code === 'closed'
}

function outcomeUnknown(cause: unknown): KafkaError {
  const message = 'lost the connection to the controller; the request may have taken effect'
  return new KafkaError('REQUEST_TIMED_OUT', message, { cause })
}
