// A transactional load: a producer whose transactions span several partitions and are sometimes
// aborted, a read_committed consumer, and copiers that are restarted repeatedly and write each
// committed record to a second topic exactly once.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Random } from '@klamm/base'
import { Kafka, KafkaError, type Pipeline, type Producer } from '@klamm/client'
import { eventually } from '../integration/eventually.ts'
import { heartbeatIntervalMs, type Place, sessionTimeoutMs } from './clients/client.ts'
import { readBatch } from './clients/klamm.ts'
import type { SentRun } from './event.ts'
import { headerName, type RecordedProcess } from './recorder.ts'

export interface TransactionalLoadOptions extends Place {
  /** The copiers' output, with as many partitions as `topic`. */
  readonly copyTopic: string
  readonly partitionCount: number
  readonly random: Random
  /** The maximum lifetime of a producer or a copier, in ms. */
  readonly maxLifeMs: number
}

const copierCount = 2
const recordsPerPartition = 5
const abortChance = 0.2
const transactionTimeoutMs = 10_000
/** The pause between two transactions, in ms, so that they do not dominate the load. */
const pauseMs = 20
const aborted = new Error('the producer aborts its transaction')

export class TransactionalLoad {
  readonly #options: TransactionalLoadOptions
  readonly #kafka: Kafka
  readonly #stopping = new AbortController()
  #over: Promise<readonly PromiseSettledResult<void>[]> = Promise.resolve([])
  committedCount = 0

  constructor(options: TransactionalLoadOptions) {
    this.#options = options
    this.#kafka = new Kafka({ brokers: options.bootstrapServers, clientId: 'transactions' })
  }

  start(): void {
    const { recorder, topic, copyTopic } = this.#options
    const admin = recorder.process('admin')
    for (const partition of this.#indexes)
      admin.copy(`${topic}-${partition}`, `${copyTopic}-${partition}`)
    admin.end()
    const copiers = Array.from({ length: copierCount }, () => this.#repeat(() => this.#copy()))
    const reader = this.#read(topic, () => this.#pause(Number.MAX_SAFE_INTEGER))
    this.#over = Promise.allSettled([this.#repeat(() => this.#produce()), reader, ...copiers])
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    for (const result of await this.#over) if (result.status === 'rejected') throw result.reason
  }

  /** Call after `stop`. Lets a copier finish the work, then reads both topics to their end. */
  async readAll(): Promise<void> {
    const { topic, copyTopic } = this.#options
    await this.#whenStable(topic)
    await using pipeline = this.#pipeline()
    await Promise.race([this.#run(pipeline), pipeline.consumer.caughtUp()])
    await pipeline.close()
    await this.#whenStable(copyTopic)
    for (const each of [topic, copyTopic]) await this.#read(each)
  }

  get #indexes(): number[] {
    return Array.from({ length: this.#options.partitionCount }, (_, partition) => partition)
  }

  async #repeat(live: () => Promise<void>): Promise<void> {
    while (!this.#stopping.signal.aborted) await live()
  }

  /** Runs one producer until it is closed, possibly in the middle of a transaction. */
  async #produce(): Promise<void> {
    const { recorder, topic } = this.#options
    const process = recorder.process('transactional-producer')
    const producer = this.#kafka.producer({ transactionalId: topic, transactionTimeoutMs })
    let isOver = false
    const life = this.#lifetime().then(() => {
      isOver = true
      return producer.close({ timeoutMs: 0 })
    })
    while (!isOver) {
      await this.#transact(producer, process)
      await sleep(pauseMs)
    }
    await life
    process.end()
  }

  async #transact(producer: Producer, { name: process }: RecordedProcess): Promise<void> {
    const { recorder, topic, random } = this.#options
    const sends: SentRun[] = []
    const messages = this.#indexes.flatMap(partition => {
      const first = recorder.take(`${topic}-${partition}`, recordsPerPartition)
      sends.push([`${topic}-${partition}`, first, recordsPerPartition])
      return Array.from({ length: recordsPerPartition }, (_, i) => {
        const { header, ...message } = recorder.message(first + i)
        return { ...message, partition, headers: { [headerName]: header } }
      })
    })
    const op = recorder.nextOperation()
    const now = () => ({ process, op, atMs: recorder.nowMs() })
    recorder.write({ event: 'invoke', ...now(), sends, isTransaction: true })
    try {
      await producer.transaction(async transaction => {
        await transaction.send({ topic, messages })
        if (random.chance(abortChance)) throw aborted
      })
      recorder.write({ event: 'ok', ...now() })
      this.committedCount += 1
    } catch (error) {
      if (error !== aborted && !KafkaError.is(error)) throw error
      // After any error other than ERR_COMMIT_UNKNOWN, the client guarantees that the transaction
      // never commits.
      const code = KafkaError.is(error) ? error.code : 'aborted'
      const event = code === 'ERR_COMMIT_UNKNOWN' ? 'info' : 'fail'
      recorder.write({ event, ...now(), error: code })
    }
  }

  /** Runs one copier until it is closed. Half of the copiers do not finish their transaction. */
  async #copy(): Promise<void> {
    const pipeline = this.#pipeline()
    const running = this.#run(pipeline).catch((error: unknown) => {
      if (!KafkaError.is(error)) throw error
    })
    await Promise.race([running, this.#lifetime()])
    await pipeline.close(this.#options.random.chance(0.5) ? { timeoutMs: 0 } : {})
    await running
  }

  #pipeline(): Pipeline {
    const { topic, copyTopic: groupId } = this.#options
    const consumer = { groupId, topics: [topic], sessionTimeoutMs, heartbeatIntervalMs }
    return this.#kafka.pipeline({ consumer, producer: { transactionTimeoutMs } })
  }

  #run(pipeline: Pipeline): Promise<void> {
    return pipeline.run({
      eachBatch: (batch, output) => {
        const messages = batch.messages.map(({ partition, key, value, timestamp, headers }) => {
          return {
            partition,
            key,
            value,
            timestamp,
            headers: { [headerName]: headers.get(headerName) ?? '' },
          }
        })
        return output.send({ topic: this.#options.copyTopic, messages })
      },
    })
  }

  /** Reads at read_committed until `until` resolves; without it, to the end. */
  async #read(topic: string, until?: () => Promise<void>): Promise<void> {
    const process = this.#options.recorder.process('committed-reader')
    const partitions = this.#indexes.map(partition => ({ topic, partition }))
    const names = this.#indexes.map(partition => `${topic}-${partition}`)
    process.assign(names)
    await using consumer = this.#kafka.consumer({
      partitions,
      fromBeginning: true,
      isolationLevel: 'read_committed',
    })
    const running = consumer.run({ eachBatch: batch => readBatch(batch, process) })
    await Promise.race([running, until?.() ?? consumer.caughtUp()])
    await consumer.close()
    if (until === undefined) process.complete(names)
    process.end()
  }

  /** Resolves when the transactions that were left open have timed out. */
  async #whenStable(topic: string): Promise<void> {
    await using admin = this.#kafka.admin()
    const isStable = async (): Promise<true | undefined> => {
      const stable = await admin.fetchTopicOffsets(topic, { isolationLevel: 'read_committed' })
      const all = await admin.fetchTopicOffsets(topic)
      return all.every(({ high }, i) => high === stable[i]?.high) || undefined
    }
    await eventually(isStable, `the end of all transactions in ${topic}`, 6 * transactionTimeoutMs)
  }

  #lifetime(): Promise<void> {
    const { random, maxLifeMs } = this.#options
    return this.#pause(maxLifeMs * (0.2 + 0.8 * random.float()))
  }

  /** Resolves early if the load is stopped. */
  async #pause(ms: number): Promise<void> {
    const { signal } = this.#stopping
    await sleep(Math.min(ms, 2 ** 31 - 1), undefined, { signal }).catch(() => undefined)
  }
}
