// A service's first deploy, and a later one whose empty instances cannot find the first cluster.
//
// JOIN-6 empty instances found a cluster only while an operator permits it, or if `join` lists each
//        instance and all have answered

import { seededRandom } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import { initCluster } from '../../../packages/node/src/join/init-cluster.ts'
import { demand } from '../violation.ts'
import { Fleet, peerPort } from './fleet.ts'
import { scenarioOf } from './scenario.ts'
import { configOf } from './simulation.ts'

/**
 * - `name`: one DNS name.
 * - `spareList`: a list that also has the addresses of the next deploy.
 * - `fullList`: a list of exactly the instances.
 */
const joins = ['name', 'spareList', 'fullList'] as const

/** `klamm cluster init`, which reaches one instance, or a time in `bootstrap`. */
const acts = ['command', 'time'] as const

/** With these many seeds, each `join` meets each act, for one instance and for three. */
export const foundingSeeds = joins.length * acts.length * 2

/** How far ahead the operator sets the time in `bootstrap`, in ms. */
const permitMs = 20_000

/** Rejects with a Violation. */
export async function simulateFounding(seed: number): Promise<void> {
  const join = joins[seed % joins.length] ?? 'name'
  const act = acts[seed % acts.length] ?? 'command'
  const expect = seed % foundingSeeds < foundingSeeds / 2 ? 3 : 1
  const slots = Array.from({ length: join === 'fullList' ? expect : 2 * expect }, (_, i) => i + 1)
  const shape = { slots, expect, dnsLagMs: 200, join: join === 'name' ? 'dns' : 'list' } as const
  const scenario = { ...scenarioOf(seed, 0), ...shape }
  const world = new SimWorld({ seed, disk: { capacityBytes: 1_000_000_000 } })
  const service = new Service(new Fleet(world, scenario, configOf(scenario)), expect, seed)
  if (join === 'fullList') return await service.foundUnasked()
  await service.found(act)
  await service.deployBlind(join)
}

class Service {
  readonly #fleet: Fleet
  readonly #expect: number
  readonly #random
  readonly #operator

  constructor(fleet: Fleet, expect: number, seed: number) {
    this.#fleet = fleet
    this.#expect = expect
    this.#random = seededRandom(`founding ${seed}`)
    this.#operator = fleet.world.node('operator').start()
    fleet.bootstrapUntilMs = undefined
  }

  async foundUnasked(): Promise<void> {
    this.#add()
    await this.#checkFormed()
  }

  async found(act: (typeof acts)[number]): Promise<void> {
    const fleet = this.#fleet
    const first = this.#add()
    await this.#checkWaiting(first)
    if (act === 'time') {
      fleet.bootstrapUntilMs = fleet.world.scheduler.nowMs + permitMs
      // A rolling deploy of the variable stops at its first instance, which is not ready.
      const slot = this.#random.pick(first)
      fleet.crash(slot, 'process')
      fleet.start(slot)
      return await this.#checkFormed()
    }
    const [told, clusterId] = [await this.#init(this.#random.pick(first)), this.#clusters[0]]
    demand('JOIN-6', told === clusterId, () => `the command reports ${told}, not ${clusterId}`)
    await this.#checkFormed()
    const again = await this.#init(1)
    demand('JOIN-6', again.includes('exists already'), () => `a second command reports ${again}`)
  }

  /** The operator has forgotten the variable, if there is one. */
  async deployBlind(join: 'name' | 'spareList'): Promise<void> {
    const fleet = this.#fleet
    const first = [...fleet.instances.keys()]
    await this.#runFor(permitMs)
    if (join === 'name') {
      const others = fleet.brokerIds.filter(slot => !first.includes(slot))
      fleet.world.network.partition(
        [first, others].map(side => side.map(slot => fleet.node(slot).name)),
      )
      for (const instance of fleet.instances.values()) instance.listed = undefined
      return await this.#checkWaiting(this.#add())
    }
    // The data moves to the later entries, whose processes are down at the next deploy.
    const second = this.#add()
    await this.#runFor(5_000)
    for (const slot of first) fleet.remove(slot, 'process')
    for (const slot of second) fleet.crash(slot, 'process')
    await this.#checkWaiting(this.#add())
  }

  get #clusters(): string[] {
    const all = [...this.#fleet.instances.values()]
    return [...new Set(all.flatMap(({ process }) => process?.membership.identity?.clusterId ?? []))]
  }

  #add(): number[] {
    return Array.from({ length: this.#expect }, () => this.#fleet.add()?.slot ?? 0)
  }

  /** Resolves with what the operator is told. */
  async #init(slot: number): Promise<string> {
    const { instances, resolve, world } = this.#fleet
    const env = { ...this.#operator, sockets: this.#operator.peers, resolve }
    const address = {
      kind: 'tcp',
      host: instances.get(slot)?.listed ?? '',
      port: peerPort,
    } as const
    let told: string | undefined
    void initCluster(env, [address], 15_000, new AbortController().signal)
      .catch((error: unknown) => {
        if (!(error instanceof ConfigError)) this.#fleet.failures.push(error)
        return `${error}`
      })
      .then(text => {
        told = text
      })
    await world.scheduler.runUntilTrue(() => told !== undefined, 20_000)
    return told ?? 'nothing'
  }

  async #checkWaiting(slots: readonly number[]): Promise<void> {
    await this.#runFor(20_000)
    for (const slot of slots) {
      const { identity, waitingFor } = this.#fleet.instances.get(slot)?.process?.membership ?? {}
      demand('JOIN-6', identity === undefined, () => `machine ${slot} is in a cluster, unasked`)
      const isTold = /klamm cluster init.*KLAMM_BROKER_BOOTSTRAP=\d/.test(`${waitingFor}`)
      demand('JOIN-6', isTold, () => `machine ${slot} reports: ${waitingFor}`)
    }
  }

  async #checkFormed(): Promise<void> {
    await this.#runFor(10_000)
    const serving = this.#fleet.brokers.filter(({ isServing }) => isServing).length
    demand('JOIN-6', serving === this.#expect, () => `${serving} of ${this.#expect} serve`)
    demand('JOIN-1', this.#clusters.length === 1, () => `the clusters are ${this.#clusters}`)
  }

  async #runFor(durationMs: number): Promise<void> {
    const { world, failures } = this.#fleet
    await world.scheduler.runFor(durationMs)
    if (failures.length > 0) throw failures[0]
  }
}
