// Applies the injected faults of one node, in the thread or process that runs its broker.

import type { Clock, Network, StorageEngine } from '@klamm/base/env'
import type { Interception } from '@klamm/broker'
import type { NodeFaultList, NodeRule } from './fault.ts'
import { FaultyLinks } from './faulty-links.ts'

export class NodeFaults {
  /** The inter-broker network with this node's link faults applied. */
  readonly peers: Network
  readonly #links: FaultyLinks
  #rules: readonly NodeRule[] = []
  /** The number of requests that each rule has matched, by rule id. */
  readonly #counts = new Map<number, number>()
  #isDiskFull = false

  constructor(peers: Network, clock: Clock) {
    this.#links = new FaultyLinks(peers, clock)
    this.peers = this.#links
  }

  /** Replaces the active faults. */
  set({ rules, link, isDiskFull }: NodeFaultList): void {
    this.#rules = rules
    this.#isDiskFull = isDiskFull
    for (const id of this.#counts.keys()) {
      if (!rules.some(rule => rule.id === id)) this.#counts.delete(id)
    }
    this.#links.fault = link
  }

  /**
   * Returns the fault to apply to a client request, if any. If several rules apply, the oldest one
   * that has not reached its `times` limit is used.
   */
  readonly intercept = (apiKey: number): Interception | undefined => {
    for (const rule of this.#rules) {
      if (rule.apiKey !== apiKey) continue
      const count = this.#counts.get(rule.id) ?? 0
      const hits = Math.floor(count * rule.share)
      if (hits >= rule.times) continue
      this.#counts.set(rule.id, count + 1)
      if (Math.floor((count + 1) * rule.share) > hits) return rule
    }
    return undefined
  }

  /** Wraps the storage engine so that it reports no free space during a full-disk fault. */
  readonly disk = (engine: StorageEngine): StorageEngine => {
    const freeBytes = (): number => (this.#isDiskFull ? 0 : engine.freeBytes())
    return {
      durability: engine.durability,
      list: () => engine.list(),
      open: (name, options) => engine.open(name, options),
      drop: name => engine.drop(name),
      freeBytes,
      keepSpareFiles: keeps => engine.keepSpareFiles?.(keeps),
      ...(engine.allowJournal && { allowJournal: () => engine.allowJournal?.() }),
      usage: () => ({ ...engine.usage(), freeBytes: freeBytes() }),
      close: () => engine.close(),
    }
  }
}
