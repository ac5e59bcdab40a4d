// Keeps what was last read about each of thousands of groups or queues. A request reads those that
// have waited longest, until its time is up, so the next request continues where it stopped.

import type { Clock } from '@klamm/base/env'

/** An older value counts as unknown. */
export const maxSweptAgeMs = 120_000

/** The maximum number of values that are kept. Further names stay unknown. */
export const maxSwept = 20_000

export interface SweepPlan<T> {
  readonly names: readonly string[]
  /** No chunk starts after this many ms. The first one always does. */
  readonly budgetMs: number
  readonly chunkSize: number
  /** A value is not read again within this many ms. Default: 1,000. */
  readonly freshMs?: number
  /** Resolves with one value for each name. */
  readonly read: (names: readonly string[]) => Promise<readonly T[]>
}

export class Sweep<T> {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #entries = new Map<string, { readonly value: T; readonly readAtMs: number }>()

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** Drops the values of groups or queues that no longer exist. */
  keepOnly(names: readonly string[]): void {
    const kept = new Set(names)
    for (const name of this.#entries.keys()) if (!kept.has(name)) this.#entries.delete(name)
  }

  async advance({
    names,
    budgetMs,
    chunkSize,
    freshMs = 1_000,
    read,
  }: SweepPlan<T>): Promise<void> {
    const startMs = this.#clock.monotonicMs()
    const ageOf = (name: string): number =>
      startMs - (this.#entries.get(name)?.readAtMs ?? -Number.MAX_SAFE_INTEGER)
    let room = maxSwept - this.#entries.size
    const due = names
      .filter(name => (this.#entries.has(name) ? ageOf(name) >= freshMs : room-- > 0))
      .sort((a, b) => ageOf(b) - ageOf(a))
    for (let first = 0; first < due.length; first += chunkSize) {
      const chunk = due.slice(first, first + chunkSize)
      const values = await read(chunk)
      const readAtMs = this.#clock.monotonicMs()
      for (const [i, name] of chunk.entries()) {
        this.#entries.set(name, { value: values[i] as T, readAtMs })
      }
      if (readAtMs - startMs >= budgetMs) return
    }
  }

  /** Keeps a value that was read outside of `advance`, if there is room. */
  put(name: string, value: T): void {
    if (!this.#entries.has(name) && this.#entries.size >= maxSwept) return
    this.#entries.set(name, { value, readAtMs: this.#clock.monotonicMs() })
  }

  /** The values that are kept, however old they are. */
  values(): T[] {
    return Array.from(this.#entries.values(), ({ value }) => value)
  }

  /** Undefined unless the value was read recently. */
  get(name: string): T | undefined {
    const entry = this.#entries.get(name)
    const isRecent = entry && this.#clock.monotonicMs() - entry.readAtMs <= maxSweptAgeMs
    return isRecent ? entry.value : undefined
  }

  /** The last value, however old it is. */
  last(name: string): T | undefined {
    return this.#entries.get(name)?.value
  }
}
