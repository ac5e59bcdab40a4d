// Timers as plain data: each timer is an operation with a deadline. The timers do not fire
// automatically; `ShardDriver` queries the next deadline, sleeps, and then runs the due timers.

import { Heap } from '@klamm/base'

/** A timer whose deadline has passed, as returned by `takeDue`. */
export interface DueTimer<Operation> {
  readonly key: string
  readonly deadlineMs: number
  readonly operation: Operation
}

interface Entry<Operation> {
  readonly key: string
  operation: Operation
  deadlineMs: number
  /**
   * The heap's sort key: the timer's deadline when this entry was inserted into the heap. The
   * actual deadline may have been extended since then.
   */
  queuedMs: number
}

/**
 * Timers by key. Extending a deadline, as every heartbeat does, does not modify the heap: the entry
 * is updated in place, and is reinserted only when it reaches the front of the heap.
 *
 * Invariant: every entry of `#byKey` is in the heap once, with a sort key at or before its
 * deadline.
 */
export class Timers<Operation> {
  readonly #byKey = new Map<string, Entry<Operation>>()
  /** May also hold cancelled or replaced entries, which are no longer in `#byKey`. */
  readonly #heap = new Heap<Entry<Operation>>()

  get size(): number {
    return this.#byKey.size
  }

  deadlineMs(key: string): number | undefined {
    return this.#byKey.get(key)?.deadlineMs
  }

  /** Sets a timer, replacing any with the same key. */
  set(key: string, deadlineMs: number, operation: Operation): void {
    const known = this.#byKey.get(key)
    if (known !== undefined && known.queuedMs <= deadlineMs) {
      known.deadlineMs = deadlineMs
      known.operation = operation
      return
    }
    const entry = { key, operation, deadlineMs, queuedMs: deadlineMs }
    this.#byKey.set(key, entry)
    this.#heap.push(deadlineMs, entry)
    if (this.#heap.size > 2 * this.#byKey.size + 64) {
      this.#heap.retain(kept => this.#byKey.get(kept.key) === kept)
    }
  }

  cancel(key: string): void {
    this.#byKey.delete(key)
  }

  /** The earliest deadline, or undefined if no timer is set. */
  nextDeadlineMs(): number | undefined {
    return this.#front()?.deadlineMs
  }

  /** Removes and returns the earliest timer whose deadline is at or before `nowMs`, if any. */
  takeDue(nowMs: number): DueTimer<Operation> | undefined {
    const entry = this.#front()
    if (entry === undefined || entry.deadlineMs > nowMs) return undefined
    this.#heap.pop()
    this.#byKey.delete(entry.key)
    return entry
  }

  /**
   * Returns the entry with the earliest deadline. While searching the heap, drops the entries of
   * cancelled or replaced timers and reinserts the entries whose deadline was extended.
   */
  #front(): Entry<Operation> | undefined {
    for (;;) {
      const entry = this.#heap.peek()
      if (entry === undefined) return undefined
      if (this.#byKey.get(entry.key) !== entry) {
        this.#heap.pop()
      } else if (entry.queuedMs < entry.deadlineMs) {
        this.#heap.pop()
        entry.queuedMs = entry.deadlineMs
        this.#heap.push(entry.queuedMs, entry)
      } else {
        return entry
      }
    }
  }
}
