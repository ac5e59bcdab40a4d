// A clock that runs at normal speed, but that the application can also move forward. Brokers that
// run on the application's thread use this clock. To a broker, `advance` is as if the machine had
// been suspended. A test cluster moves only the wall time instead, which its clients share.

import { assert } from '@klamm/base'
import { computedDurationMs } from '@klamm/base/duration'
import { type Clock, ConfigError, sleepOn, type Timer } from '@klamm/base/env'

interface Pending {
  readonly dueMs: number
  readonly run: () => void
  real: Timer
}

/**
 * How many event loop iterations `advance` waits after firing each timer, so that the inter-broker
 * messages sent by the timer's callback are delivered. For example, a leader's heartbeat must
 * arrive before its followers' timeout fires.
 */
const turnsPerTimer = 12

/**
 * Converts a duration to ms. Accepts a number of ms or a string such as `45s`, `15m`, `2h` or `7d`.
 * Throws ConfigError for an invalid duration.
 */
export function checkedDurationMs(duration: number | string): number {
  const ms = typeof duration === 'string' ? computedDurationMs(duration) : duration
  if (typeof ms !== 'number' || !(ms >= 0) || ms === Number.POSITIVE_INFINITY) {
    throw new ConfigError(
      `a duration must be a number of ms or a string such as 45s, 15m, 2h or 7d, got ${duration}`,
    )
  }
  return ms
}

export class MovableClock implements Clock {
  readonly #real: Clock
  readonly #pending = new Set<Pending>()
  /** The offset from real time, in ms. */
  #aheadMs = 0
  /** The offset of the wall time, which includes `#aheadMs`. */
  #wallOffsetMs = 0
  #stoppedWallMs: number | undefined
  #turnCount = 0

  constructor(real: Clock) {
    this.#real = real
  }

  /** @private */
  afterMicrotasks(run: () => void): void {
    this.#real.afterMicrotasks?.(run)
  }

  monotonicMs(): number {
    return this.#real.monotonicMs() + this.#aheadMs
  }

  wallMs(): number {
    return Math.round(this.#stoppedWallMs ?? this.#real.wallMs() + this.#wallOffsetMs)
  }

  /** @private How far the wall time is ahead of real time. It loses nothing by standing still. */
  get wallOffsetMs(): number {
    const stoppedOffsetMs = (this.#stoppedWallMs ?? Number.NEGATIVE_INFINITY) - this.#real.wallMs()
    return Math.max(this.#wallOffsetMs, stoppedOffsetMs)
  }

  /** @private */
  skippedMs(): number {
    return Math.max(0, this.wallOffsetMs - this.#aheadMs)
  }

  /** @private Lets the wall time run. Changes neither the monotonic time nor any timer. */
  setWallOffset(offsetMs: number): void {
    this.#wallOffsetMs = offsetMs
    this.#stoppedWallMs = undefined
  }

  /** @private */
  get isWallStopped(): boolean {
    return this.#stoppedWallMs !== undefined
  }

  /** @private Holds the wall time at `wallMs`, until `setWallOffset`. Timers are not affected. */
  stopWallAt(wallMs: number): void {
    this.#stoppedWallMs = wallMs
  }

  /**
   * @private How many callbacks were scheduled for the next event loop iteration. Each in-process
   * message is one, so none is under way if an iteration passes without a change.
   */
  get turnCount(): number {
    return this.#turnCount
  }

  setTimer(delayMs: number, run: () => void): Timer {
    if (delayMs <= 0) {
      this.#turnCount += 1
      return this.#real.setTimer(0, run)
    }
    const pending: Pending = { dueMs: this.monotonicMs() + delayMs, run, real: noTimer }
    this.#pending.add(pending)
    this.#arm(pending)
    return {
      cancel: () => {
        pending.real.cancel()
        this.#pending.delete(pending)
      },
    }
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal)
  }

  /**
   * Advances the clock by a number of ms, or by a duration such as `45s`, `15m`, `2h` or `7d`.
   * Resolves when all due timers have fired. Throws ConfigError for an invalid duration.
   */
  async advance(duration: number | string): Promise<void> {
    const ms = checkedDurationMs(duration)
    this.#aheadMs += ms
    this.#wallOffsetMs += ms
    const nowMs = this.monotonicMs()
    const due = [...this.#pending].filter(({ dueMs }) => dueMs <= nowMs)
    for (const each of due.sort((a, b) => a.dueMs - b.dueMs)) {
      // An earlier timer may have cancelled this one.
      if (this.#pending.has(each)) this.#fire(each)
      await this.#turns()
    }
    for (const each of this.#pending) this.#arm(each)
  }

  #arm(pending: Pending): void {
    pending.real.cancel()
    const leftMs = Math.max(0, pending.dueMs - this.monotonicMs())
    pending.real = this.#real.setTimer(leftMs, () => this.#fire(pending))
  }

  #fire(pending: Pending): void {
    pending.real.cancel()
    const isPending = this.#pending.delete(pending)
    assert(isPending, 'a timer fired twice, or fired after it was cancelled')
    pending.run()
  }

  async #turns(): Promise<void> {
    for (let i = 0; i < turnsPerTimer; i++) await this.#real.sleep(0)
  }
}

const noTimer: Timer = { cancel() {} }
