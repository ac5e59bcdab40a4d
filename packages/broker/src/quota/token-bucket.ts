// A token bucket that allows debt: usage beyond the rate succeeds, and the bucket reports how long
// paying off the debt takes.

/**
 * Limits the average rate. A client that has been idle can use up to `windowSeconds` worth of
 * tokens in one burst. The effect is the same as with Kafka's windowed rates, but a bucket needs
 * only two numbers and no allocation.
 *
 * Invariant: total tokens taken <= rate * (elapsed time + window) + the last amount taken.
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

  /** Changes the rate. If the token balance is negative, it stays negative. */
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
