// Enforces max.partitions, the maximum number of replicas on one broker. Existing replicas stay
// even if they exceed the limit.

import { brokerValue } from '../../config/effective.ts'
import { numberOf } from '../../config/topic-config.ts'
import { brokerLayers } from '../image/effective-config.ts'
import { type ControllerState, refused } from './state.ts'
import type { ItemResult } from './types.ts'

/** Tracks the replicas added by one request. */
export class ReplicaBudget {
  readonly #state: ControllerState
  /**
   * The number of replicas on each broker, by broker id. Computed lazily, when the request first
   * adds a replica to a broker that has a limit.
   */
  #counts: Map<number, number> | undefined

  constructor(state: ControllerState) {
    this.#state = state
  }

  /** Reserves capacity for all these replicas, or returns an error and reserves nothing. */
  take(partitions: readonly (readonly number[])[]): ItemResult | undefined {
    const added = new Map<number, number>()
    for (const replicas of partitions) {
      for (const id of replicas) added.set(id, (added.get(id) ?? 0) + 1)
    }
    for (const [id, count] of added) {
      const most = this.#limitOf(id)
      if (most < 0) continue
      const whole = count + (this.#replicaCounts().get(id) ?? 0)
      if (whole <= most) continue
      const message = `Broker ${id} would have ${whole} replicas; its max.partitions is ${most}.`
      return refused('POLICY_VIOLATION', message)
    }
    for (const [id, count] of added) this.#counts?.set(id, count + (this.#counts.get(id) ?? 0))
    return undefined
  }

  #limitOf(brokerId: number): number {
    const { image, options } = this.#state
    const layers = brokerLayers(image, brokerId, options.staticConfigs)
    return numberOf(brokerValue('max.partitions', layers) ?? '')
  }

  #replicaCounts(): Map<number, number> {
    if (this.#counts !== undefined) return this.#counts
    const counts = new Map<number, number>()
    for (const { partitions } of this.#state.image.topics.values()) {
      for (const { replicas } of partitions) {
        for (const id of replicas) counts.set(id, (counts.get(id) ?? 0) + 1)
      }
    }
    this.#counts = counts
    return counts
  }
}
