// Looks up start offsets, end offsets and offsets by timestamp on the partition leaders.

import { ListOffsets, type ListOffsetsRequest } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { isReadCommitted } from '../isolation-level.ts'
import { requestLeaders, type TopicPartition } from './leaders.ts'
import { errorOf } from './results.ts'
import {
  type AdminCallOptions,
  type Deadline,
  type ManyOptions,
  type Results,
  settleMany,
} from './retry-loop.ts'

/**
 * `earliest`: the log start offset. `latest`: the high watermark, or the last stable offset with
 * `readCommitted`. `maxTimestamp`: the record with the largest timestamp. A number: the first
 * record at or after that time, in ms since the epoch.
 */
export type OffsetSpec = 'earliest' | 'latest' | 'maxTimestamp' | number

/** A partition, and the offset to look up in it with `Admin.listOffsets`. */
export interface OffsetQuery extends TopicPartition {
  readonly at: OffsetSpec
}

/** The result of `Admin.listOffsets` for one partition. */
export interface FoundOffset extends TopicPartition {
  /** -1 if no record matches. */
  readonly offset: number
  /**
   * The record's Unix timestamp in ms. The value is -1 if no record matches the query, or if the
   * query asked for `earliest` or `latest`.
   */
  readonly timestamp: number
  /** -1 when unknown. */
  readonly leaderEpoch: number
}

/** Whether an offset lookup sees records beyond the last stable offset, as it does by default. */
export interface OffsetOptions {
  readonly isolationLevel?:
    | 'read_uncommitted'
    | 'read_committed'
    | 'readUncommitted'
    | 'readCommitted'
    | undefined
}

const timestamps = { earliest: -2, latest: -1, maxTimestamp: -3 } as const

export async function listOffsets<O extends ManyOptions & OffsetOptions>(
  core: ClientCore,
  queries: readonly OffsetQuery[],
  options?: O,
): Promise<Results<O, OffsetQuery, FoundOffset>> {
  for (const { at, topic, partition } of queries) {
    const isValid =
      typeof at === 'number' ? Number.isSafeInteger(at) && at >= 0 : Object.hasOwn(timestamps, at)
    if (isValid) continue
    const expected =
      typeof at === 'number'
        ? 'the timestamp must be a non-negative integer (ms since the epoch)'
        : "`at` must be 'earliest', 'latest', 'maxTimestamp' or a timestamp"
    const message = `offsets of ${topic}-${partition}: ${expected}, got ${at}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', message)
  }
  const isolationLevel = isReadCommitted(options?.isolationLevel, false) ? 1 : 0
  const nameOf = ({ topic, partition }: OffsetQuery): string => `offset of ${topic}-${partition}`
  return settleMany(core, queries, options, { name: nameOf }, (pending, deadline) =>
    requestLeaders(core, pending, deadline, async (brokerId, share) => {
      const results = new Map<OffsetQuery, FoundOffset | KafkaError>()
      // Send a separate request for each distinct `at` value, because brokers reject a partition
      // that appears twice in one request.
      const asking = [...Map.groupBy(share, ({ at }) => at).values()].map(async same => {
        const body = requestFor(same, isolationLevel, deadline)
        const response = await deadline.send(brokerId, ListOffsets, body)
        const answers = new Map(
          response.topics.flatMap(({ name, partitions }) =>
            partitions.map(each => [`${name}-${each.partitionIndex}`, each] as const),
          ),
        )
        for (const query of same) {
          const { topic, partition } = query
          const answer = answers.get(`${topic}-${partition}`)
          if (answer === undefined) continue
          const { errorCode, offset, timestamp, leaderEpoch } = answer
          const error = errorOf(errorCode, null, nameOf(query), { topic, partition, brokerId })
          results.set(query, error ?? { topic, partition, offset, timestamp, leaderEpoch })
        }
      })
      await Promise.all(asking)
      return results
    }),
  )
}

function requestFor(
  queries: readonly OffsetQuery[],
  isolationLevel: number,
  { remainingMs }: Deadline,
): ListOffsetsRequest {
  const topics = Map.groupBy(queries, ({ topic }) => topic)
  return {
    replicaId: -1,
    isolationLevel,
    topics: [...topics].map(([name, ofTopic]) => ({
      name,
      partitions: ofTopic.map(({ partition, at }) => ({
        partitionIndex: partition,
        currentLeaderEpoch: -1,
        timestamp: typeof at === 'number' ? at : timestamps[at],
      })),
    })),
    timeoutMs: Math.floor(remainingMs()),
  }
}

/** The first and the end offset of a partition. */
export interface PartitionOffsets {
  readonly partition: number
  /** The log start offset. */
  readonly low: number
  /** The end offset (exclusive): the offset of the next record. */
  readonly high: number
  /** Same as `high`, for compatibility with KafkaJS. */
  readonly offset: number
}

/** Returns the start and end offset of every partition of a topic. */
export async function fetchTopicOffsets(
  core: ClientCore,
  topic: string,
  options: AdminCallOptions & OffsetOptions = {},
): Promise<PartitionOffsets[]> {
  const partitions = await partitionsOf(core, topic, options)
  const queries = (at: OffsetSpec) => partitions.map(partition => ({ topic, partition, at }))
  const [lows, highs] = await Promise.all([
    listOffsets(core, queries('earliest'), options),
    listOffsets(core, queries('latest'), options),
  ])
  return partitions.map((partition, i) => {
    const low = lows[i]?.offset ?? -1
    const high = highs[i]?.offset ?? -1
    return { partition, low, high, offset: high }
  })
}

/** The result of `Admin.fetchTopicOffsetsByTimestamp` for one partition. */
export interface PartitionOffsetAtTime {
  readonly partition: number
  /** Offset of the first record at or after the time; the end offset if there is none. */
  readonly offset: number
  /** The timestamp of the record at `offset`, in ms since the epoch; -1 if there is none. */
  readonly timestamp: number
}

/** Returns, for every partition of a topic, the offset of the first record at or after a time. */
export async function fetchTopicOffsetsByTimestamp(
  core: ClientCore,
  topic: string,
  timestamp: number,
  options: AdminCallOptions & OffsetOptions = {},
): Promise<PartitionOffsetAtTime[]> {
  const partitions = await partitionsOf(core, topic, options)
  const queries = partitions.map(partition => ({ topic, partition, at: timestamp }))
  const found = await listOffsets(core, queries, options)
  const empty = found.filter(({ offset }) => offset === -1)
  const ends = await listOffsets(
    core,
    empty.map(({ partition }) => ({ topic, partition, at: 'latest' as const })),
    options,
  )
  const endOf = new Map(ends.map(({ partition, offset }) => [partition, offset]))
  return found.map(({ partition, offset, timestamp: time }) =>
    offset === -1
      ? { partition, offset: endOf.get(partition) ?? -1, timestamp: -1 }
      : { partition, offset, timestamp: time },
  )
}

async function partitionsOf(
  core: ClientCore,
  topic: string,
  options: AdminCallOptions,
): Promise<number[]> {
  const { partitions } = await core.metadata.topic(topic, options)
  return partitions.map(({ partition }) => partition)
}
