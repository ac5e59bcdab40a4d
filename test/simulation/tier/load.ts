// The clients of a tiered topic, and the check of what its consumers have read (TIER-2).

import type { Env } from '@klamm/base/env'
import { Kafka, KafkaError } from '@klamm/client'
import { demand } from '../violation.ts'
import { brokers, topic } from './site.ts'

const partitions = [0, 1]
const lastValue = 'last'

interface Written {
  readonly partition: number
  readonly offset: number
  readonly value: string
}

/** The values that one consumer has read, by partition and offset. */
type Reader = readonly Map<number, string>[]

export class Load {
  /** By partition, the highest offset that DeleteRecords was asked for. */
  readonly deletedBefore = partitions.map(() => 0)
  /** Acknowledged, and committed if in a transaction. */
  readonly written: Written[] = []
  readonly #aborted = new Set<string>()
  readonly #readers: Reader[] = []
  readonly #env: Env
  readonly #kafka: Kafka
  readonly #loops: Promise<void>[] = []
  #isStopped = false

  constructor(env: Env) {
    this.#env = env
    this.#kafka = new Kafka({ brokers, env })
  }

  async start(configs: Readonly<Record<string, string>>, replicationFactor = 3): Promise<void> {
    const [kafka, { random }] = [this.#kafka, this.#env]
    const admin = kafka.admin()
    await admin.createTopics({
      topics: [{ topic, numPartitions: 2, replicationFactor, configs }],
    })
    const producer = kafka.producer()
    for (const partition of partitions) {
      this.#repeat(150, async n => {
        const value = `plain-${n}`
        const [sent] = await producer.send({ topic, messages: [{ partition, value }] })
        this.written.push({ partition, value, offset: Number(sent?.offset) })
      })
    }
    for (const name of ['a', 'b']) this.#repeat(300, n => this.#transact(name, n))
    this.#repeat(8_000, async () => this.#read())
    if (random.chance(0.6)) return
    this.#repeat(4_000, async () => {
      if (this.written.length === 0) return
      const { partition, offset } = random.pick(this.written.slice(0, 1 + this.written.length / 2))
      this.deletedBefore[partition] = Math.max(this.deletedBefore[partition] ?? 0, offset)
      await admin.deleteTopicRecords({ topic, partitions: [{ partition, offset }] })
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
    const messages = partitions.map(partition => ({ partition, value: lastValue }))
    const send = () => this.#kafka.producer().send({ topic, messages })
    while ((await send().catch(ignoreKafkaError)) === undefined) await this.#env.clock.sleep(500)
  }

  /** Starts a consumer that finds the whole topic in its final state. */
  readAgain(): void {
    this.#read()
  }

  unfinished(): string | undefined {
    const isDone = (reader: Reader) => reader.every(each => [...each.values()].includes(lastValue))
    return this.#readers.every(isDone) ? undefined : 'a consumer has not reached the end'
  }

  check(): void {
    for (const [i, reader] of this.#readers.entries()) {
      for (const { partition, offset, value } of this.written) {
        const read = reader[partition]?.get(offset)
        const isDeleted = read === undefined && offset < (this.deletedBefore[partition] ?? 0)
        demand('TIER-2', read === value || isDeleted, () => {
          return `consumer ${i} read ${read} at offset ${offset} of partition ${partition}, not ${value}`
        })
      }
      for (const value of reader.flatMap(each => [...each.values()])) {
        demand('TIER-2', !this.#aborted.has(value), () => `consumer ${i} read the aborted ${value}`)
      }
    }
  }

  async #transact(transactionalId: string, round: number): Promise<void> {
    const { clock, random } = this.#env
    await using producer = this.#kafka.producer({ transactionalId, transactionTimeoutMs: 10_000 })
    for (let n = 0; !this.#isStopped; n++) {
      const transaction = await producer.beginTransaction()
      const value = `${transactionalId}-${round}-${n}`
      const written: Written[] = []
      for (let count = random.pick([1, 2, 12]); count > 0; count--) {
        const partition = random.pick(partitions)
        const [sent] = await transaction.send({ topic, messages: [{ partition, value }] })
        written.push({ partition, value, offset: Number(sent?.offset) })
        await clock.sleep(random.below(200))
      }
      if (random.chance(0.4)) this.#aborted.add(value)
      await (this.#aborted.has(value) ? transaction.abort() : transaction.commit())
      if (!this.#aborted.has(value)) this.written.push(...written)
    }
  }

  #read(): void {
    const reader = partitions.map(() => new Map<number, string>())
    const groupId = `reader-${this.#readers.push(reader)}`
    const options = { groupId, topics: [topic], fromBeginning: true }
    void this.#kafka.consumer({ ...options, isolationLevel: 'read_committed' }).run({
      eachMessage: ({ partition, offset, value }) =>
        void reader[partition]?.set(Number(offset), `${value}`),
    })
  }

  #repeat(pauseMs: number, step: (n: number) => Promise<void>): void {
    const { clock, random } = this.#env
    const loop = async (): Promise<void> => {
      for (let n = 0; !this.#isStopped; n++) {
        await step(n).catch(ignoreKafkaError)
        await clock.sleep(1 + random.below(pauseMs))
      }
    }
    this.#loops.push(loop())
  }
}

function ignoreKafkaError(error: unknown): undefined {
  if (!KafkaError.is(error)) throw error
}
