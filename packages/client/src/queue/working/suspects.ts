// A worker's jobs that are suspected of having crashed a process; see
// docs/internals/design/job-store.md#jobs-that-crash-their-process.

import type { Clock, Timer } from '@klamm/base/env'
import { suspicions } from '@klamm/protocol/suspicion'
import { aloneHoldMs } from '../../share/core/limits.ts'
import type { Quarantine } from '../../share/core/quarantine.ts'
import { quarantineOf } from '../../share/handler-slots.ts'
import type { HeldJob } from '../store/claim-session.ts'

/** A promise that a failed handler has left behind may crash the process for this long, in ms. */
const afterFailureMs = 5_000

export class Suspects {
  /** True while a job that must run alone holds back all others. */
  hasAlone = false
  readonly #clock: Clock
  readonly #quarantine: Quarantine
  readonly #onChange: () => void
  readonly #timers = new Map<HeldJob, Timer>()
  /** Stands in the quarantine for the suspects that have failed lately. */
  #afterFailure: Timer | undefined

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock
    this.#quarantine = quarantineOf(clock)
    this.#onChange = onChange
  }

  get maxSuspicion(): number {
    return this.#quarantine.maxSuspicion
  }

  /** Returns false if the job must not run in this process now. */
  admit(held: HeldJob): boolean {
    const { suspicion } = held.job
    if (!suspicion) return true
    if (!this.#quarantine.enter(suspicion)) return false
    this.hasAlone ||= suspicion === suspicions.alone
    // Its handler may be waiting for a job that the quarantine keeps out.
    const timer = this.#clock.setTimer(aloneHoldMs, () => this.clear(held))
    this.#timers.set(held, timer)
    return true
  }

  clear(held: HeldJob): void {
    const { suspicion } = held.job
    if (!suspicion) return
    this.#timers.get(held)?.cancel()
    if (!this.#timers.delete(held)) return
    this.#quarantine.leave(suspicion)
    if (suspicion === suspicions.alone) this.hasAlone = false
    if (held.holder?.hasFailed) this.#keepAloneOut()
    this.#onChange()
  }

  clearAll(): void {
    for (const held of [...this.#timers.keys()]) this.clear(held)
    this.#letAloneIn()
  }

  #keepAloneOut(): void {
    this.#letAloneIn()
    if (!this.#quarantine.enter(suspicions.suspect)) return
    this.#afterFailure = this.#clock.setTimer(afterFailureMs, () => {
      this.#letAloneIn()
      this.#onChange()
    })
  }

  #letAloneIn(): void {
    if (this.#afterFailure === undefined) return
    this.#afterFailure.cancel()
    this.#afterFailure = undefined
    this.#quarantine.leave(suspicions.suspect)
  }
}
