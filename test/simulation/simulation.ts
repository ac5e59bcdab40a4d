// Runs one scenario: starts a cluster of real brokers, applies the workload and injects faults.
// Then the faults are healed and the cluster must converge. Invariants are checked after every
// event.

import { SimWorld } from '@klamm/sim'
import { ClientNemesis } from '../../packages/testing/src/simulation/client-nemesis.ts'
import { Nemesis } from '../../packages/testing/src/simulation/nemesis.ts'
import { SimCluster } from '../../packages/testing/src/simulation/sim-cluster.ts'
import { Checkers } from './checkers/checkers.ts'
import { groupDifference } from './checkers/derived-state.ts'
import { Ghost } from './checkers/ghost.ts'
import { checkReleasedBuffers } from './checkers/released-buffers.ts'
import { consumerGroupConfigs } from './clients/group-protocols.ts'
import { brokerIds, type Scenario } from './scenario.ts'
import { longBackoffMs, shareConfigs } from './share/share-options.ts'
import { transactionConfigs } from './transactions/transaction-options.ts'
import { Violation } from './violation.ts'
import type { Extension } from './workload/extension.ts'
import { Load } from './workload/load.ts'

export interface SimulationResult {
  readonly traceHash: string
  readonly events: number
  readonly simulatedMs: number
  readonly acked: number
  /** The number of deliveries to members of a share group, or to a job store's workers. */
  readonly shared: number
  readonly failure: Error | undefined
  readonly trace: readonly string[]
}

/** Simulated time in which a healed cluster must have fully recovered. */
const healLimitMs = 120_000

/** The time within which a started broker has scrubbed all its logs and found any corruption. */
const scrubMs = 5_000

/** After its timeout, a transaction in a healed cluster is aborted within this time. */
const abortWithinMs = 10_000

const minInsyncReplicas = 2
/** More than any run writes. */
const diskBytes = 1_000_000_000

/** Shorter than Kafka's defaults, so that a short run sees many fail-overs. */
const config: ReadonlyMap<string, string> = new Map([
  ['broker.session.timeout.ms', '3000'],
  ['broker.heartbeat.interval.ms', '500'],
  ['replica.lag.time.max.ms', '3000'],
  ['min.insync.replicas', `${minInsyncReplicas}`],
  ['offsets.topic.num.partitions', '2'],
  ['group.min.session.timeout.ms', '1000'],
  ['group.initial.rebalance.delay.ms', '100'],
  ...Object.entries(consumerGroupConfigs),
  ['log.dir.min.free.bytes', '64000000'],
])

/** Runs a scenario. If it fails, runs it again with a text trace for debugging. */
export async function explain(scenario: Scenario): Promise<SimulationResult> {
  const result = await simulate(scenario)
  if (result.failure === undefined) return result
  const again = await simulate(scenario, true)
  // A failed job's stack trace is sent to the broker, and only the run with text has stack traces.
  const isSame =
    again.traceHash === result.traceHash ||
    (await simulate(scenario)).traceHash === result.traceHash
  if (isSame && again.failure !== undefined) return again
  const message = `a second run had a different trace; the first failed: ${text(result.failure)}`
  return { ...again, failure: new Violation('determinism', message) }
}

/**
 * With `withText`, the trace is stored as text and errors have stack traces, which makes the run
 * about 10% slower. The events of the run are the same.
 */
export async function simulate(
  scenario: Scenario,
  withText = false,
  extension?: Extension,
): Promise<SimulationResult> {
  const world = new SimWorld({
    seed: scenario.seed,
    trace: { keepLines: withText ? 2_000_000 : 0 },
    disk: { capacityBytes: diskBytes, reads: scenario.swarm.reads },
  })
  const run = new Run(world, scenario, extension)
  const { stackTraceLimit } = Error
  if (!withText) Error.stackTraceLimit = 0
  let failure: Error | undefined
  try {
    await run.go()
  } catch (error) {
    failure = error instanceof Error ? error : new Error(String(error))
  } finally {
    Error.stackTraceLimit = stackTraceLimit
    run.load[Symbol.dispose]()
  }
  const { scheduler, trace } = world
  return {
    traceHash: trace.hash,
    events: scheduler.eventCount,
    simulatedMs: scheduler.nowMs,
    acked: run.ghost.acks.length,
    shared: run.load.sharedCount,
    failure,
    trace: trace.lines(),
  }
}

class Run {
  readonly ghost = new Ghost()
  readonly load: Load
  readonly #world: SimWorld
  readonly #scenario: Scenario
  readonly #cluster: SimCluster
  readonly #checkers: Checkers
  readonly #extension: Extension | undefined

  constructor(world: SimWorld, scenario: Scenario, extension: Extension | undefined) {
    this.#extension = extension
    this.#world = world
    this.#scenario = scenario
    const { swarm } = scenario
    const all = new Map([
      ...config,
      ...Object.entries(swarm.cleanup.brokerConfigs),
      ...transactionConfigs(swarm.transactions),
      ...shareConfigs(swarm.share),
    ])
    const cluster = new SimCluster({
      world,
      brokerIds,
      storeSizes: swarm.storeSizes,
      config: all,
      ...extension?.clusterOptions(world, all),
    })
    this.#cluster = cluster
    const { ghost } = this
    this.#checkers = new Checkers({
      cluster,
      ghost,
      minIsr: minInsyncReplicas,
      clocksAreRight:
        swarm.weights.skewClock === 0 && swarm.share?.queue?.backoffMs !== longBackoffMs,
      policiesChange: swarm.cleanup.isChanged ?? false,
      bitsFlip: swarm.weights.flipBit > 0,
      restoredOffset: () => extension?.restoredOffset ?? 0,
    })
    this.load = new Load({ cluster, swarm, ghost, checkers: this.#checkers })
  }

  async go(): Promise<void> {
    for (const id of this.#cluster.brokerIds) this.#cluster.start(id)
    await this.#until('LIV boot', () => this.#cluster.isReady(), healLimitMs)
    await this.#done('LIV start', this.load.start())
    const { scheduler } = this.#world
    const { swarm, durationMs, clientFaults } = this.#scenario
    const nemesis = new Nemesis(this.#cluster, swarm, this.#scenario)
    const clientNemesis = new ClientNemesis({
      world: this.#world,
      clients: this.load.machines,
      brokers: brokerIds.map(id => `broker-${id}`),
      faults: clientFaults,
    })
    this.ghost.onPromise = moment => nemesis.onTriggerEvent(moment)
    this.#checkers.onElected = brokerId => nemesis.onTriggerEvent('election', brokerId)
    this.#checkers.onProposed = (brokerId, leader) =>
      nemesis.onTriggerEvent('join', brokerId, leader)
    nemesis.start()
    clientNemesis.start()
    const endMs = scheduler.nowMs + durationMs
    const extension = this.#extension
    const isOver = (): boolean => scheduler.nowMs >= endMs || extension?.endsFaults === true
    extension?.faultsBegan()
    await this.#until('', isOver, durationMs)
    clientNemesis.stop()
    nemesis.heal()
    if (extension) await this.#done('LIV extension', extension.healed(this.#cluster))
    await this.#until('LIV heal', () => this.#cluster.isReady(), healLimitMs)
    this.load.calm()
    await this.#done('LIV-P1 writers end', this.load.stopWriters())
    await this.#settleTransactions()
    if (swarm.share !== undefined) await this.#done('LIV share group', this.load.finishShareGroup())
    await this.#until('GRP-6 all is consumed', () => this.load.isConsumed(), healLimitMs)
    await this.#done('GRP-8 all is committed', this.load.whenCommitted())
    await this.#done('GRP-6 members end', this.load.stopMembers())
    if (swarm.weights.flipBit > 0) await this.#until('', () => false, scrubMs)
    await this.#until('LIV-P2 in sync', () => this.#isWhole(), healLimitMs)
    // A coordinator may have been elected just now, and still be loading.
    const isLoaded = (): boolean => {
      return this.#cluster.running.every(broker => groupDifference(broker) === undefined)
    }
    await this.#until('STO-4 coordinators serve what their logs say', isLoaded, healLimitMs)
    this.#checkers.checkConverged()
    const isFinished = (): boolean => extension?.unfinished(this.#cluster) === undefined
    await this.#until('LIV extension', isFinished, healLimitMs)
    if (extension === undefined) await checkReleasedBuffers(this.#cluster)
  }

  /** Waits for all transactions to end. Some producers have stopped in the middle of one. */
  async #settleTransactions(): Promise<void> {
    const { transactions } = this.#scenario.swarm
    if (transactions === undefined) return
    const isSettled = (): boolean => !this.#checkers.hasOpenTransaction
    const limitMs = transactions.timeoutMs + abortWithinMs
    await this.#until('TXN-3 no transaction stays open', isSettled, limitMs)
    await this.#until('TXN-8 every input is copied', () => this.load.isCopied(), healLimitMs)
    await this.#done('TXN-8 copiers end', this.load.stopCopiers())
    await this.#until('TXN-3 no transaction stays open', isSettled, limitMs)
  }

  /** Runs the simulation until `work` has settled, and throws if it was rejected. */
  async #done(name: string, work: Promise<void>): Promise<void> {
    let outcome: PromiseSettledResult<void> | undefined
    void Promise.allSettled([work]).then(([settled]) => {
      outcome = settled
    })
    await this.#until(name, () => outcome !== undefined, healLimitMs)
    if (outcome?.status === 'rejected') throw outcome.reason
  }

  /**
   * Runs until `isDone`, with all checks after every event. Exceeding `limitMs` is a violation,
   * unless `name` is empty.
   */
  async #until(name: string, isDone: () => boolean, limitMs: number): Promise<void> {
    const isReached = await this.#world.scheduler.runUntilTrue(() => {
      this.#extension?.afterEvent(this.#cluster)
      this.#checkers.check()
      const failed = this.#cluster.failures[0]
      if (failed !== undefined) {
        throw new Violation('bug', `broker ${failed.brokerId} failed: ${text(failed.error)}`)
      }
      this.load.check()
      return isDone()
    }, limitMs)
    if (isReached || name === '') return
    throw new Violation(name, `not within ${limitMs} ms\n${this.#describe()}`)
  }

  /**
   * Whether all brokers have the same metadata, and all replicas are in sync and fully committed.
   */
  #isWhole(): boolean {
    const [first, ...others] = this.#cluster.running
    if (first === undefined) return false
    const { position, topics } = first.quorum.image
    for (const { quorum } of others) {
      if (quorum.image.position.offset !== position.offset) return false
    }
    for (const topic of topics.values()) {
      for (const { leader, isr, replicas } of topic.partitions) {
        if (leader < 0 || isr.length !== replicas.length) return false
      }
    }
    for (const broker of this.#cluster.running) {
      for (const { leader, follower, highWatermark, log } of broker.partitions) {
        if (leader === undefined && follower === undefined) return false
        if (highWatermark !== log.logEndOffset) return false
      }
    }
    return true
  }

  /** Describes the state of every replica, for debugging a cluster that does not converge. */
  #describe(): string {
    const lines = [this.#extension?.unfinished(this.#cluster) ?? '']
    for (const broker of this.#cluster.running) {
      lines.push(groupDifference(broker) ?? '')
      lines.push(`broker ${broker.brokerId}: ${broker.isServing ? 'serving' : 'not serving'}`)
      for (const {
        leader,
        follower,
        log,
        highWatermark,
        partitionIndex,
        topicName,
      } of broker.partitions) {
        const role =
          leader === undefined
            ? `follower epoch ${follower?.leaderEpoch} ${follower?.state}`
            : `leader epoch ${leader.leaderEpoch} isr (${leader.partition.isr})`
        const offsets = `hw ${highWatermark} durable ${log.durableEndOffset} end ${log.logEndOffset}`
        lines.push(`  ${topicName}-${partitionIndex}: ${role} ${offsets}`)
      }
    }
    for (const { name, partitions } of this.#cluster.running[0]?.quorum.image.topics.values() ??
      []) {
      for (const [index, partition] of partitions.entries()) {
        if (partition.leader < 0)
          lines.push(`offline ${name}-${index}: ${JSON.stringify(partition)}`)
      }
    }
    return lines.join('\n')
  }
}

function text(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
