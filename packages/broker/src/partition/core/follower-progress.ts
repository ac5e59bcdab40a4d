// The leader's view of one follower: its offsets, and whether it is caught up.

import { assert } from '@klamm/base'
import type { IdleFetch } from './idle-fetch.ts'

/**
 * How long a follower with a full disk may lag before it is removed from the ISR, in ms. It is not
 * removed immediately, because disk space may be freed shortly.
 */
const diskFullLagMs = 5_000

/** A fetch from a follower whose log matches the leader's up to the fetch offset. */
export interface FetchedState {
  /**
   * The broker epoch of the follower that sent the fetch. It changes when the follower restarts.
   */
  readonly brokerEpoch: number
  /** The follower durably holds every record before this offset. */
  readonly fetchOffset: number
  readonly logStartOffset: number
  readonly leaderEndOffset: number
  readonly hasDiskSpace: boolean
  readonly nowMs: number
  /** Set for the acknowledgement of pushed records, of which more may be on their way. */
  readonly isPushed?: boolean | undefined
}

/**
 * Invariant: all values are unknown (-1) until the first fetch in this leader epoch, regardless of
 * the replica's state in earlier epochs.
 */
export class FollowerProgress {
  readonly brokerId: number
  #brokerEpoch = -1
  #logEndOffset = -1
  #logStartOffset = -1
  #lastFetchMs = Number.NEGATIVE_INFINITY
  /** The leader's log end at an earlier fetch, and the time of that fetch. */
  #markOffset = 0
  #markMs = Number.NEGATIVE_INFINITY
  #lastCaughtUpMs: number
  #hasDiskSpace = true
  #idleFetch: IdleFetch | undefined
  /** The high watermark last sent to this follower; see `PartitionLeader.highWatermarkSent`. */
  lastSentHighWatermark = -1
  /**
   * Set if consumers were redirected to this follower, which then needs each new high watermark
   * promptly.
   */
  hasConsumers = false

  /**
   * `caughtUpMs` is the time at which a follower in the ISR is assumed to have been caught up. It
   * is undefined for a follower outside the ISR.
   */
  constructor(brokerId: number, caughtUpMs: number | undefined) {
    this.brokerId = brokerId
    this.#lastCaughtUpMs = caughtUpMs ?? Number.NEGATIVE_INFINITY
  }

  /** The follower's broker epoch, or -1 if the follower has not fetched in this leader epoch. */
  get brokerEpoch(): number {
    return this.#brokerEpoch
  }

  /** The follower's durable log end offset; -1 if unknown. */
  get logEndOffset(): number {
    return this.#logEndOffset
  }

  /** The follower's log start offset, or -1 if it is unknown. */
  get logStartOffset(): number {
    return this.#logStartOffset
  }

  get hasFetched(): boolean {
    return this.#logEndOffset >= 0
  }

  get lastFetchMs(): number {
    return Math.max(this.#lastFetchMs, this.#idleFetch?.session.lastFetchMs ?? this.#lastFetchMs)
  }

  /**
   * Defined only while the follower has all records and its fetch session skips this partition.
   * `beginIdle` sets it, and `endIdle` clears it.
   */
  get idleFetch(): IdleFetch | undefined {
    return this.#idleFetch
  }

  /** Whether the follower had free disk space at its last fetch. */
  get hasDiskSpace(): boolean {
    return this.#hasDiskSpace
  }

  fetched(fetch: FetchedState): void {
    const { brokerEpoch, fetchOffset, leaderEndOffset, nowMs } = fetch
    assert(brokerEpoch >= this.#brokerEpoch, "a follower's broker epoch must not decrease")
    this.endIdle()
    // Under load, new records keep arriving, so a healthy follower may never reach the leader's
    // current log end offset. The follower may still have everything that the leader had at the
    // time of the previous fetch. In that case, it counts as caught up as of that time.
    const isAtMark = this.hasFetched && fetchOffset >= this.#markOffset
    if (fetchOffset >= leaderEndOffset) this.#lastCaughtUpMs = nowMs
    else if (isAtMark) this.#lastCaughtUpMs = this.#markMs
    // With several appends in flight, it takes several acknowledgements to reach the mark.
    if (isAtMark || fetch.isPushed !== true) {
      this.#markOffset = leaderEndOffset
      this.#markMs = nowMs
    }
    this.#brokerEpoch = brokerEpoch
    // The offset may decrease, if the follower truncated its log or restarted with a shorter log.
    this.#logEndOffset = fetchOffset
    this.#logStartOffset = fetch.logStartOffset
    this.#lastFetchMs = nowMs
    this.#hasDiskSpace = fetch.hasDiskSpace
  }

  /**
   * Marks the follower as idle: it has all records, so the leader skips this partition when it
   * serves the follower's fetch session. The follower must not appear to lag meanwhile. So until
   * `endIdle`, each request in the session counts as a caught-up fetch of this partition.
   */
  beginIdle(fetch: IdleFetch): void {
    this.endIdle()
    this.#idleFetch = fetch
  }

  /**
   * Stops counting the requests of the follower's fetch session as caught-up fetches of this
   * partition. When the leader's log grows, call this before the session's next request arrives.
   */
  endIdle(): void {
    if (this.#idleFetch === undefined) return
    this.#lastFetchMs = this.lastFetchMs
    this.#markMs = this.#lastFetchMs
    this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, this.#idleFetch.session.lastFetchMs)
    this.#idleFetch = undefined
  }

  /**
   * Call this when the controller has removed the follower from the ISR. The high watermark waits
   * for any follower that was caught up recently, even outside the ISR. This method clears the
   * follower's last caught-up time, so that the high watermark can advance without the follower.
   */
  removedFromIsr(): void {
    this.endIdle()
    this.#lastCaughtUpMs = Number.NEGATIVE_INFINITY
  }

  /**
   * Whether the follower had all of the leader's records at some time in the last `maxLagMs`. The
   * limit is shorter if its disk is full.
   */
  isCaughtUp(leaderEndOffset: number, nowMs: number, maxLagMs: number): boolean {
    const limitMs = this.#hasDiskSpace ? maxLagMs : Math.min(maxLagMs, diskFullLagMs)
    return this.#logEndOffset >= leaderEndOffset || nowMs - this.#lastCaughtUpMs <= limitMs
  }
}
