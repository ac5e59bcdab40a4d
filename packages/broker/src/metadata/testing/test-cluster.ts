// A controller with simulated brokers, for tests. It appends the controller's records, keeps every
// log entry, and maintains a second image that is built only by replaying the log.

import { assert, present, type Random, seededRandom, uuidFromBytes } from '@klamm/base'
import { firstRecords } from '../controller/bootstrap.ts'
import { Controller } from '../controller/controller.ts'
import {
  type ControllerOptions,
  defaultControllerOptions,
  type Predecessor,
} from '../controller/options.ts'
import type { CreatedTopic, NewTopic, Outcome } from '../controller/types.ts'
import { imageAfter } from '../image/delta.ts'
import { type LogPosition, MetadataImage } from '../image/image.ts'
import type { PartitionImage } from '../image/partition.ts'
import type { FeatureRange, MetadataRecord } from '../records/records.ts'
import { batchFromPlain, batchToPlain } from '../records/registry.ts'

export interface TestEntry {
  readonly records: readonly MetadataRecord[]
  readonly position: LogPosition
}

export class TestCluster {
  readonly options: ControllerOptions
  readonly random: Random = seededRandom('test cluster')
  readonly log: TestEntry[] = []
  controller: Controller
  nowMs = 1_000
  /** The image of a broker that replays the log. */
  replayed = MetadataImage.empty
  /** Called with every entry before it is appended. May alter the records. */
  onAppend: (records: readonly MetadataRecord[]) => readonly MetadataRecord[] = records => records
  /** Called with every entry once it is committed. */
  onCommitted: (records: readonly MetadataRecord[]) => void = () => {}
  #term = 1
  #starts = 0

  constructor(options: Partial<ControllerOptions> = {}) {
    this.options = { ...defaultControllerOptions, clusterId: 'test', ...options }
    this.controller = new Controller(MetadataImage.empty, this.options, this.nowMs)
  }

  get image(): MetadataImage {
    return this.controller.image
  }

  get nextOffset(): number {
    return this.log.length
  }

  /** Appends the records of the outcome, commits them, and returns the reply. */
  commit<Reply>({ records: decided, reply }: Outcome<Reply>): Reply {
    const records = this.onAppend(decided)
    if (records.length === 0) return reply
    const position = { offset: this.nextOffset, epoch: this.#term }
    this.controller.replay(records, position)
    const stored = batchFromPlain(JSON.parse(JSON.stringify(batchToPlain(records))))
    this.log.push({ records: stored, position })
    this.replayed = imageAfter(this.replayed, stored, position)
    this.onCommitted(records)
    return reply
  }

  /** A new controller takes over from the log. `predecessor` describes the previous one. */
  failOver(predecessor?: Predecessor): void {
    this.#term += 1
    this.controller = new Controller(this.replayed, this.options, this.nowMs, predecessor)
  }

  /** Enables all features that this release supports, as a new cluster does. */
  useAllFeatures(): void {
    this.commit({ records: firstRecords(), reply: undefined })
  }

  /** Registers a new process of the broker, by default without proof of a clean shutdown. */
  register(
    brokerId: number,
    options: {
      readonly zone?: string
      readonly previousBrokerEpoch?: number
      readonly logDirs?: readonly string[]
      readonly incarnation?: number
      readonly features?: readonly FeatureRange[]
      /** Kafka's numeric id of the security protocol. */
      readonly securityProtocol?: number
    } = {},
  ) {
    this.#starts += 1
    const { incarnation = this.#starts, securityProtocol = 0 } = options
    return this.commit(
      this.controller.registerBroker(
        {
          brokerId,
          clusterId: this.options.clusterId,
          incarnationId: testId(incarnation),
          endpoints: [{ listener: 'CLIENT', host: 'localhost', port: 9092, securityProtocol }],
          features: options.features ?? [],
          zone: options.zone,
          logDirs: options.logDirs ?? [`disk-of-${brokerId}`],
          previousBrokerEpoch: options.previousBrokerEpoch ?? -1,
        },
        this.nextOffset,
        this.nowMs,
      ),
    )
  }

  /** Sends a heartbeat with the broker's registered epoch, by default fully caught up. */
  heartbeat(
    brokerId: number,
    wants: {
      readonly fence?: boolean
      readonly shutDown?: boolean
      readonly offset?: number
      readonly isFull?: boolean
    } = {},
  ) {
    return this.commit(
      this.controller.heartbeat(
        {
          brokerId,
          brokerEpoch: this.brokerEpoch(brokerId),
          currentMetadataOffset: wants.offset ?? this.nextOffset - 1,
          wantFence: wants.fence ?? false,
          wantShutDown: wants.shutDown ?? false,
          cordonedLogDirs: wants.isFull === true ? ['full'] : [],
        },
        this.nowMs,
      ),
    )
  }

  /** Starts brokers and unfences them. */
  start(brokerIds: readonly number[], zone?: string): void {
    for (const id of brokerIds) {
      const reply = this.register(id, zone === undefined ? {} : { zone })
      assert(reply.error === 'NONE', 'the broker registers', () => `${reply.message}`)
      assert(!this.heartbeat(id).isFenced, 'the broker is unfenced')
    }
  }

  brokerEpoch(brokerId: number): number {
    return this.image.cluster.broker(brokerId)?.epoch ?? -1
  }

  createTopic(name: string, topic: Partial<NewTopic> = {}): CreatedTopic {
    const full = {
      name,
      partitionCount: topic.assignments === undefined ? 1 : -1,
      replicationFactor: topic.assignments === undefined ? 1 : -1,
      assignments: [],
      configs: [],
      ...topic,
    }
    const request = { topics: [full], validateOnly: false }
    const [created] = this.commit(this.controller.createTopics(request, this.random))
    return present(created, 'one topic, one result')
  }

  /** A topic of one partition with the given replicas. */
  createPartition(name: string, replicas: readonly number[], configs: [string, string][] = []) {
    return this.createTopic(name, {
      assignments: [{ partitionIndex: 0, brokerIds: replicas }],
      configs: configs.map(([key, value]) => ({ name: key, value })),
    })
  }

  partition(topicName: string, index = 0): PartitionImage {
    const topic = this.image.topics.byName(topicName)
    return present(topic?.partitions[index], 'the partition exists')
  }

  /** The leader proposes an ISR, by default with the current epochs. */
  proposeIsr(
    topicName: string,
    isr: readonly number[],
    told: {
      readonly index?: number
      readonly brokerId?: number
      readonly leaderEpoch?: number
      readonly partitionEpoch?: number
      readonly epochs?: ReadonlyMap<number, number>
      readonly leaderRecoveryState?: 'recovered' | 'recovering'
    } = {},
  ) {
    const topic = present(this.image.topics.byName(topicName), 'the topic exists')
    const partition = this.partition(topicName, told.index)
    const brokerId = told.brokerId ?? partition.leader
    const proposed = {
      partitionIndex: told.index ?? 0,
      leaderEpoch: told.leaderEpoch ?? partition.leaderEpoch,
      partitionEpoch: told.partitionEpoch ?? partition.partitionEpoch,
      newIsr: isr.map(id => ({
        brokerId: id,
        brokerEpoch: told.epochs?.get(id) ?? this.brokerEpoch(id),
      })),
      leaderRecoveryState: told.leaderRecoveryState ?? 'recovered',
    } as const
    const reply = this.commit(
      this.controller.alterPartition({
        brokerId,
        brokerEpoch: this.brokerEpoch(brokerId),
        topics: [{ topicId: topic.id, partitions: [proposed] }],
      }),
    )
    return present(reply.topics[0]?.partitions[0], 'one partition, one result')
  }

  /** Reports that the broker, in its registered epoch, has lost its log of a partition. */
  loseReplica(brokerId: number, topicName: string, index = 0) {
    const topic = present(this.image.topics.byName(topicName), 'the topic exists')
    const reply = this.commit(
      this.controller.lostReplicas({
        brokerId,
        brokerEpoch: this.brokerEpoch(brokerId),
        topics: [{ topicId: topic.id, partitionIndexes: [index] }],
      }),
    )
    return present(reply.topics[0]?.partitions[0], 'one partition, one result').error
  }

  /** Advances time. The brokers in `alive` send heartbeats; other sessions may expire. */
  wait(ms: number, alive: readonly number[] = []): readonly number[] {
    const step = this.options.sessionTimeoutMs / 8
    const expired: number[] = []
    for (let passed = 0; passed < ms; passed += step) {
      this.nowMs += Math.min(step, ms - passed)
      for (const id of alive) this.heartbeat(id)
      expired.push(...this.commit(this.controller.expireSessions(this.nowMs)))
    }
    return expired
  }

  /** Stops the heartbeats of the brokers and advances time until they are fenced. */
  kill(brokerIds: readonly number[]): void {
    const alive = this.image.cluster
      .sortedIds()
      .filter(id => this.image.cluster.isActive(id) && !brokerIds.includes(id))
    this.wait(this.options.sessionTimeoutMs * 2, alive)
  }
}

/** An id derived from `number`: distinct numbers give distinct ids. */
export function testId(number: number): string {
  const bytes = new Uint8Array(16)
  bytes[0] = 1
  for (let i = 0; i < 4; i++) bytes[15 - i] = (number >>> (8 * i)) & 0xff
  return uuidFromBytes(bytes)
}
