// Starts all systems with one durability, warms them up, and runs the loads on each in turn.

import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { RunningCluster } from '../against/systems/running.ts'
import type { Shape, System } from '../against/systems/system.ts'
import { Peer } from '../clients/peer.ts'
import { type RoundPlan, roundsOf } from '../rounds.ts'
import type { Request, Step, Timing } from './client-main.ts'

export interface Entrant {
  readonly name: string
  /** The module of this folder that exports its `contestant`. */
  readonly client: string
  readonly server: System
  readonly brokers: Shape['brokers']
}

/** Steps on the same jobs. A step without a row only empties the queue. */
export interface Load {
  readonly name: string
  readonly steps: readonly (Step & { readonly row?: string })[]
  /** The time that its steps should take together; the number of jobs is adjusted to it. */
  readonly targetMs: number
}

export const loads: readonly Load[] = [
  {
    name: 'bulk',
    targetMs: 1_500,
    steps: [
      { row: 'add-bulk', kind: 'add', parallel: 1, perCall: 1_000 },
      { row: 'process-100', kind: 'process', concurrency: 100 },
    ],
  },
  {
    name: 'ids',
    targetMs: 1_500,
    steps: [
      { row: 'add-bulk-ids', kind: 'add', parallel: 1, perCall: 1_000, hasIds: true },
      { row: 'process-100-results', kind: 'process', concurrency: 100, hasResults: true },
    ],
  },
  {
    name: 'single',
    targetMs: 800,
    steps: [
      { row: 'add-1', kind: 'add', parallel: 1, perCall: 1 },
      { row: 'process-1', kind: 'process', concurrency: 1 },
    ],
  },
  {
    name: 'parallel',
    targetMs: 700,
    steps: [
      { row: 'add-100', kind: 'add', parallel: 100, perCall: 1 },
      { kind: 'process', concurrency: 100 },
    ],
  },
  {
    name: 'latency',
    targetMs: 1_200,
    steps: [{ row: 'latency', kind: 'latency', perSecond: 200 }],
  },
]

export interface Sample extends Timing {
  readonly system: string
  readonly durability: Shape['durability']
  readonly row: string
  readonly round: number
  readonly jobs: number
  readonly serverCpuMs: number
}

export interface Schedule extends RoundPlan {
  readonly durability: Shape['durability']
  readonly loads: readonly Load[]
  /** Multiplies the time of every load. */
  readonly scale: number
}

const firstPort = 21_500

export async function measureQueues(
  entrants: readonly Entrant[],
  schedule: Schedule,
): Promise<Sample[]> {
  await using stack = new AsyncDisposableStack()
  const running: Running[] = []
  for (const entrant of entrants) {
    const shape = { brokers: entrant.brokers, durability: schedule.durability }
    const cluster = stack.use(await RunningCluster.start(entrant.server, shape, firstPort))
    await listening(cluster)
    const args = [entrant.client, ...cluster.bootstrapServers]
    const entry = new URL('client-main.ts', import.meta.url)
    const client = stack.use(new Peer<Request, Timing>(entry, args))
    await client.ask({ kind: 'open', jobs: 0 })
    running.push(new Running(entrant.name, cluster, client, schedule))
  }
  for (const load of schedule.loads) for (const each of running) await each.warmUp(load)
  const samples: Sample[] = []
  for (const { round, subjects } of roundsOf(running, schedule)) {
    for (const load of schedule.loads) {
      for (const each of subjects) samples.push(...(await each.run(load, round)))
    }
    console.error(`${schedule.durability}: round ${round + 1} done`)
  }
  return samples
}

class Running {
  readonly #name: string
  readonly #cluster: RunningCluster
  readonly #client: Peer<Request, Timing>
  readonly #schedule: Schedule
  readonly #jobs = new Map<Load, number>()

  constructor(
    name: string,
    cluster: RunningCluster,
    client: Peer<Request, Timing>,
    schedule: Schedule,
  ) {
    this.#name = name
    this.#cluster = cluster
    this.#client = client
    this.#schedule = schedule
  }

  /** Repeats the load with more and more jobs, until it has run for its target time. */
  async warmUp(load: Load): Promise<void> {
    const endMs = performance.now() + load.targetMs * this.#schedule.scale
    while (performance.now() < endMs) await this.run(load, -1)
  }

  async run(load: Load, round: number): Promise<Sample[]> {
    const { durability, scale } = this.#schedule
    const jobs = this.#jobs.get(load) ?? 100
    const samples: Sample[] = []
    let totalMs = 0
    for (const { row, ...step } of load.steps) {
      const beforeSeconds = this.#cluster.cpuSeconds
      const timing = await this.#client.ask({ ...step, jobs }).finally(() => this.#cluster.check())
      const serverCpuMs = (this.#cluster.cpuSeconds - beforeSeconds) * 1_000
      totalMs += timing.wallMs
      if (row === undefined) continue
      samples.push({ system: this.#name, durability, row, round, jobs, serverCpuMs, ...timing })
    }
    const factor = Math.min(10, (load.targetMs * scale) / totalMs)
    this.#jobs.set(load, Math.max(20, Math.round(jobs * factor)))
    return samples
  }
}

export async function listening(cluster: RunningCluster): Promise<void> {
  for (const server of cluster.bootstrapServers) {
    const [host = '', port] = server.split(':')
    for (let isOpen = false; !isOpen; await sleep(100)) {
      cluster.check()
      const socket = connect(Number(port), host)
      isOpen = await once(socket, 'connect').then(Boolean, () => false)
      socket.destroy()
    }
  }
}
