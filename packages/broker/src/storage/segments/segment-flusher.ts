// With durability 'os', a storage commit (one transaction of the storage engine) is acknowledged
// once it is in the page cache. This class flushes segment files in the background, in write order,
// so that a power cut loses only the newest storage commits. It reports flush progress, because an
// obsolete segment may be removed only after the storage commits that made it obsolete are flushed.

import type { Clock, Environment, Timer } from '@klamm/base/env'

/**
 * The delay from a storage commit to the start of its flush. The flush starts later if the previous
 * flush is still running.
 */
const flushDelayMs = 1_000

/** How far the store had written when a storage commit completed. */
export interface CommitPosition {
  /**
   * The newest segment that has received its first storage commit (LMDB transaction). That
   * transaction records the state of every log.
   */
  readonly segmentId: number
  /**
   * The number of queued writes (appends and other log changes) that have been written since the
   * store was opened. They are written in order, so this also identifies the last of them.
   */
  readonly item: number
}

export interface SegmentFlusherOptions {
  /** Schedules the delayed flushes. If undefined, only urgent and explicit flushes take place. */
  readonly clock: Pick<Clock, 'setTimer'> | undefined
  readonly onFlushed: (progress: CommitPosition) => void
  readonly onFailure: (error: unknown) => void
}

export class SegmentFlusher {
  readonly #options: SegmentFlusherOptions
  /**
   * The LMDB environments (segment files) that have been written to since their last flush started,
   * oldest first.
   */
  readonly #dirty = new Set<Environment>()
  #progress: CommitPosition = { segmentId: -1, item: 0 }
  #timer: Timer | undefined
  #isDue = false
  #flushing: Promise<void> | undefined
  /** Resolves when the next round of flushes, which has not started yet, has completed. */
  #nextRound: PromiseWithResolvers<void> | undefined

  constructor(options: SegmentFlusherOptions) {
    this.#options = options
  }

  /**
   * Called when a storage commit is in the page cache. With `isUrgent`, the flush starts without
   * the usual delay.
   */
  committed(environment: Environment, progress: CommitPosition, isUrgent: boolean): void {
    this.#dirty.add(environment)
    this.#progress = progress
    if (isUrgent) this.#start()
    else this.#timer ??= this.#options.clock?.setTimer(flushDelayMs, () => this.#start())
  }

  /** Resolves when all storage commits so far are flushed, or a flush has failed. */
  async flush(): Promise<void> {
    this.#start()
    this.#nextRound ??= Promise.withResolvers()
    // Also wait for the next round, not only for `#flushing`: if the disk cannot keep up, flush
    // rounds run back to back and `#flushing` never settles.
    await Promise.race([this.#flushing, this.#nextRound.promise])
  }

  #start(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#isDue = true
    // `#flushing` stays set after a failure, so that no later flush can report success.
    this.#flushing ??= Promise.resolve()
      .then(() => this.#flushWhileDue())
      .catch(this.#options.onFailure)
  }

  async #flushWhileDue(): Promise<void> {
    while (this.#isDue && this.#dirty.size > 0) {
      this.#isDue = false
      const [environments, progress] = [[...this.#dirty], this.#progress]
      const round = this.#nextRound
      this.#nextRound = undefined
      this.#dirty.clear()
      for (const environment of environments) await environment.sync()
      this.#options.onFlushed(progress)
      round?.resolve()
    }
    this.#flushing = undefined
  }
}
