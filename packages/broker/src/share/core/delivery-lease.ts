// The lease during which a partition leader may deliver the records of a share partition (SHR-6).
// Deliveries are not stored, so without a lease a deposed leader that is unaware of its successor
// could deliver records that were already acknowledged to the new leader (decision 52).
//
// Each write of the share state stores a lease duration. The share coordinator accepts the write
// only until a new leader loads the state, and the new leader then waits for the stored duration.
// The old leader counts the duration from the start of its write, so its lease ends first.

/**
 * Bounds on the lease duration. A longer lease delays each leader change, but a lease must outlast
 * a write of the state, so slow writes increase the duration.
 */
const durationLimitsMs = { min: 250, max: 16_000 }

/** The new leader waits longer than the lease, in case the hosts' clocks run at different rates. */
const clockRateMargin = 1.05

/** How long a leader must wait after it has loaded a state that was stored with `leaseMs`. */
export function leaseWaitMs(leaseMs: number): number {
  return Math.ceil(leaseMs * clockRateMargin)
}

/**
 * Tracks the leader's lease. All times are from the monotonic clock. Only one write of the share
 * partition's state may be in flight at a time.
 */
export class DeliveryLease {
  #durationMs = durationLimitsMs.min
  #endMs = Number.NEGATIVE_INFINITY
  #write = { startMs: 0, leaseMs: 0 }

  isValid(nowMs: number): boolean {
    return nowMs < this.#endMs
  }

  /** Returns the lease duration to store with the write, which is 0 unless `isNeeded`. */
  writeStarted(nowMs: number, isNeeded: boolean): number {
    const leaseMs = isNeeded ? this.#durationMs : 0
    this.#write = { startMs: nowMs, leaseMs }
    // Shorten the lease now rather than on success: this write may replace a longer stored duration
    // even if its response is lost.
    this.#endMs = Math.min(this.#endMs, nowMs + leaseMs)
    return leaseMs
  }

  writeSucceeded(nowMs: number): void {
    const { startMs, leaseMs } = this.#write
    this.#endMs = startMs + leaseMs
    // Aim for four times the write latency, but at most double the duration, because a single write
    // may be unusually slow (for example during a coordinator change).
    const wantedMs = Math.min(4 * Math.ceil(nowMs - startMs), 2 * this.#durationMs)
    this.#durationMs = Math.min(Math.max(wantedMs, durationLimitsMs.min), durationLimitsMs.max)
  }
}
