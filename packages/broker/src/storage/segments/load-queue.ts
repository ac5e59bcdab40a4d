// Runs a store's reads in other threads, a few at a time and in the order of their requests.

import type { Clock, StorageEngine, ValuePart } from '@klamm/base/env'
import { Fifo } from './fifo.ts'
import type { ReadCounts } from './store-api.ts'

export interface Load {
  /** The storage environment. */
  readonly name: string
  /** Called at its start. Returns none if it is no longer wanted. */
  readonly parts: () => readonly ValuePart[]
  /** Gets the unverified bytes, or undefined if there are none. Must not throw. */
  readonly done: (bytes: Uint8Array | undefined) => void
}

export class LoadQueue {
  readonly #engine: StorageEngine
  readonly #clock: Pick<Clock, 'monotonicMs'> | undefined
  readonly #waiting = new Fifo<readonly [Load, requestedMs: number]>()
  readonly #counts = { count: 0, bytes: 0, waitMs: 0 }
  #freeCount: number

  constructor(
    engine: StorageEngine,
    clock: Pick<Clock, 'monotonicMs'> | undefined,
    maxRunning: number,
  ) {
    this.#engine = engine
    this.#clock = clock
    this.#freeCount = maxRunning
  }

  /** The loads that have not started. */
  get size(): number {
    return this.#waiting.size
  }

  get counts(): ReadCounts {
    const { count = 0, totalMs = 0 } = this.#engine.reads?.waits ?? {}
    return { ...this.#counts, blockingCount: count, blockingMs: totalMs }
  }

  add(load: Load): void {
    this.#waiting.push([load, this.#clock?.monotonicMs() ?? 0])
    if (this.#freeCount > 0) void this.#run()
  }

  async #run(): Promise<void> {
    this.#freeCount -= 1
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      const [load, requestedMs] = next
      const parts = load.parts()
      const bytes = await (parts.length > 0
        ? this.#engine.reads?.load(load.name, parts)
        : undefined)
      this.#counts.count += parts.length
      this.#counts.bytes += bytes?.length ?? 0
      this.#counts.waitMs += (this.#clock?.monotonicMs() ?? 0) - requestedMs
      load.done(bytes)
    }
    this.#freeCount += 1
  }
}
