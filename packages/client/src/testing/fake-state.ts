// The state that the fake cluster's brokers share: topics, leaders, logs and committed offsets.

import { type Random, type Uuid, uuidFrom } from '@klamm/base'
import { FakeLog } from './fake-log.ts'

export interface FakePartition {
  leaderId: number
  leaderEpoch: number
  readonly replicas: readonly number[]
  readonly log: FakeLog
}

export interface FakeTopic {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: FakePartition[]
}

export const clusterId = 'fake-cluster-0000000-w'

export interface FakeStateOptions {
  readonly takesAnySequence?: boolean
  /** The rack of each broker. */
  readonly racks?: readonly string[]
}

export class FakeState {
  readonly brokerIds: readonly number[]
  readonly alive: Set<number>
  readonly frozen = new Set<number>()
  readonly topics = new Map<string, FakeTopic>()
  readonly coordinators = new Map<string, number>()
  /** The committed offset and its metadata, keyed by group and then by `topic-partition`. */
  readonly committed = new Map<string, Map<string, { offset: number; metadata: string | null }>>()
  nextProducerId = 1_000
  readonly #random: Random
  readonly #appendListeners = new Set<() => void>()

  readonly #takesAnySequence: boolean
  readonly #racks: readonly string[]

  constructor(
    brokerIds: readonly number[],
    random: Random,
    { takesAnySequence = false, racks = [] }: FakeStateOptions,
  ) {
    this.#racks = racks
    this.brokerIds = brokerIds
    this.alive = new Set(brokerIds)
    this.#random = random
    this.#takesAnySequence = takesAnySequence
  }

  get hasRacks(): boolean {
    return this.#racks.length > 0
  }

  rackOf(brokerId: number): string | null {
    return this.#racks[this.brokerIds.indexOf(brokerId)] ?? null
  }

  /** The preferred read replica for a consumer in that rack, or -1 to stay with the leader. */
  nearerReplica(partition: FakePartition | undefined, rackId: string): number {
    if (partition === undefined || rackId === '' || !this.hasRacks) return -1
    if (this.rackOf(partition.leaderId) === rackId) return -1
    const isNearer = (id: number) => this.rackOf(id) === rackId && this.alive.has(id)
    return partition.replicas.find(isNearer) ?? -1
  }

  createTopic(name: string, partitions: number): void {
    this.topics.set(name, { name, topicId: uuidFrom(this.#random), partitions: [] })
    this.addPartitions(name, partitions)
  }

  /** Adds partitions until the topic has `count` in total. */
  addPartitions(name: string, count: number): void {
    const { partitions } = this.topic(name)
    for (let p = partitions.length; p < count; p++) {
      const leaderId = this.brokerIds[p % this.brokerIds.length] ?? -1
      const replicas = [leaderId, ...this.brokerIds.filter(id => id !== leaderId)]
      const log = new FakeLog(this.#takesAnySequence)
      partitions.push({ leaderId, leaderEpoch: 0, replicas, log })
    }
  }

  topic(name: string): FakeTopic {
    const topic = this.topics.get(name)
    if (topic === undefined) throw new Error(`the fake cluster has no topic ${name}`)
    return topic
  }

  /** Finds a topic by name, or by id if the name is empty. */
  find(name: string, topicId: Uuid): FakeTopic | undefined {
    if (name !== '') return this.topics.get(name)
    return [...this.topics.values()].find(topic => topic.topicId === topicId)
  }

  partition(name: string, partition: number): FakePartition {
    const found = this.topic(name).partitions[partition]
    if (found === undefined) throw new Error(`the fake cluster has no ${name}-${partition}`)
    return found
  }

  lead(partition: FakePartition, brokerId: number): void {
    partition.leaderId = brokerId
    partition.leaderEpoch += 1
  }

  /** Moves leadership of each partition that this broker leads to its first live replica. */
  failOver(brokerId: number): void {
    for (const { partitions } of this.topics.values()) {
      for (const partition of partitions) {
        if (partition.leaderId !== brokerId) continue
        this.lead(partition, partition.replicas.find(id => this.alive.has(id)) ?? -1)
      }
    }
  }

  coordinatorOf(key: string): number {
    const set = this.coordinators.get(key)
    if (set !== undefined) return set
    return this.brokerIds.find(id => this.alive.has(id)) ?? -1
  }

  appended(): void {
    const listeners = [...this.#appendListeners]
    this.#appendListeners.clear()
    for (const listener of listeners) listener()
  }

  /** Calls the listener once, on the next append to any partition. */
  onAppend(listener: () => void): Disposable {
    this.#appendListeners.add(listener)
    return { [Symbol.dispose]: () => this.#appendListeners.delete(listener) }
  }
}
