// What the runs of one `simulate` call know of locks that span several real calls. Such a lock is
// outside the simulation, so it outlives a kill and a run.
// See docs/internals/design/testing.md#locks.

import { nodeClock } from '@klamm/base/node'
import { type Owner, runAs } from './node-globals.ts'

/** Stops a killed process that makes calls in a loop without a timer. */
const maxLateCalls = 1_000
/** In real time: how long the end of a run waits for killed processes. */
const maxFinishMs = 5_000
const pollMs = 5

export class RealLocks {
  /** Whether the user has declared such locks. */
  readonly areExpected: boolean
  /** The latest aimed fault in a process that had made real calls. */
  lastFault: string | undefined
  /** The option `realTimeout`. */
  readonly timeoutMs: number | undefined
  /** The calls that the simulation holds up, by the function that lets each continue. */
  readonly #held = new Map<() => void, Owner>()
  #lateCallCount = 0

  constructor(areExpected = false, timeoutMs?: number) {
    this.areExpected = areExpected
    this.timeoutMs = timeoutMs
  }

  /** Returns the function that resumes the call. `finishKilled` does so for a dead process. */
  hold(owner: Owner, resume: () => void): () => void {
    this.#held.set(resume, owner)
    return () => {
      this.#held.delete(resume)
      resume()
    }
  }

  /** Lets killed processes continue without timers and network, to release their locks. */
  finishKilled(): void {
    for (const [resume, owner] of this.#held) {
      if (owner.isAlive()) continue
      owner.lateCalls ??= 0
      this.#held.delete(resume)
      resume()
    }
  }

  /** A real call of such a process. */
  async lateCall<T>(owner: Owner, work: Promise<T> | (() => Promise<T>)): Promise<T> {
    owner.lateCalls = (owner.lateCalls ?? 0) + 1
    if (owner.lateCalls > maxLateCalls) return await new Promise(() => {})
    this.#lateCallCount += 1
    try {
      return await (typeof work === 'function' ? runAs(undefined, work) : work)
    } finally {
      this.#lateCallCount -= 1
    }
  }

  /** Call it when all processes of a run are dead. */
  async endRun(): Promise<void> {
    if (this.areExpected) {
      this.finishKilled()
      const endMs = nodeClock.monotonicMs() + maxFinishMs
      do await nodeClock.sleep(pollMs)
      while (this.#lateCallCount > 0 && nodeClock.monotonicMs() < endMs)
    }
    this.#held.clear()
  }
}
