// Every kind of reader replays data that has left the page cache, beside a producer. Checks what
// they get, and that no turn of a broker's event loop waits for more than ten reads (STO-12).

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

const maxWaits = 10
const limitMs = 300_000
const count = 240
const brokerIds = [1, 2, 3]
const storeSizes = {
  cacheBytes: 0,
  segmentBytes: 60_000,
  indexCacheBytes: 30_000,
  pageRows: 64,
  checkpointRows: 200,
  readAheadBytes: 500_000,
}
const config = new Map([
  ['log.cleaner.backoff.ms', '1000'],
  ['default.replication.factor', '3'],
  ['offsets.topic.num.partitions', '1'],
])

const textOf = (i: number) => `${i} `.padEnd(400, 'x')

export class Replays {
  readonly world: SimWorld
  readonly cluster: SimCluster
  readonly kafka: Kafka
  #worst = { count: 0, where: '' }

  constructor(seed: number) {
    const reads = { cacheBytes: 40_000, readMs: 1, canAsk: seed % 3 !== 0 }
    const disk = { capacityBytes: 2 ** 32, reads }
    this.world = new SimWorld({ seed, disk })
    this.cluster = new SimCluster({ world: this.world, brokerIds, config, storeSizes })
    const env = this.world.node('client').start()
    this.kafka = new Kafka({ brokers: brokerIds.map(id => `broker-${id}:9092`), env })
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.world.scheduler.settle(promise, limitMs)
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const hasEnded = await this.world.scheduler.runUntilTrue(isDone, limitMs)
    if (this.cluster.failures[0]) throw this.cluster.failures[0].error
    const { count, where } = this.#worst
    demand(
      'STO-12',
      count <= maxWaits,
      () => `${what}: a turn waited for ${count} reads of ${where}`,
    )
    demand('STO-12', hasEnded, () => `${what} does not end`)
  }

  async start(): Promise<void> {
    for (const id of brokerIds) {
      this.cluster.start(id)
      this.cluster.node(id).disk.onBlockingRead = (name, count) => {
        if (count <= this.#worst.count || this.cluster.broker(id) === undefined) return
        this.#worst = { count, where: `${name}\n${new Error().stack}` }
      }
    }
    await this.until('the start', () => this.cluster.isReady())
  }

  /** Writes `count` batches to each topic, in turns. Starts the brokers if they do not run. */
  async fill(topics: Record<string, Record<string, string>>, value = textOf): Promise<void> {
    if (this.cluster.running.length === 0) await this.start()
    const all = Object.entries(topics).map(([topic, configs]) => ({
      topic,
      configs,
      replicationFactor: 3,
    }))
    await this.settle(this.kafka.admin().createTopics({ topics: all }))
    const producer = this.kafka.producer()
    for (let i = 0; i < count; i++) {
      const messages = [{ key: `${i % 100}`, value: value(i) }]
      await this.settle(Promise.all(all.map(({ topic }) => producer.send({ topic, messages }))))
    }
  }

  replicas(topic: string) {
    return this.cluster.running
      .flatMap(({ partitions }) => partitions.all)
      .filter(each => each.topicName === topic)
  }

  async consume(topic: string, groupId: string): Promise<void> {
    const consumer = this.kafka.consumer({ groupId, fromBeginning: true })
    const seen: string[] = []
    await this.settle(consumer.subscribe({ topics: [topic] }))
    void consumer.run({ eachMessage: async message => void seen.push(`${message.value}`) })
    await this.#check(`the replay of ${topic}`, seen)
    await this.settle(consumer.close())
  }

  async share(topic: string): Promise<void> {
    const configs = { 'share.auto.offset.reset': 'earliest' }
    await this.settle(
      this.kafka.admin().alterConfigs({ resources: [{ type: 'group', name: 'shared', configs }] }),
    )
    const consumer = this.kafka.shareConsumer({ groupId: 'shared', topics: [topic] })
    const seen: string[] = []
    void consumer.run({ eachMessage: async message => void seen.push(`${message.value}`) })
    await this.#check('the share group', seen)
    await this.settle(consumer.close())
  }

  /** The jobs become due together, are listed, and then run. */
  async jobs(): Promise<void> {
    const queue = await this.settle(this.kafka.queue<string>('jobs', { partitions: 1 }))
    const runAt = Math.floor(this.world.node('client').wallMs + 8_000)
    for (let i = 0; i < count; i++) await this.settle(queue.add('job', textOf(i), { runAt }))
    await this.world.scheduler.runFor(9_000)
    const listed = await this.settle(queue.getJobs({ state: 'waiting', limit: count }))
    await this.#check(
      'the list of jobs',
      listed.jobs.toReversed().map(({ data }) => `${data}`),
    )
    const seen: string[] = []
    queue.worker(({ data }) => void seen.push(data), { concurrency: 100 })
    await this.#check('the due jobs', seen)
  }

  async replaceDisk(id: number): Promise<void> {
    this.cluster.crash(id, 'process')
    this.cluster.replaceDisk(id)
    this.cluster.start(id)
    await this.until('the new replica', () =>
      ['short', 'jobs'].every(topic => {
        const replicas = this.replicas(topic)
        return (
          replicas.length === 3 &&
          replicas.every(each => each.isFullyReplicated && each.highWatermark >= count)
        )
      }),
    )
  }

  async #check(what: string, seen: readonly string[]): Promise<void> {
    await this.until(what, () => seen.length >= count)
    const wrong = seen.findIndex((text, i) => text !== textOf(i))
    demand('STO-12', wrong < 0, () => `${what} has ${seen[wrong]?.slice(0, 4)} at ${wrong}`)
  }
}

/** Its batches stay where they were written, because they will soon be deleted. */
const short = { 'retention.ms': '500000' }

export async function replayAll(seed: number): Promise<void> {
  const site = new Replays(seed)
  await site.fill({
    short,
    compacted: { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '5000' },
  })
  await site.consume('short', 'first')
  await site.share('short')
  await site.jobs()
  await site.replaceDisk(1 + (seed % 3))
  await site.until('compaction', () =>
    site.replicas('compacted').every(({ log }) => log.cleanEndOffset > 200),
  )
}
