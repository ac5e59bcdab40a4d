// The job's timeout, as the steps of one run see it. Job threads import this file.

import type { Clock } from '@klamm/base/env'
import type { StepHost } from './step-host.ts'

/** A wait ends this long before the job's timeout, because a job that waits must not time out. */
export const timeoutMarginMs = 20

export class RunDeadline {
  readonly #host: StepHost
  readonly #clock: Clock
  #timeoutAtMs: number
  /** The timeout stands still until then, unless it is resumed earlier. */
  #stoppedUntilMs: number | undefined

  constructor(host: StepHost, clock: Clock, timeoutAtMs: number) {
    this.#host = host
    this.#clock = clock
    this.#timeoutAtMs = timeoutAtMs
  }

  /** When a wait in memory must end. */
  get endMs(): number {
    return this.#timeoutAtMs - timeoutMarginMs
  }

  /** As much of `ms` as is left. */
  within(ms: number): number {
    return Math.max(0, Math.min(ms, this.endMs - this.#clock.monotonicMs()))
  }

  /** The next `ms` do not count towards the timeout. */
  stop(nowMs: number, ms: number): void {
    this.#stoppedUntilMs = nowMs + ms
    this.#extend(ms)
  }

  resume(): void {
    if (this.#stoppedUntilMs === undefined) return
    this.#extend(Math.min(0, this.#clock.monotonicMs() - this.#stoppedUntilMs))
    this.#stoppedUntilMs = undefined
  }

  #extend(ms: number): void {
    this.#timeoutAtMs += ms
    this.#host.extendTimeout(ms)
  }
}
