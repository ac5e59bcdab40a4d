// The deadlines of a stopping consumer. Most of the timeout is for handlers and commits. The rest
// is reserved for leaving the group, or else a hung handler would block the reassignment of its
// partitions until the session times out.

import type { Clock } from '@klamm/base/env'

/** The fraction of the timeout given to handlers and commits. */
const workShare = 0.9

export class CloseDeadlines {
  readonly #work = new AbortController()
  readonly #all = new AbortController()

  /** Aborts at the deadline for handlers and commits. */
  get work(): AbortSignal {
    return this.#work.signal
  }

  /** Aborts at the final deadline. */
  get all(): AbortSignal {
    return this.#all.signal
  }

  /** Adds a deadline in `timeoutMs`; the earliest one applies. Disposing the result cancels it. */
  limit(clock: Clock, timeoutMs: number): Disposable {
    if (timeoutMs <= 0) {
      this.#work.abort()
      this.#all.abort()
    }
    const timers = [
      clock.setTimer(workShare * timeoutMs, () => this.#work.abort()),
      clock.setTimer(timeoutMs, () => this.#all.abort()),
    ]
    return {
      [Symbol.dispose]() {
        for (const timer of timers) timer.cancel()
      },
    }
  }
}
