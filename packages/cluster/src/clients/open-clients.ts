// Tracks the clients that were created from a cluster and are still open. The cluster closes them
// before it stops its brokers, so that they can commit offsets, leave groups and flush records.

import type { Clock } from '@klamm/base/env'
import type { ClientOwner, OwnedClient } from '@klamm/client'

/** How long `close` waits for a consumer or a producer by default, in ms. */
export const defaultCloseMs = 5_000

export class OpenClients implements ClientOwner {
  /** The clock that the clients follow. Undefined for real time. */
  clock: Clock | undefined
  /** @private */
  isExiting = false
  /** @private Whether a worker has closed with such results while the process was exiting. */
  hasUnconfirmedResults = false
  readonly #clock: Clock
  readonly #clients = new Set<OwnedClient>()
  #isClosed = false
  #closesNewWorkers = false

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
    const onClosed = (): void => {
      this.#clients.delete(client)
      this.#noteResults(client)
    }
    client.closed.addEventListener('abort', onClosed, { once: true })
    // Not at once, because a worker starts after it has been adopted.
    if (this.#closesNewWorkers && client.kind === 'worker')
      void Promise.resolve().then(() => this.#closeOne(client, 0))
  }

  /**
   * Closes the consumers first, then all other clients. Each step may take `timeoutMs`, or else
   * each client's default, plus the time to return unfinished work. Never rejects.
   *
   * Do not add an `await` before the consumers are closed. A message handler may be the caller, and
   * its consumer must not wait for that handler. After an `await`, the consumer may no longer be
   * able to tell that the call came from the handler.
   */
  async close(timeoutMs?: number): Promise<void> {
    await this.closeConsumers(timeoutMs)
    this.#isClosed = true
    await Promise.all([...this.#clients].map(client => this.#closeOne(client, timeoutMs)))
  }

  async closeConsumers(timeoutMs: number | undefined): Promise<void> {
    await Promise.all(this.#consumers.map(client => this.#closeOne(client, timeoutMs)))
  }

  /** Closes the consumers that run the application's handlers, and any worker that starts later. */
  async closeHandlers(timeoutMs: number | undefined): Promise<void> {
    this.#closesNewWorkers = true
    const handling = this.#consumers.filter(({ kind }) => kind !== 'outbox')
    await Promise.all(handling.map(client => this.#closeOne(client, timeoutMs)))
  }

  get hasConsumers(): boolean {
    return this.#consumers.length > 0
  }

  get #consumers(): OwnedClient[] {
    return [...this.#clients].filter(({ isConsumer }) => isConsumer)
  }

  /** Closes all clients without waiting for anything, for when no broker runs. Never rejects. */
  async destroy(): Promise<void> {
    this.#isClosed = true
    await this.discard()
  }

  /** Like `destroy`, but new clients may be created. */
  async discard(): Promise<void> {
    const clients = [...this.#clients]
    for (const client of clients) client.close(0).catch(() => {})
    await Promise.allSettled(clients.map(client => client.destroy()))
  }

  async #closeOne(client: OwnedClient, givenMs: number | undefined): Promise<void> {
    // Clients accept only whole numbers that a timer can hold.
    const wantedMs = Math.ceil(givenMs ?? client.defaultCloseMs ?? defaultCloseMs)
    const timeoutMs = Math.min(wantedMs, 2 ** 31 - 1)
    const { closeOverrunMs } = client
    const closed = Promise.allSettled([client.close(timeoutMs)])
    // Passing `timeoutMs` to `close` is not enough: the application may already be closing a client
    // with a longer timeout. These timers enforce the limit in that case too. The second starts
    // when the first fires, so that a blocked event loop does not use up both.
    const late = Promise.withResolvers<void>()
    let timer = this.#clock.setTimer(timeoutMs, () => {
      if (closeOverrunMs === undefined) late.resolve()
      else timer = this.#clock.setTimer(closeOverrunMs, late.resolve)
    })
    await Promise.race([closed, late.promise])
    timer.cancel()
    await Promise.allSettled([client.destroy()])
    this.#noteResults(client)
  }

  #noteResults(client: OwnedClient): void {
    if (this.isExiting && client.hasUnconfirmedResults?.()) this.hasUnconfirmedResults = true
  }
}
