// The replication throttle (KIP-73): limits how fast out-of-sync replicas catch up, so that a
// reassignment leaves network and disk bandwidth for clients. In-sync replicas are never throttled,
// because producers wait for them.

import type { Clock } from '@klamm/base/env'
import { listOf } from '../config/definition.ts'
import { brokerValue } from '../config/effective.ts'
import { numberOf } from '../config/topic-config.ts'
import { brokerLayers, type MetadataChanges, type MetadataImage } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import { TokenBucket } from '../quota/token-bucket.ts'

/**
 * The side of replication that a throttle applies to. Each side has its own rate limit and its own
 * list of throttled replicas.
 */
export type ThrottleRole = 'leader' | 'follower'

export interface ReplicaThrottleOptions {
  readonly role: ThrottleRole
  readonly brokerId: number
  readonly clock: Clock
  readonly staticConfigs: ReadonlyMap<string, string>
  /** The burst size, in seconds at the configured rate. */
  readonly windowSeconds: number
}

interface ReplicatedPartition {
  readonly topicId: string
  readonly topicName: string
  readonly partitionIndex: number
}

/**
 * The longest throttle delay, in ms. Capped, because the throttle may be lifted in the meantime.
 */
const longestWaitMs = 500
const shortestWaitMs = 10

/** Throttles this broker's replication traffic, either as leader or as follower. */
export class ReplicaThrottle implements MetadataPublisher {
  readonly name: string
  readonly #options: ReplicaThrottleOptions
  readonly #rate: TokenBucket
  #image: MetadataImage | undefined
  /** The throttled replicas by topic: `partition:broker`, or `*`. Usually empty. */
  readonly #throttled = new Map<string, ReadonlySet<string>>()

  constructor(options: ReplicaThrottleOptions) {
    const { role, clock, windowSeconds } = options
    this.name = `replication throttle of a ${role}`
    this.#options = options
    this.#rate = new TokenBucket(Number.MAX_SAFE_INTEGER, windowSeconds, clock.monotonicMs())
  }

  publish({ after, configs }: Pick<MetadataChanges, 'after' | 'configs'>): void {
    this.#image = after
    if (configs.length === 0) return
    const { role, brokerId, clock, staticConfigs } = this.#options
    for (const { type, name } of configs) {
      if (type !== 'topic') continue
      const values = after.configs.of('topic', name)
      const replicas = listOf(values.get(`${role}.replication.throttled.replicas`) ?? '')
      if (replicas.length === 0) this.#throttled.delete(name)
      else this.#throttled.set(name, new Set(replicas))
    }
    const layers = brokerLayers(after, brokerId, staticConfigs)
    const rate = numberOf(brokerValue(`${role}.replication.throttled.rate`, layers) ?? '')
    this.#rate.change(rate, clock.monotonicMs())
  }

  /** How long replication to this replica must pause, in ms; 0 if it may proceed. */
  waitMs(partition: ReplicatedPartition, replicaId: number): number {
    if (!this.#isThrottled(partition, replicaId)) return 0
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#rate.available(nowMs) > 0) return 0
    return Math.max(shortestWaitMs, Math.min(longestWaitMs, this.#rate.waitMs(nowMs)))
  }

  /** Records the bytes replicated to this replica. */
  recordBytes(partition: ReplicatedPartition, replicaId: number, bytes: number): void {
    if (bytes === 0 || !this.#isThrottled(partition, replicaId)) return
    this.#rate.take(bytes, this.#options.clock.monotonicMs())
  }

  #isThrottled({ topicId, topicName, partitionIndex }: ReplicatedPartition, replicaId: number) {
    if (this.#throttled.size === 0) return false
    const replicas = this.#throttled.get(topicName)
    if (replicas === undefined) return false
    const isNamed = replicas.has('*') || replicas.has(`${partitionIndex}:${this.#options.brokerId}`)
    if (!isNamed) return false
    return this.#image?.topics.partition(topicId, partitionIndex)?.isr.includes(replicaId) !== true
  }
}
