// Lets the queues, workers and event readers of one `Kafka` share their connections; see
// docs/internals/design/job-store.md#shared-connections. To each of them, the pool behaves like
// one of its own: its fetches are answered in order, and closing it rejects only its own requests.

import { KafkaError } from '../errors.ts'
import { fetchersPerConnection } from '../limits.ts'
import { type BrokerAccess, Brokers, type BrokersOptions, type PoolUser } from './brokers.ts'

export class SharedBrokers {
  #pool: Brokers | undefined
  /** The users by their number. A number is reused, so that the connections stay full. */
  readonly #users = new Map<number, BrokersOptions>()

  /**
   * Adds a user, which must dispose of the result. The connections close with the last user. The
   * options of all users must be the same, apart from their callbacks.
   */
  join(options: BrokersOptions): BrokerAccess {
    const users = this.#users
    let number = 0
    while (users.has(number)) number += 1
    users.set(number, options)
    this.#pool ??= new Brokers({
      ...options,
      isShared: true,
      onStaleMetadata: () => {
        for (const user of users.values()) user.onStaleMetadata()
      },
      onSilent: () => {
        for (const user of users.values()) user.onSilent()
      },
    })
    const pool = this.#pool
    const sharedLane = `fetch-${Math.floor(number / fetchersPerConnection)}`
    const user: PoolUser = { calls: new Set(), sharedLane, ownLane: `fetch-of-${number}` }
    return accessOf(pool, user, async () => {
      users.delete(number)
      if (users.size > 0) return
      this.#pool = undefined
      await pool[Symbol.asyncDispose]()
    })
  }
}

function accessOf(pool: Brokers, user: PoolUser, leave: () => Promise<void>): BrokerAccess {
  let closed: KafkaError | undefined
  /** For each broker, settles when the user's fetches so far have been answered. */
  const answered = new Map<unknown, Promise<unknown>>()
  return {
    request(target, schema, body, options) {
      if (closed !== undefined) return Promise.reject(closed)
      const response = pool.request(target, schema, body, { ...options, user })
      if (options?.lane !== 'fetch' || options.signal !== undefined) return response
      // A share session needs its responses in order. A request that can be aborted is not part of
      // one, and must not wait for others once it has been aborted.
      const settled = Promise.allSettled([answered.get(target), response]).then(() => {})
      answered.set(target, settled)
      return settled.then(() => response)
    },
    post: (target, schema, body, options) =>
      closed ? Promise.reject(closed) : pool.post(target, schema, body, { ...options, user }),
    versionFor: (...args) => (closed ? Promise.reject(closed) : pool.versionFor(...args)),
    learn: (...args) => pool.learn(...args),
    another: avoided => pool.another(avoided),
    get known() {
      return pool.known
    },
    async [Symbol.asyncDispose]() {
      if (closed !== undefined) return
      closed = new KafkaError('ERR_CLOSED', 'the client was closed')
      pool.remove(user)
      await leave()
    },
  }
}
