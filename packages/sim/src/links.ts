// The state of each one-way network link between two nodes: its latency, and whether it is blocked.
// Simulated connections use this state to compute when their next TCP segment arrives.

import type { Random } from '@klamm/base'
import type { Scheduler } from './scheduler.ts'

/**
 * A broker's two networks: one to clients and one to other brokers. A fault can be limited to one
 * of them.
 */
export type Plane = 'client' | 'peer'

export interface LinkOptions {
  /** Minimum latency of a TCP segment, in ms. */
  readonly minDelayMs: number
  /** Mean of the exponentially distributed extra latency, in ms. */
  readonly meanExtraDelayMs: number
  /** Bandwidth; Infinity for unlimited. */
  readonly bytesPerMs: number
  /**
   * Probability that a TCP segment is lost. The segment is retransmitted, so the stream stalls but
   * loses no data.
   */
  readonly lossProbability: number
  /**
   * The delay before the first retransmission of a lost segment, in ms. It doubles each time the
   * segment is lost again.
   */
  readonly retransmitMs: number
  /** Probability that the connection is reset when a segment is due to arrive. */
  readonly resetProbability: number
  /** Probability that a segment arrives in two parts, split at a random position. */
  readonly splitProbability: number
}

export const defaultLink: LinkOptions = {
  minDelayMs: 0.2,
  meanExtraDelayMs: 0.3,
  bytesPerMs: Number.POSITIVE_INFINITY,
  lossProbability: 0,
  retransmitMs: 200,
  resetProbability: 0,
  splitProbability: 0.02,
}

/** Upper bound on the random delay of one segment, including retransmissions. */
const maxDelayMs = 30_000

interface Waiter {
  readonly plane: Plane
  readonly run: () => void
}

/** A one-way link from one node to another. */
export class Link {
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #blocked = new Set<Plane>()
  #waiters: Waiter[] = []
  #options: LinkOptions
  #cloggedUntilMs = 0

  constructor(scheduler: Scheduler, random: Random, options: LinkOptions) {
    this.#scheduler = scheduler
    this.#random = random
    this.#options = options
  }

  set(options: Partial<LinkOptions>): void {
    this.#options = { ...this.#options, ...options }
  }

  /** The transmission time of `bytes` at the link's bandwidth, in ms. */
  transferMs(bytes: number): number {
    return bytes / this.#options.bytesPerMs
  }

  /** Returns a random latency for one segment on an open link, in ms. */
  delayMs(): number {
    const { lossProbability, retransmitMs } = this.#options
    let delayMs = this.#options.minDelayMs
    delayMs += exponential(this.#random, this.#options.meanExtraDelayMs)
    if (lossProbability > 0) {
      let waitMs = retransmitMs
      while (delayMs < maxDelayMs && this.#random.chance(lossProbability)) {
        delayMs += waitMs
        waitMs *= 2
      }
    }
    return Math.min(delayMs, maxDelayMs)
  }

  /** Randomly decides whether an arriving segment resets its connection. */
  resets(): boolean {
    const { resetProbability } = this.#options
    return resetProbability > 0 && this.#random.chance(resetProbability)
  }

  /** Returns a random offset at which to split an arriving segment of `bytes`; 0 for no split. */
  splitAt(bytes: number): number {
    const { splitProbability } = this.#options
    if (bytes < 2 || splitProbability === 0) return 0
    return this.#random.chance(splitProbability) ? 1 + this.#random.below(bytes - 1) : 0
  }

  isOpen(plane: Plane): boolean {
    return !this.#blocked.has(plane) && this.#cloggedUntilMs <= this.#scheduler.nowMs
  }

  /**
   * Whether traffic of the given kind has been cut off with `block`. Traffic that is merely delayed
   * by `clog` does not count.
   */
  isBlocked(plane: Plane): boolean {
    return this.#blocked.has(plane)
  }

  /** Calls `run` once, within one retransmission delay after the link reopens. */
  whenOpen(plane: Plane, run: () => void): void {
    this.#waiters.push({ plane, run })
  }

  block(plane: Plane): void {
    this.#blocked.add(plane)
  }

  unblock(plane: Plane): void {
    this.#blocked.delete(plane)
    this.#wake()
  }

  /**
   * Delays all traffic for `durationMs`. Unlike a long-lasting `block`, this does not break
   * established connections.
   */
  clog(durationMs: number): void {
    const untilMs = this.#scheduler.nowMs + durationMs
    if (untilMs <= this.#cloggedUntilMs) return
    this.#cloggedUntilMs = untilMs
    this.#scheduler.at(untilMs, () => this.#wake())
  }

  heal(): void {
    this.#blocked.clear()
    this.#cloggedUntilMs = 0
    this.#wake()
  }

  #wake(): void {
    const stillWaiting: Waiter[] = []
    for (const waiter of this.#waiters) {
      if (!this.isOpen(waiter.plane)) stillWaiting.push(waiter)
      else this.#scheduler.after(this.#random.float() * this.#options.retransmitMs, waiter.run)
    }
    this.#waiters = stillWaiting
  }
}

/** All links, each created on first use. */
export class Links {
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #links = new Map<string, Link>()
  #defaults: LinkOptions

  constructor(scheduler: Scheduler, random: Random, defaults: LinkOptions) {
    this.#scheduler = scheduler
    this.#random = random
    this.#defaults = defaults
  }

  /**
   * The link from one node to another. Each link has its own random number generator, independent
   * of the others.
   */
  link(from: string, to: string): Link {
    const key = `${from}>${to}`
    return this.#links.getOrInsertComputed(
      key,
      () => new Link(this.#scheduler, this.#random.fork(key), this.#defaults),
    )
  }

  /** Changes the options of all existing and future links. */
  setAll(options: Partial<LinkOptions>): void {
    this.#defaults = { ...this.#defaults, ...options }
    for (const link of this.#links.values()) link.set(options)
  }

  /** Unblocks all links and ends all temporary stalls. Latency and loss settings are unchanged. */
  heal(): void {
    for (const link of this.#links.values()) link.heal()
  }
}

/** An exponentially distributed number with the given mean. */
export function exponential(random: Random, mean: number): number {
  return mean === 0 ? 0 : -mean * Math.log(1 - random.float())
}
