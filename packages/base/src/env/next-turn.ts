// Schedules a callback for the next event loop iteration. The callback runs once, no matter how
// many times it was scheduled in the current iteration.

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
