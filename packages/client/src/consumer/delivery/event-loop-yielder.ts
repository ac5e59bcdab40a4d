// Yields to the event loop periodically while records are being delivered. Otherwise heartbeats,
// responses and timers would be starved until the buffers are empty.

import type { Clock } from '@klamm/base/env'

/** How long to run without yielding, in ms. */
const sliceMs = 15

/** The maximum number of `isDue` calls between two reads of the clock. */
const maxCallsPerClockRead = 256

export class EventLoopYielder {
  readonly #clock: Clock
  #startedAtMs: number
  #clockReadAtMs: number
  #stride = 1
  #steps = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startedAtMs = clock.monotonicMs()
    this.#clockReadAtMs = this.#startedAtMs
  }

  /**
   * Whether the last `isDue` call read the clock. When `isDue` is called rapidly, this is true
   * about once per millisecond. When the calls are further apart, it is true after every call.
   */
  get hasReadClock(): boolean {
    return this.#steps === 0
  }

  /**
   * Returns whether it is time to yield. Call it once per step of work; it reads the clock only on
   * some of the calls.
   */
  isDue(): boolean {
    this.#steps += 1
    if (this.#steps < this.#stride) return false
    this.#steps = 0
    const nowMs = this.#clock.monotonicMs()
    // Aim to read the clock about once per ms. `#stride` is the number of calls between two clock
    // reads, so halve it if the reads are too far apart and double it if they are too close.
    const tookMs = nowMs - this.#clockReadAtMs
    if (tookMs > 2) this.#stride = Math.max(1, this.#stride >> 1)
    else if (tookMs < 1) this.#stride = Math.min(maxCallsPerClockRead, this.#stride * 2)
    this.#clockReadAtMs = nowMs
    return nowMs - this.#startedAtMs >= sliceMs
  }

  async yieldNow(): Promise<void> {
    await this.#clock.sleep(0)
    this.startSlice()
  }

  /** Starts a new time slice after the event loop has run. */
  startSlice(): void {
    this.#startedAtMs = this.#clock.monotonicMs()
    this.#clockReadAtMs = this.#startedAtMs
  }
}
