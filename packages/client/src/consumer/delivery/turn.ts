// Limits how long a handler or an iterator stays with one partition, so that a backlog does not
// starve the others.

import type { Clock } from '@klamm/base/env'

const maxTurnMs = 50

/** Reading the clock for every message would slow down a fast handler. */
const maxItemsPerClockRead = 16

export const maxTurnMessages = 1_000

export class Turn {
  readonly #clock: Clock
  readonly #maxItems: number
  readonly #startMs: number
  #items = 0
  #nextCheck = 1

  constructor(clock: Clock, maxItems: number) {
    this.#clock = clock
    this.#maxItems = maxItems
    this.#startMs = clock.monotonicMs()
  }

  /** Whether the turn includes another item. It always includes the first. */
  takes(): boolean {
    const items = this.#items++
    if (items < this.#nextCheck) return true
    const elapsedMs = this.#clock.monotonicMs() - this.#startMs
    const isFast = elapsedMs < items
    const stride = isFast ? Math.min(items, maxItemsPerClockRead) : 1
    this.#nextCheck = Math.min(items + stride, this.#maxItems)
    return items < this.#maxItems && elapsedMs < maxTurnMs
  }
}
