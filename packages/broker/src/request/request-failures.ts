// Logs internal errors that occur while handling a request or encoding its response.

import { type Clock, type Logger, LogThrottle } from '@klamm/base/env'
import type { ApiSchema } from '@klamm/protocol'
import type { RequestContext } from './handler.ts'

/** Between two log lines about one API, in ms: clients repeat the request that failed. */
const pauseMs = 10_000

export class RequestFailures {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #throttles = new Map<string, LogThrottle>()

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
  }

  report({ name: api }: ApiSchema, context: RequestContext, error: unknown): void {
    const throttle = this.#throttles.get(api) ?? new LogThrottle(this.#clock, pauseMs)
    this.#throttles.set(api, throttle)
    const { apiVersion, clientId, remoteAddress: remote } = context
    throttle.tell(suppressed => {
      const fields = { api, apiVersion, clientId, remote, suppressed, error }
      this.#log.error(`${api} request failed with an internal error`, fields)
    })
  }
}
