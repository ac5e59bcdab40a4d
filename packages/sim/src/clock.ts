// A node's clocks in virtual time. The monotonic clock reads the scheduler's time. The wall clock
// has a per-node offset, so that tests can check that correctness does not depend on wall clocks
// being accurate.

import { type Clock, sleepOn, type Timer } from '@klamm/base/env'
import type { Gate } from './gate.ts'
import type { Scheduler } from './scheduler.ts'

/** The wall-clock time at the start of a simulation: 2025-01-01T00:00:00Z. */
export const wallStartMs = 1_735_689_600_000

/** A timer delay between 0 and this value is rounded up to this value, in ms. */
const timerResolutionMs = 0.001

/** The wall clock of one machine, which outlives the processes on it. */
export interface WallClock {
  /** The clock skew in ms. May change at any time, in either direction. */
  offsetMs: number
}

/** The wall-clock time, in whole ms since the Unix epoch. */
export function wallMsOf(scheduler: Scheduler, { offsetMs }: WallClock): number {
  return Math.floor(wallStartMs + scheduler.nowMs + offsetMs)
}

export class SimClock implements Clock {
  readonly #scheduler: Scheduler
  readonly #gate: Gate
  readonly #wall: WallClock

  constructor(scheduler: Scheduler, gate: Gate, wall: WallClock) {
    this.#scheduler = scheduler
    this.#gate = gate
    this.#wall = wall
  }

  monotonicMs(): number {
    return this.#scheduler.nowMs
  }

  wallMs(): number {
    return wallMsOf(this.#scheduler, this.#wall)
  }

  setTimer(delayMs: number, run: () => void): Timer {
    // As on a real machine, a positive delay always advances time, even if it is so small that it
    // would be lost to rounding.
    const leastMs = delayMs > 0 ? timerResolutionMs : 0
    return this.#gate.after(Math.min(Math.max(leastMs, delayMs), 2 ** 31 - 1), run)
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal)
  }
}
