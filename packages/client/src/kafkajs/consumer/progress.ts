// Tracks the offsets that handlers have resolved (marked as processed) but that are not committed
// yet, and counts the consumer's seeks and pauses.

import type { TopicPartition } from '../../consumer/group/assignors/partitions.ts'
import type { ConsumerRunConfig, Offsets } from './run-config.ts'

interface Resolved extends TopicPartition {
  /** The next offset to read. */
  readonly offset: number
}

export class Progress {
  readonly #resolved = new Map<string, Resolved>()
  readonly #seeks = new Map<string, number>()
  /** The partitions whose offset the application has resolved, sought or committed. */
  readonly #moved = new Set<string>()
  #messages = 0
  #committedAtMs: number
  /** Incremented by each call of `pause` and `resume`. */
  pauses = 0

  /** All times are monotonic. */
  constructor(nowMs: number) {
    this.#committedAtMs = nowMs
  }

  /** Records that `count` more messages were processed, up to but excluding `offset`. */
  resolved(topic: string, partition: number, offset: number, count: number): void {
    this.#messages += count
    const key = `${topic}-${partition}`
    this.#moved.add(key)
    this.#resolved.set(key, { topic, partition, offset })
  }

  /** Called when the application commits offsets of its own. */
  committing(offsets: readonly TopicPartition[]): void {
    for (const { topic, partition } of offsets) this.#moved.add(`${topic}-${partition}`)
  }

  hasMoved({ topic, partition }: TopicPartition): boolean {
    return this.#moved.has(`${topic}-${partition}`)
  }

  /**
   * Called when a new batch starts. Forgets the partition's processed offset if that offset is
   * greater than `firstOffset`. Such an offset must belong to a deleted topic of the same name.
   */
  batchStarted(topic: string, partition: number, firstOffset: number): void {
    const key = `${topic}-${partition}`
    if ((this.#resolved.get(key)?.offset ?? 0) > firstOffset) this.#resolved.delete(key)
  }

  committed(offsets: readonly Resolved[], nowMs: number): void {
    this.#messages = 0
    this.#committedAtMs = nowMs
    for (const { topic, partition, offset } of offsets) {
      const key = `${topic}-${partition}`
      if (offset >= (this.#resolved.get(key)?.offset ?? 0)) this.#resolved.delete(key)
    }
  }

  /** Whether `autoCommitThreshold` or `autoCommitInterval` has been reached. */
  isCommitDue(
    { autoCommitThreshold: threshold, autoCommitInterval: intervalMs }: ConsumerRunConfig,
    nowMs: number,
  ): boolean {
    if (this.#messages === 0) return false
    if (typeof threshold === 'number' && this.#messages >= threshold) return true
    return typeof intervalMs === 'number' && nowMs >= this.#committedAtMs + intervalMs
  }

  revoked(partitions: readonly TopicPartition[]): void {
    for (const { topic, partition } of partitions) this.#resolved.delete(`${topic}-${partition}`)
  }

  uncommitted(): Offsets {
    const byTopic = Map.groupBy(this.#resolved.values(), ({ topic }) => topic)
    const topics = [...byTopic].map(([topic, partitions]) => ({
      topic,
      partitions: partitions.map(({ partition, offset }) => ({ partition, offset: `${offset}` })),
    }))
    return { topics }
  }

  onSeek(topic: string, partition: number): void {
    const key = `${topic}-${partition}`
    this.#resolved.delete(key)
    this.#moved.add(key)
    this.#seeks.set(key, this.seeks(topic, partition) + 1)
  }

  /** Returns the number of seeks on the partition. */
  seeks(topic: string, partition: number): number {
    return this.#seeks.get(`${topic}-${partition}`) ?? 0
  }
}
