// When this broker last was in contact with a quorum, for the report of a recovery. The time is
// stored only while there is no controller, so a healthy cluster writes nothing for it.

import type { Clock } from '@klamm/base/env'
import type { DirectoryFacts } from '../storage/meta-store.ts'

/** In the meta store: the wall time, or false once the broker has had contact again. */
const key = 'lastContactMs'

/**
 * After a silence of this many ms, packets count once they have kept coming for as long. A process
 * that was frozen first reads old packets, whose senders may have gone.
 */
const steadyMs = 1_000

export function storedContactMs(facts: Pick<DirectoryFacts, 'get'>): number | undefined {
  const value = facts.get(key)
  return typeof value === 'number' ? value : undefined
}

export class LastContact {
  readonly #clock: Clock
  readonly #facts: DirectoryFacts
  /** Monotonic: the last packet, and from when packets count. */
  #heardMs: number | undefined
  #countsFromMs = Number.NEGATIVE_INFINITY
  #wallMs: number | undefined
  #isStored: boolean

  constructor(clock: Clock, facts: DirectoryFacts) {
    this.#clock = clock
    this.#facts = facts
    this.#wallMs = storedContactMs(facts)
    this.#isStored = this.#wallMs !== undefined
  }

  get wallMs(): number | undefined {
    return this.#wallMs
  }

  /** Call for each packet from the controller or, on the controller, from another broker. */
  heard(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs > (this.#heardMs ?? nowMs) + steadyMs) this.#countsFromMs = nowMs + steadyMs
    this.#heardMs = nowMs
    if (nowMs < this.#countsFromMs) return
    this.#wallMs = Math.floor(this.#clock.wallMs())
    if (this.#isStored) this.#store(false)
  }

  /** Call when there has been no controller for longer than an election takes. */
  lost(): void {
    if (!this.#isStored && this.#wallMs !== undefined) this.#store(this.#wallMs)
  }

  #store(value: number | false): void {
    this.#isStored = value !== false
    // This may be the last broker, and must not stop for it: a report then lacks the exact time.
    this.#facts.set(key, value).catch(() => undefined)
  }
}
