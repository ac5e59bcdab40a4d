// Fault injection for client requests, to test how an application handles failures.

import type { ErrorName } from '@klamm/protocol'

export interface Interception {
  /** Rejects the request with this error instead of running it. */
  readonly error?: ErrorName | undefined
  /** Delays the response or the disconnect, in ms. */
  readonly delayMs?: number | undefined
  /**
   * If set, the connection is closed: with `request`, before the request runs; with `answer`, after
   * the request has run, instead of sending the response.
   */
  readonly loses?: 'request' | 'answer' | undefined
}

/** Called for each client request; returns undefined to leave it unaffected. */
export type Intercept = (apiKey: number) => Interception | undefined
