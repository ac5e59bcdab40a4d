// A fixture for share group tests: broker 1 with real logs and share partitions, a fake share
// coordinator and internal producer, and members of group `jobs` that use the wire format.

import { concatBytes, seededRandom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import {
  type AcknowledgementBatch,
  acknowledgeTypes,
  BatchBuilder,
  type ErrorName,
  errorNameOf,
  KafkaError,
  type NewRecord,
  readBatchHeader,
  readRecords,
  type ShareFetchRequest,
  splitBatches,
  verifyCrc,
} from '@klamm/protocol'
import { topicConfig } from '../../config/topic-config.ts'
import type { ShareState } from '../../coordinator/share/core/share-state.ts'
import type { SharePersister } from '../../coordinator/share/share-persister.ts'
import { ReplicaLog } from '../../log/replica-log.ts'
import {
  brokerLayers,
  changesBetween,
  imageAfter,
  type MetadataRecord,
} from '../../metadata/index.ts'
import { testMemory } from '../../metrics/testing/test-memory.ts'
import { TopicTraffic } from '../../metrics/topic-traffic.ts'
import { ResponseMemory } from '../../network/response-memory.ts'
import { PartitionLookup } from '../../partition/lookup.ts'
import { Partition } from '../../partition/partition.ts'
import { brokers, openReplica, partitionImage } from '../../partition/testing/replica.ts'
import type { InternalBatch } from '../../produce/internal-producer.ts'
import { SharePartitions } from '../../share/share-partitions.ts'
import { ShareService } from '../../share/share-service.ts'
import { turns } from '../../testing/turns.ts'
import { shareAcknowledge } from '../share-acknowledge.ts'
import { shareFetch } from '../share-fetch.ts'
import { type AskOptions, ask } from './ask.ts'
import { metadataOf } from './metadata.ts'

type Configs = Readonly<Record<string, string | number | boolean | undefined>>

export const topicIds = {
  jobs: 'dG9waWMtam9icy0wMDAwMA',
  'jobs.high': 'dG9waWMtam9icy0wMDAwMQ',
  'jobs.later': 'dG9waWMtam9icy0wMDAwMg',
  'dlq.jobs': 'dG9waWMtam9icy0wMDAwMw',
} as const

type Topic = keyof typeof topicIds

/** Stores one state per topic. As in the real persister, a load fences the earlier loads. */
class FakePersister implements SharePersister {
  readonly states = new Map<string, ShareState>()
  /** Loads and writes wait for this promise, and fail if it resolves to an error. */
  gate: Promise<ErrorName> = Promise.resolve('NONE')
  writeCount = 0
  /** The lease duration of the last write. */
  leaseMs = 0
  readonly #epochs = new Map<string, number>()

  reset(topicId: string, startOffset: number): void {
    this.states.set(topicId, { startOffset, ranges: [] })
    this.#fence(topicId)
  }

  async load({ topicId }: { topicId: string }) {
    await this.#pass()
    const state = this.states.get(topicId)
    if (state === undefined) throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', 'no state')
    const epoch = this.#fence(topicId)
    const write = async (written: ShareState, leaseMs: number) => {
      await this.#pass()
      if (this.#epochs.get(topicId) !== epoch) throw new KafkaError('FENCED_STATE_EPOCH', 'fenced')
      this.writeCount += 1
      this.leaseMs = leaseMs
      this.states.set(topicId, written)
    }
    return { state, leaseMs: this.leaseMs, write }
  }

  #fence(topicId: string): number {
    const epoch = (this.#epochs.get(topicId) ?? 0) + 1
    this.#epochs.set(topicId, epoch)
    return epoch
  }

  async #pass(): Promise<void> {
    const error = await this.gate
    if (error !== 'NONE') throw new KafkaError(error, 'the test says so')
  }
}

class FakeProducer {
  readonly written: (NewRecord & { readonly topic: string })[] = []
  error: ErrorName = 'NONE'
  maxBytes = 1_000_000

  async produce(batch: InternalBatch): Promise<ErrorName> {
    const builder = new BatchBuilder()
    for (const record of batch.records) builder.append(record)
    if (builder.build(batch).length > this.maxBytes) return 'MESSAGE_TOO_LARGE'
    if (this.error !== 'NONE') return this.error
    for (const record of batch.records) this.written.push({ ...record, topic: batch.topic })
    return 'NONE'
  }
}

type Replica = Awaited<ReturnType<typeof openReplica>>

export class ShareBroker {
  readonly persister = new FakePersister()
  readonly producer = new FakeProducer()
  readonly failures: unknown[] = []
  readonly clock: Replica['clock']
  readonly shares: SharePartitions
  readonly services
  readonly #partitions = new Map<string, Partition>()
  /** Partition 1 of `jobs` is on broker 2. */
  #image = metadataOf(
    Object.entries(topicIds).map(([name, id]) => {
      return { name, id, leaders: name === 'jobs' ? [1, 2] : [1] }
    }),
  ).image
  #leaderEpoch = 0

  static async open(groupConfigs: Configs = {}): Promise<ShareBroker> {
    const broker = new ShareBroker(await openReplica())
    broker.configure('group', 'jobs', groupConfigs)
    broker.configure('topic', 'dlq.jobs', { 'errors.deadletterqueue.group.enable': true })
    broker.configure('topic', 'jobs.later', { 'klamm.schedule.target': 'jobs' })
    broker.newLeaderEpoch()
    return broker
  }

  private constructor({ clock, store }: Replica) {
    const image = () => this.#image
    this.clock = clock
    for (const topicName of ['jobs', 'jobs.high'] as const) {
      const topicId = topicIds[topicName]
      const partition = new Partition({
        ...{ topicId, topicName, partitionIndex: 0, brokerId: 1, clock, logger: silentLogger },
        log: new ReplicaLog(store.log(`${topicId}-0`), clock),
        config: topicConfig(new Map(), this.#layers()),
        replicaLagTimeMaxMs: 30_000,
        traffic: new TopicTraffic(),
        diskRejection: () => undefined,
        propose: () => {},
        onCorruption: corrupt => corrupt.stop('KAFKA_STORAGE_ERROR'),
      })
      this.#partitions.set(topicId, partition)
      this.persister.reset(topicId, 0)
    }
    const { persister, producer } = this
    this.shares = new SharePartitions(
      {
        memory: testMemory(),
        ...{ brokerId: 1, clock, random: seededRandom(1), log: silentLogger, persister, producer },
        image,
        layers: () => this.#layers(),
        topicsOnDemand: { ensure: () => {}, wasRefused: () => false },
        onFailure: error => this.failures.push(error),
      },
      (id, index) => (index === 0 ? this.#partitions.get(id) : undefined),
    )
    this.services = {
      clock,
      metadata: {
        get image() {
          return image()
        },
        controllerId: 1,
      },
      partitions: new PartitionLookup({
        image,
        partition: (id, index) => (index === 0 ? this.#partitions.get(id) : undefined),
      }),
      hasCaughtUp: (): boolean => true,
      shares: new ShareService(this.shares),
      maxFetchBytes: 55 * 1024 * 1024,
      responseMemory: new ResponseMemory(64 * 1024 * 1024, clock),
    }
  }

  partition(topic: Topic = 'jobs'): Partition {
    return this.#partitions.get(topicIds[topic])!
  }

  apply(records: readonly MetadataRecord[]): void {
    const before = this.#image
    this.#image = imageAfter(before, records, { offset: before.position.offset + 1, epoch: 1 })
    for (const partition of this.#partitions.values()) {
      const values = this.#image.configs.of('topic', partition.topicName)
      partition.configChanged(topicConfig(values, this.#layers()))
    }
    this.shares.publish(changesBetween(before, this.#image))
  }

  configure(resourceType: 'group' | 'topic' | 'broker', resourceName: string, configs: Configs) {
    this.apply(
      Object.entries(configs).map(([name, value]) => {
        return { kind: 'config', resourceType, resourceName, name, value: value?.toString() }
      }),
    )
  }

  /** Only broker 1 is in the ISR. */
  newLeaderEpoch(replicas = [1]): void {
    this.#leaderEpoch += 1
    const image = partitionImage({ replicas, isr: [1], leaderEpoch: this.#leaderEpoch })
    for (const partition of this.#partitions.values()) partition.lead(image, brokers)
  }

  /** Appends and commits the batches without validating them. */
  async append(batches: readonly Uint8Array[], topic: Topic = 'jobs'): Promise<void> {
    const partition = this.partition(topic)
    for (const batch of batches) {
      const view = new DataView(batch.buffer, batch.byteOffset)
      view.setBigInt64(0, BigInt(partition.log.logEndOffset))
      view.setInt32(12, this.#leaderEpoch)
      partition.log.append(batch, readBatchHeader(batch))
    }
    partition.leaderAppended(partition.leader!)
    await new Promise(resolve => partition.whenCommitted(partition.log.logEndOffset, resolve))
    await this.pass(0)
  }

  /** Moves the clock, lets background work run, and throws if any of it failed. */
  async pass(ms: number): Promise<void> {
    await turns(this.clock, 2)
    this.clock.advance(ms)
    await turns(this.clock, 3)
    if (this.failures.length > 0) throw this.failures[0]
  }

  /** A member whose session is open and has loaded the partitions. */
  async join(id: string, topics: readonly Topic[] = ['jobs']): Promise<TestMember> {
    const member = new TestMember(this, id)
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }]
    const added = topics.map(topic => ({ topicId: topicIds[topic], partitions }))
    await member.fetch({ topics: added, maxRecords: 1 })
    await this.pass(0)
    return member
  }

  #layers() {
    return brokerLayers(this.#image, 1, new Map())
  }
}

export function ack(
  type: keyof typeof acknowledgeTypes,
  firstOffset: number,
  lastOffset = firstOffset,
  more: Partial<AcknowledgementBatch> = {},
): AcknowledgementBatch {
  const types = [acknowledgeTypes[type]]
  const extensions = { klammError: null, klammNotAttempted: false, klammNeedsDeadLetter: false }
  return { firstOffset, lastOffset, acknowledgeTypes: types, ...extensions, ...more }
}

export class TestMember {
  readonly connection = new AbortController()
  options: Partial<AskOptions> = {}
  epoch = 0
  readonly #broker: ShareBroker
  readonly #id: string

  constructor(broker: ShareBroker, id: string) {
    this.#broker = broker
    this.#id = id
  }

  fetch(request: Partial<ShareFetchRequest>) {
    const { options, ids } = this.#next()
    const defaults = { maxBytes: 50_000_000, shareAcquireMode: 1 }
    return ask(shareFetch, this.#broker.services, options, { ...ids, ...defaults, ...request })
  }

  /** The acquired ranges as `first-last xCount`, the offsets that were sent, and their size. */
  async take(maxRecords: number, request: Partial<ShareFetchRequest> = {}) {
    const { responses } = await this.fetch({ maxRecords, ...request })
    const partitions = responses.flatMap(topic => topic.partitions)
    const bytes = concatBytes(partitions.flatMap(({ records }) => records ?? []))
    const ranges = partitions.flatMap(({ acquiredRecords }) => acquiredRecords)
    return {
      acquired: ranges.map(each => `${each.firstOffset}-${each.lastOffset} x${each.deliveryCount}`),
      error: errorNameOf(partitions[0]?.errorCode ?? 0),
      topicId: responses[0]?.topicId,
      sizeInBytes: bytes.length,
      get offsets() {
        const intact = splitBatches(bytes).filter(batch => verifyCrc(batch))
        return intact.flatMap(batch => [...readRecords(batch)].map(({ offset }) => offset))
      },
    }
  }

  async acquired(maxRecords: number, request: Partial<ShareFetchRequest> = {}) {
    return (await this.take(maxRecords, request)).acquired
  }

  /** Acknowledges records of `jobs-0`, and returns the error of the request or the partition. */
  async acknowledge(...acknowledgementBatches: AcknowledgementBatch[]): Promise<ErrorName> {
    const { options, ids } = this.#next()
    const partitions = [{ partitionIndex: 0, acknowledgementBatches }]
    const request = { ...ids, isRenewAck: true, topics: [{ topicId: topicIds.jobs, partitions }] }
    const response = await ask(shareAcknowledge, this.#broker.services, options, request)
    return errorNameOf(response.responses[0]?.partitions[0]?.errorCode ?? response.errorCode)
  }

  #next() {
    const ids = { groupId: 'jobs', memberId: this.#id, shareSessionEpoch: this.epoch++ }
    return { ids, options: { apiVersion: 2, signal: this.connection.signal, ...this.options } }
  }
}
