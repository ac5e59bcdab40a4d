// The partitions assigned to this consumer: adding, revoking and losing them. If a handler outlives
// its partition and the partition is reassigned, delivery waits until that handler returns.

import type { TaskScope } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { isOtherTopic, type TopicInfo } from '../metadata/topic-info.ts'
import { within } from '../network/with-timeout.ts'
import type { Delivery } from './delivery/delivery.ts'
import type { Deserializers } from './delivery/partition-reader.ts'
import { Stragglers } from './delivery/stragglers.ts'
import { type Bookmark, Bookmarks } from './fetch/bookmarks.ts'
import type { FetchDriver } from './fetch/fetch-driver.ts'
import { listOf, type Partitions, type TopicPartition } from './group/assignors/partitions.ts'
import { OwnedPartition, type Owner } from './owned-partition.ts'
import type { PartitionOverrides } from './partition-overrides.ts'

interface AssignmentOptions<K, V> {
  readonly core: ClientCore
  readonly deserializers: Deserializers<K, V>
  readonly rebalanceTimeoutMs: number
  readonly owner: Owner<K, V>
  readonly delivery: Delivery<K, V>
  readonly driver: FetchDriver
  readonly overrides: PartitionOverrides
  /** Commits processed offsets. The caller bounds the wait. Never rejects. */
  readonly flush: (partitions: readonly OwnedPartition<K, V>[]) => Promise<void>
  /** Called after partitions are removed. */
  readonly onGone: (partitions: readonly OwnedPartition<K, V>[]) => void
}

/**
 * The fraction of the rebalance timeout given to handlers. The rest is for committing and
 * rejoining.
 */
const handlerShare = 0.9

export class Assignment<K, V> {
  readonly owned = new Map<string, OwnedPartition<K, V>>()
  /** Called for each newly assigned partition. */
  onOwned: ((partition: OwnedPartition<K, V>) => void) | undefined
  readonly #options: AssignmentOptions<K, V>
  readonly #stragglers = new Stragglers()
  readonly #bookmarks = new Bookmarks()

  constructor(options: AssignmentOptions<K, V>) {
    this.#options = options
  }

  get(topic: string, partition: number): OwnedPartition<K, V> | undefined {
    return this.owned.get(`${topic}-${partition}`)
  }

  /** The partition as the application last saw it, whether or not it is still assigned. */
  lastSeen({ topic, partition }: TopicPartition): Bookmark | undefined {
    return this.get(topic, partition)?.fetch ?? this.#bookmarks.get(`${topic}-${partition}`)
  }

  /** Whether any of these topics has a different id than its assigned partitions. */
  isAnyRecreated(topics: readonly TopicInfo[]): boolean {
    const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]))
    return [...this.owned.values()].some(({ topic, fetch: { topicId } }) => {
      return isOtherTopic(topicId, ids.get(topic))
    })
  }

  /** After a rebalance, drops the bookmarks of existing partitions that went to other members. */
  forgetReassigned(): void {
    const { metadata } = this.#options.core
    this.#bookmarks.retain(({ topic, key }) => {
      return metadata.cached(topic) === undefined || this.#stragglers.whenDone(key) !== undefined
    })
  }

  add({ topic, partition }: TopicPartition): OwnedPartition<K, V> {
    const { core, driver, deserializers, owner, delivery, overrides } = this.#options
    const { fetching } = driver
    const known = core.metadata.cached(topic)
    if (known !== undefined) fetching.topicKnown(topic, known)
    else core.metadata.invalidate(topic)
    const earlier = this.#bookmarks.take(`${topic}-${partition}`)
    const fetch = fetching.add(topic, partition, earlier)
    if (overrides.pauses.has(fetch)) fetching.pause(fetch)
    const owned = new OwnedPartition<K, V>(fetch, deserializers, owner)
    owned.earlierPosition = earlier?.position ?? -1
    this.owned.set(owned.key, owned)
    const straggler = this.#stragglers.whenDone(owned.key)
    if (straggler !== undefined) {
      owned.begin()
      void straggler.then(() => delivery.release(owned))
    }
    this.onOwned?.(owned)
    return owned
  }

  /**
   * Stops delivery, waits for running handlers, commits their offsets and removes the partitions,
   * all in bounded time. Resolves with the partitions that were not lost meanwhile.
   */
  async revoke(partitions: Partitions, { signal }: TaskScope): Promise<OwnedPartition<K, V>[]> {
    const { core, rebalanceTimeoutMs, flush } = this.#options
    const revoked = this.#pick(partitions)
    for (const partition of revoked) {
      const message = `partition ${partition.key} was revoked`
      partition.stop(new KafkaError('REBALANCE_IN_PROGRESS', message))
    }
    const handlersMs = Math.floor(rebalanceTimeoutMs * handlerShare)
    const idle = Promise.all(revoked.map(each => each.whenIdle()))
    const isIdle = await this.#isWithin(idle, handlersMs, signal)
    if (!isIdle) core.env.log.warn('handlers did not finish in time: rebalancing without them')
    const flushMs = Math.max(1_000, rebalanceTimeoutMs - handlersMs)
    await this.#isWithin(flush(revoked), flushMs, signal)
    if (signal.aborted) return []
    // Some partitions may have been lost during the wait.
    const given = revoked.filter(({ state }) => state === 'revoking')
    this.#remove(given)
    return given
  }

  /** Removes partitions without committing: they may already belong to another member. */
  lose(partitions: Partitions): OwnedPartition<K, V>[] {
    const lost = this.#pick(partitions)
    for (const partition of lost) {
      partition.stop(new KafkaError('UNKNOWN_MEMBER_ID', `partition ${partition.key} was lost`))
    }
    this.#remove(lost)
    return lost
  }

  /** Applies the current pause settings to the assigned partitions. */
  applyPauses(): void {
    const { driver, delivery, overrides } = this.#options
    for (const partition of this.owned.values()) {
      const isPaused = overrides.pauses.has(partition)
      if (isPaused === partition.fetch.isPaused) continue
      if (isPaused) driver.fetching.pause(partition.fetch)
      else driver.fetching.resume(partition.fetch)
      delivery.ready(partition)
    }
    driver.pump()
  }

  #remove(partitions: readonly OwnedPartition<K, V>[]): void {
    for (const partition of partitions) {
      partition.state = 'gone'
      this.owned.delete(partition.key)
      this.#bookmarks.add(partition.fetch)
      this.#options.driver.fetching.remove(partition.fetch)
      partition.onReady?.()
      this.#stragglers.left(partition)
    }
    this.#options.onGone(partitions)
  }

  #pick(partitions: Partitions): OwnedPartition<K, V>[] {
    return listOf(partitions).flatMap(({ topic, partition }) => this.get(topic, partition) ?? [])
  }

  async #isWithin(work: Promise<unknown>, ms: number, signal: AbortSignal): Promise<boolean> {
    try {
      await within(work, this.#options.core.env.clock, ms, 'revoking partitions', { signal })
      return true
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return false
    }
  }
}
