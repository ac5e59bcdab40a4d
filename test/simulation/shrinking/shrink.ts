// Minimizes a failing scenario for as long as it fails in the same way. It removes half of the
// faults at a time, down to single faults (delta debugging), and then simplifies the workload.

import { thin } from '../../../packages/testing/src/simulation/thin.ts'
import type { Scenario } from '../scenario.ts'
import type { SwarmOptions } from '../workload/swarm.ts'

/** Whether a scenario still reproduces the failure. */
export type StillFails = (scenario: Scenario) => Promise<boolean>

export interface ShrinkOptions {
  readonly stillFails: StillFails
  /** The maximum number of simulation runs. */
  readonly maxRuns: number
}

const lists = ['faults', 'cuts', 'clientFaults'] as const

/** Each returns a change that simplifies the workload, or undefined if it no longer applies. */
const simplifications: readonly ((swarm: SwarmOptions) => Partial<SwarmOptions> | undefined)[] = [
  ({ memberCount }) => (memberCount > 0 ? { memberCount: 0 } : undefined),
  ({ memberCount }) => (memberCount > 0 ? { memberCount: memberCount - 1 } : undefined),
  ({ producerCount }) => (producerCount > 0 ? { producerCount: producerCount - 1 } : undefined),
  ({ rawProducerCount: count }) => (count > 0 ? { rawProducerCount: count - 1 } : undefined),
  ({ partitionCount }) => (partitionCount > 1 ? { partitionCount: partitionCount - 1 } : undefined),
  ({ hasTopicChurn }) => (hasTopicChurn ? { hasTopicChurn: false } : undefined),
  ({ hasChangingTopic }) => (hasChangingTopic ? { hasChangingTopic: false } : undefined),
  ({ hasLeaver }) => (hasLeaver ? { hasLeaver: false } : undefined),
  ({ hasIdleProducers }) => (hasIdleProducers ? { hasIdleProducers: false } : undefined),
  ({ hasOperator }) => (hasOperator ? { hasOperator: false } : undefined),
  ({ rarities = {} }) => (Object.keys(rarities).length > 0 ? { rarities: {} } : undefined),
  ({ transactions }) => (transactions === undefined ? undefined : { transactions: undefined }),
  ({ transactions: all }) =>
    all?.copierCount ? { transactions: { ...all, copierCount: 0 } } : undefined,
  ({ transactions: all }) =>
    all?.clientCount ? { transactions: { ...all, clientCount: 0 } } : undefined,
  ({ share }) =>
    share && share.consumerCount > 1 ? { share: { ...share, consumerCount: 1 } } : undefined,
  ...(['hasCron', 'hasTransactions', 'hasOperator'] as const).map(name => {
    return ({ share }: SwarmOptions) =>
      share?.queue?.[name]
        ? { share: { ...share, queue: { ...share.queue, [name]: false } } }
        : undefined
  }),
  ({ storeSizes }) => (storeSizes === undefined ? undefined : { storeSizes: undefined }),
  ({ hasZombie }) => (hasZombie ? { hasZombie: false } : undefined),
  ({ groupProtocols = 'classic' }) => {
    if (groupProtocols === 'classic') return undefined
    return { groupProtocols: groupProtocols === 'mixed' ? 'consumer' : 'classic' }
  },
  ({ hasStaticMembers }) => (hasStaticMembers ? { hasStaticMembers: false } : undefined),
  ({ cleanup }) => {
    return cleanup.hasDeleter ? { cleanup: { ...cleanup, hasDeleter: false } } : undefined
  },
  ({ lossProbability }) => (lossProbability > 0 ? { lossProbability: 0 } : undefined),
  ({ maxInFlight }) => (maxInFlight > 1 ? { maxInFlight: 1 } : undefined),
  ({ maxRecordsPerBatch }) => (maxRecordsPerBatch > 1 ? { maxRecordsPerBatch: 1 } : undefined),
  ({ meanPauseMs }) => (meanPauseMs < 1_000 ? { meanPauseMs: meanPauseMs * 2 } : undefined),
]

/** Returns the smallest variant of `scenario` that still fails. `scenario` itself must fail. */
export async function shrink(scenario: Scenario, options: ShrinkOptions): Promise<Scenario> {
  const shrinking = new Shrinking(scenario, options)
  for (;;) {
    const before = shrinking.smallest
    await shrinking.shorten()
    for (const list of lists) await shrinking.thin(list)
    await shrinking.simplify()
    if (shrinking.smallest === before) return before
  }
}

class Shrinking {
  smallest: Scenario
  readonly #options: ShrinkOptions
  #runs = 0

  constructor(scenario: Scenario, options: ShrinkOptions) {
    this.smallest = scenario
    this.#options = options
  }

  async shorten(): Promise<void> {
    for (;;) {
      const durationMs = Math.floor(this.smallest.durationMs * 0.7)
      const isOver = ({ atMs }: { readonly atMs: number }): boolean => atMs >= durationMs
      const faults = this.smallest.faults.filter(fault => !isOver(fault))
      const clientFaults = this.smallest.clientFaults.filter(fault => !isOver(fault))
      if (!(await this.#try({ durationMs, faults, clientFaults }))) return
    }
  }

  async thin(list: (typeof lists)[number]): Promise<void> {
    await thin<unknown>(this.smallest[list], rest => this.#try({ [list]: rest }))
  }

  async simplify(): Promise<void> {
    for (const simplification of simplifications) {
      for (;;) {
        const { swarm } = this.smallest
        const change = simplification(swarm)
        if (change === undefined || !(await this.#try({ swarm: { ...swarm, ...change } }))) break
      }
    }
  }

  /**
   * Whether the scenario still fails with `change`. If so, the result becomes the new `smallest`.
   */
  async #try(change: Partial<Scenario>): Promise<boolean> {
    if (this.#runs === this.#options.maxRuns) return false
    this.#runs += 1
    const smaller = { ...this.smallest, ...change }
    const fails = await this.#options.stillFails(smaller)
    if (fails) this.smallest = smaller
    return fails
  }
}
