// A named memory budget that several callers share, for example for requests or in-flight fetches.
// A caller that cannot acquire the requested bytes immediately waits in a FIFO queue.

import { assert } from './assert.ts'

/** A pending `acquire`. */
export interface BudgetWaiter {
  /** Cancels the pending `acquire`. Does nothing if the bytes were already granted. */
  cancel(): void
}

interface Waiting {
  readonly bytes: number
  readonly granted: () => void
}

/**
 * Invariant: bytes are granted in request order, so small requests never starve a large one. A
 * request larger than the limit is granted when no other bytes are held.
 */
export class ByteBudget {
  readonly name: string
  readonly limitBytes: number
  #takenBytes = 0
  #waiting: Waiting[] = []
  #isGranting = false

  constructor(name: string, limitBytes: number) {
    assert(limitBytes > 0, 'a budget limit must be positive', () => name)
    this.name = name
    this.limitBytes = limitBytes
  }

  get takenBytes(): number {
    return this.#takenBytes
  }

  get waiters(): number {
    return this.#waiting.length
  }

  /** Acquires the bytes without waiting. Returns false if that is not possible. */
  tryAcquire(bytes: number): boolean {
    assert(bytes >= 0, 'requested bytes must not be negative', () => this.name)
    if (this.#waiting.length > 0 || !this.#fits(bytes)) return false
    this.#takenBytes += bytes
    return true
  }

  /**
   * If the bytes are available, acquires them immediately and returns undefined. Otherwise returns
   * a waiter, and calls `granted` once a later `release` or `cancel` has allowed the bytes to be
   * acquired.
   */
  acquire(bytes: number, granted: () => void): BudgetWaiter | undefined {
    if (this.tryAcquire(bytes)) return undefined
    const waiting: Waiting = { bytes, granted }
    this.#waiting.push(waiting)
    return {
      cancel: () => {
        const index = this.#waiting.indexOf(waiting)
        if (index < 0) return
        this.#waiting.splice(index, 1)
        this.#grant()
      },
    }
  }

  release(bytes: number): void {
    assert(
      bytes >= 0 && bytes <= this.#takenBytes,
      'cannot release more bytes than are in use, or a negative amount',
      () => {
        return `${this.name}: tried to release ${bytes} bytes, but ${this.#takenBytes} are in use`
      },
    )
    this.#takenBytes -= bytes
    this.#grant()
  }

  #fits(bytes: number): boolean {
    return this.#takenBytes === 0 || this.#takenBytes + bytes <= this.limitBytes
  }

  /**
   * Grants bytes to waiters. A waiter's callback may call `release` or `acquire`; the loop handles
   * that without recursion.
   */
  #grant(): void {
    if (this.#isGranting) return
    this.#isGranting = true
    try {
      for (;;) {
        const first = this.#waiting[0]
        if (first === undefined || !this.#fits(first.bytes)) return
        this.#waiting.shift()
        this.#takenBytes += first.bytes
        first.granted()
      }
    } finally {
      this.#isGranting = false
    }
  }
}
