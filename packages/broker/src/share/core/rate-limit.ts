// `klamm.rate.max`: limits how many records are delivered in any period of `klamm.rate.window.ms`.
// A sliding window, because a token bucket would allow twice the limit in one period.

export interface Rate {
  readonly max: number
  readonly windowMs: number
}

/**
 * Deliveries that are close together in time (within this fraction of the rate window) are merged
 * into one entry, which bounds memory use.
 */
const resolution = 1 / 200

/**
 * Returns this broker's share of a cluster-wide rate limit. The broker leads `led` of the `total`
 * partitions, so it gets that fraction of the limit. If the share is less than one record per
 * window, the window is lengthened. For example, 0.5 records per second becomes 1 record per 2
 * seconds.
 */
export function shareOfRate({ max, windowMs }: Rate, led: number, total: number): Rate {
  const exact = (max * led) / total
  const whole = Math.max(1, Math.floor(exact))
  return { max: whole, windowMs: exact < 1 ? windowMs / exact : windowMs }
}

export class RateLimiter {
  /**
   * The deliveries that still count against the rate limit, oldest first. Deliveries that are close
   * in time share one entry. An entry expires `windowMs` after its last delivery.
   */
  readonly #entries: { readonly firstMs: number; lastMs: number; count: number }[] = []
  #count = 0

  /** How many records may be delivered now. */
  allowed({ max, windowMs }: Rate, nowMs: number): number {
    while (this.nextMs(windowMs) <= nowMs) this.#count -= this.#entries.shift()?.count ?? 0
    return Math.max(0, max - this.#count)
  }

  /** The time at which the oldest deliveries leave the rate window; Infinity if there are none. */
  nextMs(windowMs: number): number {
    return (this.#entries[0]?.lastMs ?? Number.POSITIVE_INFINITY) + windowMs
  }

  delivered(count: number, { windowMs }: Rate, nowMs: number): void {
    if (count === 0) return
    this.#count += count
    const last = this.#entries.at(-1)
    if (last === undefined || nowMs - last.firstMs > windowMs * resolution) {
      this.#entries.push({ firstMs: nowMs, lastMs: nowMs, count })
      return
    }
    last.lastMs = nowMs
    last.count += count
  }
}
