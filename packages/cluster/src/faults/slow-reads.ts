// Simulates a disk that is slow to read, and has no page cache. It delays the loads of old records,
// also with a storage engine that keeps them in memory.

import { type Clock, type DiskReads, Notifier, type StorageEngine } from '@klamm/base/env'

export class SlowReads {
  readonly #clock: Clock
  readonly #changed: Notifier
  #delayMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#changed = new Notifier(clock)
  }

  /** Also applies to the reads that are waiting. */
  set delayMs(delayMs: number) {
    this.#delayMs = delayMs
    this.#changed.notify()
  }

  /** Returns a getter for the engine's `reads`. */
  of({ reads }: StorageEngine): () => DiskReads | undefined {
    const slow: DiskReads = {
      waits: reads?.waits ?? { count: 0, totalMs: 0 },
      isUncached: true,
      copy: (part, target, mayWait) => (mayWait && reads?.copy(part, target, true)) || 'unknown',
      load: async parts => {
        await reads?.load(parts)
        const startMs = this.#clock.monotonicMs()
        for (let leftMs = this.#delayMs; leftMs > 0;) {
          await this.#changed.wait(Math.ceil(leftMs))
          leftMs = startMs + this.#delayMs - this.#clock.monotonicMs()
        }
      },
    }
    return () => (this.#delayMs > 0 ? slow : reads)
  }
}
