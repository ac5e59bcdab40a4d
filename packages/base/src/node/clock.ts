// The real clock.

import { type Clock, sleepOn, type Timer } from '../env/index.ts'
import {
  clearImmediate,
  clearTimeout,
  fakeWallMs,
  performance,
  setImmediate,
  setTimeout,
  type Timeout,
  wallMs,
} from './real-time.ts'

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

class ImmediateTimer implements Timer {
  readonly #immediate: object

  constructor(run: () => void) {
    this.#immediate = setImmediate(run)
  }

  cancel(): void {
    clearImmediate(this.#immediate)
  }
}

class TimeoutTimer implements Timer {
  readonly #timeout: Timeout
  readonly #keepsList: boolean

  constructor(delayMs: number, run: () => void) {
    const paddedMs = delayMs < paddedFromMs ? delayMs : Math.ceil(delayMs) + 1
    this.#timeout = setTimeout(run, Math.min(paddedMs, maxDelayMs))
    this.#keepsList = delayMs <= maxKeptDelayMs
  }

  cancel(): void {
    if (this.#keepsList) this.#timeout.unref()
    clearTimeout(this.#timeout)
  }
}

/** The system's clocks and timers, also while a test fakes them. */
export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs,
  // Zero delay means the next event loop iteration; `setTimeout` would wait a millisecond.
  setTimer: (delayMs, run) =>
    delayMs > 0 ? new TimeoutTimer(delayMs, run) : new ImmediateTimer(run),
  sleep: (delayMs, signal) => sleepOn(nodeClock, delayMs, signal),
  afterMicrotasks: run => void Promise.resolve().then(() => process.nextTick(run)),
}

/** See `Clock.background`. */
export const backgroundClock: Clock = {
  ...nodeClock,
  setTimer(delayMs, run) {
    const timeout = setTimeout(run, Math.min(Math.ceil(delayMs), maxDelayMs)).unref()
    return { cancel: () => clearTimeout(timeout) }
  },
  sleep: (delayMs, signal) => sleepOn(backgroundClock, delayMs, signal),
}

/** Within this many ms of the cluster's time, a time is taken to come from the cluster's clock. */
const sameTimeMs = 60_000

/**
 * Converts a time that the application has computed from a fake date in the past to the clock that
 * shows `nowMs`, where it would be long over. Returns any other time unchanged.
 */
export function fromFakeDate(atMs: number, nowMs: number): number {
  const fakeMs = fakeWallMs()
  if (fakeMs === undefined || atMs <= fakeMs) return atMs
  return atMs < Math.min(nowMs, wallMs()) - sameTimeMs ? nowMs + atMs - fakeMs : atMs
}

/** The time that the application sees, which is the fake one while a test fakes it. */
export const applicationClock: Pick<Clock, 'wallMs' | 'setTimer'> = {
  wallMs: () => Date.now(),
  setTimer(delayMs, run) {
    const clear = globalThis.clearTimeout
    const timeout = globalThis.setTimeout(run, Math.min(delayMs, maxDelayMs))
    return { cancel: () => clear(timeout) }
  },
}
