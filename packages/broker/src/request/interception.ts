// Fault injection for client requests, to test how an application handles failures.

import type { ErrorName } from '@klamm/protocol'

export interface Interception {
  /** Rejects the request with this error instead of running it. */
  readonly error?: ErrorName | undefined
  /** Delays the response or the disconnect, in ms. */
  readonly delayMs?: number | undefined
  /**
   * Closes the connection to simulate a lost message:
   * - `request`: closes it before the request runs.
   * - `answer`: runs the request, then closes the connection without sending the response.
   */
  readonly loses?: 'request' | 'answer' | undefined
}

/** Called for each client request; returns undefined to leave it unaffected. */
export type Intercept = (apiKey: number) => Interception | undefined
