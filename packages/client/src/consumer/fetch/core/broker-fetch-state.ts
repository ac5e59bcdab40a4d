// The fetch state of one broker: its fetch session, in-flight requests and backoff.

import { backoffMs, type Random } from '@klamm/base'
import type { FetcherOptions, FetchPlan } from './effects.ts'
import { FetchSession } from './fetch-session.ts'

export class BrokerFetchState {
  readonly session = new FetchSession()
  /**
   * The in-flight request of the fetch session. The broker holds this request until there are new
   * records or the maximum wait time has passed.
   */
  inFlight: FetchPlan | undefined
  /**
   * The express fetch that is in flight, if any. An express fetch is a second request, sent while
   * the broker holds the long-polling fetch. It covers partitions that are not in the long poll,
   * and does not wait for new records.
   */
  express: FetchPlan | undefined
  /** The id of the last request to this broker; 0 before the first. */
  lastPlanId = 0
  retryAtMs = 0
  readonly #retry: FetcherOptions['retry']
  readonly #random: Random
  #failures = 0

  constructor(retry: FetcherOptions['retry'], random: Random) {
    this.#retry = retry
    this.#random = random
  }

  /** The number of consecutive failures. */
  get failures(): number {
    return this.#failures
  }

  succeeded(): void {
    this.#failures = 0
  }

  failed(nowMs: number): void {
    this.#failures += 1
    this.retryAtMs = nowMs + backoffMs(this.#retry, this.#failures, this.#random)
  }
}
