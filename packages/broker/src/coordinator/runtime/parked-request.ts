// A request that is waiting for a response from a coordinator shard. It combines the `ReplyTo`
// handle, which the shard stores, with the promise that the caller awaits.

import type { ReplyTo } from './core/outcome.ts'

export class ParkedRequest<Reply> implements ReplyTo<Reply> {
  readonly id: number
  readonly promise: Promise<Reply>
  readonly #signal: AbortSignal
  readonly #onAbort: () => void
  readonly #resolve: (reply: unknown) => void
  readonly #reject: (error: unknown) => void

  /** `onAbort` is called if the signal aborts before the response. */
  constructor(id: number, signal: AbortSignal, onAbort: (request: ParkedRequest<unknown>) => void) {
    this.id = id
    const { promise, resolve, reject } = Promise.withResolvers<Reply>()
    this.promise = promise
    // The cast is safe: replies are created by `answer()`, whose signature requires the reply's
    // type to match the `ReplyTo`.
    this.#resolve = reply => resolve(reply as Reply)
    this.#reject = reject
    this.#signal = signal
    this.#onAbort = () => {
      reject(signal.reason)
      onAbort(this)
    }
    signal.addEventListener('abort', this.#onAbort, { once: true })
  }

  resolve(reply: unknown): void {
    this.#signal.removeEventListener('abort', this.#onAbort)
    this.#resolve(reply)
  }

  reject(error: unknown): void {
    this.#signal.removeEventListener('abort', this.#onAbort)
    this.#reject(error)
  }
}
