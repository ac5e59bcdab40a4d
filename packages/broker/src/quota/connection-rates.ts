// Connection creation rate limits: per IP address (KIP-612) and broker-wide.

import { TokenBucket } from './token-bucket.ts'

/** Connections per second allowed from one address; undefined means unlimited. */
export type RateOf = (host: string) => number | undefined

/** Maximum tracked addresses; beyond it, those without recent connections are evicted. */
const maxTracked = 10_000

/**
 * Limits the rate of new connections. Only accepted connections are counted. So a client that tries
 * too often is not locked out, and can still connect at the allowed rate.
 */
export class ConnectionRates {
  readonly #windowSeconds: number
  #rateOf: RateOf | undefined
  readonly #byHost = new Map<string, TokenBucket>()
  #all: TokenBucket | undefined

  constructor(windowSeconds: number) {
    this.#windowSeconds = windowSeconds
  }

  /** Replaces the per-address rates; undefined means that none are set. */
  update(rateOf: RateOf | undefined): void {
    this.#rateOf = rateOf
    if (rateOf === undefined) this.#byHost.clear()
  }

  /** Whether to accept a new connection now. `maxRate` is the broker-wide limit. */
  admit(host: string, maxRate: number, nowMs: number): boolean {
    const all = this.#brokerBucket(maxRate, nowMs)
    const own = this.#hostBucket(host, nowMs)
    if (!hasToken(all, nowMs) || !hasToken(own, nowMs)) return false
    all?.take(1, nowMs)
    own?.take(1, nowMs)
    return true
  }

  #brokerBucket(maxRate: number, nowMs: number): TokenBucket | undefined {
    // Kafka's default value means no limit.
    if (maxRate >= 2 ** 31 - 1) this.#all = undefined
    else if (this.#all === undefined)
      this.#all = new TokenBucket(maxRate, this.#windowSeconds, nowMs)
    else this.#all.change(maxRate, nowMs)
    return this.#all
  }

  #hostBucket(host: string, nowMs: number): TokenBucket | undefined {
    const rate = this.#rateOf?.(host)
    if (rate === undefined) return undefined
    let bucket = this.#byHost.get(host)
    if (bucket === undefined) {
      if (this.#byHost.size >= maxTracked) this.#evict(nowMs)
      bucket = new TokenBucket(rate, this.#windowSeconds, nowMs)
      this.#byHost.set(host, bucket)
    } else bucket.change(rate, nowMs)
    return bucket
  }

  #evict(nowMs: number): void {
    for (const [host, bucket] of this.#byHost) {
      if (bucket.isUnused(nowMs)) this.#byHost.delete(host)
    }
    if (this.#byHost.size >= maxTracked) this.#byHost.clear()
  }
}

function hasToken(bucket: TokenBucket | undefined, nowMs: number): boolean {
  return bucket === undefined || bucket.available(nowMs) >= 1
}
