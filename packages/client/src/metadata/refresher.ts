// Schedules background metadata refreshes: immediately, after a backoff, or when the metadata
// reaches its maximum age. One refresh runs at a time. Repeated failures and repeated invalidations
// delay the next refresh by a backoff.

import { Backoff, type BackoffOptions, type Random } from '@klamm/base'
import type { Clock, Logger, TaskScope, Timer } from '@klamm/base/env'

export interface RefresherOptions {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly scope: TaskScope
  readonly maxAgeMs: number
  readonly retry: BackoffOptions
  readonly refresh: (signal: AbortSignal) => Promise<void>
  readonly isAnyWatched: () => boolean
  /** Whether a watched topic does not exist yet; it may be about to be created. */
  readonly isAnyMissing: () => boolean
}

/** An invalidation that comes more than this many ms after the last refresh resets the backoff. */
const backoffResetMs = 5_000

/** Polling interval for a watched topic that does not exist yet, in ms. */
const missingTopicPollMs = 2_000

export class Refresher implements Disposable {
  maxAgeMs: number
  readonly #options: RefresherOptions
  readonly #backoff: Backoff
  #timer: Timer | undefined
  #dueMs = Number.POSITIVE_INFINITY
  #lastMs = Number.NEGATIVE_INFINITY
  #isRunning = false
  /**
   * `#isRequestedAgain` is set if `now()` was called during a refresh. `#isInvalidatedAgain` is set
   * if `soon()` was called during a refresh.
   */
  #isRequestedAgain = false
  #isInvalidatedAgain = false
  #isDisposed = false

  constructor(options: RefresherOptions) {
    this.#options = options
    this.maxAgeMs = options.maxAgeMs
    this.#backoff = new Backoff(options.retry, options.random)
  }

  now(): void {
    if (this.#isRunning) this.#isRequestedAgain = true
    else this.#dueIn(0)
  }

  /**
   * Schedules a refresh for when the metadata reaches its maximum age, unless a refresh is due
   * earlier.
   */
  whenOld(): void {
    this.#dueIn(this.maxAgeMs)
  }

  /** Refreshes immediately if there was no recent refresh, and otherwise after a backoff. */
  soon(): void {
    if (this.#isRunning) {
      this.#isInvalidatedAgain = true
      return
    }
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - this.#lastMs > backoffResetMs) {
      this.#backoff.succeeded()
      this.#dueIn(0)
    } else if (this.#dueMs > nowMs + this.#options.retry.maxMs) {
      this.#dueIn(this.#backoff.failed())
    }
  }

  /** The backoff is for asking in vain, so the next change need not wait for earlier ones. */
  foundChange(): void {
    this.#backoff.succeeded()
  }

  /** Cancels the scheduled metadata refresh, if there is one. */
  cancelScheduled(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true
    this.cancelScheduled()
  }

  /** Schedules a refresh in `delayMs`, unless a refresh is already due earlier. */
  #dueIn(delayMs: number): void {
    if (this.#isDisposed) return
    const { clock, scope } = this.#options
    const dueMs = clock.monotonicMs() + delayMs
    if (this.#timer !== undefined && this.#dueMs <= dueMs) return
    this.#timer?.cancel()
    this.#dueMs = dueMs
    this.#timer = (clock.background ?? clock).setTimer(delayMs, () => {
      this.cancelScheduled()
      scope.spawn('metadata refresh', signal => this.#run(signal))
    })
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { maxAgeMs } = this
    const { clock, log, refresh, isAnyWatched, isAnyMissing } = this.#options
    this.#isRunning = true
    this.#isRequestedAgain = false
    this.#isInvalidatedAgain = false
    let waitMs = maxAgeMs
    try {
      await refresh(signal)
      if (isAnyMissing()) waitMs = Math.min(maxAgeMs, missingTopicPollMs)
    } catch (error) {
      if (signal.aborted) return
      log.debug('metadata could not be refreshed', { error })
      waitMs = this.#backoff.failed()
    } finally {
      this.#isRunning = false
    }
    this.#lastMs = clock.monotonicMs()
    if (this.#isRequestedAgain) this.#dueIn(0)
    else if (this.#isInvalidatedAgain) this.#dueIn(this.#backoff.failed())
    else if (isAnyWatched()) this.#dueIn(waitMs)
  }
}
