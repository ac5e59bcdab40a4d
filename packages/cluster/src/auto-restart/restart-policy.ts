// Decides whether and when a crashed broker is restarted. Does no I/O.

import { Backoff, type Random } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'

/** Restart quickly at first, but back off so that a crash loop does not exhaust the machine. */
const restartBackoff = { initialMs: 500, maxMs: 30_000 }

/** The restart backoff is reset if the broker ran for at least this many ms before it crashed. */
export const backoffResetAfterMs = 60_000

/**
 * A ConfigError can be temporary, for example a port that is briefly in use. After this many
 * ConfigErrors in a row, the problem is treated as permanent.
 */
export const maxConsecutiveConfigErrors = 5

export class RestartPolicy {
  readonly #backoff: Backoff
  /** When the broker was last started. Undefined while the broker is not running. */
  #startedMs: number | undefined
  #consecutiveConfigErrors = 0

  constructor(random: Random) {
    this.#backoff = new Backoff(restartBackoff, random)
  }

  started(nowMs: number): void {
    this.#startedMs = nowMs
    this.#consecutiveConfigErrors = 0
  }

  /** Records a crash. Returns the delay before the restart in ms, or undefined to give up. */
  recordCrash(error: Error, nowMs: number): number | undefined {
    const hasRunMs = this.#startedMs === undefined ? 0 : nowMs - this.#startedMs
    this.#startedMs = undefined
    if (hasRunMs >= backoffResetAfterMs) this.#backoff.succeeded()
    this.#consecutiveConfigErrors =
      error instanceof ConfigError ? this.#consecutiveConfigErrors + 1 : 0
    const waitMs = this.#backoff.failed()
    return this.#consecutiveConfigErrors >= maxConsecutiveConfigErrors ? undefined : waitMs
  }
}
