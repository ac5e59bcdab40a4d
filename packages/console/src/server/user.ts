// The Kafka clients, cache and state of one user. They are created by a request, and released when
// the user has been idle.

import type { Clock, Timer } from '@klamm/base/env'
import type { Kafka } from '@klamm/client'
import { Admin } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { CallOptions, UserContext } from './context.ts'
import { callTimeoutMs, idleMs, maxCacheEntries } from './limits.ts'

/** How to reach the cluster as a user. It is a closure, because it holds their password. */
export interface Access extends Pick<UserContext, 'registryOptions'> {
  connect(): Kafka
}

export class User {
  /** Null if the console has no login. */
  readonly name: string | null
  readonly #access: Access
  readonly #clock: Clock
  #clients: Clients | undefined
  #idleTimer: Timer | undefined
  #isClosed = false

  constructor(name: string | null, access: Access, clock: Clock) {
    this.name = name
    this.#access = access
    this.#clock = clock
  }

  /** Returns the user's clients and restarts the idle timer. Call it for each request. */
  open(): Clients {
    if (this.#isClosed) throw new ApiError('CLOSED', 'the session has ended')
    const clients = this.#clients ?? this.#newClients()
    this.#idleTimer?.cancel()
    this.#idleTimer = this.#clock.setTimer(idleMs, () => void clients.context.admin.close())
    return clients
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#clients?.context.admin.close()
  }

  #newClients(): Clients {
    const clients = new Clients(this.#access, this.#clock)
    // An embedded cluster closes its clients when it stops, so cancel the idle timer then too.
    clients.context.core.scope.signal.addEventListener('abort', () => {
      this.#idleTimer?.cancel()
      this.#clients = undefined
    })
    this.#clients = clients
    return clients
  }
}

interface Entry {
  readonly result: Promise<unknown>
  /** Infinity while the result is still loading. */
  loadedAtMs: number
}

class Clients {
  readonly context: UserContext
  /** Oldest first. */
  readonly #cache = new Map<string, Entry>()
  readonly #states = new Map<unknown, unknown>()

  constructor({ connect, registryOptions }: Access, clock: Clock) {
    const kafka = connect()
    const core = kafka.core()
    this.context = {
      kafka,
      core,
      admin: new Admin(core),
      clock,
      registryOptions,
      cached: (key, maxAgeMs, load) => this.#cached(key, maxAgeMs, load),
      state: <T>(create: (user: UserContext, closed: AbortSignal) => T): T => {
        if (!this.#states.has(create)) {
          this.#states.set(create, create(this.context, core.scope.signal))
        }
        return this.#states.get(create) as T
      },
    }
  }

  clearCache(): void {
    this.#cache.clear()
  }

  #cached<T>(key: string, maxAgeMs: number, load: (call: CallOptions) => Promise<T>): Promise<T> {
    const { clock } = this.context
    const found = this.#cache.get(key)
    if (found !== undefined && clock.monotonicMs() - found.loadedAtMs <= maxAgeMs) {
      return found.result as Promise<T>
    }
    // This signal never aborts: closing the clients already cancels the call.
    const result = load({ signal: new AbortController().signal, timeoutMs: callTimeoutMs })
    const entry: Entry = { result, loadedAtMs: Number.POSITIVE_INFINITY }
    this.#cache.delete(key)
    this.#cache.set(key, entry)
    const [oldest = ''] = this.#cache.keys()
    if (this.#cache.size > maxCacheEntries) this.#cache.delete(oldest)
    result.then(
      () => {
        entry.loadedAtMs = clock.monotonicMs()
      },
      () => {
        if (this.#cache.get(key) === entry) this.#cache.delete(key)
      },
    )
    return result
  }
}
