// Full speed on every partition by several clients, whose doings are recorded; how long nothing was
// acknowledged, and whether all that they were told fits together.

import { join } from 'node:path'
import { type Random, seededRandom } from '@klamm/base'
import { Kafka } from '@klamm/client'
import { HistoryFile, readHistory } from '../history/history-file.ts'
import { MixedLoad } from '../history/mixed-load.ts'
import { Recorder } from '../history/recorder.ts'
import { TransactionalLoad } from '../history/transactional-load.ts'
import { verdictOf } from '../history/verdict.ts'
import { eventually } from '../integration/eventually.ts'
import { GapMeter, type Gaps } from './gaps.ts'

const topic = 'chaos'
/** Its old records are compacted away while brokers fail. */
const compactedTopic = 'chaos-keys'
const compaction = {
  'cleanup.policy': 'compact',
  'min.cleanable.dirty.ratio': '0.1',
  'segment.ms': '1000',
}
const transactional = { topic: 'chaos-transactions', copyTopic: 'chaos-copies', partitionCount: 3 }
const recordsPerCall = 100
const maxLifeMs = 30_000

export interface LoadOptions {
  readonly bootstrapServers: readonly string[]
  readonly partitionCount: number
  /** Where the history is kept. */
  readonly directory: string
  readonly seed: number
  /** After each send that is not in a transaction; 0 by default, which is full load. */
  readonly sendPauseMs?: number
}

export interface Findings {
  readonly recordCount: number
  readonly eventCount: number
  /** What is not as it was promised, in words; none: all is well. */
  readonly violations: readonly string[]
}

export class Load {
  readonly #kafka: Kafka
  readonly #partitionCount: number
  readonly #file: HistoryFile
  readonly #recorder: Recorder
  readonly #load: MixedLoad
  readonly #compacted: MixedLoad
  readonly #transactions: TransactionalLoad
  readonly #meter: GapMeter

  constructor({ bootstrapServers, partitionCount, directory, seed, sendPauseMs = 0 }: LoadOptions) {
    this.#kafka = new Kafka({ brokers: bootstrapServers, clientId: 'chaos' })
    this.#partitionCount = partitionCount
    this.#file = new HistoryFile(join(directory, 'history.jsonl'))
    this.#recorder = new Recorder(event => this.#file.add(event))
    this.#meter = new GapMeter(partitionCount)
    const random: Random = seededRandom(seed)
    const common = {
      recorder: this.#recorder,
      bootstrapServers,
      maxLifeMs,
      sendPauseMs,
      membersVanish: true,
    }
    this.#load = new MixedLoad({
      ...common,
      topic,
      partitionCount,
      random: random.fork('load'),
      recordsPerCall,
      // Others try again less often, and would blur how long a partition was away.
      onAcked: (partition, client) => {
        if (client === 'klamm') this.#meter.acked(partition, performance.now())
      },
    })
    // Few: whoever compacts them takes time from the brokers.
    this.#compacted = new MixedLoad({
      ...common,
      topic: compactedTopic,
      partitionCount: 1,
      random: random.fork('compacted load'),
      recordsPerCall: recordsPerCall / 10,
      otherClients: [],
      isCompacted: true,
    })
    this.#transactions = new TransactionalLoad({
      ...common,
      ...transactional,
      random: random.fork('transactions'),
    })
  }

  async start(): Promise<void> {
    await using admin = this.#kafka.admin()
    const numPartitions = this.#partitionCount
    await admin.createTopics({
      topics: [
        { topic, numPartitions, replicationFactor: 3 },
        { topic: compactedTopic, numPartitions: 1, replicationFactor: 3, configs: compaction },
        ...[transactional.topic, transactional.copyTopic].map(name => {
          return { topic: name, numPartitions: transactional.partitionCount, replicationFactor: 3 }
        }),
      ],
    })
    this.#load.start()
    this.#compacted.start()
    this.#transactions.start()
  }

  async compactedTopicIds(): Promise<readonly string[]> {
    await using admin = this.#kafka.admin()
    return (await admin.describeTopics([compactedTopic])).map(({ topicId }) => topicId)
  }

  get transactionCount(): number {
    return this.#transactions.committedCount
  }

  get ackedCount(): number {
    return this.#load.ackedCount + this.#compacted.ackedCount
  }

  /** Resolves with how long partitions were without an acknowledgement while `fault` ran. */
  async watch(fault: () => Promise<void>): Promise<Gaps> {
    this.#meter.begin(performance.now())
    await fault()
    return this.#meter.gaps(performance.now())
  }

  /** Resolves when every partition has had an acknowledgement from now on. */
  async flows(): Promise<void> {
    const sinceMs = performance.now()
    await eventually(
      async () => this.#meter.isFlowingSince(sinceMs) || undefined,
      'an acknowledgement of every partition',
    )
  }

  /** Resolves when nothing more is sent. */
  async stop(): Promise<void> {
    await Promise.all([this.#load.stop(), this.#compacted.stop(), this.#transactions.stop()])
  }

  /** Who leads how many partitions, the most first. */
  async leaders(): Promise<number[]> {
    await using admin = this.#kafka.admin()
    const [described] = await admin.describeTopics([topic])
    const led = Map.groupBy(described?.partitions ?? [], ({ leaderId }) => leaderId)
    return [...led].sort((a, b) => b[1].length - a[1].length).map(([leaderId]) => leaderId)
  }

  async controller(): Promise<number> {
    await using admin = this.#kafka.admin()
    return (await admin.describeQuorum()).leaderId
  }

  /** Resolves when every partition has all its replicas in sync. */
  async whole(): Promise<void> {
    await using admin = this.#kafka.admin()
    const isWhole = async (): Promise<true | undefined> => {
      const [described] = await admin.describeTopics([topic])
      const partitions = described?.partitions ?? []
      return partitions.every(({ isr, replicas }) => isr.length === replicas.length) || undefined
    }
    await eventually(isWhole, 'all replicas in sync', 300_000)
  }

  /** Reads everything back, and compares it with all that any client was told. */
  async check(): Promise<Findings> {
    const recordCount = (await this.#load.readAll()) + (await this.#compacted.readAll())
    await this.#transactions.readAll()
    this.#recorder.flush()
    this.#file[Symbol.dispose]()
    const { eventCount, explanations } = await verdictOf(() => readHistory(this.#file.path))
    const failures = [...this.#load.givenUp, ...this.#compacted.givenUp]
    const givenUp = failures.map(error => `a call was given up: ${error}`)
    return { recordCount, eventCount, violations: [...explanations, ...givenUp] }
  }
}
