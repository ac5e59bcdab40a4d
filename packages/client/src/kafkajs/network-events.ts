// Turns a client's requests into KafkaJS network events and error details.

import type { Clock } from '@klamm/base/env'
import { KafkaError } from '../errors.ts'
import type { RequestObserver, RequestTrace } from '../network/call.ts'
import type { NetworkEventName, NetworkPayloads } from './event-payloads.ts'

interface Emitter<Client extends string> {
  emit(
    name: `${Client}.network.${NetworkEventName}`,
    payload: NetworkPayloads[NetworkEventName],
  ): void
}

/** Maps errors to the requests that failed with them. */
const requests = new WeakMap<object, RequestTrace>()

/** Returns the request that failed with this error or one of its causes, if any. */
export function requestOf(error: unknown): RequestTrace | undefined {
  if (!(error instanceof Error)) return undefined
  return requests.get(error) ?? requestOf(error.cause)
}

export class NetworkEvents<Client extends string> implements RequestObserver {
  readonly #client: Client
  readonly #events: Emitter<Client>
  readonly #clock: Clock
  /** Requests waiting for a connection. */
  readonly #waiting = new Set<RequestTrace>()

  constructor(client: Client, events: Emitter<Client>, clock: Clock) {
    this.#client = client
    this.#events = events
    this.#clock = clock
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
      const duration = this.#clock.wallMs() - (request.sentAtMs ?? request.createdAtMs)
      this.#emit('request', { ...detailsOf(request), duration, size: request.answerBytes })
      return
    }
    if (!KafkaError.is(error)) return
    requests.set(error, request)
    const isOverdue = error.code === 'ERR_REQUEST_TIMEOUT' && request.sentAtMs !== undefined
    if (isOverdue) this.#emit('request_timeout', detailsOf(request))
  }

  #emit<N extends NetworkEventName>(name: N, payload: NetworkPayloads[N]): void {
    this.#events.emit(`${this.#client}.network.${name as NetworkEventName}`, payload)
  }

  #emitQueueSize({ address: broker = '', clientId }: RequestTrace): void {
    let queueSize = 0
    for (const { address = '' } of this.#waiting) if (address === broker) queueSize += 1
    this.#emit('request_queue_size', { broker, clientId, queueSize })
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
