// Callbacks that wait for a partition to reach an offset. For example, a produce request with
// acks=all waits for the high watermark to reach the end of its batch.

import { Heap } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'

/** Cancelled waiters are purged from the heap only when there are more than this many of them. */
const purgeThreshold = 16

interface Waiter {
  readonly offset: number
  /**
   * The waiter's callback. It is set to undefined once it has been called or the wait is cancelled.
   */
  done: ((error: ErrorName) => void) | undefined
}

export class OffsetWaiters {
  /**
   * The waiters, ordered by offset. The heap is created on first use, so that an idle replica uses
   * little memory.
   */
  #heap: Heap<Waiter> | undefined
  /** Number of cancelled waiters still in the heap. */
  #cancelledCount = 0

  /** The number of waiters, including cancelled ones that have not been purged yet. */
  get size(): number {
    return this.#heap?.size ?? 0
  }

  /**
   * Calls `done('NONE')` when the partition reaches `offset`, which is an exclusive end offset. If
   * the offset will never be reached, calls `done` with an error. Returns a function that cancels
   * the wait.
   */
  add(offset: number, done: (error: ErrorName) => void): () => void {
    const waiter: Waiter = { offset, done }
    this.#heap ??= new Heap()
    this.#heap.push(offset, waiter)
    return () => {
      if (waiter.done === undefined) return
      waiter.done = undefined
      this.#cancelledCount += 1
      this.#purge()
    }
  }

  reached(offset: number): void {
    for (;;) {
      const first = this.#heap?.peek()
      if (first === undefined || first.offset > offset) return
      this.#heap?.pop()
      this.#complete(first, 'NONE')
    }
  }

  /** Fails all waiters, because this broker has lost the leadership or no longer has the log. */
  fail(error: ErrorName): void {
    for (let waiter = this.#heap?.pop(); waiter !== undefined; waiter = this.#heap?.pop()) {
      this.#complete(waiter, error)
    }
  }

  /** Frees the heap's memory if no waiters remain. */
  trim(): void {
    if (this.size === 0) this.#heap = undefined
  }

  #complete(waiter: Waiter, error: ErrorName): void {
    const { done } = waiter
    if (done === undefined) this.#cancelledCount -= 1
    waiter.done = undefined
    done?.(error)
  }

  /**
   * Purges cancelled waiters, which accumulate when clients retry while an offset is not advancing.
   * Amortized O(1) per waiter.
   */
  #purge(): void {
    if (this.#cancelledCount <= purgeThreshold || this.#cancelledCount * 2 <= this.size) return
    this.#heap?.retain(({ done }) => done !== undefined)
    this.#cancelledCount = 0
  }
}
