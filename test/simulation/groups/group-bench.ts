// A healthy simulated cluster with the topic `t`, for tests of consumers whose topics change.

import type { Env } from '@klamm/base/env'
import {
  type Admin,
  type Consumer,
  type ConsumerOptions,
  Kafka,
  type KafkaOptions,
  string,
} from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

export type TextOptions = ConsumerOptions<string, string>
export type TextConsumer = Consumer<string, string>

const limitMs = 600_000
const config = new Map([
  ['offsets.topic.num.partitions', '1'],
  ['group.initial.rebalance.delay.ms', '0'],
  ['auto.create.topics.enable', 'false'],
])

export class GroupBench {
  readonly brokers = [1, 2, 3].map(id => `broker-${id}:9092`)
  /** The values that consumers started by `consume` have handled, in order. */
  readonly seen: string[] = []
  readonly env: Env
  readonly admin: Admin
  readonly #world = new SimWorld({ seed: 1 })
  #machineCount = 0

  private constructor() {
    this.env = this.#world.node('test').start()
    this.admin = this.#kafka(this.env).admin()
  }

  /** Runs `body` in virtual time. Each partition of `t` holds one record, `old`. */
  static async run(partitions: number, body: (bench: GroupBench) => Promise<void>): Promise<void> {
    const bench = new GroupBench()
    const world = bench.#world
    const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config })
    for (const id of cluster.brokerIds) cluster.start(id)
    await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
    const steps = async (): Promise<void> => {
      await bench.create(partitions)
      for (let partition = 0; partition < partitions; partition++)
        await bench.send(partition, 'old')
      await body(bench)
    }
    await world.scheduler.settle(steps(), limitMs)
  }

  async create(numPartitions: number, topic = 't'): Promise<void> {
    await this.admin.createTopics({ topics: [{ topic, numPartitions, replicationFactor: 3 }] })
  }

  async recreate(partitions: number, gapMs: number): Promise<void> {
    await this.admin.deleteTopics({ topics: ['t'] })
    await this.sleep(gapMs)
    await this.create(partitions)
  }

  async grow(count: number): Promise<void> {
    await this.admin.createPartitions({ topicPartitions: [{ topic: 't', count }] })
    await this.sleep(50)
  }

  async send(partition: number, values: string | readonly string[], topic = 't'): Promise<void> {
    await using producer = this.#kafka(this.env).producer()
    await producer.send({ topic, messages: [values].flat().map(value => ({ value, partition })) })
  }

  async committed(partition: number): Promise<number | undefined> {
    const topics = [{ topic: 't', partitions: [partition] }]
    const [found] = await this.admin.fetchOffsets({ groupId: 'g', topics })
    return found?.partitions[0]?.offset
  }

  /** Creates a consumer on its own machine. By default it is a member of the group `g`. */
  consumer(options: TextOptions = {}, client: Partial<KafkaOptions> = {}): TextConsumer {
    this.#machineCount += 1
    const env = this.#world.node(`consumer-${this.#machineCount}`).start()
    const topics = Array.isArray(options.partitions) ? [] : ['t']
    const defaults = { groupId: 'g', topics, key: string(), value: string() }
    const session = options.groupProtocol === 'consumer' ? {} : { sessionTimeoutMs: 6_000 }
    return this.#kafka(env, client).consumer({ ...defaults, ...session, ...options })
  }

  /** Starts a consumer that adds its values to `seen`, and waits until it has joined. */
  async consume(options: TextOptions = {}, client: Partial<KafkaOptions> = {}) {
    const consumer = this.consumer(options, client)
    void consumer.run({ eachMessage: ({ value }) => this.seen.push(value ?? '') })
    await consumer.joined()
    return consumer
  }

  /** Kills the process of the most recent consumer. */
  crashConsumer(): void {
    this.#world.node(`consumer-${this.#machineCount}`).crash('process')
  }

  sleep(ms: number): Promise<void> {
    return this.env.clock.sleep(ms)
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.sleep(10)
  }

  /** `seen` after enough virtual time for every rebalance and retry. */
  async settled(): Promise<string[]> {
    await this.sleep(20_000)
    return this.seen
  }

  #kafka(env: Env, options: Partial<KafkaOptions> = {}): Kafka {
    return new Kafka({ brokers: this.brokers, env, ...options })
  }
}
