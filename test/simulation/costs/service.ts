// A service of three instances with the settings of `startBroker`. Each instance has a worker for
// every queue, and jobs arrive at random times, instances and queues.

import { Kafka, type Queue } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { hostDefaults, serviceDefaults } from '../../../packages/node/src/config/config-defaults.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { Steps } from '../jobs/running.ts'
import { brokerIds } from '../scenario.ts'
import { type Costs, Meter } from './meter.ts'

export interface ServiceLoad {
  readonly jobsPerSecond: number
  readonly seconds: number
  readonly queues?: number
  readonly seed?: number
  readonly namesTimers?: boolean
}

const config: ReadonlyMap<string, string> = new Map([
  ...hostDefaults,
  ...serviceDefaults(brokerIds.length, new Map()),
  ['klamm.autopilot.enable', 'true'],
])

/** The load runs for this long before it is measured. */
const warmUpSeconds = 10

/** Throws unless every job has run once. */
export async function serviceCosts(load: ServiceLoad): Promise<Costs> {
  const { jobsPerSecond, seconds, queues = 20, seed = 1, namesTimers = false } = load
  using meter = new Meter(namesTimers)
  const service = new Service(seed)
  await service.start(queues)
  await service.run(jobsPerSecond, warmUpSeconds)
  meter.take()
  await service.run(jobsPerSecond, seconds)
  const costs = meter.take()
  await service.finish()
  return costs
}

class Service {
  readonly #world: SimWorld
  readonly #steps: Steps
  readonly #queues: Queue[] = []
  readonly #failures: unknown[] = []
  #unfinished = 0

  constructor(seed: number) {
    this.#world = new SimWorld({ seed })
    this.#steps = new Steps(new SimCluster({ world: this.#world, brokerIds, config }), () => {
      if (this.#failures.length > 0) throw this.#failures[0]
    })
  }

  async start(queues: number): Promise<void> {
    await this.#steps.boot()
    for (const id of brokerIds) await this.#steps.done('LIV start', this.#startInstance(id, queues))
  }

  async run(jobsPerSecond: number, seconds: number): Promise<void> {
    const { scheduler } = this.#world
    const random = this.#world.random(`arrivals for ${seconds} s`)
    for (let i = 0; i < jobsPerSecond * seconds; i++) {
      const queue = this.#queues[Math.floor(random.float() * this.#queues.length)]!
      this.#unfinished += 1
      scheduler.after(random.float() * seconds * 1_000, () => {
        queue.add('job', { text: 'x'.repeat(200) }).catch(error => this.#failures.push(error))
      })
    }
    await this.#steps.runFor(seconds * 1_000)
  }

  async finish(): Promise<void> {
    await this.#steps.until('LIV jobs', () =>
      this.#unfinished === 0 ? undefined : `${this.#unfinished} jobs have not run`,
    )
  }

  async #startInstance(id: number, queues: number): Promise<void> {
    const env = { ...this.#world.node(`application-${id}`).start(), localBrokerId: () => id }
    const kafka = new Kafka({ brokers: [`broker-${id}:9092`], env })
    const handle = async (): Promise<void> => {
      this.#unfinished -= 1
    }
    for (let i = 0; i < queues; i++) {
      const queue = await kafka.queue(`q${i}`)
      queue.worker(handle, { concurrency: 20 }).on('error', error => this.#failures.push(error))
      this.#queues.push(queue)
    }
  }
}
