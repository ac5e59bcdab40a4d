// With durability 'os' a commit is acknowledged from the page cache. This flushes the segments in
// the background, in the order in which they were written, so that a power cut costs only the
// newest commits; and it reports what is flushed, because only then may older copies be deleted.

import type { Clock, Environment, Timer } from '@klamm/base/env'

/** From a commit to the start of its flush, unless the disk is still busy with the one before. */
const flushDelayMs = 1_000

/** How far the commits of the store go. */
export interface Progress {
  /** The newest segment that has its checkpoint. */
  readonly segmentId: number
  /** The number of the last item of the commit queue. */
  readonly item: number
}

export interface SegmentFlusherOptions {
  /** Undefined: flushes are not started by time. */
  readonly clock: Pick<Clock, 'setTimer'> | undefined
  readonly onFlushed: (progress: Progress) => void
  readonly onFailure: (error: unknown) => void
}

export class SegmentFlusher {
  readonly #options: SegmentFlusherOptions
  /** With commits that no flush has begun for, the oldest first. */
  readonly #dirty = new Set<Environment>()
  #progress: Progress = { segmentId: -1, item: 0 }
  #timer: Timer | undefined
  #isDue = false
  #flushing: Promise<void> | undefined

  constructor(options: SegmentFlusherOptions) {
    this.#options = options
  }

  /** A commit is in the page cache. `isUrgent`: it is flushed without the usual delay. */
  committed(environment: Environment, progress: Progress, isUrgent: boolean): void {
    this.#dirty.add(environment)
    this.#progress = progress
    if (isUrgent) this.#start()
    else this.#timer ??= this.#options.clock?.setTimer(flushDelayMs, () => this.#start())
  }

  /** Resolves when all commits so far are flushed, or that has failed. */
  async flush(): Promise<void> {
    this.#start()
    await this.#flushing
  }

  #start(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#isDue = true
    // After a failure it stays set: no later flush may count.
    this.#flushing ??= Promise.resolve()
      .then(() => this.#flushWhileDue())
      .catch(this.#options.onFailure)
  }

  async #flushWhileDue(): Promise<void> {
    while (this.#isDue && this.#dirty.size > 0) {
      this.#isDue = false
      const [environments, progress] = [[...this.#dirty], this.#progress]
      this.#dirty.clear()
      for (const environment of environments) await environment.sync()
      this.#options.onFlushed(progress)
    }
    this.#flushing = undefined
  }
}
