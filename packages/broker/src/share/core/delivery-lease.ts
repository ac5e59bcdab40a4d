// A partition leader may deliver share group records only while it holds a time-limited lease.
// Without the lease, a deposed leader could deliver records that consumers have already
// acknowledged to the new leader. See invariant SHR-6 and
// docs/internals/design/share-groups.md#the-delivery-lease.
//
// A leader renews its lease by writing a duration to the share coordinator. A new leader loads that
// duration and waits that long before it delivers. After the load, the coordinator rejects the old
// leader's renewals. A lease is timed from the start of the write, so the old lease expires before
// the new leader's wait ends.

/**
 * A leader may deliver share group records only while it holds a lease. The lease duration adapts
 * between these bounds. A short lease speeds up leader changes, because a new leader waits for the
 * old lease to expire. A long lease is needed when renewals are slow.
 */
const durationLimitsMs = { min: 250, max: 16_000 }

/**
 * A new leader must wait until the old leader's lease (its time-limited right to deliver records)
 * has expired. The wait is multiplied by this factor, in case the two hosts' clocks run at
 * different rates.
 */
const clockRateMargin = 1.05

/**
 * Returns how long a new leader must wait before it delivers records. The wait ensures that the
 * previous leader has stopped delivering. `leaseMs` is the lease duration that the previous leader
 * stored in the share coordinator.
 */
export function leaseWaitMs(leaseMs: number): number {
  return Math.ceil(leaseMs * clockRateMargin)
}

/**
 * A lease is this leader's time-limited right to deliver the records of a share partition. Each
 * successful write to the share coordinator renews the lease. The caller must finish one write
 * before it starts the next. All times are from the monotonic clock.
 */
export class DeliveryLease {
  #durationMs = durationLimitsMs.min
  #endMs = Number.NEGATIVE_INFINITY
  #write = { startMs: 0, leaseMs: 0 }

  isValid(nowMs: number): boolean {
    return nowMs < this.#endMs
  }

  /**
   * Call before each write to the share coordinator. Returns the lease duration to include in the
   * write. If the write succeeds, this leader may deliver records for that long. Pass false for
   * `isNeeded` to give up the lease, in which case the duration is 0.
   */
  writeStarted(nowMs: number, isNeeded: boolean): number {
    const leaseMs = isNeeded ? this.#durationMs : 0
    this.#write = { startMs: nowMs, leaseMs }
    // If this write shortens the lease, shorten it now, without waiting for the response. Suppose
    // that we waited, and that the write succeeded but its response was lost. A new leader would
    // start to deliver after the shorter duration, while this leader was still using the longer
    // lease.
    this.#endMs = Math.min(this.#endMs, nowMs + leaseMs)
    return leaseMs
  }

  writeSucceeded(nowMs: number): void {
    const { startMs, leaseMs } = this.#write
    this.#endMs = startMs + leaseMs
    // A lease must not expire while its renewal is in flight. So the next lease lasts four times as
    // long as this renewal took. A single renewal can be unusually slow, for example during a
    // coordinator change, so the duration never grows by more than a factor of two.
    const wantedMs = Math.min(4 * Math.ceil(nowMs - startMs), 2 * this.#durationMs)
    this.#durationMs = Math.min(Math.max(wantedMs, durationLimitsMs.min), durationLimitsMs.max)
  }
}
