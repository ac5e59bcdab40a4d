// The pauses and seeks that the application has requested, whether or not the partitions are
// assigned. They survive rebalances, and also stopping and rerunning the consumer.

import type { Uuid } from '@klamm/base'
import type { TopicPartition } from './group/assignors/partitions.ts'

/** Where to seek: an offset, the beginning or end, or a timestamp in ms since the Unix epoch. */
export type SeekTarget =
  { readonly offset: number | 'beginning' | 'end' } | { readonly timestamp: number }

/** A whole topic or, if `partitions` is set, some of its partitions. */
export interface TopicPartitions {
  readonly topic: string
  readonly partitions?: readonly number[] | undefined
}

interface TopicPause {
  readonly isPaused: boolean
  /** Partitions whose state is the opposite of `isPaused`. */
  readonly others: Set<number>
}

/**
 * The paused topics and partitions. A partition's state is set by the most recent pause or resume
 * of either that partition or its whole topic.
 */
export class Pauses {
  readonly #topics = new Map<string, TopicPause>()

  set(topicPartitions: readonly TopicPartitions[], isPaused: boolean): void {
    for (const { topic, partitions } of topicPartitions) {
      const known = partitions === undefined ? undefined : this.#topics.get(topic)
      const pause = known ?? { isPaused: partitions === undefined && isPaused, others: new Set() }
      this.#topics.set(topic, pause)
      for (const partition of partitions ?? []) {
        if (pause.isPaused === isPaused) pause.others.delete(partition)
        else pause.others.add(partition)
      }
    }
  }

  has({ topic, partition }: TopicPartition): boolean {
    const pause = this.#topics.get(topic)
    return pause !== undefined && pause.isPaused !== pause.others.has(partition)
  }
}

/** A seek to apply later. `topicId` is the id of the topic that the offset belongs to, if known. */
export type PendingSeek = SeekTarget & { readonly topicId?: Uuid | undefined }

export interface PartitionOverrides {
  readonly pauses: Pauses
  /**
   * Pending seeks, keyed by `topic-partition`. Each seek is applied once, when its partition is
   * assigned.
   */
  readonly seeks: Map<string, PendingSeek>
}
