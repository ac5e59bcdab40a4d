// Tracks when heartbeats are due, whether they are acknowledged, and whether the session may have
// expired without the member's knowledge.

interface HeartbeatTimings {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly minStallMs?: number
}

/** Heartbeats are reported as stalled if none is acknowledged for this many heartbeat intervals. */
const stallIntervals = 3

/**
 * Measures the session timeout from the time at which the last acknowledged request was *sent*. The
 * coordinator's timer cannot have started earlier, so the member never considers its session alive
 * after the coordinator has expired it.
 */
export class HeartbeatState {
  readonly #options: HeartbeatTimings
  #acknowledgedAtMs = 0
  #heartbeatAtMs = 0
  #inFlight: { readonly token: number; readonly sentAtMs: number } | undefined
  #token = 0
  #isStallReported = false
  #isSuspended = false

  constructor(options: HeartbeatTimings) {
    this.#options = options
  }

  /** Records that the coordinator acknowledged a request sent at `sentAtMs`. */
  acknowledged(sentAtMs: number, nowMs: number): void {
    this.#acknowledgedAtMs = Math.max(this.#acknowledgedAtMs, sentAtMs)
    this.#heartbeatAtMs = Math.max(nowMs, sentAtMs + this.#options.heartbeatIntervalMs)
    this.#inFlight = undefined
    this.#isStallReported = false
  }

  isHeartbeatDue(nowMs: number): boolean {
    return this.#inFlight === undefined && nowMs >= this.#heartbeatAtMs
  }

  heartbeatSent(nowMs: number): number {
    this.#token += 1
    this.#inFlight = { token: this.#token, sentAtMs: nowMs }
    return this.#token
  }

  /**
   * Returns the time at which the heartbeat was sent, or undefined if `token` does not belong to
   * the heartbeat in flight.
   */
  onHeartbeatResponse(token: number): number | undefined {
    const { sentAtMs } = this.#inFlight?.token === token ? this.#inFlight : { sentAtMs: undefined }
    if (sentAtMs !== undefined) this.#inFlight = undefined
    return sentAtMs
  }

  scheduleHeartbeat(atMs: number): void {
    this.#heartbeatAtMs = atMs
  }

  /** Returns how long heartbeats have been overdue, in ms. Reports each stall only once. */
  takeStall(nowMs: number): number | undefined {
    if (this.#isStallReported || nowMs < this.#stallAtMs) return undefined
    this.#isStallReported = true
    return nowMs - this.#acknowledgedAtMs - this.#options.heartbeatIntervalMs
  }

  /**
   * Returns true if the session may have expired, and marks message delivery as suspended. Later
   * calls return false until `clearSuspension` is called.
   */
  takeExpiry(nowMs: number): boolean {
    if (this.#isSuspended || nowMs < this.#expiresAtMs) return false
    this.#isSuspended = true
    return true
  }

  /** Marks message delivery as resumed. Returns true if delivery was suspended before. */
  clearSuspension(): boolean {
    const wasSuspended = this.#isSuspended
    this.#isSuspended = false
    return wasSuspended
  }

  nextDeadlineMs(sendsHeartbeats: boolean, mayExpire: boolean): number | undefined {
    let atMs = Number.POSITIVE_INFINITY
    if (sendsHeartbeats && this.#inFlight === undefined) atMs = this.#heartbeatAtMs
    if (sendsHeartbeats && !this.#isStallReported) atMs = Math.min(atMs, this.#stallAtMs)
    if (mayExpire && !this.#isSuspended) atMs = Math.min(atMs, this.#expiresAtMs)
    return atMs === Number.POSITIVE_INFINITY ? undefined : atMs
  }

  get #stallAtMs(): number {
    const { heartbeatIntervalMs, minStallMs = 0 } = this.#options
    return this.#acknowledgedAtMs + Math.max(minStallMs, stallIntervals * heartbeatIntervalMs)
  }

  get #expiresAtMs(): number {
    return this.#acknowledgedAtMs + this.#options.sessionTimeoutMs
  }
}
