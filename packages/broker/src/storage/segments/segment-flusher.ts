// Flushes segment files in the background when `durability` is 'os'. In that mode, a write is
// acknowledged as soon as it is in the page cache. Files are flushed in write order, so a power cut
// loses only the newest writes.
//
// The flusher reports its progress, because a segment file may be removed only after the writes
// that deleted or moved its batches have been flushed.

import type { Clock, Environment, Timer } from '@klamm/base/env'

/**
 * The delay between a write and the start of its fsync. The flush starts later if the previous
 * flush is still running.
 */
const flushDelayMs = 1_000

/** Identifies the latest write to disk, so that the flusher can report what has been flushed. */
export interface CommitPosition {
  /**
   * The id of the newest segment file that has been written to. Older unused files may be removed
   * once this file is flushed, because every segment file begins with the state of all logs.
   */
  readonly segmentId: number
  /**
   * The serial number of the last completed write. Appends and other changes to the logs get their
   * serial numbers from the write queue, and complete in that order.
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
   * Schedules a flush of a segment file. Call this after each LMDB transaction, whose data is then
   * only in the page cache. If `isUrgent` is true, the flush starts without the usual delay.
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
    // `#flushing` settles only when nothing is left to flush, which may never happen on a busy
    // disk. So stop waiting as soon as the next pass over the unflushed files has completed.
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
