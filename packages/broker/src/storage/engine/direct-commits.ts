// Decides which storage commits (LMDB write transactions) run synchronously on the event loop
// (decision 24). For a small commit, the round trip to the thread pool costs more than the write,
// provided that nothing is being flushed and the disk keeps up.

import type { Clock, Put } from '@klamm/base/env'

/**
 * The largest storage commit that runs on the event loop: a few LMDB pages. Copying more takes
 * longer than the round trip to the thread pool.
 */
const maxBytes = 16 * 1024

/**
 * If a storage commit ran synchronously on the event loop and took t ms, storage commits use the
 * thread pool for at least the next `pauseFactor` * t ms. Under load, most of them therefore run on
 * the pool, where writes that arrive during one commit are combined into a larger next commit.
 */
const pauseFactor = 4

/**
 * The longest time for which storage commits use the thread pool after one of them was slow. The
 * time is capped because a commit may have seemed slow only because the process stalled.
 */
const longestPauseMs = 60_000

/**
 * Thread pool work that takes longer than this was blocked on the disk, so the next write may block
 * too.
 */
const slowMs = 50

/** Runs small storage commits on the event loop. Shared by all LMDB environments on one disk. */
export class DirectCommits {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #notBeforeMs = Number.NEGATIVE_INFINITY
  /**
   * The number of thread pool operations that are in flight or have failed. No storage commit runs
   * on the event loop unless this is 0.
   */
  #inFlight = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /**
   * Calls `commit` if this storage commit may run synchronously on the event loop now, and returns
   * whether it was called. An error from `commit` is rethrown.
   */
  attempt(puts: readonly Put[], commit: () => void): boolean {
    if (this.#inFlight > 0 || bytesOf(puts) > maxBytes) return false
    const startMs = this.#clock.monotonicMs()
    if (startMs < this.#notBeforeMs) return false
    commit()
    const tookMs = this.#clock.monotonicMs() - startMs
    // A slow storage commit suggests that the kernel is throttling writes to a slow disk. So later
    // commits use the thread pool for a period that grows with the square of this commit's
    // duration: for 10 s after a commit of 100 ms.
    this.#pause(tookMs * Math.max(pauseFactor, tookMs))
    return true
  }

  /**
   * Sends all storage commits to the thread pool until `work`, a storage commit or a flush, has
   * succeeded. On the event loop, a new commit could overtake the one in flight, or block on the
   * file system journal during the flush. If `work` fails, all later commits use the thread pool.
   */
  suspendUntil(work: Promise<unknown>): void {
    const startMs = this.#clock.monotonicMs()
    this.#inFlight += 1
    const ended = (): void => {
      this.#inFlight -= 1
      const tookMs = this.#clock.monotonicMs() - startMs
      if (tookMs > slowMs) this.#pause(tookMs * pauseFactor)
    }
    // The caller handles a failure of `work`.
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
