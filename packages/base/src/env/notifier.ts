// Lets tasks wait for a notification, with an optional timeout.

import { TransientSet } from '../transient.ts'
import type { Clock, Timer } from './clock.ts'

export class Notifier {
  readonly #clock: Pick<Clock, 'setTimer'>
  readonly #waiting = new TransientSet<() => void>()

  constructor(clock: Pick<Clock, 'setTimer'>) {
    this.#clock = clock
  }

  /** Wakes all current waiters. Has no effect on later waits. */
  notify(): void {
    if (this.#waiting.size === 0) return
    for (const wake of this.#waiting.values()) wake()
  }

  /**
   * Resolves to true when notified, or to false after `delayMs` (undefined for no timeout). Rejects
   * with `signal.reason` as soon as the signal aborts.
   */
  wait(delayMs: number | undefined, signal?: AbortSignal): Promise<boolean> {
    const { promise, resolve, reject } = Promise.withResolvers<boolean>()
    if (signal?.aborted === true) {
      reject(signal.reason)
      return promise
    }
    let timer: Timer | undefined
    const end = (): void => {
      timer?.cancel()
      this.#waiting.delete(wake)
      signal?.removeEventListener('abort', aborted)
    }
    const wake = (): void => {
      end()
      resolve(true)
    }
    const aborted = (): void => {
      end()
      reject(signal?.reason)
    }
    this.#waiting.add(wake)
    signal?.addEventListener('abort', aborted, { once: true })
    if (delayMs !== undefined) {
      timer = this.#clock.setTimer(delayMs, () => {
        end()
        resolve(false)
      })
    }
    return promise
  }
}
