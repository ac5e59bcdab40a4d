// Decides whether an LMDB write transaction runs on the event loop or in a disk thread. A small
// write is faster on the event loop, because the round trip to a thread costs more than the write.
// This holds only while no flush is running and the disk keeps up. See
// docs/internals/design/storage.md#the-journal.

import type { Clock, Put } from '@klamm/base/env'

/**
 * The largest LMDB write transaction that runs on the event loop: a few pages. Copying more takes
 * longer than the round trip to a disk thread.
 */
const maxBytes = 16 * 1024

/**
 * Limits how much time the event loop spends on LMDB writes. After a write has blocked the loop for
 * t ms, later writes go to a disk thread for at least `pauseFactor` * t ms. A busy broker thus
 * does most writes in a thread, where several writes share one transaction.
 */
const pauseFactor = 4

/**
 * After a slow LMDB write, later writes run in a disk thread for a while, not on the event loop.
 * The slower the write, the longer that period. This value caps the period, because a stalled
 * process can make a normal write look extremely slow.
 */
const longestPauseMs = 60_000

/**
 * A disk thread that takes longer than this was blocked on the disk, so the next write may be too.
 */
const slowMs = 50

/** Runs small LMDB writes on the event loop. Shared by all LMDB environments on one disk. */
export class DirectCommits {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #notBeforeMs = Number.NEGATIVE_INFINITY
  /**
   * The number of writes and flushes that are running in disk threads. A write may run on the
   * event loop only when this count is 0. A failed operation is never subtracted, so after a
   * failure all writes use a thread.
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
    // If this write was slow, the kernel is probably throttling writes, and the next write would
    // block the event loop too. So use a disk thread for a period that grows with the square of
    // the write's duration. For example, a write of 100 ms leads to a period of 10 s.
    this.#pause(tookMs * Math.max(pauseFactor, tookMs))
    return true
  }

  /**
   * Sends all LMDB writes to a disk thread until `work` has succeeded. If `work` fails, writes
   * never return to the event loop. `work` is one of two operations:
   * - A write in a thread. A later write on the event loop could overtake it.
   * - A flush. A write during the flush could block the event loop on the file system's journal.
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
