// A token bucket that allows debt: usage beyond the rate succeeds, and the bucket reports how long
// paying off the debt takes.

/**
 * Allows an average rate with bursts of up to `windowSeconds` worth of tokens, so an idle client
 * can catch up. This is equivalent to Kafka's windowed rates, but needs only two numbers and no
 * allocation.
 *
 * Invariant: the total number of tokens taken is at most the rate times the elapsed time, plus one
 * window's worth of tokens, plus the amount that was taken last.
 */
export class TokenBucket {
  readonly #windowMs: number
  #perMs: number
  /** Available tokens; negative while in debt. */
  #tokens: number
  #atMs: number

  constructor(perSecond: number, windowSeconds: number, nowMs: number) {
    this.#windowMs = windowSeconds * 1_000
    this.#perMs = perSecond / 1_000
    this.#tokens = this.capacity
    this.#atMs = nowMs
  }

  /** The bucket's capacity, which is the maximum burst. */
  get capacity(): number {
    return this.#perMs * this.#windowMs
  }

  /** Changes the rate. Existing debt remains. */
  change(perSecond: number, nowMs: number): void {
    this.#refill(nowMs)
    this.#perMs = perSecond / 1_000
    this.#tokens = Math.min(this.#tokens, this.capacity)
  }

  take(amount: number, nowMs: number): void {
    this.#refill(nowMs)
    this.#tokens -= amount
  }

  /** Time until the debt is paid off, in ms. */
  waitMs(nowMs: number): number {
    const left = this.available(nowMs)
    return left >= 0 ? 0 : -left / this.#perMs
  }

  /** Tokens available now; negative while in debt. */
  available(nowMs: number): number {
    this.#refill(nowMs)
    return this.#tokens
  }

  /** Whether the bucket is full, and thus equivalent to a new one. */
  isUnused(nowMs: number): boolean {
    return this.available(nowMs) >= this.capacity
  }

  #refill(nowMs: number): void {
    this.#tokens = Math.min(this.capacity, this.#tokens + (nowMs - this.#atMs) * this.#perMs)
    this.#atMs = nowMs
  }
}
