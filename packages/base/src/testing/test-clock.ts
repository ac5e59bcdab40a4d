// A clock that advances only on `advance()`, for testing a single driver without the simulator.

import type { Clock, Timer } from '../env/clock.ts'
import { sleepOn } from '../env/sleep.ts'
import { Heap } from '../heap.ts'

interface Pending {
  readonly atMs: number
  readonly run: () => void
}

export class TestClock implements Clock {
  readonly #timers = new Heap<Pending>()
  #nowMs = 0

  /** The wall-clock time, in ms since 1970. `advance` moves it, and a test may also set it. */
  wallNowMs = 1_735_689_600_000

  monotonicMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return this.wallNowMs
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.#nowMs + Math.max(0, delayMs), run }
    this.#timers.push(timer.atMs, timer)
    return { cancel: () => this.#timers.retain(kept => kept !== timer) }
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal)
  }

  /** The number of timers that have neither fired nor been cancelled. */
  get pendingTimers(): number {
    return this.#timers.size
  }

  /** Advances time and runs the timers that become due, in order, including newly set ones. */
  advance(ms: number): void {
    const endMs = this.#nowMs + ms
    for (;;) {
      const next = this.#timers.peek()
      if (next === undefined || next.atMs > endMs) break
      this.#timers.pop()
      this.#moveTo(next.atMs)
      next.run()
    }
    this.#moveTo(endMs)
  }

  #moveTo(atMs: number): void {
    this.wallNowMs += atMs - this.#nowMs
    this.#nowMs = atMs
  }
}
