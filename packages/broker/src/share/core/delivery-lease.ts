// The lease during which a partition leader may deliver the records of a share partition (SHR-6).
// Deliveries are not stored, so without a lease a deposed leader that is unaware of its successor
// could deliver records that were already acknowledged to the new leader (decision 52).
//
// Each write of the share state stores a lease duration. The share coordinator accepts the write
// only until a new leader loads the state, and the new leader then waits for the stored duration.
// The old leader counts the duration from the start of its write, so its lease ends first.

/**
 * Bounds on the duration of the lease during which a leader may deliver share group records. A new
 * leader must wait for the old lease to expire, so a longer lease delays each leader change. But a
 * lease must outlast the write to the share coordinator that renews it, so slow writes increase the
 * duration.
 */
const durationLimitsMs = { min: 250, max: 16_000 }

/**
 * A new leader must wait until the old leader's lease (its time-limited right to deliver records)
 * has expired. The wait is multiplied by this factor, in case the two hosts' clocks run at
 * different rates.
 */
const clockRateMargin = 1.05

/**
 * How long a new leader must wait before it delivers records, so that the previous leader's lease
 * to deliver them has expired. `leaseMs` is the lease duration in the share state that it loaded.
 */
export function leaseWaitMs(leaseMs: number): number {
  return Math.ceil(leaseMs * clockRateMargin)
}

/**
 * Tracks the leader's lease: its time-limited right to deliver the records of a share partition.
 * All times are from the monotonic clock. Only one write of the share partition's state may be in
 * flight at a time.
 */
export class DeliveryLease {
  #durationMs = durationLimitsMs.min
  #endMs = Number.NEGATIVE_INFINITY
  #write = { startMs: 0, leaseMs: 0 }

  isValid(nowMs: number): boolean {
    return nowMs < this.#endMs
  }

  /**
   * Call before each write of the share state to the share coordinator. Each write renews this
   * leader's lease, its time-limited right to deliver records. Returns the lease duration to
   * include in the write, or 0 if `isNeeded` is false.
   */
  writeStarted(nowMs: number, isNeeded: boolean): number {
    const leaseMs = isNeeded ? this.#durationMs : 0
    this.#write = { startMs: nowMs, leaseMs }
    // This leader must stop delivering records before the next leader starts, and the next leader
    // waits only for the most recently stored `leaseMs`. The share coordinator may store the new
    // value even if its response is lost, so apply a shorter lease now rather than on success.
    this.#endMs = Math.min(this.#endMs, nowMs + leaseMs)
    return leaseMs
  }

  writeSucceeded(nowMs: number): void {
    const { startMs, leaseMs } = this.#write
    this.#endMs = startMs + leaseMs
    // The lease to deliver records must outlast the share coordinator write that renews it, so make
    // the next lease four times as long as this write took. At most double the current duration,
    // because a single write may be unusually slow, for example during a coordinator change.
    const wantedMs = Math.min(4 * Math.ceil(nowMs - startMs), 2 * this.#durationMs)
    this.#durationMs = Math.min(Math.max(wantedMs, durationLimitsMs.min), durationLimitsMs.max)
  }
}
