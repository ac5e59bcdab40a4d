// Holds the underlying Klamm client of a connected KafkaJS producer or admin client. Repeated and
// concurrent `connect` calls share one underlying client.

import type { ClientCore } from '../core.ts'

export class ClientHolder<C extends { readonly core: ClientCore }> {
  readonly #open: () => Promise<C>
  #opening: Promise<void> | undefined
  #client: C | undefined
  /** Number of calls to `disconnect`. */
  #disconnectCount = 0

  /** `open` must release its resources if it rejects. */
  constructor(open: () => Promise<C>) {
    this.#open = open
  }

  /** The underlying Klamm client; undefined while disconnected. */
  get client(): C | undefined {
    return this.#client
  }

  connect(): Promise<void> {
    this.#opening ??= this.#connect()
    return this.#opening
  }

  /**
   * Releases the connected client and returns it, so that the caller can close it. If a client is
   * still connecting, returns undefined. That client is closed automatically once it connects.
   */
  disconnect(): C | undefined {
    const client = this.#client
    this.#client = undefined
    this.#opening = undefined
    this.#disconnectCount += 1
    return client
  }

  async #connect(): Promise<void> {
    const count = this.#disconnectCount
    try {
      const client = await this.#open()
      if (this.#disconnectCount === count) this.#client = client
      else await client.core[Symbol.asyncDispose]()
    } catch (error) {
      if (this.#disconnectCount === count) this.#opening = undefined
      throw error
    }
  }
}
