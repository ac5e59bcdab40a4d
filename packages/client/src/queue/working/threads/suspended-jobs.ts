// The jobs that were recently suspended in each thread. The handler of one may not have been
// waiting at all, and it cannot wake its job once its thread has ended.

import type { Clock } from '@klamm/base/env'
import { maxSuspendedPerThread } from '../../common/limits.ts'
import type { WakeToken } from '../../steps/step-host.ts'

interface Suspended {
  readonly token: WakeToken
  readonly atMs: number
}

export class SuspendedJobs<Thread extends object> {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #keepMs: number
  /** Oldest first. */
  readonly #ofThreads = new WeakMap<Thread, Suspended[]>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, keepMs: number) {
    this.#clock = clock
    this.#keepMs = keepMs
  }

  /** Returns true for the thread's first job. */
  add(thread: Thread, token: WakeToken): boolean {
    const jobs = this.#ofThreads.getOrInsert(thread, [])
    if (jobs.push({ token, atMs: this.#clock.monotonicMs() }) > maxSuspendedPerThread) jobs.shift()
    return jobs.length === 1
  }

  /** The jobs to wake for a thread that has ended. */
  take(thread: Thread): WakeToken[] {
    const jobs = this.#ofThreads.get(thread) ?? []
    this.#ofThreads.delete(thread)
    const sinceMs = this.#clock.monotonicMs() - this.#keepMs
    return jobs.filter(({ atMs }) => atMs > sinceMs).map(({ token }) => token)
  }
}
