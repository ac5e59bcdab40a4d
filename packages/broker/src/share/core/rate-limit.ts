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
 * Returns this broker's part of a cluster-wide rate limit. The part is proportional to the
 * partitions that the broker leads. A limit below one record per window is expressed as one record
 * per longer window.
 */
export function shareOfRate({ max, windowMs }: Rate, led: number, total: number): Rate {
  const exact = (max * led) / total
  const whole = Math.max(1, Math.floor(exact))
  return { max: whole, windowMs: exact < 1 ? windowMs / exact : windowMs }
}

export class RateLimiter {
  /**
   * How many records were delivered when, within the rate window, oldest first. An entry merges all
   * deliveries between `firstMs` and `lastMs`. The whole entry expires one window after `lastMs`.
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
