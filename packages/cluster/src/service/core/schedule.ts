// Divides the time from a signal to the exit among the phases of the shutdown.

import type { Plan } from './events.ts'

/** How long a worker needs to return a job whose handler ignores its abort signal, in ms. */
const abortGraceMs = 1_200

/** The most that the hand-over leaves for the broker's flush and `after`, in ms. */
const lastMs = 5_000

/** Each member that ends in `UntilMs` is a monotonic time. */
export class Schedule {
  /** Workers take jobs until `before` has ended, or until this time. */
  readonly beforeUntilMs: number
  /** For requests, jobs, the host's other processes and leaving. */
  readonly waitUntilMs: number
  /** Resources that take longer go on closing beside the hand-over. */
  readonly resourcesUntilMs: number
  readonly handOverUntilMs: number
  readonly exitUntilMs: number
  /** What outboxes and producers get to flush, however late it is, in ms. */
  readonly flushMs: number
  readonly #leave: boolean

  constructor({ timeoutMs, leave, steps }: Plan, signalMs: number) {
    this.beforeUntilMs = signalMs + timeoutMs / 3
    this.waitUntilMs = signalMs + (timeoutMs * 3) / 4
    this.resourcesUntilMs = signalMs + (timeoutMs * 4) / 5
    this.exitUntilMs = signalMs + timeoutMs
    const share = steps.includes('after') ? 1 / 8 : 1 / 12
    this.handOverUntilMs = this.exitUntilMs - Math.min(timeoutMs * share, lastMs)
    this.flushMs = timeoutMs / 25
    this.#leave = leave
  }

  /** The limits of jobs and requests, if the workers begin to close at `nowMs`. */
  finishing(nowMs: number): { jobsMs: number; requestsUntilMs: number; untilMs: number } {
    const leftMs = Math.max(0, this.waitUntilMs - nowMs)
    // When time is short, handlers still get a moment before they are aborted.
    const jobsMs = Math.max(leftMs / 8, (this.#leave ? leftMs / 2 : leftMs) - abortGraceMs)
    const requestsUntilMs = Math.max(nowMs + jobsMs, this.beforeUntilMs)
    const untilMs = Math.min(requestsUntilMs + abortGraceMs, this.waitUntilMs)
    return { jobsMs, requestsUntilMs, untilMs }
  }
}
