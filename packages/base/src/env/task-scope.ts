// Structured concurrency: tasks spawned in a scope finish before its owner does.

/**
 * Owns background tasks. Disposing the scope aborts its signal and waits for all tasks to finish,
 * so no task outlives its owner and no promise is left floating.
 */
export class TaskScope implements AsyncDisposable {
  readonly #abort = new AbortController()
  readonly #running = new Set<Promise<void>>()
  readonly #onFailure: (task: string, error: unknown) => void

  /** `onFailure` is called for every task that fails before the scope is disposed. */
  constructor(onFailure: (task: string, error: unknown) => void) {
    this.#onFailure = onFailure
  }

  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** Starts `work`. Does nothing after disposal, since the work would be aborted immediately. */
  spawn(task: string, work: (signal: AbortSignal) => Promise<void>): void {
    if (this.signal.aborted) return
    const running = work(this.signal)
      .catch((error: unknown) => {
        if (!this.signal.aborted) this.#onFailure(task, error)
      })
      .finally(() => this.#running.delete(running))
    this.#running.add(running)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort(new Error('the task was aborted because its TaskScope was disposed'))
    while (this.#running.size > 0) await Promise.all(this.#running)
  }
}
