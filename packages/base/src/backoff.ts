// Bounded exponential backoff, with jitter so that clients that failed together do not retry
// together (KIP-580).

import { assert } from './assert.ts'
import type { Random } from './random.ts'

export interface BackoffOptions {
  /** The delay after the first failure. */
  readonly initialMs: number
  /** The maximum delay, including jitter. */
  readonly maxMs: number
  /** The factor by which the delay is multiplied after each further failure. Default: 2. */
  readonly multiplier?: number
  /**
   * The maximum random deviation from the delay, in either direction, as a fraction of the delay.
   * Must be in [0, 1). Default: 0.2.
   */
  readonly jitter?: number
}

/** The delay in ms after `failures` consecutive failures (1 or more). */
export function backoffMs(options: BackoffOptions, failures: number, random: Random): number {
  assert(failures >= 1, 'the failure count must be at least 1')
  const { initialMs, maxMs, multiplier = 2, jitter = 0.2 } = options
  // Cap the exponent: a large one would overflow to Infinity, and 0 * Infinity is NaN.
  const plainMs = Math.min(maxMs, initialMs * multiplier ** Math.min(failures - 1, 64))
  const factor = 1 - jitter + 2 * jitter * random.float()
  return Math.min(maxMs, plainMs * factor)
}

/** Tracks the consecutive failures of a retried operation. */
export class Backoff {
  readonly #options: BackoffOptions
  readonly #random: Random
  #failures = 0

  constructor(options: BackoffOptions, random: Random) {
    this.#options = options
    this.#random = random
  }

  /** Failures since the last success. */
  get failures(): number {
    return this.#failures
  }

  /** Records a failure and returns the delay before the next attempt, in ms. */
  failed(): number {
    this.#failures += 1
    return backoffMs(this.#options, this.#failures, this.#random)
  }

  succeeded(): void {
    this.#failures = 0
  }
}
