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

  /**
   * True once no new clients may be created. This is still false while `close` waits for the
   * consumers, because a running message handler may need to create a client.
   */
  get isClosed(): boolean {
    return this.#isClosed
  }

  adopt(client: OwnedClient): void {
    if (client.closed.aborted) return
    this.#clients.add(client)
    client.closed.addEventListener('abort', () => this.#clients.delete(client), { once: true })
  }

  /**
   * Closes the consumers first, then all other clients. Each of the two steps may take `timeoutMs`.
   * Never rejects.
   *
   * Do not add an `await` before the consumers are closed. A message handler may be the caller, and
   * its consumer must not wait for that handler. After an `await`, the consumer may no longer be
   * able to tell that the call came from the handler.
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
