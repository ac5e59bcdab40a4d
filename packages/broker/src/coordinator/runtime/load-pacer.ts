// Paces the loading of coordinator shards. After a broker fails, another broker may load many
// shards of several internal topics concurrently. Only one shard loads a chunk per event loop
// iteration; otherwise this broker's heartbeats could be delayed until it is fenced too.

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
