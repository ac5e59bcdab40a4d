// Logs what would otherwise go unnoticed in a worker, at a bounded rate.

import { type Clock, type Logger, LogThrottle } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import { retryAfterMs } from '../errors/retry-after.ts'
import { errorFields, errorText, stackText } from '../errors/thrown.ts'
import type { Job } from '../types/types.ts'

const pauseMs = 10_000
/** How many different errors of one type are logged in a pause. */
const maxCauses = 5

export class JobWarnings {
  readonly #log: Logger
  readonly #queue: string
  readonly #hasListener: () => boolean
  /** Each has its own, so that many retries cannot hide a dead job. */
  readonly #throttles: Readonly<Record<'failed' | 'dead' | 'onFailure', ReturnType<typeof byCause>>>
  readonly #postponed: LogThrottle

  constructor({ env }: ClientCore, queue: string, hasListener: () => boolean) {
    const throttle = () => byCause(env.clock)
    this.#postponed = new LogThrottle(env.clock, pauseMs)
    this.#log = env.log
    this.#queue = queue
    this.#hasListener = hasListener
    this.#throttles = { failed: throttle(), dead: throttle(), onFailure: throttle() }
  }

  /** The failure itself is not logged if the worker has a listener for `failed`. */
  failed(
    { id, name, attemptsMade }: Job,
    error: Error,
    isDead: boolean,
    hasRetryAfter = false,
  ): void {
    if (!hasRetryAfter && !isDead && retryAfterMs(errorFields(error), () => 0) !== undefined) {
      const needs = 'a RetryAfterError or DelayedError needs a job store'
      this.postponed({ message: `${needs}; job ${id} uses an attempt, and its ordinary back-off` })
    }
    if (this.#hasListener()) return
    const fields = errorFields(error)
    this.#throttles[isDead ? 'dead' : 'failed'](errorText(fields), suppressed => {
      const message = isDead
        ? 'a job has failed and is now a dead letter'
        : 'an attempt of a job has failed'
      const job = { queue: this.#queue, job: name, jobId: id, attempt: attemptsMade + 1 }
      this.#log.warn(message, { ...job, stack: stackText(fields) ?? errorText(fields), suppressed })
    })
  }

  onFailureFailed(message: string, jobId: string): void {
    this.#throttles.onFailure(message, suppressed =>
      this.#log.warn(message, { queue: this.#queue, jobId, suppressed }),
    )
  }

  postponed({ message }: Pick<Error, 'message'>): void {
    this.#postponed.log(suppressed => this.#log.warn(message, { queue: this.#queue, suppressed }))
  }
}

/** Like `LogThrottle.log`, but a frequent error does not hide another one. */
function byCause(clock: Clock): (text: string, write: (suppressed: number) => void) => void {
  const [pauses, causes] = [new LogThrottle(clock, pauseMs), new Set<string>()]
  let suppressed = 0
  return (text, write) => {
    pauses.log(() => causes.clear())
    // A long word with a digit is an id, unlike a status such as 503.
    const cause = text.slice(0, 300).replace(/\S{4,}/g, word => (/\d/.test(word) ? '' : word))
    if (causes.has(cause) || causes.size === maxCauses) return void suppressed++
    causes.add(cause)
    write(suppressed)
    suppressed = 0
  }
}
