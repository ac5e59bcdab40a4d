// Three brokers with the default timeouts under a timed load. After every event, the checkers of
// replication and transactions run, and the limits of demotion are checked (SLOW-2).

import { SimWorld } from '@klamm/sim'
import { demotedBrokers, type MetadataImage } from '../../../packages/broker/src/metadata/index.ts'
import { readHealthFacts } from '../../../packages/inspect/src/health/read-health.ts'
import { healthOf } from '../../../packages/inspect/src/health/rule.ts'
import { defaultConfig } from '../../../packages/node/src/config/config-defaults.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { Checkers } from '../checkers/checkers.ts'
import { Ghost } from '../checkers/ghost.ts'
import { Steps } from '../jobs/running.ts'
import { brokerIds } from '../scenario.ts'
import { demand } from '../violation.ts'
import type { Period } from './latency.ts'
import { Load } from './load.ts'
import { type SlownessName, slownesses } from './slowness.ts'

const baseConfig = {
  'klamm.demotion.enable': 'true',
  ...Object.fromEntries(defaultConfig(3)),
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '1',
}

export class Site {
  readonly cluster: SimCluster
  readonly load: Load
  readonly steps: Steps
  /** The id of the broker for each demotion so far. */
  readonly history: number[] = []
  /** Set when a broker is killed, after which an ISR may be too small. */
  hasCrashed = false
  readonly #checkers: Checkers
  readonly #minIsr: number
  #image: MetadataImage | undefined

  constructor(seed: number, withText: boolean, more: Readonly<Record<string, string>> = {}) {
    const world = new SimWorld({ seed, trace: { keepLines: withText ? 2_000_000 : 0 } })
    const config = new Map(Object.entries({ ...baseConfig, ...more }))
    const cluster = new SimCluster({ world, brokerIds, config })
    const ghost = new Ghost()
    const faults = { clocksAreRight: true, policiesChange: false, bitsFlip: false }
    this.cluster = cluster
    this.load = new Load(cluster, ghost)
    this.#minIsr = Number(config.get('min.insync.replicas'))
    this.#checkers = new Checkers({ cluster, ghost, minIsr: this.#minIsr, ...faults })
    this.steps = new Steps(cluster, () => {
      if (this.load.failures.length > 0) throw this.load.failures[0]
      this.#checkers.check()
      for (const { quorum } of cluster.running) this.#checkImage(quorum.image)
    })
  }

  get nowMs(): number {
    return this.cluster.world.scheduler.nowMs
  }

  get demoted(): number[] {
    return this.#image === undefined ? [] : demotedBrokers(this.#image)
  }

  /** The controller's id, and then the others. */
  get ids(): [number, number, number] {
    const { brokerId } = this.cluster.running.find(({ quorum }) => quorum.controller.isActive)!
    return [brokerId, ...brokerIds.filter(id => id !== brokerId)] as [number, number, number]
  }

  /** From the newest metadata that any broker has. */
  get partitions() {
    return [...(this.#image?.topics.values() ?? [])].flatMap(({ name, partitions }) =>
      partitions.map(({ leader, isr }, index) => ({ place: `${name}-${index}`, leader, isr })),
    )
  }

  slow(name: SlownessName, brokerId: number, durationMs: number, peerId = -1): Period {
    const { cluster, nowMs } = this
    cluster.world.trace.event(nowMs, cluster.node(brokerId).name, 'slowness', name)
    slownesses[name].begin({ cluster, brokerId, peerId, durationMs })
    return { fromMs: nowMs, toMs: nowMs + durationMs }
  }

  async runUntil(atMs: number): Promise<void> {
    await this.steps.runFor(Math.max(0, atMs - this.nowMs))
  }

  async settle<T>(work: Promise<T>): Promise<T> {
    await this.steps.done('LIV request', work as Promise<void>)
    return await work
  }

  /** The reasons of the health that a client reads. */
  async healthReasons(): Promise<string[]> {
    const facts = await this.settle(readHealthFacts(this.load.admin, () => ({ timeoutMs: 3_000 })))
    return healthOf(facts).reasons.map(({ message }) => message)
  }

  async untilRedundant(): Promise<void> {
    await this.steps.until('SLOW-3', () => {
      if (this.demoted.length > 0) return `broker ${this.demoted} is still demoted`
      return this.cluster.isRedundant() ? undefined : 'a replica is not in sync'
    })
  }

  /** Call when the faults have ended, or will by themselves. */
  async finish(): Promise<void> {
    await this.settle(this.load.stop())
    await this.untilRedundant()
    await this.steps.runFor(2_000)
    this.#checkers.checkConverged()
  }

  #checkImage(image: MetadataImage): void {
    if (image.position.offset <= (this.#image?.position.offset ?? -1)) return
    const before = this.demoted
    this.#image = image
    const { demoted } = this
    this.history.push(...demoted.filter(id => !before.includes(id)))
    demand('SLOW-2', 2 * demoted.length < brokerIds.length, () => `${demoted} are all demoted`)
    if (this.hasCrashed) return
    for (const { place, isr } of this.partitions)
      demand('SLOW-2', isr.length >= this.#minIsr, () => `the ISR of ${place} is (${isr})`)
  }
}
