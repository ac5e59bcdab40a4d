// A platform that replaces the instances of a service. It sees only their readiness and their exit
// codes, and gives them less time to stop than the copy takes.
//
// PILOT-6 once a new instance is ready, the older ones may stop
// PILOT-7 an instance that stops without an error has left nothing behind

import { present, type Random } from '@klamm/base'
import { partitionMissingOn } from '../../../packages/broker/src/metadata/testing/autopilot-invariants.ts'
import { brokerHealth } from '../../../packages/node/src/metrics/health.ts'
import type { NodeReport } from '../../../packages/node/src/metrics/node-report.ts'
import { demand } from '../violation.ts'
import { partitionsOf } from './autoscaler.ts'
import type { Fleet, Instance } from './fleet.ts'
import type { Load } from './load.ts'
import type { Deploy } from './scenario.ts'

/** The copy takes about 20 s. */
const backlog = { bytes: 9_000_000, bytesPerSecond: 400_000 }

/** In ms. `bake` is the longest wait between readiness and the next step. */
const times = { handOver: 6_000, probe: 250, bake: 5_000, window: 45_000, recovery: 30_000 }

export function deployConfigs({ hasWindow }: Deploy): [string, string][] {
  return [
    ['klamm.autopilot.copy.bytes.per.second', `${backlog.bytesPerSecond}`],
    ['klamm.autopilot.deploy.window.ms', `${hasWindow ? times.window : 0}`],
  ]
}

export class Deployer {
  readonly #fleet: Fleet
  readonly #load: Load
  readonly #deploy: Deploy
  readonly #random: Random
  readonly #stopping = new Set<Instance>()
  #crashesLeft: number

  constructor(fleet: Fleet, load: Load, deploy: Deploy) {
    this.#fleet = fleet
    this.#load = load
    this.#deploy = deploy
    this.#random = fleet.world.random('deployer')
    this.#crashesLeft = deploy.crashes
  }

  async run(): Promise<void> {
    const { kind, from, to, startsTogether, stopsTogether } = this.#deploy
    const old = Array.from({ length: from }, () => this.#add())
    await this.#until(() => old.every(isReady))
    await this.#load.fill(backlog.bytes)
    if (kind === 'stopAll') return await this.#restartAll(old)
    if (kind === 'rolling') return await this.#roll(old, to)
    const fresh = await this.#bringUp(kind === 'rollback' ? Math.min(2, to) : to, startsTogether)
    if (kind === 'blueGreen') return await this.#remove(old, stopsTogether)
    await this.#remove(old.slice(0, 1), true)
    await this.#bringUp(1, true)
    await this.#remove(fresh, stopsTogether)
  }

  async #roll(old: Instance[], count: number): Promise<void> {
    let stopping = Promise.resolve()
    for (let left = count; left > 0; left--) {
      await Promise.all([stopping, this.#bringUp(1, true)])
      const some = left === 1 ? old : old.splice(this.#random.below(Math.max(1, old.length)), 1)
      stopping = this.#remove(some, true)
    }
    await stopping
  }

  async #restartAll(instances: readonly Instance[]): Promise<void> {
    await Promise.all(instances.map(each => this.#stop(each, 20)))
    for (const { slot, left } of instances) {
      demand('PILOT-7', left === undefined, () => `all stop, yet one reports ${left?.problem}`)
      this.#fleet.start(slot)
    }
    await this.#until(() => instances.every(isReady))
  }

  /** Starts instances with empty disks, and waits until they are ready. */
  async #bringUp(count: number, isTogether: boolean): Promise<Instance[]> {
    const all: Instance[] = []
    while (all.length < count) {
      const some = Array.from({ length: isTogether ? count : 1 }, () => this.#add())
      all.push(...some)
      await this.#until(() => {
        const isDone = some.every(isReady)
        if (!isDone) this.#mayCrash()
        return isDone
      })
      this.#checkCopies(some)
      await this.#sleep(this.#random.float() * times.bake)
    }
    return all
  }

  #checkCopies(ready: readonly Instance[]): void {
    // Their own metadata, because the controller's may be behind after an election.
    const { image } = present(ready[0]?.process?.broker, 'a ready instance runs').quorum
    const missing = partitionMissingOn(image, ready.flatMap(idOf))
    demand('PILOT-6', !this.#deploy.hasWindow || missing === undefined, () => {
      return `the brokers ${ready.flatMap(idOf)} are ready without ${missing}`
    })
  }

  /** Stops the instances, and deletes the disks of those that report no error. */
  async #remove(instances: readonly Instance[], isTogether: boolean): Promise<void> {
    const fleet = this.#fleet
    for (const some of isTogether ? [instances] : instances.map(each => [each])) {
      await Promise.all(some.map(each => this.#stop(each, this.#random.pick([0, 20, 500]))))
      const failed = some.filter(({ left }) => left !== undefined)
      demand('PILOT-6', !this.#deploy.hasWindow || failed.length === 0, () => {
        return `broker ${failed.flatMap(idOf)} stops with ${failed[0]?.left?.problem}`
      })
      for (const each of some) {
        if (failed.includes(each)) fleet.start(each.slot)
        else fleet.remove(each.slot, 'power')
      }
      await this.#checkRecovers()
    }
  }

  async #checkRecovers(): Promise<void> {
    const { scheduler } = this.#fleet.world
    const endMs = scheduler.nowMs + times.recovery
    const problem = (): string | undefined => {
      const { controller, brokers } = this.#fleet
      if (controller === undefined) return 'there is no controller'
      const running = brokers.map(({ brokerId }) => brokerId)
      const lost = partitionsOf(controller.quorum).find(({ leader }) => !running.includes(leader))
      return lost && `${lost.name}-${lost.index} has no leader`
    }
    await this.#until(() => problem() === undefined || scheduler.nowMs >= endMs)
    demand('PILOT-7', problem() === undefined, () => `after clean stops, ${problem()}`)
  }

  /** The signal takes up to `spreadMs` to arrive. The process may close its clients first. */
  async #stop(instance: Instance, spreadMs: number): Promise<void> {
    this.#stopping.add(instance)
    await this.#until(() => instance.process?.broker?.isServing === true)
    await this.#sleep(this.#random.float() * spreadMs)
    instance.process?.broker?.announceStop('alone')
    await this.#sleep(this.#random.pick([0, 0, 1_000, 3_000]))
    await this.#fleet.stop(instance.slot, times.handOver)
    this.#stopping.delete(instance)
  }

  #mayCrash(): void {
    if (this.#crashesLeft === 0 || this.#stopping.size > 0 || !this.#random.chance(0.03)) return
    this.#crashesLeft -= 1
    const { slot } = this.#random.pick([...this.#fleet.instances.values()])
    this.#fleet.crash(slot, this.#random.pick(['process', 'power']))
    this.#fleet.world.scheduler.after(1_000, () => this.#fleet.start(slot))
  }

  #add(): Instance {
    return present(this.#fleet.add(), 'a machine is vacant')
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.#sleep(times.probe)
  }

  #sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.#fleet.world.scheduler.after(ms, resolve))
  }
}

function isReady({ process }: Instance): boolean {
  if (process?.broker === undefined) return false
  // Readiness does not depend on the figures of the process.
  const report = process.broker.report() as NodeReport
  return brokerHealth({ brokerId: report.brokerId, report }).reasons.length === 0
}

function idOf({ identity }: Instance): number[] {
  return identity === undefined ? [] : [identity.brokerId]
}
