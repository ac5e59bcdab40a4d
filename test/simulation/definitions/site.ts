// A simulated cluster with the processes of a service. Each has its own start, clock and log.

import { type Logger, silentLogger } from '@klamm/base/env'
import { Kafka, type Queue } from '@klamm/client'
import { defaultConfig } from '@klamm/node/config/config-defaults'
import { type SimNode, SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

export interface SiteProcess {
  readonly kafka: Kafka
  readonly node: SimNode
  /** Its log lines at the levels info and warn. */
  readonly lines: readonly string[]
}

export const queueName = 'mail'

export class Site {
  readonly world: SimWorld
  readonly cluster: SimCluster
  #processCount = 0
  #operator: Promise<Queue> | undefined

  constructor(
    world: SimWorld = new SimWorld({ seed: 1 }),
    brokerIds: readonly number[] = [1],
    configs: Readonly<Record<string, string>> = {},
  ) {
    const config = new Map([
      ...defaultConfig(brokerIds.length),
      ['offsets.topic.num.partitions', '1'],
      ...Object.entries(configs),
    ])
    this.world = world
    this.cluster = new SimCluster({ world, brokerIds, config })
  }

  async run(body: () => Promise<void>): Promise<void> {
    const { cluster, world } = this
    for (const id of cluster.brokerIds) cluster.start(id)
    await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
    try {
      await world.scheduler.settle(body(), 86_400_000)
    } catch (error) {
      throw cluster.failures[0]?.error ?? error
    } finally {
      for (const node of world.nodes) node.crash()
    }
    if (cluster.failures.length > 0) throw cluster.failures[0]?.error
  }

  /** Of the queue's partition 0. */
  get leaderEpoch(): number {
    const replicas = this.cluster.running
      .flatMap(({ partitions }) => partitions.all)
      .filter(each => each.topicName === queueName && each.partitionIndex === 0)
    return Math.max(...replicas.map(({ leader }) => leader?.leaderEpoch ?? 0))
  }

  /** What the running brokers add to health. */
  get notices(): string[] {
    return this.cluster.running.flatMap(each => each.report().notices.map(({ message }) => message))
  }

  /** Puts the clocks of all machines this far ahead. Default retentions count that time. */
  setDays(days: number): void {
    for (const node of this.world.nodes) node.setWallOffset(days * 86_400_000)
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.world.scheduler.after(ms, resolve))
  }

  /** Starts a process 2 s after the last one. Each host's clock is a minute further behind. */
  async start(): Promise<SiteProcess> {
    await this.sleep(2_000)
    const node = this.world.node(`app-${++this.#processCount}`)
    node.setWallOffset(-60_000 * this.#processCount)
    const lines: string[] = []
    const note: Logger['info'] = (text, fields) =>
      void lines.push(`${text} ${JSON.stringify(fields)}`)
    const env = { ...node.start(), log: { ...silentLogger, info: note, warn: note } }
    const brokers = this.cluster.brokerIds.map(id => `broker-${id}:9092`)
    return { kafka: new Kafka({ brokers, env }), node, lines }
  }

  /** The queue as a tool opens it. */
  operator(): Promise<Queue> {
    this.#operator ??= this.start().then(({ kafka }) => kafka.queue(queueName, { create: false }))
    return this.#operator
  }
}
