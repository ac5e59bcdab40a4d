// Counts how often a turn of the event loop has waited for the disk, so that loops over job tables
// and index pages can stop early. While the page cache serves every read, this sets no timer.

import type { Clock, StorageEngine } from '@klamm/base/env'
import type { ReadAllowance } from './store-api.ts'

/** The step that reaches a limit is finished, and the turn must still stay within ten waits. */
const maxWaits = { background: 2, awaited: 4 }
const coldMs = 10_000

export class TurnAllowance implements ReadAllowance {
  readonly #engine: StorageEngine
  readonly #clock: Pick<Clock, 'setTimer' | 'monotonicMs'> | undefined
  /** The engine's count of waits before this turn. If that is too low, a loop stops early once. */
  #countBefore: number
  #isResetting = false
  #coldUntilMs: number | undefined

  constructor(engine: StorageEngine, clock: Pick<Clock, 'setTimer' | 'monotonicMs'> | undefined) {
    this.#engine = engine
    this.#clock = clock
    this.#countBefore = this.#count
  }

  get isCold(): boolean {
    if (this.#waits() > 0 || this.#engine.reads?.isUncached === true) return true
    if (this.#coldUntilMs === undefined) return false
    if ((this.#clock?.monotonicMs() ?? 0) >= this.#coldUntilMs) this.#coldUntilMs = undefined
    return this.#coldUntilMs !== undefined
  }

  mayRead(isAwaited = false): boolean {
    return this.#waits() < maxWaits[isAwaited ? 'awaited' : 'background']
  }

  get #count(): number {
    return this.#engine.reads?.waits.count ?? 0
  }

  #waits(): number {
    const waits = this.#count - this.#countBefore
    if (waits === 0 || this.#clock === undefined) return 0
    if (this.#isResetting) return waits
    this.#isResetting = true
    this.#coldUntilMs = this.#clock.monotonicMs() + coldMs
    this.#clock.setTimer(0, () => {
      this.#isResetting = false
      this.#countBefore = this.#count
    })
    return waits
  }
}
