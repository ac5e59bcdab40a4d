// The real clock. This is the only file that reads real time.

import { type Clock, sleepOn, type Timer } from '../env/index.ts'

/** The maximum delay of Node's timers; a longer one would fire immediately. */
const maxDelayMs = 2 ** 31 - 1

/**
 * We call `unref` on a timer before clearing it, unless the timer's delay exceeds this limit.
 *
 * Node keeps one list of timers per delay. Clearing the last timer normally discards the list, and
 * the next timer with that delay has to create a new list. Calling `unref` saves that work, because
 * Node then keeps the empty list until the delay has passed. But clients choose their request
 * timeouts. Without this limit, each request could leave a list in memory for weeks.
 */
const maxKeptDelayMs = 60_000

/**
 * Node rounds a delay down, and its timers can fire 1 ms early. A caller that waits for a deadline
 * would then wake twice, so from this delay on, in ms, a timer is set a little later.
 */
const paddedFromMs = 100

type Timeouts = Pick<typeof globalThis, 'setTimeout' | 'clearTimeout'>

class ImmediateTimer implements Timer {
  readonly #immediate: NodeJS.Immediate

  constructor(run: () => void) {
    this.#immediate = setImmediate(run)
  }

  cancel(): void {
    clearImmediate(this.#immediate)
  }
}

class TimeoutTimer implements Timer {
  readonly #timeout: NodeJS.Timeout
  readonly #keepsList: boolean
  readonly #timers: Timeouts

  constructor(delayMs: number, run: () => void, timers: Timeouts) {
    const paddedMs = delayMs < paddedFromMs ? delayMs : Math.ceil(delayMs) + 1
    this.#timers = timers
    this.#timeout = timers.setTimeout(run, Math.min(paddedMs, maxDelayMs))
    this.#keepsList = delayMs <= maxKeptDelayMs
  }

  cancel(): void {
    // The DOM's `setTimeout`, as under jsdom, returns a number, which has no `unref`.
    if (this.#keepsList) this.#timeout.unref?.()
    this.#timers.clearTimeout(this.#timeout)
  }
}

/** The system's clocks and timers. */
export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  // Zero delay means the next event loop iteration; `setTimeout` would wait a millisecond.
  setTimer: (delayMs, run) =>
    delayMs > 0 ? new TimeoutTimer(delayMs, run, globalThis) : new ImmediateTimer(run),
  sleep: (delayMs, signal) => sleepOn(nodeClock, delayMs, signal),
}

/** Like `nodeClock`, but it keeps today's timeouts when a test replaces the global ones later. */
export function steadyClock(): Clock {
  const timers = { setTimeout, clearTimeout }
  const clock: Clock = {
    ...nodeClock,
    setTimer: (delayMs, run) =>
      delayMs > 0 ? new TimeoutTimer(delayMs, run, timers) : new ImmediateTimer(run),
    sleep: (delayMs, signal) => sleepOn(clock, delayMs, signal),
  }
  return clock
}
