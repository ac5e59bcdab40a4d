// Tracks the partitions of one request whose results are still pending because their writes are not
// yet durable or committed. All partitions share one timeout.

import type { Clock } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'

type Settle = (error: ErrorName) => void

export class PendingResponses {
  readonly #waiting = new Set<Settle>()
  readonly #cancellers: (() => void)[] = []
  #allSettled: (() => void) | undefined

  /**
   * Starts waiting for one partition's result, and returns a function for reporting that result.
   * The result is forwarded to `settle`. If no result is reported in time, `settle` receives
   * REQUEST_TIMED_OUT instead. `settle` is called exactly once.
   */
  add(settle: Settle): Settle {
    this.#waiting.add(settle)
    return error => {
      if (!this.#waiting.delete(settle)) return
      settle(error)
      if (this.#waiting.size === 0) this.#allSettled?.()
    }
  }

  /**
   * Registers a cleanup function that runs if the request times out or is aborted. A caller that is
   * waiting for a write to become durable or committed uses the function to stop waiting.
   */
  onCancel(giveUp: () => void): void {
    this.#cancellers.push(giveUp)
  }

  /**
   * Resolves when all partitions are settled, at the latest after `timeoutMs` or when the signal
   * aborts.
   */
  async settled(clock: Clock, timeoutMs: number, signal: AbortSignal): Promise<void> {
    if (this.#waiting.size === 0) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#allSettled = resolve
    const timer = clock.setTimer(Math.max(0, timeoutMs), resolve)
    const onAbort = (): void => resolve()
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', onAbort)
    await promise
    timer.cancel()
    signal.removeEventListener('abort', onAbort)
    if (this.#waiting.size === 0) return
    for (const giveUp of this.#cancellers) giveUp()
    for (const settle of this.#waiting) settle('REQUEST_TIMED_OUT')
    this.#waiting.clear()
  }
}
