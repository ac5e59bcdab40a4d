// The context that a route receives with each request, as `c.var.context`. Before a route runs, the
// console has checked the session and the origin, and in read-only mode it has rejected every
// method except GET and HEAD.

import type { Clock } from '@klamm/base/env'
import type { Admin, Kafka } from '@klamm/client'
import type { ClientCore } from '@klamm/client/internal'
import type { SchemaRegistryOptions } from '@klamm/client/schema-registry'

/**
 * The Hono environment type of the console's API routes. Each route module exports a `new
 * Hono<ConsoleEnv>()` whose paths are relative to /api/v1.
 */
export interface ConsoleEnv {
  readonly Variables: { readonly context: RequestContext }
}

export interface CallOptions {
  readonly signal: AbortSignal
  readonly timeoutMs: number
}

/** The clients and caches of one user. They close when the user has been idle for 15 minutes. */
export interface UserContext {
  /**
   * A `Kafka` instance that connects as the user. The caller must close any client that it creates
   * from this instance.
   */
  readonly kafka: Kafka
  /** Shared by the user's requests: do not close it. */
  readonly admin: Admin
  /** The connections and metadata of `admin`. */
  readonly core: ClientCore
  readonly clock: Clock
  /** How this user reaches the schema registry now; undefined if the console has none. */
  registryOptions(): SchemaRegistryOptions | undefined
  /**
   * Returns the result of `load`, or a cached result that is at most `maxAgeMs` old. Concurrent
   * requests share one call of `load`, so `load` gets its own call options instead of those of one
   * request. Failures are not cached, and every request other than GET clears the cache.
   */
  cached<T>(key: string, maxAgeMs: number, load: (call: CallOptions) => Promise<T>): Promise<T>
  /**
   * Returns state that belongs to the current user, such as a history of consumer lag. The first
   * call with a given `create` function runs it. Later calls with the same function return the
   * stored result. The `closed` signal aborts when the user's Kafka clients close.
   */
  state<T>(create: (user: UserContext, closed: AbortSignal) => T): T
}

export interface RequestContext extends UserContext {
  /** Options for admin calls. The signal aborts when the browser disconnects. */
  readonly call: CallOptions
}
