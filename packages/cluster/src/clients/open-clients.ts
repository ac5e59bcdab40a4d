// Tracks the clients that were created from a cluster and are still open. The cluster closes them
// before it stops its brokers, so that they can commit offsets, leave groups and flush records.

import type { Clock } from '@klamm/base/env'
import type { ClientOwner, OwnedClient } from '@klamm/client'

export class OpenClients implements ClientOwner {
  readonly #clock: Clock
  readonly #clients = new Set<OwnedClient>()
  #isClosed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Stays false while consumers are closing, because their handlers may still create clients. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  adopt(client: OwnedClient): void {
    if (client.closed.aborted) return
    this.#clients.add(client)
    client.closed.addEventListener('abort', () => this.#clients.delete(client), { once: true })
  }

  /**
   * Closes the consumers, then all other clients, and allows `timeoutMs` for each of the two steps.
   * Each consumer's `close` is called synchronously, so that the consumer can detect whether the
   * call came from one of its own handlers. Never rejects.
   */
  async close(timeoutMs: number): Promise<void> {
    const consumers = [...this.#clients].filter(({ isConsumer }) => isConsumer)
    await this.#closeAll(consumers, timeoutMs)
    this.#isClosed = true
    await this.#closeAll([...this.#clients], timeoutMs)
  }

  async #closeAll(clients: readonly OwnedClient[], timeoutMs: number): Promise<void> {
    if (clients.length === 0) return
    const closed = Promise.allSettled(clients.map(client => client.close(timeoutMs)))
    // Passing `timeoutMs` to `close` is not enough: the application may already be closing a client
    // with a longer timeout. This timer enforces the limit in that case too.
    const late = Promise.withResolvers<void>()
    const timer = this.#clock.setTimer(timeoutMs, late.resolve)
    await Promise.race([closed, late.promise])
    timer.cancel()
    await Promise.allSettled(clients.map(client => client.destroy()))
  }
}
