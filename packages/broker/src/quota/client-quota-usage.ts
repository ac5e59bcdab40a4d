// One client's quota usage on this broker. Recording usage allocates nothing.

import type { TokenBucket } from './token-bucket.ts'

export interface QuotaUsageOptions {
  /** Produced bytes are charged to each of these token buckets. Other clients may share them. */
  readonly produced: readonly TokenBucket[]
  readonly fetched: readonly TokenBucket[]
  /** The token bucket for the event loop time that the client's requests use, in ms. */
  readonly requestTimeMs: TokenBucket | undefined
  /** The token bucket for the number of partitions that the client creates and deletes. */
  readonly changed: TokenBucket | undefined
  /**
   * Maximum throttle time per response, in ms. It is capped because throttling also delays any
   * heartbeats that the client sends on the same connection. If the client is still over its quota
   * after this time, its next request is throttled too.
   */
  readonly maxThrottleMs: number
}

const none: readonly TokenBucket[] = []

export class ClientQuotaUsage {
  readonly #options: QuotaUsageOptions

  constructor(options: QuotaUsageOptions) {
    this.#options = options
  }

  /**
   * Returns how many bytes a fetch may return without exceeding the quota. Returns 1 if the quota
   * is already exceeded, so that the fetch gets at most one batch. This keeps the throttle time
   * bounded, however many clients share the quota.
   */
  maxFetchBytes(nowMs: number): number {
    let least = Number.POSITIVE_INFINITY
    for (const bucket of this.#options.fetched) least = Math.min(least, bucket.available(nowMs))
    return Math.max(1, Math.floor(least))
  }

  /** Records the event loop time that a request used. */
  recordRequestTime(durationMs: number, nowMs: number): void {
    this.#options.requestTimeMs?.take(durationMs, nowMs)
  }

  /**
   * Charges `bytes` to the quota for `api`: the size of the request for a produce, and the size of
   * the response for a fetch. Returns the throttle time, in whole ms.
   */
  recordTransferredBytes(api: 'produce' | 'fetch' | 'other', bytes: number, nowMs: number): number {
    const { produced, fetched, requestTimeMs } = this.#options
    let waitMs = requestTimeMs?.waitMs(nowMs) ?? 0
    for (const bucket of api === 'produce' ? produced : api === 'fetch' ? fetched : none) {
      bucket.take(bytes, nowMs)
      waitMs = Math.max(waitMs, bucket.waitMs(nowMs))
    }
    return this.#throttleMs(waitMs)
  }

  /** Charges the client's controller mutation quota for created or deleted partitions. */
  changed(partitionCount: number, nowMs: number): void {
    this.#options.changed?.take(partitionCount, nowMs)
  }

  /** Time until the client may create or delete partitions again, in whole ms. */
  mutationThrottleMs(nowMs: number): number {
    return this.#throttleMs(this.#options.changed?.waitMs(nowMs) ?? 0)
  }

  #throttleMs(waitMs: number): number {
    return Math.ceil(Math.min(waitMs, this.#options.maxThrottleMs))
  }
}
