// What a program wants of partitions whether they are assigned or not. Outlives assignments, and
// engines: a consumer that stops and runs again keeps it.

import type { Uuid } from '@klamm/base'
import type { TopicPartition } from '../assignors/partitions.ts'
import type { SeekTarget } from './start-offsets.ts'

/** Whole topics, or some of their partitions. */
export interface TopicPartitions {
  readonly topic: string
  readonly partitions?: readonly number[] | undefined
}

interface Wish {
  readonly isPaused: boolean
  /** Partitions for which the opposite holds. */
  readonly others: Set<number>
}

/** Who hands out nothing: what was said last of a partition, or of all its topic, holds. */
export class Pauses {
  readonly #topics = new Map<string, Wish>()

  set(topicPartitions: readonly TopicPartitions[], isPaused: boolean): void {
    for (const { topic, partitions } of topicPartitions) {
      const known = partitions === undefined ? undefined : this.#topics.get(topic)
      const wish = known ?? { isPaused: partitions === undefined && isPaused, others: new Set() }
      this.#topics.set(topic, wish)
      for (const partition of partitions ?? []) {
        if (wish.isPaused === isPaused) wish.others.delete(partition)
        else wish.others.add(partition)
      }
    }
  }

  has({ topic, partition }: TopicPartition): boolean {
    const wish = this.#topics.get(topic)
    return wish !== undefined && wish.isPaused !== wish.others.has(partition)
  }
}

/** `topicId`: the topic that an offset refers to, when that is known. */
export type PendingSeek = SeekTarget & { readonly topicId?: Uuid | undefined }

export interface Wishes {
  readonly pauses: Pauses
  /** By `topic-partition`: where to begin when it is assigned; each is taken once. */
  readonly seeks: Map<string, PendingSeek>
}
