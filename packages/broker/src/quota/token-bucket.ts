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
  #left: number
  #atMs: number

  constructor(perSecond: number, windowSeconds: number, nowMs: number) {
    this.#windowMs = windowSeconds * 1_000
    this.#perMs = perSecond / 1_000
    this.#left = this.most
    this.#atMs = nowMs
  }

  /** The bucket's capacity, which is the maximum burst. */
  get most(): number {
    return this.#perMs * this.#windowMs
  }

  /** Changes the rate. Existing debt remains. */
  change(perSecond: number, nowMs: number): void {
    this.#refill(nowMs)
    this.#perMs = perSecond / 1_000
    this.#left = Math.min(this.#left, this.most)
  }

  take(amount: number, nowMs: number): void {
    this.#refill(nowMs)
    this.#left -= amount
  }

  /** Time until the debt is paid off, in ms. */
  waitMs(nowMs: number): number {
    const left = this.left(nowMs)
    return left >= 0 ? 0 : -left / this.#perMs
  }

  /** Tokens available now; negative while in debt. */
  left(nowMs: number): number {
    this.#refill(nowMs)
    return this.#left
  }

  /** Whether the bucket is full, and thus equivalent to a new one. */
  isUnused(nowMs: number): boolean {
    return this.left(nowMs) >= this.most
  }

  #refill(nowMs: number): void {
    this.#left = Math.min(this.most, this.#left + (nowMs - this.#atMs) * this.#perMs)
    this.#atMs = nowMs
  }
}
