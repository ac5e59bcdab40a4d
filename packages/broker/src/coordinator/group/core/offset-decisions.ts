// The logic for committed offsets: commit validation, fetching, deletion and expiration.

import { zeroUuid } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import { type Effects, topicKey } from './effects.ts'
import { offsetBytes } from './group-bytes.ts'
import type { GroupHandle } from './handle.ts'
import { metadataBytes, type Offsets, openOffsetBytes, type View } from './offsets.ts'
import type { CommitOperation, TopicDeletedOperation } from './operation.ts'
import type { CommittedOffset } from './records.ts'
import type {
  FetchedOffset,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetDeleteRequest,
  OffsetFetchReply,
  OffsetFetchRequest,
  OffsetFetchTopic,
} from './types.ts'

/** Maximum tombstones per batch; any further ones go into the next batch. */
export const maxTombstonesPerBatch = 1_000

/**
 * When a topic's deletion removes a consumer's offsets, their group gets the offset -1 in partition
 * 0 of this name, which no topic can have. Without that trace, a group whose topics are all created
 * again would look new, and start at their end. It expires and is deleted like any offset.
 */
export const startTrace = ''

/** Validates a commit for a group that does not exist yet. */
export function validateFirstCommit(request: OffsetCommitRequest): ErrorName {
  // A consumer with manual assignment, or an admin client, uses the group only to store offsets.
  if (request.generationId < 0) return 'NONE'
  return request.knowsGroupIdNotFound ? 'GROUP_ID_NOT_FOUND' : 'ILLEGAL_GENERATION'
}

/** Commits the offsets of a validated request, or adds them to the producer's transaction. */
export function commit(offsets: Offsets, operation: CommitOperation, effects: Effects): void {
  const { request, replyTo } = operation
  const { groupId, retentionMs, producer } = request
  const { wallMs } = effects.at
  let leftBytes = operation.storableBytes
  if (producer !== undefined) {
    let openBytes = 0
    for (const { partitions } of request.topics) {
      for (const offset of partitions) {
        const isValid = offset.metadata.length <= effects.config.offsetMetadataMaxLength
        if (isValid) openBytes += openOffsetBytes + metadataBytes(offset)
      }
    }
    if (openBytes > operation.availableBytes) {
      // Not enough memory for these offsets. The error is retriable, because memory is freed when
      // other transactions end.
      effects.exhausted('members')
      effects.refuse(replyTo, 'COORDINATOR_NOT_AVAILABLE')
      return
    }
    effects.appendAs(producer)
  }
  const expireWallMs =
    retentionMs === undefined ? undefined : Math.min(wallMs + retentionMs, Number.MAX_SAFE_INTEGER)
  const topics = request.topics.map(({ topic, topicId, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition, offset, leaderEpoch, metadata }) => {
      if (metadata.length > effects.config.offsetMetadataMaxLength) {
        return { partition, error: 'OFFSET_METADATA_TOO_LARGE' as const }
      }
      const [before] = offsets.candidates(groupId, topic, partition)
      const isNew = before === undefined
      const growthBytes =
        (isNew ? offsetBytes : 0) + metadataBytes({ metadata }) - metadataBytes(before)
      if ((isNew && operation.isFull) || (growthBytes > 0 && growthBytes > leftBytes)) {
        effects.exhausted('groups')
        const error: ErrorName = isNew ? 'INVALID_COMMIT_OFFSET_SIZE' : 'OFFSET_METADATA_TOO_LARGE'
        return { partition, error }
      }
      leftBytes -= growthBytes
      const value = { offset, leaderEpoch, metadata, commitWallMs: wallMs, expireWallMs, topicId }
      effects.append({ kind: 'offsetCommit', groupId, topic, partition, value })
      return { partition, error: 'NONE' as const }
    }),
  }))
  effects.answer(replyTo, { topics })
}

/**
 * Handles OffsetFetch. Never responds with an offset commit that is not yet replicated.
 *
 * If `requireStable` is set, the response waits until earlier offset commits for the requested
 * partitions are replicated. A partition that has an offset commit in an open transaction is
 * reported as unstable, without an offset (KIP-447).
 */
export function fetch(
  offsets: Offsets,
  request: OffsetFetchRequest,
  effects: Effects,
): OffsetFetchReply {
  const { groupId } = request
  const view: View = request.requireStable ? 'appended' : 'committed'
  const isAll = request.topics === undefined
  const asked = request.topics ?? allTopics(offsets, groupId)
  const topics: OffsetFetchReply['topics'][number][] = []
  let hasStarted = offsets.candidates(groupId, startTrace, 0).length > 0
  for (const { topic, topicId, partitions } of asked) {
    const found: FetchedOffset[] = []
    let knownId = topicId
    for (const partition of partitions) {
      if (request.requireStable && offsets.isInTransaction(groupId, topic, partition)) {
        found.push({ ...fetched(partition, undefined), isUnstable: true })
        continue
      }
      const isPending = offsets.isPending(groupId, topic, partition)
      if (request.requireStable && isPending) effects.waitForAppended()
      const value = offsets.get(view, groupId, topic, partition)
      if (isAll && value === undefined) continue
      knownId ??= value?.topicId
      // The deletion of the earlier topic has yet to be processed.
      hasStarted ||= !isOfTopic(value, topicId) && isOfConsumer(value)
      found.push(fetched(partition, isOfTopic(value, topicId) ? value : undefined))
    }
    if (found.length > 0 || !isAll) topics.push({ topic, topicId: knownId, partitions: found })
  }
  return hasStarted ? { topics, hasStarted } : { topics }
}

/** Handles OffsetDelete. Offsets of topics that the group is subscribed to are not deleted. */
export function deleteOffsets(
  group: GroupHandle | undefined,
  offsets: Offsets,
  request: OffsetDeleteRequest,
  effects: Effects,
): OffsetDeleteReply {
  const { groupId } = request
  if (group === undefined) return { error: 'GROUP_ID_NOT_FOUND', topics: [] }
  const subscribed = group.subscribedTopics()
  if (subscribed === 'foreign') return { error: 'NON_EMPTY_GROUP', topics: [] }
  const topics = request.topics.map(({ topic, partitions }) => {
    const isInUse = subscribed === 'all' || subscribed.has(topic)
    const error: ErrorName = isInUse ? 'GROUP_SUBSCRIBED_TO_TOPIC' : 'NONE'
    for (const partition of partitions) {
      const isKnown = offsets.candidates(groupId, topic, partition).length > 0
      if (error !== 'NONE' || !isKnown) continue
      effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
    }
    return { topic, partitions: partitions.map(partition => ({ partition, error })) }
  })
  return { error: 'NONE', topics }
}

/** Deletes all offsets of a group, including those of open transactions. */
export function deleteAllOffsets(offsets: Offsets, groupId: string, effects: Effects): void {
  for (const { topic, partition } of offsets.partitionsOf(groupId)) {
    effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
  }
}

/** The used fractions of the memory for groups, between which a default retention shortens. */
export const stretch = { from: 0.5, to: 0.75 }

/**
 * A group that has lost its offsets skips records, even if it had read all when it stopped. So a
 * retention that nobody has set is unlimited while memory is ample. It then shortens as memory
 * fills, so that the oldest offsets go first, and reaches its value before new groups are refused.
 */
export function retentionOf({ config, context }: Effects): number {
  if (config.keepsOffsets !== true) return config.offsetsRetentionMs
  const excess = context.memoryFraction() - stretch.from
  if (excess <= 0) return Number.POSITIVE_INFINITY
  return config.offsetsRetentionMs * Math.max(1, (stretch.to - stretch.from) / excess)
}

interface IdleGroup {
  readonly groupId: string
  readonly sinceWallMs: number
  readonly retentionMs: number
}

/**
 * Deletes up to `limit` expired offsets of a group that has had no members since `sinceWallMs`.
 * Returns the number deleted and whether the group has no offsets left.
 */
export function expireOffsets(
  offsets: Offsets,
  group: IdleGroup,
  limit: number,
  effects: Effects,
): { readonly count: number; readonly isNoneLeft: boolean } {
  const { groupId } = group
  let count = 0
  let isNoneLeft = true
  for (const { topic, partition, values } of offsets.partitionsOf(groupId)) {
    if (count === limit) return { count, isNoneLeft: false }
    const isKept =
      offsets.isInTransaction(groupId, topic, partition) ||
      !values.every(value => isExpired(value, group, effects))
    if (isKept) {
      isNoneLeft = false
      continue
    }
    effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
    count += 1
  }
  return { count, isNoneLeft }
}

/** Deletes all groups' offsets for a deleted topic. */
export function deleteTopicOffsets(
  offsets: Offsets,
  operation: TopicDeletedOperation,
  effects: Effects,
): void {
  const { topic, topicId } = operation
  let count = 0
  for (const groupId of offsets.groupIds()) {
    let hasTrace = false
    for (const partition of offsets.partitions(groupId, topic)) {
      // Suppose that the topic was recreated under the same name, and the group has committed an
      // offset for the new topic, possibly in an open transaction. A tombstone for the old topic's
      // offset would delete the new offset too. So skip the partition in that case.
      const values = offsets.candidates(groupId, topic, partition)
      if (values.length === 0 || !values.every(value => isOfTopic(value, topicId))) continue
      if (count >= maxTombstonesPerBatch) {
        effects.continueSoon(operation)
        return
      }
      if (!hasTrace && values.some(isOfConsumer)) {
        const times = { commitWallMs: effects.at.wallMs, expireWallMs: undefined }
        const value = { offset: -1, leaderEpoch: -1, metadata: '', topicId: undefined, ...times }
        effects.append({ kind: 'offsetCommit', groupId, topic: startTrace, partition: 0, value })
        hasTrace = true
        count += 1
      }
      effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
      count += 1
    }
  }
}

/**
 * Finds the deleted topics for which offsets are still stored, and returns a cleanup operation for
 * each. Such offsets remain if a topic was deleted while this __consumer_offsets partition had no
 * leader, or if a failover lost their tombstones. `topicIdOf` looks up a topic's current id.
 */
export function missedDeletions(
  offsets: Offsets,
  topicIdOf: (topic: string) => string | undefined,
): Iterable<TopicDeletedOperation> {
  const missed = new Map<string, TopicDeletedOperation>()
  for (const groupId of offsets.groupIds()) {
    for (const { topic, values } of offsets.partitionsOf(groupId)) {
      if (topic === startTrace) continue
      const currentId = topicIdOf(topic)
      for (const value of values) {
        if (currentId !== undefined && isOfTopic(value, currentId)) continue
        // The topic may be recreated before the operation runs. Without a topic id, the operation
        // would then delete the offsets of the new topic too. So if the offset has no topic id, use
        // the zero id, which no real topic has.
        const topicId = value.topicId ?? zeroUuid
        const operation = { kind: 'topicDeleted', topic, topicId } as const
        missed.set(topicKey(operation), operation)
      }
    }
  }
  return missed.values()
}

/**
 * Whether the offset has expired. Retention starts when the group became empty or when the offset
 * was committed, whichever is later.
 */
function isExpired(value: CommittedOffset, group: IdleGroup, { at }: Effects): boolean {
  if (value.expireWallMs !== undefined) return at.wallMs >= value.expireWallMs
  const sinceWallMs = Math.max(value.commitWallMs, group.sinceWallMs)
  return at.wallMs - sinceWallMs >= group.retentionMs
}

/** An offset without a topic id matches any topic with that name. */
function isOfTopic(value: CommittedOffset | undefined, topicId: string | undefined): boolean {
  return value?.topicId === undefined || topicId === undefined || value.topicId === topicId
}

/** An administrator's offsets have no leader epoch. */
function isOfConsumer(value: CommittedOffset | undefined): boolean {
  return (value?.leaderEpoch ?? -1) >= 0
}

function fetched(partition: number, value: CommittedOffset | undefined): FetchedOffset {
  if (value === undefined) return { partition, offset: -1, leaderEpoch: -1, metadata: '' }
  const { offset, leaderEpoch, metadata } = value
  return { partition, offset, leaderEpoch, metadata }
}

function allTopics(offsets: Offsets, groupId: string): readonly OffsetFetchTopic[] {
  const topics: OffsetFetchTopic[] = []
  for (const topic of offsets.topics(groupId)) {
    if (topic === startTrace) continue
    topics.push({ topic, topicId: undefined, partitions: [...offsets.partitions(groupId, topic)] })
  }
  return topics
}
