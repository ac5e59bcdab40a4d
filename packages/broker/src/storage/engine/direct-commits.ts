// Decides which storage commits (LMDB write transactions) run synchronously on the event loop
// instead of on the thread pool. For a small commit, the round trip to the pool costs more than the
// write, provided that nothing is being flushed and the disk keeps up. See
// docs/decisions/0024-small-commits-stay-on-the-event-loop.md.

import type { Clock, Put } from '@klamm/base/env'

/**
 * The largest LMDB write transaction that runs on the event loop: a few pages. Copying more takes
 * longer than the round trip to the thread pool.
 */
const maxBytes = 16 * 1024

/**
 * If an LMDB write transaction ran synchronously on the event loop and took t ms, transactions use
 * the thread pool for at least the next `pauseFactor` * t ms. Under load, most of them therefore
 * run on the pool, where writes that arrive during one transaction are combined into the next.
 */
const pauseFactor = 4

/**
 * Small LMDB write transactions normally run on the event loop, but after a slow write they use the
 * thread pool for a while. This constant caps that period, because the write may have seemed slow
 * only because the process stalled.
 */
const longestPauseMs = 60_000

/**
 * Thread pool work that takes longer than this was blocked on the disk, so the next write may block
 * too.
 */
const slowMs = 50

/** Runs small LMDB writes on the event loop. Shared by all LMDB environments on one disk. */
export class DirectCommits {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #notBeforeMs = Number.NEGATIVE_INFINITY
  /**
   * The number of disk writes and flushes in flight on the thread pool. Unless this is 0, no LMDB
   * write transaction runs synchronously on the event loop. A failed operation stays counted, so
   * after a failure all transactions use the pool.
   */
  #inFlight = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /**
   * Calls `commit` if this LMDB transaction may run synchronously on the event loop now, and
   * returns whether it was called. An error from `commit` is rethrown.
   */
  attempt(puts: readonly Put[], commit: () => void): boolean {
    if (this.#inFlight > 0 || bytesOf(puts) > maxBytes) return false
    const startMs = this.#clock.monotonicMs()
    if (startMs < this.#notBeforeMs) return false
    commit()
    const tookMs = this.#clock.monotonicMs() - startMs
    // A slow LMDB transaction suggests that the kernel is throttling writes to a slow disk. So
    // later transactions use the thread pool for a period that grows with the square of this one's
    // duration: for 10 s after a transaction of 100 ms.
    this.#pause(tookMs * Math.max(pauseFactor, tookMs))
    return true
  }

  /**
   * Sends all LMDB write transactions to the thread pool until `work` has succeeded, or permanently
   * if it fails. `work` is a transaction or a flush that is in flight. On the event loop, a new
   * transaction could overtake the one in flight, or block on the file system journal during the
   * flush.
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
