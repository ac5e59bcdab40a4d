// An operator's permission to found a cluster, which instances need if they cannot prove that none
// exists (JOIN-6). It comes from `klamm cluster init`, or from a time in `bootstrap`. Both expire,
// so neither can be left on.

import { isIP } from 'node:net'
import { addressText, type Clock, ConfigError } from '@klamm/base/env'
import { isLoopback } from '@klamm/base/node'
import type { TcpAddress } from '../peers/guest.ts'
import { doubtOf, type Sighting } from './core/formation.ts'

export interface PermissionOptions {
  readonly join: readonly TcpAddress[]
  /** Undefined if this instance must not found a cluster. */
  readonly expect: number | undefined
  readonly advertised: TcpAddress
  /** The wall time in `bootstrap`, if it has one. */
  readonly bootstrapUntilMs?: number | undefined
  readonly clock: Clock
}

/** How long a request of `klamm cluster init` counts, in ms. The command repeats it. */
const requestMs = 10_000

/** How far ahead the time in `bootstrap` is in the advice, and may be at most, in ms. */
const aheadMs = { advised: 3_600_000, most: 7_200_000 }

export class FoundingPermission {
  readonly #options: PermissionOptions
  /** On the monotonic clock, so that a wall clock that is set back does not prolong it. */
  #endMs: number

  /** Throws ConfigError if `bootstrap` would permit too much. */
  constructor(options: PermissionOptions) {
    const { bootstrapUntilMs = Number.NEGATIVE_INFINITY, clock } = options
    this.#options = options
    const leftMs = bootstrapUntilMs - clock.wallMs()
    if (leftMs > aheadMs.most) {
      throw new ConfigError(
        `bootstrap must be at most two hours ahead, such as ${this.#advisedTime}, got ` +
          `${minuteText(bootstrapUntilMs)}: until then, a deploy could create a second, empty cluster`,
      )
    }
    this.#endMs = clock.monotonicMs() + leftMs
  }

  get isGiven(): boolean {
    return this.#options.clock.monotonicMs() < this.#endMs
  }

  get hasExpired(): boolean {
    return Number.isFinite(this.#endMs) && this.#options.clock.monotonicMs() >= this.#endMs
  }

  /** Call it for each request of `klamm cluster init`. */
  give(): void {
    this.#endMs = Math.max(this.#endMs, this.#options.clock.monotonicMs() + requestMs)
  }

  /** Why the instance must not found an empty cluster after this survey, and what to do. */
  refusal(sightings: readonly Sighting[]): string | undefined {
    const { join, expect = 1, advertised } = this.#options
    const isName = (entry: TcpAddress): boolean =>
      isIP(entry.host) === 0 &&
      !isLoopback(entry.host) &&
      addressText(entry) !== addressText(advertised)
    const isPool = join.length === 1 && join.every(isName)
    const doubt = doubtOf({ entries: join.length, isPool }, expect, sightings)
    if (doubt === undefined || this.isGiven) return undefined
    const expired = this.hasExpired ? ', and the permission to create one has expired' : ''
    return (
      `no cluster was found, but one may exist, because ${doubt}${expired}. If this service has ` +
      'run before, check join and its earlier instances. If this is its first start, run ' +
      `"klamm cluster init -b ${addressText(advertised)}" once, or start the instances with ` +
      `KLAMM_BROKER_BOOTSTRAP=${this.#advisedTime}`
    )
  }

  get #advisedTime(): string {
    return minuteText(this.#options.clock.wallMs() + aheadMs.advised)
  }
}

function minuteText(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 16)}Z`
}
