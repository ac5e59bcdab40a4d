// Which commits the event loop makes itself (decision 24). Handing a small one to a thread of the
// pool and back costs more than writing it, as long as nothing is flushed and the disk keeps up.

import type { Clock, Put } from '@klamm/base/env'

/** A few pages: to copy more takes longer than to hand it over. */
const maxBytes = 16 * 1024

/**
 * After one the loop makes none for so many times as long as it took: under load the pool has most
 * of them, and there they grow by waiting for each other.
 */
const pauseFactor = 4

/** However slow one was: it may have been the process that stood still. */
const longestPauseMs = 60_000

/** What takes the pool longer than this has waited for the disk, and the next write may too. */
const slowMs = 50

/** Of all environments on one disk. */
export class DirectCommits {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #notBeforeMs = Number.NEGATIVE_INFINITY
  /** What has begun and not ended well. */
  #underWay = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** Calls `commit` if this is one of them, and says whether it is. Throws what that throws. */
  attempt(puts: readonly Put[], commit: () => void): boolean {
    if (this.#underWay > 0 || bytesOf(puts) > maxBytes) return false
    const startMs = this.#clock.monotonicMs()
    if (startMs < this.#notBeforeMs) return false
    commit()
    const tookMs = this.#clock.monotonicMs() - startMs
    // The system holds writers up when the disk is behind: 100 ms of that are not risked for 10 s.
    this.#pause(tookMs * Math.max(pauseFactor, tookMs))
    return true
  }

  /**
   * None is made until `work` has ended, and never again if it fails: none may overtake an earlier
   * commit, and beside a flush a write may have to wait for the journal of the file system.
   */
  notBefore(work: Promise<unknown>): void {
    const startMs = this.#clock.monotonicMs()
    this.#underWay += 1
    const ended = (): void => {
      this.#underWay -= 1
      const tookMs = this.#clock.monotonicMs() - startMs
      if (tookMs > slowMs) this.#pause(tookMs * pauseFactor)
    }
    // Its owner tells of the failure.
    work.then(ended, () => {})
  }

  #pause(pauseMs: number): void {
    const untilMs = this.#clock.monotonicMs() + Math.min(pauseMs, longestPauseMs)
    this.#notBeforeMs = Math.max(this.#notBeforeMs, untilMs)
  }
}

function bytesOf(puts: readonly Put[]): number {
  let sum = 0
  for (const { key, value } of puts) {
    sum += key.length
    if (value instanceof Uint8Array) sum += value.length
    else if (value !== null) for (const part of value) sum += part.length
  }
  return sum
}
