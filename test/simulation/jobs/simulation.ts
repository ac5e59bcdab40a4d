// Runs one scenario: job stores under load and faults. Then the faults are healed, every job must
// end, and after their removal the stores must be empty and their logs small.

import { SimWorld } from '@klamm/sim'
import { ClientNemesis } from '../../../packages/testing/src/simulation/client-nemesis.ts'
import { Nemesis } from '../../../packages/testing/src/simulation/nemesis.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { Violation } from '../violation.ts'
import { Checkers } from './checkers.ts'
import { Load } from './load.ts'
import { brokerIds, machines, places, type Scenario } from './scenario.ts'

export interface JobsResult {
  readonly failure: Error | undefined
  readonly traceHash: string
  readonly trace: readonly string[]
  readonly jobs: number
  readonly commits: number
}

/** Simulated time for each step of the recovery, in ms. */
const healLimitMs = 150_000
/** How often the conditions that the run waits for are evaluated, and tables compared, in ms. */
const pollMs = 100
const compareMs = 1_000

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
export async function simulateJobs(scenario: Scenario, withText = false): Promise<JobsResult> {
  const world = new SimWorld({
    seed: scenario.seed,
    trace: { keepLines: withText ? 2_000_000 : 0 },
    disk: { capacityBytes: 1_000_000_000 },
  })
  const cluster = new SimCluster({
    world,
    brokerIds,
    config,
    storeSizes: scenario.swarm.storeSizes,
  })
  using checkers = new Checkers(cluster, scenario)
  const { stackTraceLimit } = Error
  if (!withText) Error.stackTraceLimit = 0
  const failure = await new Run(cluster, scenario, checkers).go().then(
    () => undefined,
    (error: unknown) => (error instanceof Error ? error : new Error(String(error))),
  )
  Error.stackTraceLimit = stackTraceLimit
  return {
    failure,
    traceHash: world.trace.hash,
    trace: world.trace.lines(),
    jobs: checkers.stores.reduce((sum, { model }) => sum + model.totals.added, 0),
    commits: checkers.stores.reduce((sum, { counts }) => sum + counts.length - 1, 0),
  }
}

class Run {
  readonly #cluster: SimCluster
  readonly #scenario: Scenario
  readonly #checkers: Checkers
  readonly #load: Load

  constructor(cluster: SimCluster, scenario: Scenario, checkers: Checkers) {
    this.#cluster = cluster
    this.#scenario = scenario
    this.#checkers = checkers
    this.#load = new Load(cluster.world, scenario, checkers.stores)
  }

  async go(): Promise<void> {
    const [cluster, checkers, load] = [this.#cluster, this.#checkers, this.#load]
    for (const id of brokerIds) cluster.start(id)
    await this.#until('LIV boot', () => (cluster.isReady() ? undefined : 'a broker is not ready'))
    await this.#done('LIV start', load.createQueues())
    load.start()
    await this.#injectFaults()
    await this.#done('JOB-8', load.calm())
    await this.#until('JOB-8', () => checkers.unfinished())
    await this.#untilReplicated()
    checkers.replayLogs()
    checkers.checkCopies()
    await this.#done('JOB-8', load.removeAllJobs())
    await this.#until('JOB-8', () => checkers.unfinished() ?? checkers.oversizedLog())
    await this.#untilReplicated()
    checkers.replayLogs()
    checkers.checkEmpty()
  }

  async #injectFaults(): Promise<void> {
    const { world } = this.#cluster
    const { swarm, schedule, durationMs, hasCorruptTables } = this.#scenario
    const nemesis = new Nemesis(this.#cluster, swarm, schedule)
    const clientNemesis = new ClientNemesis({
      world,
      clients: machines.map(name => world.node(name)),
      brokers: brokerIds.map(id => `broker-${id}`),
      faults: schedule.clientFaults,
    })
    this.#load.onAcknowledged = () => nemesis.onTriggerEvent('ack')
    this.#checkers.onElected = brokerId => nemesis.onTriggerEvent('election', brokerId)
    nemesis.start()
    clientNemesis.start()
    for (let ms = 0; ms < durationMs; ms += compareMs) {
      await this.#runFor(compareMs)
      this.#checkers.compareTables()
      if (hasCorruptTables) this.#corruptTables()
    }
    clientNemesis.stop()
    nemesis.heal()
  }

  #corruptTables(): void {
    for (const { isUp, disk } of brokerIds.map(id => this.#cluster.node(id))) {
      if (!isUp && disk.names.includes('jobs-1')) disk.flipBit('jobs-1')
    }
  }

  async #untilReplicated(): Promise<void> {
    await this.#until('JOB-1', () => {
      const count = this.#checkers.compareTables()
      return count === places.length * brokerIds.length ? undefined : `${count} tables are current`
    })
  }

  async #done(invariant: string, work: Promise<void>): Promise<void> {
    let outcome: PromiseSettledResult<void> | undefined
    void Promise.allSettled([work]).then(([settled]) => {
      outcome = settled
    })
    await this.#until(invariant, () => (outcome ? undefined : 'a request is not answered'))
    if (outcome?.status === 'rejected') throw outcome.reason
  }

  /** Runs until `problem` returns undefined. */
  async #until(invariant: string, problem: () => string | undefined): Promise<void> {
    for (let waitedMs = 0; problem() !== undefined; waitedMs += pollMs) {
      if (waitedMs >= healLimitMs) {
        throw new Violation(invariant, `after ${healLimitMs} ms, ${problem()}`)
      }
      await this.#runFor(pollMs)
    }
  }

  async #runFor(durationMs: number): Promise<void> {
    const { world, failures } = this.#cluster
    await world.scheduler.runUntilTrue(() => {
      if (failures[0] !== undefined) throw failures[0].error
      this.#checkers.readLogs()
      if (this.#load.failures.length > 0) throw this.#load.failures[0]
      return false
    }, durationMs)
  }
}
