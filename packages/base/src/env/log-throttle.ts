// Rate-limits a log message, so that a client that triggers the message a thousand times a second
// cannot fill the disk.

import type { Clock } from './clock.ts'

export class LogThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #pauseMs: number
  #lastMs = Number.NEGATIVE_INFINITY
  #suppressed = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, pauseMs: number) {
    this.#clock = clock
    this.#pauseMs = pauseMs
  }

  /** Calls `write` at most once per `pauseMs`, with the number of calls suppressed in between. */
  log(write: (suppressed: number) => void): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#lastMs < this.#pauseMs) {
      this.#suppressed += 1
      return
    }
    this.#lastMs = nowMs
    const suppressed = this.#suppressed
    this.#suppressed = 0
    write(suppressed)
  }
}
