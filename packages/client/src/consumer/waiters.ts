// Lets callers wait for a condition on the consumer, such as having joined or caught up.

import type { KafkaError } from '../errors.ts'
import { unlessAborted } from '../network/with-timeout.ts'

interface Waiter {
  readonly condition: () => boolean
  readonly promise: PromiseWithResolvers<void>
}

export class Waiters {
  readonly #waiters = new Set<Waiter>()
  #failure: KafkaError | undefined

  /** Resolves once `condition` is true. Rejects with the error passed to `fail`, or ERR_ABORTED. */
  async until(condition: () => boolean, signal?: AbortSignal): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    if (condition()) return
    const waiter = { condition, promise: Promise.withResolvers<void>() }
    this.#waiters.add(waiter)
    try {
      await unlessAborted(waiter.promise.promise, signal)
    } finally {
      this.#waiters.delete(waiter)
    }
  }

  /** Re-evaluates the waiters' conditions after a state change. */
  check(): void {
    for (const waiter of this.#waiters) {
      if (!waiter.condition()) continue
      this.#waiters.delete(waiter)
      waiter.promise.resolve()
    }
  }

  /** Rejects all current and future waiters. */
  fail(error: KafkaError): void {
    this.#failure ??= error
    for (const { promise } of this.#waiters) promise.reject(error)
    this.#waiters.clear()
  }
}
