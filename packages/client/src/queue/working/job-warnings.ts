// Logs what would otherwise go unnoticed in a worker, at a bounded rate.

import { type Logger, LogThrottle } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import { retryAfterMs } from '../common/retry-after.ts'
import { errorFields, errorText, stackText } from '../common/thrown.ts'
import type { Job } from '../types/types.ts'

const pauseMs = 10_000

export class JobWarnings {
  readonly #log: Logger
  readonly #queue: string
  readonly #hasListener: () => boolean
  /** Each has its own, so that many retries cannot hide a dead job. */
  readonly #throttles: Readonly<Record<'failed' | 'dead' | 'postponed', LogThrottle>>

  constructor({ env }: ClientCore, queue: string, hasListener: () => boolean) {
    const throttle = (): LogThrottle => new LogThrottle(env.clock, pauseMs)
    this.#log = env.log
    this.#queue = queue
    this.#hasListener = hasListener
    this.#throttles = { failed: throttle(), dead: throttle(), postponed: throttle() }
  }

  /** The failure itself is not logged if the worker has a listener for `failed`. */
  failed(
    { id, name, attemptsMade }: Job,
    error: Error,
    isDead: boolean,
    hasRetryAfter = false,
  ): void {
    if (!hasRetryAfter && !isDead && retryAfterMs(errorFields(error), () => 0) !== undefined) {
      const needs = 'the delay of a RetryAfterError needs a job store and klamm.version 7'
      this.postponed({ message: `${needs}; job ${id} is retried after its ordinary back-off` })
    }
    if (this.#hasListener()) return
    this.#throttles[isDead ? 'dead' : 'failed'].log(suppressed => {
      const fields = errorFields(error)
      const message = isDead
        ? 'a job has failed and is now a dead letter'
        : 'an attempt of a job has failed'
      const job = { queue: this.#queue, job: name, jobId: id, attempt: attemptsMade + 1 }
      this.#log.warn(message, { ...job, stack: stackText(fields) ?? errorText(fields), suppressed })
    })
  }

  postponed({ message }: Pick<Error, 'message'>): void {
    this.#throttles.postponed.log(suppressed =>
      this.#log.warn(message, { queue: this.#queue, suppressed }),
    )
  }
}
