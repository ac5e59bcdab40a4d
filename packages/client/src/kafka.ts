// The entry point: one `Kafka` per cluster, producers, consumers and admins made from it.

import type { Buffer } from 'node:buffer'
import { Admin } from './admin/admin.ts'
import { type ClientOwner, demandOpenOwner, ownedClient } from './client-owner.ts'
import { Consumer, closeWithoutCaller } from './consumer/consumer.ts'
import type { ConsumerOptions } from './consumer/consumer-options.ts'
import { type ClientCore, openCore } from './core.ts'
import { type KafkaOptions, resolveOptions } from './options.ts'
import type { RawData } from './producer/messages.ts'
import { Producer } from './producer/producer.ts'
import type { ProducerOptions } from './producer/producer-options.ts'

export class Kafka {
  readonly #options: KafkaOptions
  readonly #owner: ClientOwner | undefined

  /**
   * Connects to nothing. Throws ERR_INVALID_ARGUMENT when an option makes no sense. `owner` closes
   * the clients that are left open; after that, creating a client throws ERR_CLOSED.
   */
  constructor(options: KafkaOptions, owner?: ClientOwner) {
    resolveOptions(options)
    this.#options = options
    this.#owner = owner
  }

  /** Connects to nothing before the first `send`. Throws ERR_INVALID_ARGUMENT. */
  producer<K = RawData, V = RawData>(options: ProducerOptions<K, V> = {}): Producer<K, V> {
    const core = this.#openCore()
    const producer = new Producer(core, options)
    this.#owner?.adopt(ownedClient(core, { close: timeoutMs => producer.close({ timeoutMs }) }))
    return producer
  }

  /** Connects to nothing before it is run. Throws ERR_INVALID_ARGUMENT. */
  consumer<K = Buffer, V = Buffer>(options: ConsumerOptions<K, V>): Consumer<K, V> {
    const core = this.#openCore()
    const consumer = new Consumer(core, options)
    const close = (timeoutMs: number) => consumer[closeWithoutCaller](timeoutMs)
    this.#owner?.adopt(ownedClient(core, { isConsumer: true, close }))
    return consumer
  }

  /** Connects to nothing before the first call. */
  admin(): Admin {
    return new Admin(this.core())
  }

  /** A core for something built on this client that is none of its own classes. */
  core(): ClientCore {
    const core = this.#openCore()
    this.#owner?.adopt(ownedClient(core))
    return core
  }

  #openCore(): ClientCore {
    demandOpenOwner(this.#owner)
    return openCore(this.#options)
  }
}
