// A client with default options that adds jobs, produces, commits offsets and runs transactions,
// and notes how long each call took.

import type { Clock } from '@klamm/base/env'
import { type Admin, Kafka, type Queue } from '@klamm/client'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import type { Ghost } from '../checkers/ghost.ts'
import { demand } from '../violation.ts'

export const callKinds = ['add', 'send', 'commit', 'transaction'] as const

export interface Call {
  readonly kind: (typeof callKinds)[number]
  /** The partition that an `add` or a `send` writes to, as `topic-partition`. */
  readonly place: string
  readonly startMs: number
  endMs: number | undefined
}

const indexes = [0, 1, 2]
const topic = 'events'

export class Load {
  readonly calls: Call[] = []
  readonly failures: unknown[] = []
  readonly admin: Admin
  /** The mean pause between two calls of `add` on one queue, in ms. */
  pauseMs = 100
  readonly #cluster: SimCluster
  readonly #ghost: Ghost
  readonly #kafka: Kafka
  readonly #clock: Clock
  readonly #queues: Queue[] = []
  #topicId = ''
  #order = 0
  #isStopped = false

  constructor(cluster: SimCluster, ghost: Ghost) {
    const env = cluster.world.node('client').start()
    this.#cluster = cluster
    this.#ghost = ghost
    this.#clock = env.clock
    this.#kafka = new Kafka({ brokers: cluster.brokerIds.map(id => `broker-${id}:9092`), env })
    this.admin = this.#kafka.admin()
  }

  /** Resolves when each kind of call has succeeded once. */
  async start(): Promise<void> {
    await this.admin.createTopics({ topics: [{ topic, numPartitions: 3, replicationFactor: 3 }] })
    this.#topicId = (await this.admin.describeTopics([topic]))[0]!.topicId
    for (const partition of indexes) {
      const queue = await this.#kafka.queue(`jobs.${partition}`)
      this.#queues.push(queue)
      await this.#repeat('add', `${queue.name}-0`, () => queue.add('job', {}))
      await this.#repeat('send', `${topic}-${partition}`, this.#sending(partition))
      await this.#repeat('transaction', '', this.#transacting(partition))
      await this.#repeat('commit', '', () => {
        const partitions = [{ partition, offset: this.#order }]
        return this.admin.setOffsets({ groupId: `group-${partition}`, topic, partitions })
      })
    }
  }

  /** Checks that each queue has exactly the jobs whose `add` has resolved. */
  async stop(): Promise<void> {
    this.#isStopped = true
    while (this.calls.some(({ endMs }) => endMs === undefined)) await this.#clock.sleep(100)
    for (const queue of this.#queues) {
      const added = this.calls.filter(({ place }) => place === `${queue.name}-0`).length
      const { waiting } = await queue.getJobCounts()
      demand('JOB-1', waiting === added, () => `${queue.name} has ${waiting} of ${added} jobs`)
    }
  }

  #record(producer: string, partitionIndex: number, prefix = producer) {
    const order = ++this.#order
    const value = `${prefix}/${order}`
    const record = { value, topicId: this.#topicId, partitionIndex, producer, order }
    this.#ghost.sent(record)
    return record
  }

  #sending(partition: number): () => Promise<void> {
    const producer = this.#kafka.producer()
    return async () => {
      const record = this.#record(`producer-${partition}`, partition)
      const messages = [{ partition, value: record.value }]
      const [stored] = await producer.send({ topic, messages })
      this.#ghost.acked(record, partition, stored!.offset)
    }
  }

  #transacting(partition: number): () => Promise<void> {
    const name = `transactor-${partition}`
    const producer = this.#kafka.producer({ transactionalId: name })
    const { transactions } = this.#ghost
    return async () => {
      const attempt = transactions.begin(name)
      await producer.transaction(async transaction => {
        const { value } = this.#record(name, partition, attempt.name)
        transactions.sent(attempt, value)
        attempt.acked.push(value)
        await transaction.enqueue({ topic, partition, value })
        attempt.mayCommit = true
      })
      attempt.told = 'commit'
    }
  }

  /** A slow `add` or `send` does not put off the next, which would hide it from the percentiles. */
  async #repeat(kind: Call['kind'], place: string, work: () => Promise<unknown>): Promise<void> {
    const { world } = this.#cluster
    const random = world.random(`load ${kind} ${this.calls.length}`)
    const once = async (): Promise<void> => {
      const call: Call = { kind, place, startMs: world.scheduler.nowMs, endMs: undefined }
      this.calls.push(call)
      await work().catch(error => this.failures.push(error))
      call.endMs = world.scheduler.nowMs
    }
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        const done = once()
        if (place === '') await done
        await this.#clock.sleep((0.5 + random.float()) * this.pauseMs * (kind === 'add' ? 1 : 4))
      }
    }
    await once()
    void loop()
  }
}
