// Wakes many owners at wall-clock times with one timer, also when the clock jumps.

import type { Clock, Timer } from '@klamm/base/env'
import { clockToleranceMs } from '../cron/core/cron-ticks.ts'

/** The wall clock may jump, so it is checked this often (in ms) until the next time is due. */
const wallCheckMs = 1_000

export class DueTimes<Owner> {
  readonly #clock: Clock
  readonly #wake: (owner: Owner) => void
  /** `#earliestMs` is a lower bound of these times. */
  readonly #dueMs = new Map<Owner, number>()
  #earliestMs = Number.POSITIVE_INFINITY
  /** The latest wall time that was seen, for noticing that the clock has stepped back. */
  #latestMs = 0
  #timer: Timer | undefined

  /** `wake` is also called when the clock has stepped back. The owner must set its time again. */
  constructor(clock: Clock, wake: (owner: Owner) => void) {
    this.#clock = clock
    this.#wake = wake
  }

  /** Call before work that stores the time. */
  noteTime(): void {
    this.#latestMs = Math.max(this.#latestMs, this.#clock.wallMs())
  }

  set(owner: Owner, dueMs: number | undefined): void {
    if (dueMs === undefined) this.#dueMs.delete(owner)
    else this.#dueMs.set(owner, dueMs)
    if (dueMs === undefined || dueMs >= this.#earliestMs) return
    this.#earliestMs = dueMs
    this.#setTimer()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #setTimer(): void {
    const clock = this.#clock
    this.#timer?.cancel()
    if (this.#earliestMs === Number.POSITIVE_INFINITY) return
    const wallMs = clock.wallMs()
    const hasSteppedBack = wallMs < this.#latestMs - clockToleranceMs
    if (hasSteppedBack) for (const owner of this.#dueMs.keys()) this.#wake(owner)
    this.#latestMs = hasSteppedBack ? wallMs : Math.max(this.#latestMs, wallMs)
    const delayMs = Math.min(Math.ceil(this.#earliestMs - wallMs), wallCheckMs)
    this.#timer = clock.setTimer(Math.max(delayMs, 0), () => {
      if (clock.wallMs() >= this.#earliestMs || this.#dueMs.size === 0) this.#wakeDue()
      this.#setTimer()
    })
  }

  #wakeDue(): void {
    const wallMs = this.#clock.wallMs()
    this.#earliestMs = Number.POSITIVE_INFINITY
    for (const [owner, dueMs] of this.#dueMs) {
      if (dueMs > wallMs) this.#earliestMs = Math.min(this.#earliestMs, dueMs)
      else this.#wake(owner)
    }
  }
}
