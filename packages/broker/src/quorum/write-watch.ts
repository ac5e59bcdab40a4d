// Detects writes that neither complete nor fail. A failing disk returns errors, but a disk that
// hangs, or whose disk controller keeps resetting, returns nothing.

import type { Clock, Timer } from '@klamm/base/env'

export interface WriteWatchOptions {
  readonly clock: Clock
  /** `onSlow` is called once when writes are in flight and none has completed for this many ms. */
  readonly slowAfterMs: number
  readonly onSlow: () => void
  /**
   * `onHung` is called when writes are in flight and none has completed for this many ms.
   * Monitoring then stops.
   */
  readonly hungAfterMs: number
  readonly onHung: () => void
}

/**
 * How often a timer checks whether a write has completed. The length of a stall is measured in
 * timer ticks and not by the clock. Otherwise a process pause or a system sleep would look like a
 * hung disk. A pause of any length adds only one tick, and writes that completed during the pause
 * are noticed before the next tick.
 */
const checkIntervalMs = 1_000

export class WriteWatch implements Disposable {
  readonly #options: WriteWatchOptions
  #timer: Timer | undefined
  #inFlight = 0
  /** The number of checks since a write last completed. */
  #idleChecks = 0
  #isStopped = false

  constructor(options: WriteWatchOptions) {
    this.#options = options
  }

  began(): void {
    if (this.#inFlight === 0) this.#idleChecks = 0
    this.#inFlight += 1
    // The one-second timer keeps running when a write ends, and later writes reuse it. This avoids
    // creating a timer for every write.
    if (!this.#isStopped) this.#timer ??= this.#nextCheck()
  }

  ended(): void {
    this.#inFlight -= 1
    this.#idleChecks = 0
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #nextCheck(): Timer {
    return this.#options.clock.setTimer(checkIntervalMs, () => this.#check())
  }

  #check(): void {
    this.#timer = undefined
    if (this.#inFlight === 0) return
    const { slowAfterMs, onSlow, hungAfterMs, onHung } = this.#options
    this.#idleChecks += 1
    const idleMs = this.#idleChecks * checkIntervalMs
    if (idleMs >= hungAfterMs) {
      this.#isStopped = true
      onHung()
      return
    }
    this.#timer = this.#nextCheck()
    // Report only when the threshold is crossed, which is once per stall.
    if (idleMs - checkIntervalMs < slowAfterMs && idleMs >= slowAfterMs) onSlow()
  }
}
