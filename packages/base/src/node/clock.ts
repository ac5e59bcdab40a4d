// The real clock. This is the only file that reads real time.

import { type Clock, sleepOn, type Timer } from '../env/index.ts'

/** The maximum delay of Node's timers; a longer one would fire immediately. */
const maxDelayMs = 2 ** 31 - 1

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

  constructor(delayMs: number, run: () => void) {
    this.#timeout = setTimeout(run, Math.min(delayMs, maxDelayMs))
  }

  cancel(): void {
    // Node discards its list of timers with this delay when the last one is cleared, unless that
    // timer is unreferenced. The next request would have to create the list again.
    clearTimeout(this.#timeout.unref())
  }
}

/** The system's clocks and timers. */
export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  // Zero delay means the next event loop iteration; `setTimeout` would wait a millisecond.
  setTimer: (delayMs, run) =>
    delayMs > 0 ? new TimeoutTimer(delayMs, run) : new ImmediateTimer(run),
  sleep: (delayMs, signal) => sleepOn(nodeClock, delayMs, signal),
}
