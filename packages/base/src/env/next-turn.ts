// Coalesces all calls made in one event loop iteration into a single run in the next iteration.

import type { Clock } from './clock.ts'

export class NextTurn {
  readonly #clock: Clock
  readonly #run: () => void
  #isScheduled = false

  constructor(clock: Clock, run: () => void) {
    this.#clock = clock
    this.#run = run
  }

  /** Schedules `run` unless it is already scheduled. May be called from `run`. */
  schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.setTimer(0, () => {
      this.#isScheduled = false
      this.#run()
    })
  }
}
