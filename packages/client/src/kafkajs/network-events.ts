// Turns a client's requests into KafkaJS network events and error details.

import { KafkaError } from '../errors.ts'
import type { RequestObserver, RequestTrace } from '../network/call.ts'
import type { NetworkEventName, NetworkPayloads } from './event-payloads.ts'

type Listeners = { readonly [N in NetworkEventName]: (payload: NetworkPayloads[N]) => void }

/** Maps errors to the requests that failed with them. */
const requests = new WeakMap<object, RequestTrace>()

/** Returns the request that failed with this error or one of its causes, if any. */
export function requestOf(error: unknown): RequestTrace | undefined {
  if (!(error instanceof Error)) return undefined
  return requests.get(error) ?? requestOf(error.cause)
}

export class NetworkEvents implements RequestObserver {
  readonly #listeners: Listeners
  readonly #nowMs: () => number
  /** Requests waiting for a connection. */
  readonly #waiting = new Set<RequestTrace>()

  /** `nowMs` returns ms since the epoch. */
  constructor(listeners: Listeners, nowMs: () => number) {
    this.#listeners = listeners
    this.#nowMs = nowMs
  }

  begun(request: RequestTrace): void {
    if (request.sentAtMs !== undefined) return
    this.#waiting.add(request)
    this.#emitQueueSize(request)
  }

  written(request: RequestTrace): void {
    if (this.#waiting.delete(request)) this.#emitQueueSize(request)
  }

  ended(request: RequestTrace, error?: unknown): void {
    if (this.#waiting.delete(request)) this.#emitQueueSize(request)
    if (error === undefined) {
      const duration = this.#nowMs() - (request.sentAtMs ?? request.createdAtMs)
      this.#listeners.request({ ...detailsOf(request), duration, size: request.answerBytes })
      return
    }
    if (!KafkaError.is(error)) return
    requests.set(error, request)
    const isOverdue = error.code === 'ERR_REQUEST_TIMEOUT' && request.sentAtMs !== undefined
    if (isOverdue) this.#listeners.request_timeout(detailsOf(request))
  }

  #emitQueueSize({ address: broker = '', clientId }: RequestTrace): void {
    let queueSize = 0
    for (const { address = '' } of this.#waiting) if (address === broker) queueSize += 1
    this.#listeners.request_queue_size({ broker, clientId, queueSize })
  }
}

/** The details that KafkaJS reports for a sent request. */
export function detailsOf(request: RequestTrace): NetworkPayloads['request_timeout'] {
  const { sentAtMs: sentAt = request.createdAtMs, createdAtMs: createdAt } = request
  return {
    apiKey: request.apiKey,
    apiName: request.api,
    apiVersion: request.version ?? -1,
    broker: request.address ?? '',
    clientId: request.clientId,
    correlationId: request.correlationId ?? -1,
    createdAt,
    sentAt,
    pendingDuration: sentAt - createdAt,
  }
}
