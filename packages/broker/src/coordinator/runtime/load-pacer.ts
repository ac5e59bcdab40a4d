// Limits how fast coordinators load their partitions of the internal topics. When another broker
// fails, this broker may take over many such partitions at once. Loading them all at full speed
// could delay this broker's heartbeats until the controller fences it. So each event loop iteration
// loads only one chunk of one partition.

import type { Clock } from '@klamm/base/env'

export class LoadPacer {
  readonly #clock: Clock
  #lastTurn: Promise<void> = Promise.resolve()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Resolves when the caller may load its next chunk. Calls resolve in order, at most one per event
   * loop iteration.
   */
  nextTurn(): Promise<void> {
    this.#lastTurn = this.#lastTurn.then(() => this.#clock.sleep(0))
    return this.#lastTurn
  }
}
