// Reads, sets, resets and deletes the start offsets of a share group. While the group has members,
// the offsets are read-only.

import {
  AlterShareGroupOffsets,
  DeleteShareGroupOffsets,
  DescribeShareGroupOffsets,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import { requestCoordinator } from './coordinator-requests.ts'
import {
  checkOffsets,
  type GroupTopic,
  type ResetOffsetsRequest,
  resetOffsets,
  withPartitions,
} from './group-offsets.ts'
import { errorOf, resultsFor, throwIfFailed, unique } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

/** The argument of `Admin.fetchShareOffsets`. */
export interface FetchShareOffsetsQuery {
  readonly groupId: string
  /** Topic names, or topics with partitions. Default: every partition with state in the group. */
  readonly topics?: readonly (string | GroupTopic)[] | undefined
}

/** A share group's progress in one partition. */
export interface ShareOffset {
  readonly partition: number
  /**
   * The start offset: the group has finished processing all records below it. The value is -1 until
   * the group has fetched from the partition.
   */
  readonly startOffset: number
  readonly leaderEpoch: number
  /**
   * The number of records that the group has not finished processing; undefined if the broker does
   * not report it.
   */
  readonly lag: number | undefined
}

/** A share group's progress in one topic. */
export interface ShareTopicOffsets {
  readonly topic: string
  readonly partitions: readonly ShareOffset[]
}

export async function fetchShareOffsets(
  core: ClientCore,
  { groupId, topics }: FetchShareOffsetsQuery,
  options?: AdminCallOptions,
): Promise<ShareTopicOffsets[]> {
  const asked = topics === undefined ? undefined : await withPartitions(core, topics, options)
  const wanted = asked?.map(({ topic, partitions }) => ({ topicName: topic, partitions })) ?? null
  const name = `offsets of share group ${groupId}`
  return settleOne(core, name, options, async deadline => {
    const { groups } = await requestCoordinator(core, groupId, deadline, {
      schema: DescribeShareGroupOffsets,
      body: { groups: [{ groupId, topics: wanted }] },
      errorOf: ({ groups: [group] }) => group && errorOf(group.errorCode, group.errorMessage, name),
    })
    return (groups[0]?.topics ?? []).map(({ topicName: topic, partitions }) => ({
      topic,
      partitions: partitions
        .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
        .map(({ partitionIndex: partition, startOffset, leaderEpoch, lag, ...failure }) => {
          throwIfFailed(failure, `${name}: ${topic}-${partition}`, { topic, partition })
          return { partition, startOffset, leaderEpoch, lag: lag < 0 ? undefined : lag }
        }),
    }))
  })
}

/** A share group's new start offset in one partition. */
export interface ShareOffsetToSet {
  readonly partition: number
  /**
   * The new start offset. Every record from here on is delivered, even if the group has already
   * processed it.
   */
  readonly offset: number
}

/** The argument of `Admin.setShareOffsets`. */
export interface SetShareOffsetsRequest {
  readonly groupId: string
  readonly topic: string
  readonly partitions: readonly ShareOffsetToSet[]
}

/**
 * Sets a share group's start offsets, and resolves with the offsets that were set. Rejects with
 * NON_EMPTY_GROUP if the group has members.
 */
export async function setShareOffsets<O extends ManyOptions>(
  core: ClientCore,
  { groupId, topic, partitions }: SetShareOffsetsRequest,
  options?: O,
): Promise<Results<O, ShareOffsetToSet, ShareOffsetToSet>> {
  const nameOf = (partition: number): string =>
    `offset of share group ${groupId} in ${topic}-${partition}`
  checkOffsets(partitions, nameOf)
  const settings = { name: ({ partition }: ShareOffsetToSet) => nameOf(partition) }
  return settleMany(core, partitions, options, settings, async (pending, deadline) => {
    const offsets = pending.map(each => ({
      partitionIndex: each.partition,
      startOffset: each.offset,
    }))
    const { responses } = await requestCoordinator(core, groupId, deadline, {
      schema: AlterShareGroupOffsets,
      body: { groupId, topics: [{ topicName: topic, partitions: offsets }] },
      errorOf: ({ errorCode, errorMessage }) =>
        errorOf(errorCode, errorMessage, `setting offsets of share group ${groupId}`),
    })
    const byPartition = new Map(responses[0]?.partitions.map(each => [each.partitionIndex, each]))
    return resultsFor(pending, each => {
      const { partition } = each
      const found = byPartition.get(partition)
      if (found === undefined) return undefined
      const where = { topic, partition }
      const error = errorOf(found.errorCode, found.errorMessage, nameOf(partition), where)
      return error ?? each
    })
  })
}

/** Resolves with the new start offsets. */
export async function resetShareOffsets(
  core: ClientCore,
  request: ResetOffsetsRequest,
  options?: AdminCallOptions,
): Promise<ShareOffsetToSet[]> {
  const { groupId, topic, dryRun = false } = request
  const partitions = await resetOffsets(core, { ...request, dryRun: true }, options)
  if (!dryRun) await setShareOffsets(core, { groupId, topic, partitions }, options)
  return partitions
}

/** The argument of `Admin.deleteShareOffsets`. */
export interface DeleteShareOffsetsRequest {
  readonly groupId: string
  readonly topics: readonly string[]
}

/** Resolves with the topics whose state was deleted. */
export function deleteShareOffsets<O extends ManyOptions>(
  core: ClientCore,
  { groupId, topics }: DeleteShareOffsetsRequest,
  options?: O,
): Promise<Results<O, string, string>> {
  const subject = `deleting offsets of share group ${groupId}`
  const name = (topic: string): string => `${subject} in ${topic}`
  return settleMany(core, unique(topics), options, { name }, async (pending, deadline) => {
    const { responses } = await requestCoordinator(core, groupId, deadline, {
      schema: DeleteShareGroupOffsets,
      body: { groupId, topics: pending.map(topicName => ({ topicName })) },
      errorOf: ({ errorCode, errorMessage }) => errorOf(errorCode, errorMessage, subject),
    })
    return new Map<string, string | KafkaError>(
      responses.map(({ topicName: topic, errorCode, errorMessage }) => {
        return [topic, errorOf(errorCode, errorMessage, name(topic), { topic }) ?? topic]
      }),
    )
  })
}
