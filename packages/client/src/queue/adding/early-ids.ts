// Helps to cancel and signal a job with a chosen id that has not reached the store yet. The store
// applies such a change to the jobs that were added before it, and not to one that reuses the id.

import type { Clock } from '@klamm/base/env'

const maxRemembered = 10_000
/** How long a store keeps a change for a job that has not arrived. */
const keptMs = 7 * 86_400_000

export class EarlyIds {
  readonly #clock: Clock
  /** The latest ids of jobs that were not sent straight to the store, and their times. */
  readonly #ids = new Map<string, number>()
  #addedAt = 0
  #changedAt = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns a time for a job's header. It is after that of every change so far. */
  next(): number {
    this.#addedAt = Math.max(Math.floor(this.#clock.wallMs()), this.#addedAt, this.#changedAt + 1)
    return this.#addedAt
  }

  /** Returns the time for the job's header. */
  adding(id: string, at: number = this.next()): number {
    this.#ids.delete(id)
    if (this.#ids.size >= maxRemembered) this.#ids.delete(this.#ids.keys().next().value as string)
    this.#addedAt = Math.max(this.#addedAt, at)
    this.#ids.set(id, at)
    return at
  }

  /** Returns the time of the last job with the id, if any. Later jobs get a higher one. */
  replacing(id: string): number | undefined {
    this.#changedAt = Math.max(this.#changedAt, this.#ids.get(id) ?? 0)
    return this.#ids.get(id)
  }

  /** Returns the time for a cancellation or a signal. No job so far has a later one. */
  changing(): number {
    this.#changedAt = Math.max(Math.floor(this.#clock.wallMs()), this.#addedAt, this.#changedAt)
    return this.#changedAt
  }

  timeOf(id: string): number | undefined {
    return this.#ids.get(id)
  }

  /** Whether a job with the id may still be on its way. */
  has(id: string): boolean {
    const addedAt = this.#ids.get(id)
    return addedAt !== undefined && this.#clock.wallMs() - addedAt < keptMs
  }

  /** For a job that was cancelled or removed, unless one was added after `addedAt`. */
  forget(id: string, addedAt: number | undefined): void {
    if (this.#ids.get(id) === addedAt) this.#ids.delete(id)
  }
}
