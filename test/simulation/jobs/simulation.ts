// Runs one scenario: job stores under load and faults. Then the faults are healed, every job must
// end, and after their removal the stores must be empty and their logs small.

import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { checkReleasedBuffers } from '../checkers/released-buffers.ts'
import type { Extension } from '../workload/extension.ts'
import { Checkers } from './checkers.ts'
import { Load } from './load.ts'
import { versionOf } from './model.ts'
import { type JobsResult, newCluster, outcomeOf, Steps, startFaults } from './running.ts'
import { brokerIds, places, type Scenario } from './scenario.ts'

/** How often tables are compared, in ms. */
const compareMs = 1_000

/** With `withText`, the trace is kept as text. The events of the run are the same. */
export async function simulateJobs(
  scenario: Scenario,
  withText = false,
  extension?: Extension,
): Promise<JobsResult> {
  const cluster = newCluster(scenario, withText, {}, extension)
  using checkers = new Checkers(cluster, scenario)
  const run = (): Promise<void> => new Run(cluster, scenario, checkers, extension).go()
  return {
    ...(await outcomeOf(cluster, withText, run)),
    jobs: checkers.stores.reduce((sum, { model }) => sum + model.totals.added, 0),
    commits: checkers.stores.reduce((sum, { counts }) => sum + counts.length - 1, 0),
  }
}

class Run {
  readonly #cluster: SimCluster
  readonly #scenario: Scenario
  readonly #checkers: Checkers
  readonly #load: Load
  readonly #steps: Steps
  readonly #extension: Extension | undefined

  constructor(cluster: SimCluster, scenario: Scenario, checkers: Checkers, extension?: Extension) {
    this.#extension = extension
    this.#cluster = cluster
    this.#scenario = scenario
    this.#checkers = checkers
    this.#load = new Load(cluster.world, scenario, checkers.stores)
    this.#steps = new Steps(cluster, () => {
      extension?.afterEvent(cluster)
      checkers.readLogs()
      if (this.#load.failures.length > 0) throw this.#load.failures[0]
    })
  }

  async go(): Promise<void> {
    const [checkers, load] = [this.#checkers, this.#load]
    await this.#steps.boot()
    await this.#steps.done('LIV start', load.createQueues())
    load.start()
    await this.#injectFaults()
    await this.#steps.done('JOB-8', load.calm())
    if (checkers.stores.some(({ model }) => [...model.jobs.values()].some(versionOf))) {
      await this.#steps.until('JOB-20', () => checkers.passedOver())
    }
    load.deploy()
    await this.#steps.until('JOB-8', () => checkers.unfinished())
    await this.#untilReplicated()
    checkers.replayLogs()
    checkers.checkCopies()
    await this.#steps.done('JOB-8', load.removeAllJobs())
    await this.#steps.until('JOB-8', () => checkers.unfinished() ?? checkers.oversizedLog())
    await this.#untilReplicated()
    checkers.replayLogs()
    checkers.checkEmpty()
    await this.#steps.until('LIV extension', () => this.#extension?.unfinished(this.#cluster))
    if (this.#extension === undefined) await checkReleasedBuffers(this.#cluster)
  }

  async #injectFaults(): Promise<void> {
    const { durationMs, hasCorruptTables } = this.#scenario
    const { nemesis, heal } = startFaults(this.#cluster, this.#scenario)
    this.#load.onAcknowledged = () => nemesis.onTriggerEvent('ack')
    this.#checkers.onElected = brokerId => nemesis.onTriggerEvent('election', brokerId)
    const extension = this.#extension
    const endsEarly = (): boolean => extension?.endsFaults === true
    extension?.faultsBegan()
    for (let ms = 0; ms < durationMs && !endsEarly(); ms += compareMs) {
      await this.#steps.runFor(compareMs, endsEarly)
      this.#checkers.compareTables()
      if (hasCorruptTables) this.#corruptTables()
    }
    heal()
    if (extension) await this.#steps.done('LIV extension', extension.healed(this.#cluster))
  }

  #corruptTables(): void {
    for (const { isUp, disk } of brokerIds.map(id => this.#cluster.node(id))) {
      if (!isUp && disk.names.includes('jobs-1')) disk.flipBit('jobs-1')
    }
  }

  async #untilReplicated(): Promise<void> {
    await this.#steps.until('JOB-1', () => {
      const count = this.#checkers.compareTables()
      return count === places.length * brokerIds.length ? undefined : `${count} tables are current`
    })
  }
}
