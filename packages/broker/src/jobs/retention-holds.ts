// On the leader of a topic: asks its subscriptions which events they still need, before a retention
// that nobody has set deletes them (invariant SUB-7), and tells health who keeps them.
// See docs/internals/design/subscriptions.md#retention.

import type { CodedNotice } from '@klamm/protocol/health-codes'
import { queueNameOf } from '@klamm/protocol/queue-name'
import { type SubscriptionSummary, sourceTopicOf } from '@klamm/protocol/subscriptions'
import { type MetadataImage, noLeader } from '../metadata/index.ts'
import type { Partition } from '../partition/partition.ts'
import { askStore, isUnanswered, type LookupServices } from './erasure/ask-store.ts'
import { isStore } from './erasure/queue-topics.ts'

/** By queue. Undefined if one of them has not responded. */
type Positions = ReadonlyMap<string, SubscriptionSummary> | undefined

interface Hold {
  readonly queue: string
  /** On this broker's disk. */
  readonly bytes: number
  /** The number of offsets that are only in the object store. */
  readonly tiered: number
  readonly isPassedOver: boolean
}

interface Held {
  /** The records before this offset have expired. */
  readonly expiredBefore: number
  readonly holds: readonly Hold[]
}

/** The partitions of a topic share a response for this long, and a failure for longer. */
const reusedMs = { response: 1_000, failure: 30_000 }

export class RetentionHolds {
  readonly #services: LookupServices
  readonly #held = new Map<Partition, Held>()
  /** By topic. */
  readonly #recent = new Map<string, { positions: Positions; untilMs: number }>()
  /** The main topics of the queues that each topic may feed, as of one state of the metadata. */
  #queues: { readonly image: MetadataImage; readonly byTopic: Map<string, string[]> } | undefined

  constructor(services: LookupServices) {
    this.#services = services
  }

  /** Returns the first offset below `expiredBefore` that must stay, or else `expiredBefore`. */
  async neededFrom(
    partition: Partition,
    expiredBefore: number,
    signal: AbortSignal,
  ): Promise<number> {
    const { topicName, topicId, partitionIndex, log } = partition
    const positions = await this.#positionsIn(topicName, signal)
    if (positions === undefined || partition.leader === undefined) return 0
    const holds: Hold[] = []
    let first = expiredBefore
    for (const [queue, own] of positions) {
      // It will read a topic that was created again, and a new partition, from the start.
      const offsetIn = (offsets: readonly number[]): number =>
        own.topicId === topicId ? (offsets[partitionIndex] ?? 0) : 0
      const offset = offsetIn(own.neededFrom ?? own.offsets)
      if (offset >= expiredBefore) continue
      const before = offset > log.logStartOffset ? log.bytesBefore(offset) : 0
      const isPassedOver = offsetIn(own.offsets) >= expiredBefore
      const tiered = Math.max(0, log.logStartOffset - Math.max(offset, partition.startOffset))
      holds.push({ queue, bytes: log.sizeBytes - before, tiered, isPassedOver })
      first = Math.min(first, offset)
    }
    this.#forgetEnded()
    if (holds.length > 0) this.#held.set(partition, { expiredBefore, holds })
    else this.#held.delete(partition)
    return first
  }

  /** As of the last check of the retention. */
  get notices(): CodedNotice[] {
    this.#forgetEnded()
    const byQueue = new Map<
      string,
      { topic: string; bytes: number; tiered: number; isPassedOver: boolean }
    >()
    for (const [{ topicName: topic }, { holds }] of this.#held) {
      for (const { queue, bytes, tiered, isPassedOver } of holds) {
        const sum = byQueue.get(queue) ?? { topic, bytes: 0, tiered: 0, isPassedOver }
        sum.bytes += bytes
        sum.tiered += tiered
        sum.isPassedOver &&= isPassedOver
        byQueue.set(queue, sum)
      }
    }
    return [...byQueue].map(([queue, { topic, bytes, tiered, isPassedOver }]) => {
      const [which, remedy] = isPassedOver
        ? ['passed over', 'deliver or drop them with klamm subscription passed-over']
        : ['not read', 'run its workers, delete the subscription']
      const kept = `${Math.ceil(bytes / 2 ** 20)} MiB of the topic ${topic}`
      const inTier = tiered > 0 ? ` and ${tiered} records in the object store` : ''
      const message =
        `subscription ${queue} keeps ${kept} on this broker${inTier}, because it has ${which} events that are older than the default retention. ` +
        `To free the space, ${remedy}, or give up the events with klamm config set topic ${topic} retention.ms=MS`
      return { code: 'subscription_keeps_events', message, isDegrading: false }
    })
  }

  #forgetEnded(): void {
    for (const [partition, { expiredBefore }] of this.#held) {
      const { leader, config, startOffset } = partition
      if (leader === undefined || !config.isRetentionDefault || startOffset >= expiredBefore)
        this.#held.delete(partition)
    }
  }

  async #positionsIn(topic: string, signal: AbortSignal): Promise<Positions> {
    const { clock } = this.#services
    const queues = this.#queuesOf(topic)
    if (queues.length === 0) return new Map()
    for (const [name, { untilMs }] of this.#recent)
      if (untilMs <= clock.monotonicMs()) this.#recent.delete(name)
    const recent = this.#recent.get(topic)
    if (recent !== undefined) return recent.positions
    const positions = await this.#ask(queues, signal).catch((error: unknown) => {
      if (!isUnanswered(error)) throw error
      return undefined
    })
    const untilMs = clock.monotonicMs() + reusedMs[positions ? 'response' : 'failure']
    this.#recent.set(topic, { positions, untilMs })
    return positions
  }

  async #ask(queues: readonly string[], signal: AbortSignal): Promise<Positions> {
    const positions = new Map<string, SubscriptionSummary>()
    for (const topic of queues) {
      const leader = this.#services.image().topics.byName(topic)?.partitions[0]?.leader ?? noLeader
      const store = { topic, partitionIndex: 0, leader }
      const { subscription } = await askStore(this.#services, store, { op: 'summary' }, signal)
      // An ordinary queue may have such a name.
      if (subscription !== undefined) positions.set(queueNameOf(topic), subscription)
    }
    return positions
  }

  #queuesOf(topic: string): readonly string[] {
    const image = this.#services.image()
    if (this.#queues?.image !== image) {
      const byTopic = new Map<string, string[]>()
      for (const { name } of image.topics.values()) {
        const source = isStore(image, name) ? sourceTopicOf(name) : undefined
        if (source !== undefined) byTopic.set(source, [...(byTopic.get(source) ?? []), name])
      }
      this.#queues = { image, byTopic }
    }
    return this.#queues.byTopic.get(topic) ?? []
  }
}
