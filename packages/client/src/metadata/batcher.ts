// Coalesces lookups: keys requested at the same time, or while a request is in flight, are sent
// together in the next request.

interface Batch<R> {
  readonly keys: Set<string>
  readonly result: Promise<R>
}

export class Batcher<R> {
  readonly #send: (keys: readonly string[]) => Promise<R>
  #waiting: Batch<R> | undefined
  #running: Promise<unknown> = Promise.resolve()

  /** `send` receives deduplicated keys and is never called concurrently. */
  constructor(send: (keys: readonly string[]) => Promise<R>) {
    this.#send = send
  }

  /** Resolves with the result of the whole batch, which may include other callers' keys. */
  ask(keys: Iterable<string>): Promise<R> {
    const batch = this.#waiting ?? this.#begin()
    for (const key of keys) batch.keys.add(key)
    return batch.result
  }

  #begin(): Batch<R> {
    const keys = new Set<string>()
    const result = this.#running.then(() => {
      this.#waiting = undefined
      return this.#send([...keys])
    })
    const batch = { keys, result }
    this.#waiting = batch
    this.#running = result.then(
      () => {},
      () => {},
    )
    return batch
  }
}
