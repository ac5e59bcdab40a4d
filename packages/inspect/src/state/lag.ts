// Computes the lag of groups in every partition of the topics that they read, including partitions
// in which they have committed nothing.

import { type AdminCallOptions, KafkaError, type TopicPartition } from '@klamm/client'
import { Admin, type ClientCore } from '@klamm/client/internal'
import { concurrently } from './concurrently.ts'
import { type AnyGroup, fetchOffsetsAt, keyOf, type Position } from './groups.ts'
import { orError } from './or-error.ts'
import { describeJobs, storesAmong } from './stores.ts'

export interface GroupPositions {
  /** Undefined for a group type that cannot be described, such as `streams`. */
  readonly group: AnyGroup | undefined
  readonly positions: readonly Position[]
}

export interface PartitionLag extends TopicPartition {
  /** The committed offset, or a share group's start offset; undefined if the group has none. */
  readonly offset: number | undefined
  /** The high watermark; undefined if the leader did not report it. */
  readonly end: number | undefined
  /** Counts only offsets that are still in the log. Undefined if it is unknown. */
  readonly lag: number | undefined
  /**
   * Set instead of `lag` if the group has no offset in a partition with records. Whether it reads
   * them depends on its consumers' `auto.offset.reset`, which brokers do not know. Also set in the
   * topic of a job store, whose offsets count state changes too.
   */
  readonly maxLag?: number | undefined
  /** What is unusual about `offset`. */
  readonly note?: string | undefined
}

export interface TotalLag {
  /** Undefined if the lag of a partition is unknown, or if there are no partitions. */
  readonly lag: number | undefined
  /** Whether `lag` includes a `maxLag`. */
  readonly isUpperBound: boolean
}

export interface LagReader {
  /** Takes one of the groups that were read. The result is sorted by topic and partition. */
  lagsOf(group: GroupPositions): PartitionLag[]
  /** The first error of a leader. */
  readonly error: KafkaError | undefined
}

/** Looks up the logs that these groups read, with two requests to each leader. */
export async function readLags(
  core: ClientCore,
  groups: readonly GroupPositions[],
  options?: AdminCallOptions,
): Promise<LagReader> {
  const admin = new Admin(core)
  const topics = [...new Set(groups.flatMap(topicsReadBy))]
  const described = await admin.describeTopics(topics, { ...options, failures: 'return' })
  const counts = new Map(described.map(({ key, value }) => [key, value?.partitions.length]))
  const partitionsOf = (topic: string): TopicPartition[] =>
    Array.from({ length: counts.get(topic) ?? 0 }, (_, partition) => ({ topic, partition }))
  const all = topics.flatMap(partitionsOf)
  const [starts, ends, stores] = await Promise.all([
    fetchOffsetsAt(admin, all, 'earliest', options),
    fetchOffsetsAt(admin, all, 'latest', options),
    storesAmong(
      core,
      topics.filter(topic => counts.get(topic) !== undefined),
      options,
    ),
  ])
  const worked = [...stores].filter(topic => groups.some(read => isQueueOf(read, topic)))
  const jobs = await countJobs(core, worked.flatMap(partitionsOf), options)
  const lagIn = (read: GroupPositions, position: Position): PartitionLag => {
    const { topic, partition } = position
    const lag = lagAt(position, starts.of(position), ends.of(position))
    if (!stores.has(topic)) return lag
    if (!isQueueOf(read, topic)) return asUpperBound(lag)
    const unfinished = { lag: jobs.get(keyOf(position)), note: 'waiting and running jobs' }
    return { topic, partition, offset: undefined, end: undefined, ...unfinished }
  }
  const lagsOf = (read: GroupPositions): PartitionLag[] => {
    const unset = topicsReadBy(read).flatMap(partitionsOf)
    const positions = [...unset.map(at => ({ ...at, offset: -1 })), ...read.positions]
    return [...new Map(positions.map(each => [keyOf(each), each])).values()]
      .sort((a, b) =>
        a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
      )
      .map(position => lagIn(read, position))
  }
  const error = ends.error ?? starts.error ?? described.find(each => each.error?.retriable)?.error
  return { lagsOf, error }
}

function isQueueOf({ group }: GroupPositions, topic: string): boolean {
  return group?.groupType === 'share' && group.groupId === topic
}

/** The waiting and running jobs by `keyOf` their partition; undefined if a leader is silent. */
async function countJobs(
  core: ClientCore,
  partitions: readonly TopicPartition[],
  options: AdminCallOptions | undefined,
): Promise<Map<string, number | undefined>> {
  const counts = await concurrently(partitions, 32, async at => {
    const found = await orError(describeJobs(core, at, { op: 'summary' }, options))
    const jobs = KafkaError.is(found) ? undefined : found.counts.waiting + found.counts.active
    return [keyOf(at), jobs] as const
  })
  return new Map(counts)
}

function asUpperBound(of: PartitionLag): PartitionLag {
  if (!of.lag) return of
  return {
    ...of,
    lag: undefined,
    maxLag: of.lag,
    note: of.note ?? 'includes state changes of jobs',
  }
}

export function topicsReadBy({ group, positions }: GroupPositions): string[] {
  const assigned = group?.members.flatMap(({ assignment = [] }) => assignment) ?? []
  return [...new Set([...positions, ...assigned].map(({ topic }) => topic))]
}

function lagAt(
  position: Position,
  start: number | undefined,
  end: number | undefined,
): PartitionLag {
  const { topic, partition, offset, shareLag } = position
  const at = { topic, partition, end }
  const retained = start === undefined || end === undefined ? undefined : Math.max(0, end - start)
  if (offset < 0) {
    const lag = retained === 0 ? { lag: 0 } : { lag: undefined, maxLag: retained }
    return { ...at, offset: undefined, ...lag, note: 'no committed offset' }
  }
  if (start === undefined || end === undefined) return { ...at, offset, lag: shareLag }
  const lag = Math.max(0, Math.min(shareLag ?? end - offset, end - start))
  if (offset < start) return { ...at, offset, lag, note: `records before ${start} were deleted` }
  return { ...at, offset, lag, note: offset > end ? 'beyond the end of the log' : undefined }
}

export function totalLag(partitions: readonly PartitionLag[]): TotalLag {
  const sum = partitions.reduce((sum, { lag, maxLag }) => sum + (lag ?? maxLag ?? Number.NaN), 0)
  const isKnown = partitions.length > 0 && !Number.isNaN(sum)
  const isUpperBound = isKnown && partitions.some(({ maxLag }) => maxLag !== undefined)
  return { lag: isKnown ? sum : undefined, isUpperBound }
}
