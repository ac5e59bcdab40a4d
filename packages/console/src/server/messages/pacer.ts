// Splits long synchronous work into slices, because the console shares its event loop with the
// user's application, and maybe with brokers.

import type { Clock } from '@klamm/base/env'

export const sliceMs = 10

export class Pacer {
  readonly #clock: Clock
  readonly #signal: AbortSignal | undefined
  #pauseAtMs: number

  constructor(clock: Clock, signal?: AbortSignal) {
    this.#clock = clock
    this.#signal = signal
    this.#pauseAtMs = clock.monotonicMs() + sliceMs
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#pauseAtMs
  }

  /** Lets the event loop run. Rejects if the signal has aborted. */
  async pause(): Promise<void> {
    await this.#clock.sleep(0, this.#signal)
    this.#pauseAtMs = this.#clock.monotonicMs() + sliceMs
  }

  async map<T, R>(items: readonly T[], convert: (item: T) => R): Promise<R[]> {
    const results: R[] = []
    for (const item of items) {
      if (this.isDue) await this.pause()
      results.push(convert(item))
    }
    return results
  }
}
