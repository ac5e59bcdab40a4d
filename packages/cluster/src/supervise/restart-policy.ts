// Decides whether and when a crashed broker is restarted. Does no I/O.

import { Backoff, type Random } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'

/** Restart quickly at first, but back off so that a crash loop does not exhaust the machine. */
const waits = { initialMs: 500, maxMs: 30_000 }

/** A broker that ran for this many ms before it crashed has its backoff reset. */
export const steadyMs = 60_000

/**
 * A ConfigError can be temporary, for example a port that is briefly in use. After this many
 * ConfigErrors in a row, the problem is treated as permanent.
 */
export const maxRefusals = 5

export class RestartPolicy {
  readonly #backoff: Backoff
  /** Undefined while the broker is not running. */
  #startedMs: number | undefined
  #refusals = 0

  constructor(random: Random) {
    this.#backoff = new Backoff(waits, random)
  }

  started(nowMs: number): void {
    this.#startedMs = nowMs
    this.#refusals = 0
  }

  /** Records a crash. Returns the delay before the restart in ms, or undefined to give up. */
  recordCrash(error: Error, nowMs: number): number | undefined {
    const hasRunMs = this.#startedMs === undefined ? 0 : nowMs - this.#startedMs
    this.#startedMs = undefined
    if (hasRunMs >= steadyMs) this.#backoff.succeeded()
    this.#refusals = error instanceof ConfigError ? this.#refusals + 1 : 0
    const waitMs = this.#backoff.failed()
    return this.#refusals >= maxRefusals ? undefined : waitMs
  }
}
