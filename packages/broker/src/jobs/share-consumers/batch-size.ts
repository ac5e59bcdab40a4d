// Sizes the batches of a share consumer that has not set `max.poll.records`. It runs its records
// in turn, so further ones wait there, past more urgent jobs and while other workers are idle. It
// therefore gets several only while it has been quick, and only of the kinds that it was quick at.

import type { Job } from '../state/job.ts'

/** A batch that takes longer, until its last acknowledgement, starts over at one job. */
const slowMs = 1_000
/** So does a pause of this length, because the jobs after it may be unlike those before. */
const pauseMs = 3_000
/** What a batch should take at the speed of the last one. */
const targetMs = 250
/** This many quick jobs earn one place in a batch. */
const jobsPerPlace = 4
/** If the batches of three brokers turn out slow, a job has 12 s of `max.poll.interval.ms`. */
const maxSize = 8
/** Jobs with further names are delivered singly. */
const maxNames = 100

/** For one member and one partition. Times are monotonic. */
export class BatchSize {
  readonly #quickNames = new Set<string>()
  #quickCount = 0
  #size = 1
  #open: { readonly names: readonly string[]; readonly atMs: number } | undefined
  #endedMs = 0

  /** The limit of the next fetch, and a test for each job that it is about to get. */
  next(nowMs: number): { readonly size: number; readonly fits: (job: Job) => boolean } {
    if (nowMs - this.#endedMs > pauseMs) this.#reset()
    let first: Job | undefined
    const fits = (job: Job): boolean => {
      first ??= job
      // A batch is listed by job number, so it cannot express priorities.
      const isAlike = job.rules?.priority === first.rules?.priority
      return job === first || (isAlike && this.#isQuick(first) && this.#isQuick(job))
    }
    return { size: this.#open === undefined ? this.#size : 1, fits }
  }

  delivered(names: readonly string[], nowMs: number): void {
    if (names.length > 0) this.#open ??= { names, atMs: nowMs }
  }

  /** Call when the member has acknowledged all of its jobs. */
  finished(nowMs: number): void {
    if (this.#open === undefined) return
    const { names, atMs } = this.#open
    this.#open = undefined
    this.#endedMs = nowMs
    if (nowMs - atMs >= slowMs) {
      this.#reset()
      return
    }
    for (const name of names) if (this.#quickNames.size < maxNames) this.#quickNames.add(name)
    this.#quickCount += names.length
    const bySpeed = (names.length * targetMs) / Math.max(1, nowMs - atMs)
    this.#size = Math.floor(Math.min(maxSize, bySpeed, this.#quickCount / jobsPerPlace)) || 1
  }

  #isQuick({ name }: Job): boolean {
    return this.#quickNames.has(name)
  }

  #reset(): void {
    this.#quickNames.clear()
    this.#quickCount = 0
    this.#size = 1
  }
}
