// Reads, sets, resets and deletes committed offsets. Offsets cannot be changed while members of the
// group are using them.

import {
  type ItemOf,
  OffsetCommit,
  type OffsetCommitResponse,
  OffsetDelete,
  OffsetFetch,
  type OffsetFetchResponse,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { isMoved, requestCoordinator } from './coordinator-requests.ts'
import type { TopicPartition } from './leaders.ts'
import { errorOf, resultsFor, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'
import { listOffsets, type OffsetSpec } from './topic-offsets.ts'

/**
 * The newest request version that identifies topics by name instead of by id. Names are needed
 * because a group's committed offsets may still exist when the topic's id is no longer valid.
 */
const lastVersionByName = 9

/** The member fields of an OffsetCommit request from a client that is not a group member. */
const nonMember = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null }

/** A topic, or some of its partitions, in a call about a group's offsets. */
export interface GroupTopic {
  readonly topic: string
  /** Default: all partitions. */
  readonly partitions?: readonly number[] | undefined
}

/** The argument of `Admin.fetchOffsets`. */
export interface FetchOffsetsQuery {
  readonly groupId: string
  /** Topic names, or topics with partitions. Default: all of the group's committed offsets. */
  readonly topics?: readonly (string | GroupTopic)[] | undefined
  /** Waits for pending transactional offset commits to complete. Default: false. */
  readonly requireStable?: boolean | undefined
}

/** A consumer group's committed offset in one partition. */
export interface CommittedOffset {
  readonly partition: number
  /** The next offset to read; -1 when nothing was committed. */
  readonly offset: number
  /** -1 when unknown. */
  readonly leaderEpoch: number
  readonly metadata: string | undefined
}

/** A consumer group's committed offsets in one topic. */
export interface GroupTopicOffsets {
  readonly topic: string
  readonly partitions: readonly CommittedOffset[]
}

export async function fetchOffsets(
  core: ClientCore,
  { groupId, topics, requireStable = false }: FetchOffsetsQuery,
  options?: AdminCallOptions,
): Promise<GroupTopicOffsets[]> {
  const asked = topics === undefined ? null : await withPartitions(core, topics, options)
  const name = `offsets of group ${groupId}`
  return settleOne(core, name, options, async deadline => {
    const wanted = asked?.map(({ topic, partitions }) => ({
      name: topic,
      topicId: '',
      partitionIndexes: partitions,
    }))
    const response = await requestCoordinator(core, groupId, deadline, {
      schema: OffsetFetch,
      body: {
        groupId,
        topics: wanted ?? null,
        groups: [{ groupId, memberId: null, memberEpoch: -1, topics: wanted ?? null }],
        requireStable,
      },
      maxVersion: lastVersionByName,
      errorOf: answer => errorOf(answer.groups[0]?.errorCode ?? answer.errorCode, null, name),
    })
    return offsetsOf(response, name)
  })
}

function offsetsOf(response: OffsetFetchResponse, name: string): GroupTopicOffsets[] {
  const found: readonly TopicOffsets[] = response.groups[0]?.topics ?? response.topics
  return found.map(({ name: topic, partitions }) => ({
    topic,
    partitions: partitions.map(each => {
      const partition = each.partitionIndex
      throwIfFailed(each, `${name}: ${topic}-${partition}`, { topic, partition })
      return {
        partition,
        offset: each.committedOffset,
        leaderEpoch: each.committedLeaderEpoch,
        metadata: each.metadata ?? undefined,
      }
    }),
  }))
}

type TopicOffsets = Pick<ItemOf<OffsetFetchResponse['topics']>, 'name' | 'partitions'>

/** An offset to commit for one partition with `Admin.setOffsets`. */
export interface OffsetToSet {
  readonly partition: number
  /** The next offset to read. */
  readonly offset: number
  readonly metadata?: string | undefined
}

/** The argument of `Admin.setOffsets`. */
export interface SetOffsetsRequest {
  readonly groupId: string
  readonly topic: string
  readonly partitions: readonly OffsetToSet[]
}

/**
 * Sets a group's committed offsets, and resolves with the offsets that were set. Rejects with
 * UNKNOWN_MEMBER_ID if the group has members.
 */
export async function setOffsets<O extends ManyOptions>(
  core: ClientCore,
  { groupId, topic, partitions }: SetOffsetsRequest,
  options?: O,
): Promise<Results<O, OffsetToSet, OffsetToSet>> {
  const nameOf = (partition: number): string =>
    `offset of group ${groupId} in ${topic}-${partition}`
  checkOffsets(partitions, nameOf)
  const settings = { name: ({ partition }: OffsetToSet) => nameOf(partition) }
  return settleMany(core, partitions, options, settings, async (pending, deadline) => {
    const response = await requestCoordinator(core, groupId, deadline, {
      schema: OffsetCommit,
      body: {
        groupId,
        ...nonMember,
        retentionTimeMs: -1,
        topics: [
          {
            name: topic,
            topicId: '',
            partitions: pending.map(({ partition, offset, metadata }) => ({
              partitionIndex: partition,
              committedOffset: offset,
              committedLeaderEpoch: -1,
              commitTimestamp: -1,
              committedMetadata: metadata ?? null,
            })),
          },
        ],
      },
      maxVersion: lastVersionByName,
      // OffsetCommit has no group-level error field: such an error is repeated in every partition.
      errorOf: answer => movedError(answer, groupId),
    })
    const answers = response.topics.flatMap(each => each.partitions)
    return resultsFor(pending, each => {
      const { partition } = each
      const answer = answers.find(({ partitionIndex }) => partitionIndex === partition)
      if (answer === undefined) return undefined
      const hint = hintFor(answer.errorCode)
      return errorOf(answer.errorCode, hint, nameOf(partition), { topic, partition }) ?? each
    })
  })
}

export function checkOffsets(
  partitions: readonly OffsetToSet[],
  nameOf: (partition: number) => string,
): void {
  for (const { partition, offset } of partitions) {
    if (Number.isSafeInteger(offset) && offset >= 0) continue
    const message = `${nameOf(partition)} must be a non-negative integer, got ${offset}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', message)
  }
}

/**
 * Returns an error if the response shows that the group's coordinator has moved or is unavailable.
 * Only the error code of the first partition is checked.
 */
function movedError({ topics }: OffsetCommitResponse, groupId: string): KafkaError | undefined {
  const [first] = topics.flatMap(each => each.partitions)
  const error = errorOf(first?.errorCode ?? 0, null, `offsets of group ${groupId}`)
  return error && isMoved(error) ? error : undefined
}

/** Explains the error codes that the protocol uses for "this group has members". */
function hintFor(errorCode: number): string | null {
  const code = errorOf(errorCode, null, '')?.code
  const isOwned = code === 'UNKNOWN_MEMBER_ID' || code === 'ILLEGAL_GENERATION'
  return isOwned ? 'the group has members; stop its consumers before setting offsets' : null
}

/** Which of a group's offsets to reset, and to where. */
export interface ResetOffsetsRequest {
  readonly groupId: string
  readonly topic: string
  /** Default: all partitions. */
  readonly partitions?: readonly number[] | undefined
  /** The start or end of the log, or the first record at or after a time in ms since the epoch. */
  readonly to: 'earliest' | 'latest' | number
  /** Returns the new offsets without committing them. Default: false. */
  readonly dryRun?: boolean | undefined
}

/** Resolves with the new offsets. Rejects with UNKNOWN_MEMBER_ID while the group has members. */
export async function resetOffsets(
  core: ClientCore,
  { groupId, topic, partitions, to, dryRun = false }: ResetOffsetsRequest,
  options?: AdminCallOptions,
): Promise<OffsetToSet[]> {
  const [asked] = await withPartitions(core, [{ topic, partitions }], options)
  const find = async (at: OffsetSpec, of: readonly number[]) => {
    const queries = of.map(partition => ({ topic, partition, at }))
    return listOffsets(core, queries, { ...options, failures: 'throw' as const })
  }
  const found = await find(to, asked?.partitions ?? [])
  const beyond = found.filter(({ offset }) => offset === -1).map(({ partition }) => partition)
  const ends = beyond.length === 0 ? [] : await find('latest', beyond)
  const endOf = new Map(ends.map(({ partition, offset }) => [partition, offset]))
  const offsets = found.map(({ partition, offset }) => {
    return { partition, offset: endOf.get(partition) ?? offset }
  })
  if (!dryRun) await setOffsets(core, { groupId, topic, partitions: offsets }, options)
  return offsets
}

/** The argument of `Admin.deleteOffsets`. */
export interface DeleteOffsetsRequest {
  readonly groupId: string
  readonly topics: readonly (string | GroupTopic)[]
}

/** Resolves with the partitions whose offsets were deleted. */
export async function deleteOffsets<O extends ManyOptions>(
  core: ClientCore,
  { groupId, topics }: DeleteOffsetsRequest,
  options?: O,
): Promise<Results<O, TopicPartition, TopicPartition>> {
  const asked = await withPartitions(core, topics, options)
  const keys = asked.flatMap(({ topic, partitions }) =>
    partitions.map(partition => ({ topic, partition })),
  )
  const nameOf = ({ topic, partition }: TopicPartition): string =>
    `deleting the offset of group ${groupId} in ${topic}-${partition}`
  const settings = { name: nameOf }
  return settleMany(core, keys, options, settings, async (pending, deadline) => {
    const byTopic = Map.groupBy(pending, ({ topic }) => topic)
    const response = await requestCoordinator(core, groupId, deadline, {
      schema: OffsetDelete,
      body: {
        groupId,
        topics: [...byTopic].map(([name, ofTopic]) => ({
          name,
          partitions: ofTopic.map(({ partition }) => ({ partitionIndex: partition })),
        })),
      },
      errorOf: ({ errorCode }) => errorOf(errorCode, null, `deleting offsets of group ${groupId}`),
    })
    return resultsFor(pending, key => {
      const topic = response.topics.find(({ name }) => name === key.topic)
      const answer = topic?.partitions.find(
        ({ partitionIndex }) => partitionIndex === key.partition,
      )
      if (answer === undefined) return undefined
      return errorOf(answer.errorCode, null, nameOf(key), key) ?? key
    })
  })
}

export async function withPartitions(
  core: ClientCore,
  topics: readonly (string | GroupTopic)[],
  options: AdminCallOptions | undefined,
): Promise<{ readonly topic: string; readonly partitions: readonly number[] }[]> {
  return Promise.all(
    topics.map(async each => {
      const { topic, partitions } = typeof each === 'string' ? { topic: each } : each
      if (partitions !== undefined) return { topic, partitions }
      const info = await core.metadata.topic(topic, options)
      return { topic, partitions: info.partitions.map(({ partition }) => partition) }
    }),
  )
}
