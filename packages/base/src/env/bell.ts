// A pause that news can end.

import type { Clock, Timer } from './clock.ts'

export class Bell {
  readonly #clock: Pick<Clock, 'setTimer'>
  readonly #waiting = new Set<() => void>()

  constructor(clock: Pick<Clock, 'setTimer'>) {
    this.#clock = clock
  }

  /** Ends every wait that has begun. Who waits later hears nothing of it. */
  ring(): void {
    if (this.#waiting.size === 0) return
    for (const heard of [...this.#waiting]) heard()
  }

  /**
   * Resolves when it rings, with true, or after `delayMs`, with false; undefined: it has to ring.
   * Rejects with `signal.reason` as soon as the signal aborts.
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
      this.#waiting.delete(heard)
      signal?.removeEventListener('abort', aborted)
    }
    const heard = (): void => {
      end()
      resolve(true)
    }
    const aborted = (): void => {
      end()
      reject(signal?.reason)
    }
    this.#waiting.add(heard)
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
