// Measures how long one kind of operation takes: writes to the disk, pings of one peer, or the
// timers of the event loop. There is one sample per tick, so a stall counts by its length, and not
// as one slow operation among thousands of fast ones.

/** In whole ms. */
export interface Reading {
  /** For how long the oldest unfinished operation has waited. */
  readonly stalledMs: number
  /** The delay that has lasted, or has kept coming back. A single pause does not raise it. */
  readonly sustainedMs: number
  /** The delay with which other brokers are compared. It rises at once. -1 without a sample. */
  readonly usualMs: number
}

/** A delay is sustained if it shows in this many consecutive periods. */
const periods = 3
const periodMs = 2_500

/** A delay of at least `delayMs` needs to last only for periods of this shorter length. */
const severe = { delayMs: 150, periodMs: 500 }

/** Further operations are not timed. Only the oldest one matters during a stall. */
const maxPending = 64

export class Delays {
  /** The start times of the unfinished operations, by id. */
  #pending = new Map<number, number>()
  #samples: { readonly atMs: number; readonly delayMs: number }[] = []
  /** The longest operation that has ended since the last tick. */
  #longestMs: number | undefined

  get isWaiting(): boolean {
    return this.#pending.size > 0
  }

  /** `startMs` may be in the future, for an operation that is allowed to take some time. */
  began(id: number, startMs: number): void {
    if (this.#pending.size < maxPending) this.#pending.set(id, startMs)
  }

  /** Returns how long the operation took, if it was timed. */
  ended(id: number, nowMs: number): number | undefined {
    const startMs = this.#pending.get(id)
    if (startMs === undefined) return undefined
    this.#pending.delete(id)
    // A new map is in V8's young generation; see transient.ts.
    if (this.#pending.size === 0) this.#pending = new Map()
    this.took(nowMs - startMs)
    return nowMs - startMs
  }

  /** Stops waiting for the operations with lower ids. */
  lostBefore(id: number): void {
    for (const each of this.#pending.keys()) if (each < id) this.#pending.delete(each)
  }

  took(delayMs: number): void {
    this.#longestMs = Math.max(this.#longestMs ?? 0, delayMs)
  }

  /** Takes a sample. This process did not run for the last `pausedMs`, which do not count. */
  tick(nowMs: number, pausedMs = 0): Reading {
    let stalledMs = 0
    for (const [id, startMs] of this.#pending) {
      const shiftedMs = Math.max(startMs, Math.min(nowMs, startMs + pausedMs))
      this.#pending.set(id, shiftedMs)
      stalledMs = Math.max(stalledMs, nowMs - shiftedMs)
    }
    this.#samples = this.#samples.filter(({ atMs }) => atMs > nowMs - periods * periodMs)
    if (this.#longestMs !== undefined || this.isWaiting) {
      const delayMs = Math.max(stalledMs, (this.#longestMs ?? 0) - pausedMs)
      this.#samples.push({ atMs: nowMs, delayMs })
    }
    this.#longestMs = undefined
    const briefMs = this.#lowestMean(nowMs, severe.periodMs)
    const lastingMs = this.#lowestMean(nowMs, periodMs)
    const means = [periodMs, severe.periodMs].map(ms => this.#mean(nowMs, periods * ms))
    return {
      stalledMs: Math.round(stalledMs),
      sustainedMs: Math.round(Math.max(lastingMs, briefMs >= severe.delayMs ? briefMs : 0)),
      usualMs: this.#samples.length === 0 ? -1 : Math.round(Math.max(stalledMs, ...means)),
    }
  }

  #lowestMean(nowMs: number, lengthMs: number): number {
    let lowest = Number.POSITIVE_INFINITY
    for (let i = 0; i < periods; i++)
      lowest = Math.min(lowest, this.#mean(nowMs - i * lengthMs, lengthMs))
    return lowest
  }

  #mean(endMs: number, lengthMs: number): number {
    let [sum, count] = [0, 0]
    for (const { atMs, delayMs } of this.#samples) {
      if (atMs > endMs || atMs <= endMs - lengthMs) continue
      sum += delayMs
      count += 1
    }
    return sum / Math.max(1, count)
  }
}
