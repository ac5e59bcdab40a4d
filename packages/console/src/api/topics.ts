// Topics, their partitions and their configs.

import type { Offset, Page } from './common.ts'

/**
 * GET /api/v1/topics. `internal` also lists internal topics, `queues=false` omits those of queues,
 * and `queue` lists only those of one queue.
 */
export interface TopicsPage extends Page<Topic> {
  /** How many topics of queues match the search, but are not listed. */
  readonly hidden: number
}

export interface Topic {
  readonly name: string
  readonly isInternal: boolean
  /** The queue that the topic belongs to, if any. */
  readonly queue?: string | undefined
  readonly partitions: number
  readonly replicationFactor: number
  /** Partitions with a replica that is not in sync. */
  readonly underReplicated: number
  /** Partitions without a leader. */
  readonly offline: number
  /** Excludes transaction markers and aborted records. Null if a leader did not respond in time. */
  readonly records: number | null
  readonly abortedRecords: number
  /**
   * Whether `records` is a number of offsets, which also covers markers, aborted records and
   * compacted records. That is so if the topic is too large to count, or the user may not read it.
   */
  readonly isUpperBound: boolean
  /**
   * The topic's size, counting one replica of each partition; null if the brokers do not report it
   * to the user.
   */
  readonly sizeBytes: number | null
}

/** GET /api/v1/topics/:topic */
export interface TopicDetail extends Topic {
  readonly topicId: string
  /** The reason for each change that is refused, because brokers or a queue manage the topic. */
  readonly refusals: Readonly<
    Partial<Record<'delete' | 'trim' | 'partitions' | 'produce', string | undefined>>
  >
}

/** GET /api/v1/topics/:topic/partitions. `search` matches the partition number. */
export type PartitionsPage = Page<Partition>

export interface Partition {
  readonly partition: number
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Null if the leader did not respond in time. */
  readonly startOffset: Offset | null
  readonly endOffset: Offset | null
  readonly sizeBytes: number | null
}

/**
 * GET /api/v1/topics/:topic/configs. The configs that are set on the topic come first, then the
 * others. Each of the two groups is sorted by name.
 */
export interface Configs {
  readonly configs: readonly Config[]
}

export interface Config {
  readonly name: string
  /** Null if unset or sensitive. */
  readonly value: string | null
  /**
   * Where the config's value comes from, such as `default` or `static-broker`. The source is
   * `topic` or `dynamic-broker` if the value was set on the topic or the broker itself.
   */
  readonly source: string
  /** Also true if a change is refused, because brokers or a queue manage the topic. */
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  readonly documentation: string | null
}

/** POST /api/v1/topics. Responds with status 201 and `{ name }`. */
export interface CreateTopicRequest {
  readonly name: string
  /** Default: the cluster's `num.partitions`. */
  readonly partitions?: number
  /** Default: the cluster's `default.replication.factor`. */
  readonly replicationFactor?: number
  readonly configs?: Readonly<Record<string, string>>
}

/** PATCH /api/v1/topics/:topic. Both changes are validated before either is made. */
export interface AlterTopicRequest {
  /** The new number of partitions, which can only grow. */
  readonly partitions?: number
  /**
   * The configs to change. A null value resets a config to its default. Configs that are not listed
   * are unchanged.
   */
  readonly configs?: Readonly<Record<string, string | null>>
}

// DELETE /api/v1/topics/:topic deletes the topic.

/**
 * GET /api/v1/topics/:topic/delete-records?before=end|time|offset&value=&partitions= previews a
 * deletion. `value` is the time or the offset, and `partitions` a list with commas (default: all).
 * A POST to the same path, with the `partition` and `offset` of each entry, deletes the records.
 */
export interface RecordsDeletion {
  readonly partitions: readonly PartitionDeletion[]
}

export interface PartitionDeletion {
  readonly partition: number
  /** The first offset that is kept. */
  readonly offset: Offset
  /** Numbers of offsets, which also cover transaction markers and compacted records. */
  readonly deleted: number
  readonly kept: number
}
