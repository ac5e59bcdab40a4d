// The registry's API on every broker: answers look-ups by id from a cache, and forwards the rest to
// the leader of `_schemas`.

import { Buffer } from 'node:buffer'
import { Deadline } from '@klamm/base/env'
import type { SchemaRegistryResponse } from '@klamm/protocol'
import type { MetadataChanges } from '../metadata/index.ts'
import type { SchemaIdCheck, SchemaIdProblem } from '../produce/schema-ids.ts'
import { isPasswordRight } from '../security/authentication/exchanges.ts'
import { anonymous, brokerPrincipal, type Sender } from '../security/principal.ts'
import { RegistryError } from './core/errors.ts'
import { mayRead } from './core/permissions.ts'
import { type CachedSchema, IdCache } from './id-cache.ts'
import { LeaderClient } from './leader-client.ts'
import { cacheFraction, firstRequestTimeoutMs, requestTimeoutMs, startWaitMs } from './limits.ts'
import type { RegistryContext } from './registry-service.ts'
import { routeOf } from './routes.ts'

export interface RestRequest extends Sender {
  readonly method: string
  /** The path with its query. */
  readonly url: string
  readonly body: Uint8Array
}

export interface RestResponse {
  readonly status: number
  readonly body: Uint8Array | string
}

/** How long a cached schema is used without asking whether it was deleted permanently, in ms. */
const freshMs = 1_000

/** How long that question may take before the cached schema is used anyway, in ms. */
const refreshTimeoutMs = 1_000

const byId = /^\/schemas\/ids\/(\d+)(\?|$)/

const noBody = new Uint8Array(0)

export class RegistryFront {
  readonly #context: RegistryContext
  readonly #leader: LeaderClient
  readonly #cache: IdCache
  /** The look-ups of `checkIds` that are in progress in the background. */
  readonly #refreshing = new Set<string>()
  #firstRequestMs: number | undefined

  constructor(context: RegistryContext) {
    this.#context = context
    this.#leader = new LeaderClient(context)
    this.#cache = new IdCache(context.memory.limits.schemas * cacheFraction)
  }

  /** Changes when a user or password changes. */
  get users(): { readonly hasEverHadUsers: boolean } {
    return this.#context.image().users
  }

  isPasswordRight(user: string, password: string): Promise<boolean> {
    const { image, env } = this.#context
    return isPasswordRight(image().users, env.secrets, { user, password })
  }

  /** Until the broker has caught up, it knows neither the users nor the ACLs. */
  get isOpen(): boolean {
    return this.#context.isOpen()
  }

  /** Rejects with RegistryError if the broker does not catch up soon. */
  async whenOpen(): Promise<void> {
    const { env, whenOpen } = this.#context
    using deadline = new Deadline(env.clock, startWaitMs, 'the start of the broker')
    await whenOpen(deadline.signal).catch(() => {
      throw new RegistryError('unavailable', 'This broker is starting')
    })
  }

  mayConnect(host: string, port: number): boolean {
    return this.#context.mayConnect(host, port)
  }

  /** The response to a GET of `url`, if it is known without asking the leader. */
  cached(url: string, sender: Sender): RestResponse | undefined {
    const entry = this.#readable(cacheKey(url), sender)
    return entry !== undefined && this.#isFresh(entry) ? entry.response : undefined
  }

  /** Rejects only on a bug. */
  async request(request: RestRequest): Promise<RestResponse> {
    const { method, url, principal } = request
    try {
      const { query } = routeOf(method, url)
      const key = method === 'GET' ? cacheKey(url) : undefined
      const response = await (key === undefined ? this.#send(request) : this.#lookUp(key, request))
      const isRemoval = method === 'DELETE' && response.status === 200 && query.flag('permanent')
      if (isRemoval) this.#cache.clear()
      if (response.status !== 403 || principal !== anonymous) return response
      throw new RegistryError('unauthenticated', 'Unauthorized: send a user name and a password')
    } catch (error) {
      if (error instanceof RegistryError) return error.response
      throw error
    }
  }

  readonly checkIds: SchemaIdCheck = wanted => {
    const unknown = wanted.filter(({ id, subject }) => {
      const entry = this.#cache.get(`${id}`)
      if (entry?.subjects.has(subject) !== true) return true
      if (!this.#isFresh(entry)) this.#refresh(id)
      return false
    })
    if (unknown.length === 0) return undefined
    return Promise.all(unknown.map(each => this.#checkId(each))).then(all => all.find(Boolean))
  }

  metadataChanged(changes: MetadataChanges): void {
    this.#leader.metadataChanged(changes)
  }

  close(): void {
    this.#leader.close()
  }

  async #checkId({ id, subject }: { id: number; subject: string }) {
    let problem: SchemaIdProblem | undefined
    try {
      const { status, subjects } = await this.#fetch(`${id}`, ownLookUp(id), requestTimeoutMs)
      if (status !== 200 && status !== 404) throw new RegistryError('internal', `status ${status}`)
      const message = `the schema id ${id} is not registered under the subject ${subject}`
      if (!subjects.includes(subject)) problem = { error: 'INVALID_RECORD', message }
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      const message = `the schema id ${id} cannot be checked now: ${error.message}`
      problem = { error: 'REQUEST_TIMED_OUT', message }
    }
    return problem
  }

  /** Producers do not wait for this: an id leaves its subject only by a permanent deletion. */
  #refresh(id: number): void {
    const key = `${id}`
    if (this.#refreshing.has(key)) return
    this.#refreshing.add(key)
    this.#fetch(key, ownLookUp(id), requestTimeoutMs)
      .catch(error => error instanceof RegistryError || this.#context.onBug(error))
      .finally(() => this.#refreshing.delete(key))
  }

  async #lookUp(key: string, request: RestRequest): Promise<RestResponse> {
    const known = this.#readable(key, request)
    if (known === undefined) return await this.#fetch(key, request, this.#timeoutMs())
    if (this.#isFresh(known)) return known.response
    try {
      return await this.#fetch(key, request, refreshTimeoutMs)
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      this.#cache.set(key, { ...known, askedMs: this.#context.env.clock.monotonicMs() })
      return known.response
    }
  }

  async #fetch(key: string, request: RestRequest, timeoutMs: number) {
    const askedMs = this.#context.env.clock.monotonicMs()
    const answer = await this.#send(request, timeoutMs)
    const { status, body, subjects } = answer
    if (status === 404) this.#cache.delete(key)
    if (status !== 200) return answer
    // A copy, because the body may be a small part of a large buffer.
    const response = { status, body: Buffer.from(new Uint8Array(body).buffer) }
    this.#cache.set(key, { response, subjects: new Set(subjects), askedMs })
    return answer
  }

  #send(request: RestRequest, timeoutMs = this.#timeoutMs()): Promise<SchemaRegistryResponse> {
    const { method, url, body, remoteAddress, principal } = request
    const { type: principalType, name: user, alias = null } = principal
    const message = { method, url, body, principalType, user, alias, remoteAddress }
    return this.#leader.send(message, timeoutMs)
  }

  /** Requests that follow the first one closely wait for the same work. */
  #timeoutMs(): number {
    const nowMs = this.#context.env.clock.monotonicMs()
    this.#firstRequestMs ??= nowMs
    return Math.max(requestTimeoutMs, this.#firstRequestMs + firstRequestTimeoutMs - nowMs)
  }

  #readable(key: string | undefined, sender: Sender): CachedSchema | undefined {
    const entry = key === undefined ? undefined : this.#cache.get(key)
    if (entry === undefined) return undefined
    const access = this.#context.accessOf(sender)
    if (!access.isEnforced) return entry
    for (const subject of entry.subjects) if (mayRead(access, subject)) return entry
    return undefined
  }

  #isFresh({ askedMs }: CachedSchema): boolean {
    return this.#context.env.clock.monotonicMs() - askedMs < freshMs
  }
}

/** Undefined unless `url` is a look-up by id. Of its parameters, only `format` has an effect. */
function cacheKey(url: string): string | undefined {
  const [whole, id, query] = byId.exec(url) ?? []
  if (whole === undefined || query === '') return id
  const format = new URLSearchParams(url.slice(whole.length)).getAll('format').at(-1)
  return format ? `${id} ${format}` : id
}

function ownLookUp(id: number): RestRequest {
  const url = `/schemas/ids/${id}`
  return { method: 'GET', url, body: noBody, principal: brokerPrincipal, remoteAddress: 'self' }
}
