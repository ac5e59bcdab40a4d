// A sliding window for metrics that show recent values rather than totals since startup. It keeps
// two intervals: the current one and the last complete one. It does no I/O.

export interface Recent<T> {
  /**
   * The data of the previous interval, if there is one, followed by the data of the current
   * interval.
   */
  readonly parts: readonly T[]
  /** The time that the intervals cover, in ms. */
  readonly spanMs: number
}

export class SlidingWindow<T> {
  readonly #intervalMs: number
  readonly #empty: () => T
  #before: T | undefined
  #now: T
  #startedMs: number

  /** Each interval lasts `partMs`, so the window covers between `partMs` and `2 * partMs`. */
  constructor(partMs: number, nowMs: number, empty: () => T) {
    this.#intervalMs = partMs
    this.#empty = empty
    this.#now = empty()
    this.#startedMs = nowMs
  }

  /** Returns the current interval, after starting a new one if the previous one has ended. */
  at(nowMs: number): T {
    const passed = Math.floor((nowMs - this.#startedMs) / this.#intervalMs)
    if (passed > 0) {
      this.#before = passed === 1 ? this.#now : this.#empty()
      this.#now = this.#empty()
      this.#startedMs += passed * this.#intervalMs
    }
    return this.#now
  }

  until(nowMs: number): Recent<T> {
    const now = this.at(nowMs)
    const spanMs = nowMs - this.#startedMs
    if (this.#before === undefined) return { parts: [now], spanMs }
    return { parts: [this.#before, now], spanMs: spanMs + this.#intervalMs }
  }
}
