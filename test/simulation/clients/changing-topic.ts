// A topic that gets more partitions, and is deleted and re-created, under a running group without
// `fromBeginning`. The members are real consumers; records are produced by topic id, so that it is
// known which topic holds each of them.

import type { Env } from '@klamm/base/env'
import {
  type Admin,
  type AssignorName,
  type Consumer,
  type Kafka,
  KafkaError,
  string,
} from '@klamm/client'
import { BatchBuilder, DeleteTopics, errorNameOf, Produce } from '@klamm/protocol'
import type { Ghost } from '../checkers/ghost.ts'
import { TopicProgress } from '../checkers/topic-progress.ts'
import { RawClient, type RawClientOptions, requestTimeoutMs } from '../raw/raw-client.ts'
import { type GroupProtocols, protocolOptions } from './group-protocols.ts'

export interface ChangingTopicOptions extends RawClientOptions {
  readonly ghost: Ghost
  readonly protocols: GroupProtocols
  /** Creates a client on a new machine. */
  readonly kafka: (machine: string) => Kafka
}

const topic = 'changing'
const groupId = 'changing-readers'
const maxPartitions = 4
const maxPauseMs = 600
/** The time within which a healthy cluster and group must deliver every acknowledged record. */
const catchUpMs = 60_000

export class ChangingTopic {
  readonly failures: unknown[] = []
  readonly #options: ChangingTopicOptions
  readonly #env: Env
  readonly #assignor: AssignorName
  readonly #raw: RawClient
  readonly #admin: Admin
  readonly #members: Consumer<unknown, string>[] = []
  readonly #usedTopicIds = new Set<string>()
  /** Undefined from the request to delete the topic until the topic has been re-created. */
  #current: TopicProgress | undefined
  #memberCount = 0
  #recordCount = 0
  #isStopped = false
  #loop: Promise<void> | undefined

  constructor(options: ChangingTopicOptions) {
    this.#options = options
    this.#env = options.env
    this.#assignor = options.random.pick(['cooperative-sticky', 'range'] as const)
    this.#raw = new RawClient(options)
    this.#admin = options.kafka('changing-admin').admin()
  }

  /** Creates the topic with one old record, and starts the first member. Runs before any fault. */
  async prepare(): Promise<void> {
    const first = await this.#create(1)
    while (first.ackedEnd(0) === 0) await this.#send(first)
    first.subscribed()
    await this.#addMember().joined()
  }

  start(): void {
    this.#loop = this.#run().catch(error => void this.failures.push(error))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    const { clock } = this.#env
    const endMs = clock.monotonicMs() + catchUpMs
    while (this.#current?.isRead === false && clock.monotonicMs() < endMs) await clock.sleep(100)
    this.#current?.mustBeRead()
    await Promise.all([...this.#members, this.#admin].map(client => client.close()))
    this.#raw.close()
  }

  async #run(): Promise<void> {
    const { random } = this.#options
    while (!this.#isStopped && this.#current !== undefined) {
      const choice = random.below(10)
      if (choice === 0) await this.#recreate(this.#current)
      else if (choice === 1) await this.#grow()
      else if (choice === 2) await this.#replaceMember()
      else await this.#env.clock.sleep(random.float() * maxPauseMs)
      await this.#send(this.#current)
    }
  }

  /**
   * The first member stays, and later ones replace each other. No member starts while a partition
   * has no committed offset: one that becomes the leader could not know that the partition is new.
   */
  async #replaceMember(): Promise<void> {
    if (!(await this.#isAllCommitted())) return
    const leaving = this.#members.length === 3 ? this.#members.splice(1, 1)[0] : undefined
    await leaving?.close({ timeoutMs: this.#options.random.pick([0, 2_000]) })
    await this.#addMember().joined()
  }

  async #isAllCommitted(): Promise<boolean> {
    const partitions = Array.from({ length: this.#current?.partitionCount ?? 0 }, (_, i) => i)
    const query = { groupId, topics: [{ topic, partitions }] }
    const found = await attempt(this.#admin.fetchOffsets(query, { timeoutMs: requestTimeoutMs }))
    const offsets = found?.[0]?.partitions ?? []
    // Offsets are fetched by topic name, so the coordinator may still return those of the deleted
    // topic. That is no longer possible once a record of the new topic has been delivered.
    const isKnown = this.#current?.hasDelivered === true
    return isKnown && offsets.length > 0 && offsets.every(({ offset }) => offset >= 0)
  }

  #addMember(): Consumer<unknown, string> {
    const { kafka, random, ghost, protocols } = this.#options
    this.#memberCount += 1
    const name = `changing-member-${this.#memberCount}`
    const consumer = kafka(name).consumer<unknown, string>({
      groupId,
      topics: [random.chance(0.5) ? topic : /^changing$/],
      value: string(),
      // Never migrate between protocols: the members' user data about new partitions prevents it.
      ...protocolOptions(
        protocols === 'consumer' ? protocols : 'classic',
        [this.#assignor],
        random,
      ),
      rebalanceTimeoutMs: 4_000,
      autoCommitIntervalMs: random.pick([200, 5_000]),
    })
    this.#members.push(consumer)
    const running = consumer.run({
      eachMessage: async ({ partition, offset, value }) => {
        const current = this.#current
        try {
          const isCurrent = ghost.sentRecord(value ?? '')?.topicId === current?.topicId
          if (isCurrent) current?.delivered(name, partition, offset)
        } catch (violation) {
          this.failures.push(violation)
        }
        if (random.chance(0.1)) await this.#env.clock.sleep(random.float() * 3_000)
      },
    })
    running.catch(error => this.failures.push(error))
    return consumer
  }

  async #create(numPartitions: number): Promise<TopicProgress> {
    const request = { topics: [{ topic, numPartitions, replicationFactor: 3 }], ifNotExists: true }
    for (;;) {
      const topicId = (await attempt(this.#admin.createTopics(request)))?.[0]?.topicId
      // A broker with stale metadata may return the id of a deleted topic.
      if (topicId !== undefined && !this.#usedTopicIds.has(topicId)) {
        this.#current = new TopicProgress(topicId, this.#usedTopicIds.size > 0, numPartitions)
        this.#usedTopicIds.add(topicId)
        return this.#current
      }
      await this.#raw.pause()
    }
  }

  /** Deletes by id, so that a delayed duplicate of the request cannot delete the next topic. */
  async #recreate({ topicId }: TopicProgress): Promise<void> {
    const { random } = this.#options
    this.#current = undefined
    const body = { topics: [{ name: null, topicId }], topicNames: [], timeoutMs: requestTimeoutMs }
    for (;;) {
      const response = await this.#raw.ask(this.#raw.anyBroker(), connection => {
        return connection.request(DeleteTopics, 6, body)
      })
      const error = errorNameOf(response?.responses[0]?.errorCode ?? -1)
      if (error === 'NONE' || error === 'UNKNOWN_TOPIC_ID') break
      await this.#raw.pause()
    }
    await this.#env.clock.sleep(random.pick([0, 2_500]) * random.float())
    await this.#create(1 + random.below(2))
  }

  async #grow(): Promise<void> {
    const current = this.#current
    if (current === undefined || current.partitionCount >= maxPartitions) return
    const topicPartitions = [{ topic, count: current.partitionCount + 1 }]
    for (;;) {
      try {
        await this.#admin.createPartitions({ topicPartitions })
        break
      } catch (error) {
        if (!KafkaError.is(error)) throw error
        // An earlier attempt has succeeded.
        if (error.code === 'INVALID_PARTITIONS') break
      }
      await this.#raw.pause()
    }
    current.partitionCount += 1
  }

  /** One attempt, without retry: each record is stored at most once. */
  async #send(progress: TopicProgress | undefined): Promise<void> {
    const { random, ghost } = this.#options
    const found = await this.#raw.topic(topic)
    if (progress === undefined || found?.topicId !== progress.topicId) return this.#raw.pause()
    const { topicId } = progress
    // A delayed duplicate of an earlier request may have created or added partitions.
    progress.partitionCount = Math.max(progress.partitionCount, found.partitionCount)
    const index = random.chance(0.5) ? found.partitionCount - 1 : random.below(found.partitionCount)
    const leader = found.leaders.get(index)
    if (leader === undefined) return this.#raw.pause()
    this.#recordCount += 1
    const value = `changing/${this.#recordCount}`
    const record = { value, topicId, partitionIndex: index, producer: value, order: 1 }
    ghost.sent(record)
    const builder = new BatchBuilder()
    const timestamp = Math.floor(this.#env.clock.wallMs())
    builder.append({ key: null, value: new TextEncoder().encode(value), timestamp })
    const topicData = [
      { name: '', topicId, partitionData: [{ index, records: [builder.build({})] }] },
    ]
    const body = { transactionalId: null, acks: -1, timeoutMs: requestTimeoutMs, topicData }
    const response = await this.#raw.ask(leader, connection =>
      connection.request(Produce, 13, body),
    )
    const answer = response?.responses[0]?.partitionResponses[0]
    if (answer?.errorCode !== 0) return
    ghost.acked(record, index, answer.baseOffset)
    progress.acked(index, answer.baseOffset)
  }
}

/** Resolves with undefined if the request fails with a `KafkaError`. */
async function attempt<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (!KafkaError.is(error)) throw error
    return undefined
  }
}
