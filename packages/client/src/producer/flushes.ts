// Tracks flushes, each of which waits for the sends that started before it.

/** The `send` calls that started between two consecutive flushes. */
export interface Generation {
  open: number
  readonly waiters: (() => void)[]
}

/**
 * Groups `send` calls into generations, separated by flushes. Invariant: every generation except
 * the last has a flush waiting for it.
 */
export class Flushes {
  #generations: Generation[] = [{ open: 0, waiters: [] }]

  /** True while a flush is waiting. */
  get isFlushing(): boolean {
    return this.#generations.length > 1
  }

  /** Registers a `send()` call. Pass the returned generation to `ended()` when the call settles. */
  begun(): Generation {
    const last = this.#generations[this.#generations.length - 1] as Generation
    last.open += 1
    return last
  }

  ended(generation: Generation): void {
    generation.open -= 1
    if (generation.open > 0) return
    while (this.#generations.length > 1) {
      const first = this.#generations[0] as Generation
      if (first.open > 0) return
      this.#generations.shift()
      for (const waiter of first.waiters) waiter()
    }
  }

  /**
   * Invokes `done` once all `send()` calls started so far have settled. If they have already
   * settled, `done` is invoked synchronously.
   */
  flush(done: () => void): void {
    const last = this.#generations[this.#generations.length - 1] as Generation
    if (last.open === 0 && !this.isFlushing) {
      done()
      return
    }
    // If no `send()` has started since the previous flush, both flushes complete together.
    const waited = last.open > 0 ? last : (this.#generations.at(-2) as Generation)
    waited.waiters.push(done)
    if (waited === last) this.#generations.push({ open: 0, waiters: [] })
  }
}
