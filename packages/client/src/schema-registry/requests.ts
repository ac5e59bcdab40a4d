// Sends a request to the first URL of a registry that is available, and reads its answer.

import { Buffer } from 'node:buffer'
import { messageOf } from '@klamm/base/env'
import { exchange, jsonIn, nodeClock, systemCode, systemRandom } from '@klamm/base/node'
import { abortedError } from '../errors.ts'
import { retrying } from '../network/retry.ts'
import { within } from '../network/with-timeout.ts'
import { checkNonNegativeInteger, positiveMs } from '../option-checks.ts'
import { SchemaRegistryError } from './errors.ts'
import { maxMessageLength, maxResponseBytes } from './limits.ts'
import {
  authorizationOf,
  type Endpoint,
  endpointsOf,
  type RegistryEnv,
  type SchemaRegistryOptions,
} from './options.ts'

const mediaType = 'application/vnd.schemaregistry.v1+json'

export class Requests {
  readonly env: RegistryEnv
  readonly endpoints: readonly Endpoint[]
  readonly #timeoutMs: number
  readonly #retries: number
  readonly #signal: AbortSignal
  /** The endpoint that answered last. */
  #first = 0

  constructor(options: SchemaRegistryOptions) {
    this.endpoints = endpointsOf(options)
    const { retries = 2, signal = new AbortController().signal, ssl } = options
    checkNonNegativeInteger('retries', retries)
    const timeoutMs = Math.min(positiveMs('timeoutMs', options.timeoutMs, 10_000), 2 ** 31 - 1)
    const limits = { maxResponseBytes, idleMs: timeoutMs, totalMs: timeoutMs, tls: ssl }
    this.#timeoutMs = timeoutMs
    this.#retries = retries
    this.#signal = signal
    this.env = options.env ?? {
      clock: nodeClock,
      random: systemRandom(),
      // A signal for each request, because Node warns of more than ten listeners on one.
      send: request => exchange({ ...request, ...limits }, AbortSignal.any([signal])),
    }
  }

  retried(method: string, path: string, body?: unknown): Promise<unknown> {
    let left = this.#retries
    const isRetriable = (error: unknown): boolean => isUnavailable(error) && left-- > 0
    const options = { signal: this.#signal, isRetriable }
    return retrying(this.env, options, () => this.once(method, path, body))
  }

  /** Tries each URL at most once. */
  async once(method: string, path: string, body?: unknown): Promise<unknown> {
    const { endpoints } = this
    const bytes = body === undefined ? undefined : Buffer.from(JSON.stringify(body))
    const first = this.#first
    for (let tried = 1; ; tried++) {
      const index = (first + tried - 1) % endpoints.length
      try {
        const answer = await this.#send(endpoints[index] as Endpoint, method, path, bytes)
        this.#first = index
        return answer
      } catch (error) {
        if (!isUnavailable(error) || tried === endpoints.length) throw error
      }
    }
  }

  async #send(
    { url, origin, basePath, auth }: Endpoint,
    method: string,
    path: string,
    body: Buffer | undefined,
  ): Promise<unknown> {
    const headers: Record<string, string> = { accept: `${mediaType}, application/json` }
    if (body !== undefined) headers['content-type'] = mediaType
    let response: Awaited<ReturnType<RegistryEnv['send']>>
    try {
      if (auth !== undefined) {
        const getting = authorizationOf(auth)
        headers.authorization = await within(getting, this.env.clock, this.#timeoutMs, 'the token')
      }
      response = await this.env.send({ origin, method, path: basePath + path, headers, body })
    } catch (error) {
      if (this.#signal.aborted) throw abortedError(this.#signal)
      const why = messageOf(error) || systemCode(error)
      const message = `cannot reach the schema registry at ${url}: ${why}`
      throw new SchemaRegistryError(message, { retriable: true })
    }
    return answerOf(response.status, response.body.toString(), url, `${method} ${path}`)
  }
}

function answerOf(status: number, text: string, url: string, request: string): unknown {
  const answer = jsonIn(text)
  if (status === 204) return undefined
  if (status >= 200 && status < 300 && answer !== undefined) return answer
  const { error_code: code, message } = (answer ?? {}) as Record<string, unknown>
  const errorCode = typeof code === 'number' ? code : undefined
  const isDenied = status === 401 || status === 403
  if (errorCode === undefined && !isDenied) {
    // A proxy, or another server on the registry's port, says nothing about schemas.
    const problem = `answered ${request} with status ${status}, and not as a schema registry does`
    throw new SchemaRegistryError(`${url} ${problem}`, { status, retriable: status !== 413 })
  }
  const why = typeof message === 'string' ? message.slice(0, maxMessageLength) : 'access denied'
  const problem = `answered ${request} with error ${errorCode ?? status}: ${why}`
  const retriable = status >= 500 || status === 408 || status === 429
  const details = { status, errorCode, retriable }
  throw new SchemaRegistryError(`the schema registry at ${url} ${problem}`, details)
}

function isUnavailable(error: unknown): boolean {
  return error instanceof SchemaRegistryError && error.retriable
}
