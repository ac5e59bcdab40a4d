// Tells whether the `signal` of `run` has interrupted a handler. Any handler may watch that signal
// and return early, except one that has aborted it itself, to stop after its message.

import { type TrackedTask, trackedTask } from '../../default-env.ts'

export class RunSignal {
  /** The running calls that have not aborted the signal. */
  readonly #calls = new Set<TrackedTask>()
  #hasAborted = false

  /** Call this from the signal's listener, which runs in the context of the code that aborts. */
  onAbort(): void {
    this.#hasAborted = true
    for (const call of this.#calls) if (call.isCurrent) this.#calls.delete(call)
  }

  /** Calls `handler`, and resolves with true if it may have given up because of the signal. */
  async interrupts(handler: () => unknown): Promise<boolean> {
    const call = trackedTask()
    this.#calls.add(call)
    try {
      await call.run(async () => await handler())
      return this.#hasAborted && this.#calls.has(call)
    } finally {
      this.#calls.delete(call)
      call.end()
    }
  }
}
