// A program that creates a topic, produces to it, consumes it, commits its offset, deletes the
// topic and starts again under the same name. No record or offset of one topic may appear in the
// next (REP-15). It uses the real admin client, producer and consumer.

import { Deadline } from '@klamm/base/env'
import { type Admin, type Consumer, KafkaError, type Producer, string } from '@klamm/client'
import type { Checkers } from '../checkers/checkers.ts'
import type { Ghost } from '../checkers/ghost.ts'
import { demand } from '../violation.ts'
import type { ClientProcess, Program } from './machine.ts'

export interface TopicChurnOptions {
  readonly ghost: Ghost
  readonly checkers: Checkers
  /** The topic ids that any process of this program has used. */
  readonly usedTopicIds: Set<string>
}

const topic = 'churn'
const groupId = 'churn-readers'
const maxRecords = 30
/** The longest pause after a round that failed because of a missing broker or topic, in ms. */
const maxPauseMs = 500
/** How long offsets and records of a deleted topic may stay visible once faults end, in ms. */
const maxForgetMs = 5_000
/** The timeout for consuming, which is needed because the topic may have been deleted. */
const maxReadMs = 20_000
const maxTries = 5

export class TopicChurn implements Program {
  readonly #process: ClientProcess
  readonly #options: TopicChurnOptions
  readonly #admin: Admin
  readonly #producer: Producer
  /** The consumer of the current round. */
  #consumer: Consumer<unknown, string> | undefined
  #count = 0
  #isCalm = false
  #calmAtMs = 0
  #isClosed = false
  readonly #ended = Promise.withResolvers<void>()

  constructor(process: ClientProcess, options: TopicChurnOptions) {
    this.#process = process
    this.#options = options
    this.#admin = process.kafka.admin()
    this.#producer = process.kafka.producer({
      allowAutoTopicCreation: false,
      // A delayed duplicate of DeleteTopics may delete the topic while records are being sent.
      deliveryTimeoutMs: 10_000,
    })
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    while (!this.#isClosed) {
      if (!(await this.#goRound())) await clock.sleep(random.float() * maxPauseMs)
    }
    this.#ended.resolve()
  }

  calm(): void {
    this.#isCalm = !this.#isClosed
    this.#calmAtMs = this.#process.clock.monotonicMs()
  }

  async finish(): Promise<void> {
    this.#isClosed = true
    await this.#ended.promise
    let tries = 1
    while (!(await this.#goRound())) tries += 1
    demand('LIV churn', tries <= maxTries, () => `a topic took ${tries} tries`)
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    // calm() may have been called while this process was frozen and about to be closed.
    this.#isCalm = false
    const clients = [this.#admin, this.#producer, this.#consumer]
    await Promise.all(clients.map(client => client?.close({ timeoutMs })))
  }

  /**
   * Runs one round. Returns false if it failed, which can happen in any round: a delayed duplicate
   * of DeleteTopics deletes whichever topic has the name.
   */
  async #goRound(): Promise<boolean> {
    try {
      await this.#useTopic(await this.#create())
      return true
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return false
    }
  }

  async #useTopic(topicId: string): Promise<void> {
    await this.#offsetGone(topicId)
    const count = 1 + this.#process.random.below(maxRecords)
    await this.#produce(topicId, count)
    await this.#consume(topicId, count)
    await this.#delete()
  }

  /** Waits until the old topic's offset is deleted. Coordinators see a deletion slightly later. */
  async #offsetGone(topicId: string): Promise<void> {
    const { clock } = this.#process
    const startMs = clock.monotonicMs()
    const query = { groupId, topics: [{ topic, partitions: [0] }] }
    for (;;) {
      const [found] = await this.#admin.fetchOffsets(query)
      const offset = found?.partitions[0]?.offset ?? -1
      if (offset === -1) return
      // Rejects if the new topic has also been deleted.
      const [described] = await this.#admin.describeTopics([topic])
      const mayLag = !this.#isCalm || clock.monotonicMs() - startMs < maxForgetMs
      demand('REP-15', mayLag || described?.topicId !== topicId, () => {
        return `the re-created topic ${topicId} has the committed offset ${offset}`
      })
      await clock.sleep(100)
    }
  }

  /** Creates the topic and returns its id. */
  async #create(): Promise<string> {
    const left = await this.#admin.listTopics()
    if (left.includes(topic)) await this.#delete()
    const request = { topics: [{ topic, numPartitions: 1, replicationFactor: 3 }] }
    for (;;) {
      // The topic may already exist because a response was lost, or a lagging broker may still know
      // the deleted one.
      const [created] = await this.#admin.createTopics({ ...request, ifNotExists: true })
      const topicId = created?.topicId ?? ''
      if (!this.#options.usedTopicIds.has(topicId)) {
        this.#options.usedTopicIds.add(topicId)
        return topicId
      }
      await this.#process.clock.sleep(100)
      // The topic is from an earlier round, although listTopics() did not return it.
      await this.#delete()
    }
  }

  async #delete(): Promise<void> {
    const request = { topics: [topic] }
    const [deleted] = await this.#admin.deleteTopics(request, { failures: 'return' })
    const { error } = deleted ?? {}
    // The topic may already be deleted if the response to an earlier attempt was lost.
    if (error !== undefined && error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
  }

  async #produce(topicId: string, count: number): Promise<void> {
    const { name } = this.#process
    const { ghost } = this.#options
    const records = Array.from({ length: count }, () => {
      this.#count += 1
      const order = this.#count
      return { value: `${name}/${order}`, topicId, partitionIndex: 0, producer: name, order }
    })
    for (const record of records) ghost.sent(record)
    const messages = records.map(({ value }) => ({ value }))
    const stored = await this.#producer.send({ topic, messages })
    for (const [i, record] of records.entries()) {
      const { partition, offset } = stored[i] ?? { partition: -1, offset: -1 }
      ghost.acked(record, partition, offset)
    }
  }

  /** Consumes the records. The consumer commits its offset when it closes. */
  async #consume(topicId: string, count: number): Promise<void> {
    if (this.#isClosed && !this.#isCalm) return
    await using consumer = this.#process.kafka.consumer<unknown, string>({
      groupId,
      partitions: [{ topic, partition: 0 }],
      fromBeginning: true,
      value: string(),
    })
    this.#consumer = consumer
    using deadline = new Deadline(this.#process.clock, maxReadMs, `reading ${topic}`)
    let next = 0
    for await (const { offset, value } of consumer.messages({ signal: deadline.signal })) {
      const id = value ?? ''
      // A broker that was isolated still has the topic of an earlier round until it catches up.
      const isOld = this.#options.ghost.sentRecord(id)?.topicId !== topicId
      const calmMs = this.#process.clock.monotonicMs() - this.#calmAtMs
      const mayLag = !this.#isCalm || calmMs < maxForgetMs
      demand(
        'REP-15',
        !isOld || mayLag,
        () => `old record ${id} appears in the re-created topic ${topicId}`,
      )
      if (isOld) return
      demand(
        'REP-12',
        offset === next,
        () => `received offset ${offset} of ${topicId}, expected ${next}`,
      )
      this.#options.checkers.consumed(topicId, 0, offset, id)
      next += 1
      if (next === count) return
    }
  }
}
