// Controls event delivery to one process on a simulated node. Timers, network data and write
// completions all pass through the gate, which drops them if the process was killed and delays them
// while it is frozen.

import type { Timer } from '@klamm/base/env'
import type { Scheduler } from './scheduler.ts'

interface Held {
  readonly run: () => void
  isCancelled: boolean
}

/** Calls `run`, which is an event of a process, in that process's context. */
export type Around = (run: () => void) => void

export class Gate {
  readonly #scheduler: Scheduler
  readonly #around: Around | undefined
  #isAlive = true
  #frozenUntilMs = 0
  #held: Held[] = []
  #entryCount = 0

  constructor(scheduler: Scheduler, around?: Around) {
    this.#around = around
    this.#scheduler = scheduler
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  /** The number of events delivered. The node's state can change only when this count changes. */
  get entryCount(): number {
    return this.#entryCount
  }

  get isFrozen(): boolean {
    return this.#frozenUntilMs > this.#scheduler.nowMs
  }

  /** Drops all future events, including those already scheduled. */
  kill(): void {
    this.#isAlive = false
    this.#held = []
  }

  /**
   * Pauses the node, like SIGSTOP or a long garbage collection. Events that arrive meanwhile are
   * delivered afterwards, in order, each as a separate scheduler event.
   */
  freeze(durationMs: number): void {
    const untilMs = this.#scheduler.nowMs + durationMs
    if (untilMs <= this.#frozenUntilMs) return
    this.#frozenUntilMs = untilMs
    this.#scheduler.at(untilMs, () => this.#thaw())
  }

  /** Ends a freeze early. */
  wake(): void {
    if (!this.isFrozen) return
    this.#frozenUntilMs = this.#scheduler.nowMs
    this.#scheduler.after(0, () => this.#thaw())
  }

  /**
   * Calls `run` after `delayMs`, as an event of the simulated process. The call is postponed while
   * the process is frozen, and dropped if the process is killed.
   */
  after(delayMs: number, run: () => void): Timer {
    const held: Held = { run, isCancelled: false }
    const timer = this.#scheduler.after(delayMs, () => this.#enter(held))
    return {
      cancel: () => {
        held.isCancelled = true
        timer.cancel()
      },
    }
  }

  /**
   * Calls `run` synchronously, as an event of the simulated process. The call is postponed while
   * the process is frozen, and dropped if the process has been killed.
   */
  enter(run: () => void): void {
    if (!this.#isAlive) return
    if (this.#mustWait) this.#held.push({ run, isCancelled: false })
    else this.#run(run)
  }

  /**
   * Whether a new event must be queued instead of delivered. Events are queued while the process is
   * frozen. To preserve their order, they are also queued until that backlog has been delivered.
   */
  get #mustWait(): boolean {
    return this.isFrozen || this.#held.length > 0
  }

  #enter(held: Held): void {
    if (!this.#isAlive || held.isCancelled) return
    if (this.#mustWait) this.#held.push(held)
    else this.#run(held.run)
  }

  #run(run: () => void): void {
    this.#entryCount += 1
    if (this.#around === undefined) run()
    else this.#around(run)
  }

  #thaw(): void {
    if (this.isFrozen) return
    for (;;) {
      const held = this.#held.shift()
      if (held === undefined) return
      if (held.isCancelled) continue
      this.#run(held.run)
      if (this.#held.length > 0) this.#scheduler.after(0, () => this.#thaw())
      return
    }
  }
}
