// A simulated disk with asynchronous writes, which are queued until they are flushed. A crash
// preserves the flushed writes and a random prefix of the others.

import { assert, type Random } from '@klamm/base'
import type { Write } from '../ready.ts'
import { applyWrite } from '../stored-state.ts'
import type { PersistedState, Term } from '../types.ts'

export class SimDisk {
  #state: PersistedState
  #queue: { readonly readyId: number; readonly write: Write }[] = []
  /** The disk is corrupt, so none of its state can be trusted. */
  isDamaged = false

  constructor(state: PersistedState) {
    this.#state = state
  }

  /** The flushed state, which is guaranteed to survive a power failure. */
  get state(): PersistedState {
    return this.#state
  }

  get queueLength(): number {
    return this.#queue.length
  }

  enqueue(readyId: number, write: Write): void {
    this.#queue.push({ readyId, write })
  }

  /** Flushes the oldest write and returns the ID of its `Ready`. */
  flushNext(): number {
    const next = this.#queue.shift()
    assert(next !== undefined, 'there is a write to flush')
    this.#state = applyWrite(this.#state, next.write)
    return next.readyId
  }

  crash(random: Random): void {
    const kept = random.below(this.#queue.length + 1)
    for (let i = 0; i < kept; i++) this.flushNext()
    this.#queue = []
  }

  get lastIndex(): number {
    return this.#state.logStart.index + this.#state.entries.length
  }

  /** Returns undefined if `index` is outside the log. */
  termAt(index: number): Term | undefined {
    const { entries, logStart } = this.#state
    if (index === logStart.index) return logStart.term
    return entries[index - logStart.index - 1]?.term
  }
}
