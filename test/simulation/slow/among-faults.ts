// Adds slowness and demotion to the simulations of the cluster and of job stores, so that all their
// safety invariants are checked while brokers also crash, lose disks and are partitioned.

import { demotedBrokers } from '../../../packages/broker/src/metadata/index.ts'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'
import type { Extension } from '../workload/extension.ts'
import { slownesses, slownessNames } from './slowness.ts'

/** Each fault lasts between this long and twice as long. */
const shortestMs = 3_000

export class AmongFaults implements Extension {
  readonly endsFaults = false
  readonly restoredOffset = 0
  /** The brokers that have been demoted at any time. */
  readonly demoted = new Set<number>()
  readonly #durationMs: number
  #cluster: SimCluster | undefined

  constructor(durationMs: number) {
    this.#durationMs = durationMs
  }

  clusterOptions(_world: unknown, usual: ReadonlyMap<string, string>) {
    const config = new Map(usual).set('klamm.demotion.enable', 'true')
    config.delete('replica.lag.time.max.ms')
    return { config }
  }

  afterEvent(cluster: SimCluster): void {
    this.#cluster = cluster
    for (const { quorum } of cluster.running) {
      const ids = demotedBrokers(quorum.image)
      demand('SLOW-2', 2 * ids.length < cluster.brokerIds.length, () => `${ids} are all demoted`)
      for (const id of ids) this.demoted.add(id)
    }
  }

  faultsBegan(): void {
    const cluster = this.#cluster!
    const random = cluster.world.random('slowness')
    for (let ms = 0; ms < this.#durationMs; ms += 2 * shortestMs) {
      const durationMs = Math.min(shortestMs + random.below(shortestMs), this.#durationMs - ms)
      const brokerId = random.pick(cluster.brokerIds)
      const peerId = random.pick(cluster.brokerIds.filter(id => id !== brokerId))
      const { begin } = slownesses[random.pick(slownessNames)]
      cluster.world.scheduler.after(ms, () => begin({ cluster, brokerId, peerId, durationMs }))
    }
  }

  async healed(): Promise<void> {}

  unfinished({ running }: SimCluster): string | undefined {
    const [id] = running.flatMap(({ quorum }) => demotedBrokers(quorum.image))
    return id === undefined ? undefined : `broker ${id} is still demoted`
  }
}
