// Puts full load on every partition with several clients, and records their operations. Measures
// the gaps between acknowledgements, and checks that the recorded history is consistent.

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
/** A topic whose old records are compacted while brokers fail. */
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
  /** The directory for the history file. */
  readonly directory: string
  readonly seed: number
  /** The pause after each non-transactional send. The default of 0 gives full load. */
  readonly sendPauseMs?: number
}

export interface Findings {
  readonly recordCount: number
  readonly eventCount: number
  /** Descriptions of the violated guarantees. Empty if there are none. */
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
      // Other clients retry less often, which would overstate how long a partition was unavailable.
      onAcked: (partition, client) => {
        if (client === 'klamm') this.#meter.acked(partition, performance.now())
      },
    })
    // Send few records, because compacting them takes time away from the brokers' other work.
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
  async measureGaps(fault: () => Promise<void>): Promise<Gaps> {
    this.#meter.begin(performance.now())
    await fault()
    return this.#meter.gaps(performance.now())
  }

  /** Resolves when every partition has had a new acknowledgement since this call. */
  async waitForAcks(): Promise<void> {
    const sinceMs = performance.now()
    await eventually(
      async () => this.#meter.allAckedSince(sinceMs) || undefined,
      'waiting for an acknowledgement on every partition',
    )
  }

  /** Resolves when all producers have stopped. */
  async stop(): Promise<void> {
    await Promise.all([this.#load.stop(), this.#compacted.stop(), this.#transactions.stop()])
  }

  /** The IDs of the partition leaders, sorted by how many partitions each leads, descending. */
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
  async waitForFullIsr(): Promise<void> {
    await using admin = this.#kafka.admin()
    const isInSync = async (): Promise<true | undefined> => {
      const [described] = await admin.describeTopics([topic])
      const partitions = described?.partitions ?? []
      return partitions.every(({ isr, replicas }) => isr.length === replicas.length) || undefined
    }
    await eventually(isInSync, 'waiting for all replicas to be in sync', 300_000)
  }

  /** Reads all records back, and checks them against the history that the clients recorded. */
  async check(): Promise<Findings> {
    const recordCount = (await this.#load.readAll()) + (await this.#compacted.readAll())
    await this.#transactions.readAll()
    this.#recorder.flush()
    this.#file[Symbol.dispose]()
    const { eventCount, explanations } = await verdictOf(() => readHistory(this.#file.path))
    const failures = [...this.#load.givenUp, ...this.#compacted.givenUp]
    const givenUp = failures.map(error => `a send failed in Klamm's client: ${error}`)
    return { recordCount, eventCount, violations: [...explanations, ...givenUp] }
  }
}
