// The storage of inline brokers that have no data directory. It survives a broker's restart, as a
// page cache would, and it can be saved and loaded.

import type { Environment, StorageEngine } from '@klamm/base/env'
import { type Broker, MemoryEngine, type Resumption } from '@klamm/broker'
import type { NodeOptions } from '@klamm/node/run/node-options'

/** The data of all brokers at one instant. Nothing opens these engines. */
export interface SavedMemory {
  readonly engines: ReadonlyMap<number, MemoryEngine>
  readonly resumption: Resumption
}

/** Each load skips this many producer ids: more than a test can use up. */
const producerIdsPerLoad = 1e9

export class InlineMemory {
  readonly #engines = new Map<number, MemoryEngine>()
  /** The broker that has opened each engine last. */
  readonly #brokers = new Map<number, Broker>()
  #resumption: Resumption | undefined

  /** `open` gets no storage if the broker has a data directory. */
  async open(
    { brokerId, dataDirectory }: NodeOptions,
    open: (storage?: StorageEngine, resumption?: Resumption) => Promise<Broker>,
  ): Promise<Broker> {
    if (dataDirectory !== undefined) return await open()
    const engine = this.#engines.getOrInsertComputed(brokerId, () => new MemoryEngine())
    const broker = await open(withDataKeptOnClose(engine), this.#resumption)
    this.#brokers.set(brokerId, broker)
    return broker
  }

  /** Undefined if the broker has a data directory. */
  engine(brokerId: number): StorageEngine | undefined {
    return this.#engines.get(brokerId)
  }

  brokers(brokerIds: readonly number[]): Broker[] {
    return brokerIds.flatMap(brokerId => this.#brokers.get(brokerId) ?? [])
  }

  /** The brokers share this thread, so none of them writes while another is copied. */
  save(brokerIds: readonly number[]): SavedMemory {
    const engines = [...this.#engines].filter(([brokerId]) => brokerIds.includes(brokerId))
    return {
      engines: new Map(engines.map(([brokerId, engine]) => [brokerId, engine.clone()])),
      resumption: {
        incarnationIds: new Set(this.brokers(brokerIds).map(broker => broker.incarnationId)),
        firstProducerId: this.#resumption?.firstProducerId ?? 0,
      },
    }
  }

  /** No broker may be running. */
  load({ engines, resumption }: SavedMemory): void {
    const usedId = Math.max(resumption.firstProducerId, this.#resumption?.firstProducerId ?? 0)
    this.#resumption = { ...resumption, firstProducerId: usedId + producerIdsPerLoad }
    this.#brokers.clear()
    this.#engines.clear()
    for (const [brokerId, engine] of engines) this.#engines.set(brokerId, engine.clone())
  }

  async close(): Promise<void> {
    await Promise.all([...this.#engines.values()].map(engine => engine.close()))
    this.#engines.clear()
    this.#brokers.clear()
  }
}

/** Wraps the engine so that its data survives when the broker closes it. */
function withDataKeptOnClose(engine: MemoryEngine): StorageEngine {
  const opened: Environment[] = []
  return {
    durability: engine.durability,
    list: () => engine.list(),
    open(name) {
      const environment = engine.open(name)
      opened.push(environment)
      return environment
    },
    drop: name => engine.drop(name),
    freeBytes: () => engine.freeBytes(),
    usage: () => engine.usage(),
    async close() {
      for (const environment of opened) await environment.close()
    },
  }
}
