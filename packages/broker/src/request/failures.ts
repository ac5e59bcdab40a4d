// Classifies request failures by their effect on the connection and the broker, and logs internal
// errors.

import { InvariantError } from '@klamm/base'
import { type Clock, type Logger, LogThrottle } from '@klamm/base/env'
import { type ApiSchema, DecodeError, type ErrorName, KafkaError } from '@klamm/protocol'
import { CloseConnection, type Handler, type RequestContext } from './handler.ts'

export type Failure =
  | { readonly kind: 'answer'; readonly errorName: KafkaError['errorName'] }
  | { readonly kind: 'closeConnection' }
  | { readonly kind: 'crash'; readonly bug: unknown }

/**
 * Decides whether a failed request gets an error response, closes its connection or stops the
 * broker.
 */
export function classify(error: unknown, signal: AbortSignal): Failure {
  if (error instanceof KafkaError) return { kind: 'answer', errorName: error.errorName }
  if (error instanceof InvariantError) return { kind: 'crash', bug: error }
  const isHarmless = error instanceof DecodeError || error instanceof CloseConnection
  // Once the signal has aborted, any other error is assumed to be caused by the abort.
  if (isHarmless || signal.aborted) return { kind: 'closeConnection' }
  return { kind: 'crash', bug: error }
}

/**
 * Replaces REQUEST_TIMED_OUT with NOT_CONTROLLER for an idempotent request to the controller, so
 * that the client retries. After a timeout, the controller may already have applied the request. So
 * only an idempotent request is safe to repeat.
 */
export function clientErrorName(
  { runsOn, isIdempotent }: Handler<never>,
  errorName: ErrorName,
): ErrorName {
  const isUnknown = runsOn === 'controller' && errorName === 'REQUEST_TIMED_OUT'
  return isUnknown && isIdempotent ? 'NOT_CONTROLLER' : errorName
}

/**
 * The minimum interval between log lines about one API, in ms. Clients retry failed requests, which
 * would otherwise flood the log file.
 */
const minLogIntervalMs = 10_000

export class RequestFailures {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #throttles = new Map<string, LogThrottle>()

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
  }

  report({ name: api }: ApiSchema, context: RequestContext, error: unknown): void {
    const throttle = this.#throttles.get(api) ?? new LogThrottle(this.#clock, minLogIntervalMs)
    this.#throttles.set(api, throttle)
    const { apiVersion, clientId, remoteAddress: remote } = context
    throttle.log(suppressed => {
      const fields = { api, apiVersion, clientId, remote, suppressed, error }
      this.#log.error(`${api} request failed with an internal error`, fields)
    })
  }
}
