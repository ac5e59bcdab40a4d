// What a route gets for each request, as `c.var.context`. Before a route runs, the console has
// checked the session, the origin and read-only mode, which rejects every method but GET.

import type { Clock } from '@klamm/base/env'
import type { Admin, Kafka } from '@klamm/client'
import type { ClientCore } from '@klamm/client/internal'

/** Route files export a `new Hono<ConsoleEnv>()` with paths relative to /api/v1. */
export interface ConsoleEnv {
  readonly Variables: { readonly context: RequestContext }
}

export interface CallOptions {
  readonly signal: AbortSignal
  readonly timeoutMs: number
}

/** The clients and caches of one user. They close when the user has been idle for 15 minutes. */
export interface UserContext {
  /** Connects as the user. The caller closes the clients that it creates. */
  readonly kafka: Kafka
  /** Shared by the user's requests: do not close it. */
  readonly admin: Admin
  /** The connections and metadata of `admin`. */
  readonly core: ClientCore
  readonly clock: Clock
  /**
   * Returns the result of `load`, or one that is at most `maxAgeMs` old. Concurrent requests share
   * one load, so it gets options of its own. Failures are not cached, and every request other than
   * GET clears the cache.
   */
  cached<T>(key: string, maxAgeMs: number, load: (call: CallOptions) => Promise<T>): Promise<T>
  /**
   * The user's instance of some state, such as a history: `create` runs once, and is also the key.
   * `closed` aborts when the user's clients close.
   */
  state<T>(create: (user: UserContext, closed: AbortSignal) => T): T
}

export interface RequestContext extends UserContext {
  readonly isReadOnly: boolean
  /** Options for admin calls. The signal aborts when the browser disconnects. */
  readonly call: CallOptions
}
