// What the simulations of job stores share: the cluster, its faults, and waiting in virtual time.

import { SimWorld } from '@klamm/sim'
import { ClientNemesis } from '../../../packages/testing/src/simulation/client-nemesis.ts'
import { Nemesis } from '../../../packages/testing/src/simulation/nemesis.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { readsOf } from '../reads/uncached-disk.ts'
import type { RunResult } from '../seeds.ts'
import { Violation } from '../violation.ts'
import type { Extension } from '../workload/extension.ts'
import { brokerIds, type Faults, machines } from './scenario.ts'

export interface JobsResult extends RunResult {
  readonly jobs: number
  readonly commits: number
}

/** Simulated time for each step of the recovery, in ms. */
const healLimitMs = 150_000
/** How often the conditions that the run waits for are evaluated, in ms. */
const pollMs = 100

const config: ReadonlyMap<string, string> = new Map([
  ['broker.session.timeout.ms', '2000'],
  ['broker.heartbeat.interval.ms', '500'],
  ['replica.lag.time.max.ms', '2000'],
  ['min.insync.replicas', '2'],
  ['transaction.state.log.num.partitions', '1'],
  ['group.share.min.record.lock.duration.ms', '1000'],
  ['log.dir.min.free.bytes', '64000000'],
])

/** With `withText`, the trace is kept as text. The events of the run are the same. */
export function newCluster(
  { seed, swarm }: Faults,
  withText: boolean,
  more: Readonly<Record<string, string>> = {},
  extension?: Pick<Extension, 'clusterOptions'>,
): SimCluster {
  const world = new SimWorld({
    seed,
    trace: { keepLines: withText ? 2_000_000 : 0 },
    disk: { capacityBytes: 1_000_000_000, reads: readsOf(seed) },
  })
  const all = new Map([...config, ...Object.entries(more)])
  const { storeSizes } = swarm
  const added = extension?.clusterOptions(world, all)
  return new SimCluster({ world, brokerIds, config: all, storeSizes, ...added })
}

export async function outcomeOf(
  { world }: SimCluster,
  withText: boolean,
  run: () => Promise<void>,
) {
  const { stackTraceLimit } = Error
  if (!withText) Error.stackTraceLimit = 0
  const failure = await run().then(
    () => undefined,
    (error: unknown) => (error instanceof Error ? error : new Error(String(error))),
  )
  Error.stackTraceLimit = stackTraceLimit
  return { failure, traceHash: world.trace.hash, trace: world.trace.lines() }
}

export function startFaults(cluster: SimCluster, { swarm, schedule }: Faults) {
  const { world } = cluster
  const nemesis = new Nemesis(cluster, swarm, schedule)
  const clientNemesis = new ClientNemesis({
    world,
    clients: machines.map(name => world.node(name)),
    brokers: brokerIds.map(id => `broker-${id}`),
    faults: schedule.clientFaults,
  })
  nemesis.start()
  clientNemesis.start()
  const heal = (): void => {
    clientNemesis.stop()
    nemesis.heal()
  }
  return { nemesis, heal }
}

export class Steps {
  readonly #cluster: SimCluster
  readonly #check: () => void

  /** `check` is called after every event. */
  constructor(cluster: SimCluster, check: () => void) {
    this.#cluster = cluster
    this.#check = check
  }

  async boot(): Promise<void> {
    const cluster = this.#cluster
    for (const id of brokerIds) cluster.start(id)
    await this.until('LIV boot', () => (cluster.isReady() ? undefined : 'a broker is not ready'))
  }

  async done(invariant: string, work: Promise<void>): Promise<void> {
    let outcome: PromiseSettledResult<void> | undefined
    void Promise.allSettled([work]).then(([settled]) => {
      outcome = settled
    })
    await this.until(invariant, () => (outcome ? undefined : 'a request is not answered'))
    if (outcome?.status === 'rejected') throw outcome.reason
  }

  /** Runs until `problem` returns undefined. */
  async until(invariant: string, problem: () => string | undefined): Promise<void> {
    for (let waitedMs = 0; problem() !== undefined; waitedMs += pollMs) {
      if (waitedMs >= healLimitMs) {
        throw new Violation(invariant, `after ${healLimitMs} ms, ${problem()}`)
      }
      await this.runFor(pollMs)
    }
  }

  async runFor(durationMs: number, isDone = (): boolean => false): Promise<void> {
    const { world, failures } = this.#cluster
    await world.scheduler.runUntilTrue(() => {
      if (failures[0] !== undefined) throw failures[0].error
      this.#check()
      return isDone()
    }, durationMs)
  }
}
