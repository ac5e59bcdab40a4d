// Sends a request to the leader of `_schemas`, which may be this broker. Waits while the topic is
// being created, or its leader is changing or loading.

import { Deadline, NetworkError } from '@klamm/base/env'
import {
  errorNameOf,
  SchemaRegistry,
  type SchemaRegistryRequest,
  type SchemaRegistryResponse,
} from '@klamm/protocol'
import { isSchemaStore, schemaStoreConfig } from '../metadata/controller/schema-store.ts'
import { type MetadataChanges, noLeader, schemasTopic } from '../metadata/index.ts'
import { RegistryError } from './core/errors.ts'
import type { RegistryContext } from './registry-service.ts'

/** The first retry waits `firstRetryMs`. Each later one doubles the wait, up to `maxRetryMs`. */
const firstRetryMs = 2
const maxRetryMs = 100

const withoutLease = 'This instance does not hold the lease of its backup'

export class LeaderClient {
  readonly #context: RegistryContext
  /** The requests in flight, each with the broker that it was sent to. */
  readonly #attempts = new Map<AbortController, number>()
  #isClosed = false

  constructor(context: RegistryContext) {
    this.#context = context
  }

  close(): void {
    this.#isClosed = true
  }

  /** A leader that was cut off would keep its requests waiting long after it has been replaced. */
  metadataChanged({ after }: MetadataChanges): void {
    const leader = after.topics.byName(schemasTopic)?.partitions[0]?.leader
    for (const [attempt, brokerId] of this.#attempts) {
      if (brokerId !== leader) attempt.abort(new NetworkError('closed', 'the leader has changed'))
    }
  }

  /** Rejects with RegistryError. */
  async send(request: SchemaRegistryRequest, timeoutMs: number): Promise<SchemaRegistryResponse> {
    const { isLeased, env } = this.#context
    const { clock } = env
    using deadline = new Deadline(clock, timeoutMs, 'the request to the schema registry')
    try {
      for (let ms = firstRetryMs; !this.#isClosed; ms = Math.min(2 * ms, maxRetryMs)) {
        if (!isLeased()) throw new RegistryError('unavailable', withoutLease)
        const response = await this.#attempt(request, deadline.signal)
        if (!isLeased()) throw inDoubt(withoutLease)
        if (response !== undefined) return response
        await clock.sleep(ms, deadline.signal)
      }
    } catch (error) {
      if (error instanceof RegistryError || !(deadline.signal.aborted || this.#isClosed))
        throw error
    }
    throw inDoubt(this.#isClosed ? 'This broker is stopping' : `${schemasTopic} is not available`)
  }

  /** Resolves with undefined if the request must be sent again. */
  async #attempt(request: SchemaRegistryRequest, signal: AbortSignal) {
    const leader = this.#leader()
    if (leader === noLeader) return undefined
    const attempt = new AbortController()
    const abort = () => attempt.abort(signal.reason)
    signal.addEventListener('abort', abort)
    this.#attempts.set(attempt, leader)
    let mayHaveRun: boolean
    try {
      const response = await this.#context.send(leader, SchemaRegistry, 0, request, attempt.signal)
      const error = errorNameOf(response.errorCode)
      if (error === 'NONE') return response
      if (error === 'INVALID_CONFIG') {
        const problem = `Broker ${leader} leads ${schemasTopic}, but has no schemaRegistry option`
        throw new RegistryError('unavailable', `${problem}; set it on every broker`)
      }
      mayHaveRun = error !== 'NOT_COORDINATOR'
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      mayHaveRun = error.code !== 'refused' && error.code !== 'unreachable'
    } finally {
      signal.removeEventListener('abort', abort)
      this.#attempts.delete(attempt)
    }
    // Deleting the latest version twice would delete two versions.
    if (mayHaveRun && request.method === 'DELETE') throw inDoubt('The leader has changed')
    return undefined
  }

  #leader(): number {
    const { isOpen, image, createTopic } = this.#context
    if (!isOpen()) return noLeader
    const partition = image().topics.byName(schemasTopic)?.partitions[0]
    if (partition === undefined) createTopic()
    else if (!isSchemaStore(image(), schemasTopic)) {
      throw new RegistryError(
        'unavailable',
        `The topic ${schemasTopic} belongs to another registry. To take it over, stop that ` +
          `registry and set the topic config ${schemaStoreConfig}=true`,
      )
    }
    return partition?.leader ?? noLeader
  }
}

function inDoubt(problem: string): RegistryError {
  return new RegistryError('timedOut', `${problem}. A change may have taken effect; try again`)
}
