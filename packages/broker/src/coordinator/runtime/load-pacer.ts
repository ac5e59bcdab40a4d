// Paces the loading of coordinator shards. After another broker fails, this broker may have to load
// many shards of several internal topics concurrently. In each event loop iteration, only one shard
// loads one chunk of its log. Otherwise this broker's heartbeats to the controller could be delayed
// so long that this broker is fenced too.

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
