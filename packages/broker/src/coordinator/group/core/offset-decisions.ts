// The logic for committed offsets: commit validation, fetching, deletion and expiration.

import { zeroUuid } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { ClassicGroup } from './classic/group.ts'
import { extendSession } from './classic/heartbeat.ts'
import { metadataOf } from './classic/member.ts'
import { validateMember } from './classic/validate.ts'
import { type Effects, topicKey } from './effects.ts'
import { metadataBytes, type Offsets, type View } from './offsets.ts'
import type { CommitOperation, TopicDeletedOperation } from './operation.ts'
import type { CommittedOffset } from './records.ts'
import { consumerProtocolType, subscribedTopics } from './subscription.ts'
import type {
  FetchedOffset,
  OffsetCommitReply,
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
 * Validates an offset commit. While a group has members, only a member of the current generation
 * may commit; any other committer is a zombie (GRP-4).
 */
export function validateCommit(
  group: ClassicGroup | undefined,
  request: OffsetCommitRequest,
): ErrorName {
  const { generationId, memberId, groupInstanceId } = request
  if (group === undefined) {
    // A consumer with manual assignment, or an admin client, uses the group only to store offsets.
    if (generationId < 0) return 'NONE'
    return request.knowsGroupIdNotFound ? 'GROUP_ID_NOT_FOUND' : 'ILLEGAL_GENERATION'
  }
  if (generationId < 0 && group.state === 'empty') return 'NONE'
  if (generationId < 0 && memberId === '' && groupInstanceId === undefined) {
    return 'UNKNOWN_MEMBER_ID'
  }
  const error = validateMember(group, request)
  if (error !== 'NONE') return error
  if (generationId !== group.generationId) return 'ILLEGAL_GENERATION'
  return group.state === 'completingRebalance' ? 'REBALANCE_IN_PROGRESS' : 'NONE'
}

/** Commits the offsets of a validated request. Also extends the member's session. */
export function commit(
  group: ClassicGroup | undefined,
  offsets: Offsets,
  { request, availableBytes }: Pick<CommitOperation, 'request' | 'availableBytes'>,
  effects: Effects,
): OffsetCommitReply {
  const { groupId, memberId, retentionMs } = request
  const { wallMs } = effects.at
  if (group !== undefined) extendSession(group, memberId, effects)
  const expireWallMs =
    retentionMs === undefined ? undefined : Math.min(wallMs + retentionMs, Number.MAX_SAFE_INTEGER)
  let leftBytes = availableBytes
  const topics = request.topics.map(({ topic, topicId, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition, offset, leaderEpoch, metadata }) => {
      const before = offsets.get('appended', groupId, topic, partition)
      const growthBytes = metadataBytes({ metadata }) - metadataBytes(before)
      const isTooMuch = growthBytes > 0 && growthBytes > leftBytes
      if (isTooMuch || metadata.length > effects.config.offsetMetadataMaxLength) {
        return { partition, error: 'OFFSET_METADATA_TOO_LARGE' as const }
      }
      leftBytes -= growthBytes
      const value = { offset, leaderEpoch, metadata, commitWallMs: wallMs, expireWallMs, topicId }
      effects.append({ kind: 'offsetCommit', groupId, topic, partition, value })
      return { partition, error: 'NONE' as const }
    }),
  }))
  return { topics }
}

/**
 * Handles OffsetFetch; never responds with uncommitted records. With `requireStable`, the response
 * waits for pending commits to the requested partitions.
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
  for (const { topic, topicId, partitions } of asked) {
    const found: FetchedOffset[] = []
    let knownId = topicId
    for (const partition of partitions) {
      const isPending = offsets.isPending(groupId, topic, partition)
      if (request.requireStable && isPending) effects.waitForAppended()
      const value = offsets.get(view, groupId, topic, partition)
      if (isAll && value === undefined) continue
      knownId ??= value?.topicId
      found.push(fetched(partition, isOfTopic(value, topicId) ? value : undefined))
    }
    if (found.length > 0 || !isAll) topics.push({ topic, topicId: knownId, partitions: found })
  }
  return { topics }
}

/** Handles OffsetDelete. Offsets of topics that the group is subscribed to are not deleted. */
export function deleteOffsets(
  group: ClassicGroup | undefined,
  offsets: Offsets,
  request: OffsetDeleteRequest,
  effects: Effects,
): OffsetDeleteReply {
  const { groupId } = request
  if (group === undefined && !offsets.has('appended', groupId)) {
    return { error: 'GROUP_ID_NOT_FOUND', topics: [] }
  }
  const isActive = group !== undefined && group.state !== 'empty'
  if (isActive && group.protocolType !== consumerProtocolType) {
    return { error: 'NON_EMPTY_GROUP', topics: [] }
  }
  const subscribed = isActive ? subscriptionsOf(group) : new Set<string>()
  const topics = request.topics.map(({ topic, partitions }) => {
    const isInUse = subscribed === 'unreadable' || subscribed.has(topic)
    const error: ErrorName = isInUse ? 'GROUP_SUBSCRIBED_TO_TOPIC' : 'NONE'
    for (const partition of partitions) {
      const isKnown = offsets.get('appended', groupId, topic, partition) !== undefined
      if (error !== 'NONE' || !isKnown) continue
      effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
    }
    return { topic, partitions: partitions.map(partition => ({ partition, error })) }
  })
  return { error: 'NONE', topics }
}

/** Deletes all offsets of a group. */
export function deleteAllOffsets(offsets: Offsets, groupId: string, effects: Effects): void {
  offsets.visit('appended', groupId, (topic, partition) => {
    effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
    return true
  })
}

/**
 * Deletes up to `limit` expired offsets of a group without members. Returns the number deleted and
 * whether the group has no offsets left.
 */
export function expireOffsets(
  group: ClassicGroup | undefined,
  offsets: Offsets,
  groupId: string,
  limit: number,
  effects: Effects,
): { readonly count: number; readonly isNoneLeft: boolean } {
  let count = 0
  let isNoneLeft = true
  offsets.visit('appended', groupId, (topic, partition, value) => {
    if (count < limit && isExpired(value, group, effects)) {
      effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
      count += 1
    } else {
      isNoneLeft = false
    }
    return count < limit || isNoneLeft
  })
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
    for (const partition of offsets.partitions(groupId, topic)) {
      const value = offsets.get('appended', groupId, topic, partition)
      if (value === undefined || !isOfTopic(value, topicId)) continue
      if (count === maxTombstonesPerBatch) {
        effects.continueSoon(operation)
        return
      }
      effects.append({ kind: 'offsetTombstone', groupId, topic, partition })
      count += 1
    }
  }
}

/**
 * The topic deletions that the coordinator missed while the shard had no leader, or whose
 * tombstones were lost in a failover. `topicIdOf` returns the current id of a topic name.
 */
export function missedDeletions(
  offsets: Offsets,
  topicIdOf: (topic: string) => string | undefined,
): Iterable<TopicDeletedOperation> {
  const missed = new Map<string, TopicDeletedOperation>()
  for (const groupId of offsets.groupIds()) {
    offsets.visit('appended', groupId, (topic, _partition, value) => {
      const currentId = topicIdOf(topic)
      if (currentId !== undefined && isOfTopic(value, currentId)) return true
      // The zero id protects offsets of a topic that is recreated before the operation runs.
      const operation = { kind: 'topicDeleted', topic, topicId: value.topicId ?? zeroUuid } as const
      missed.set(topicKey(operation), operation)
      return true
    })
  }
  return missed.values()
}

/** Retention starts when the group became empty or at the commit, whichever is later. */
function isExpired(
  value: CommittedOffset,
  group: ClassicGroup | undefined,
  { at, config }: Effects,
): boolean {
  if (value.expireWallMs !== undefined) return at.wallMs >= value.expireWallMs
  const sinceWallMs = Math.max(value.commitWallMs, group?.stateWallMs ?? 0)
  return at.wallMs - sinceWallMs >= config.offsetsRetentionMs
}

/** An offset without a topic id matches any topic with that name. */
function isOfTopic(value: CommittedOffset | undefined, topicId: string | undefined): boolean {
  return value?.topicId === undefined || topicId === undefined || value.topicId === topicId
}

function fetched(partition: number, value: CommittedOffset | undefined): FetchedOffset {
  if (value === undefined) return { partition, offset: -1, leaderEpoch: -1, metadata: '' }
  const { offset, leaderEpoch, metadata } = value
  return { partition, offset, leaderEpoch, metadata }
}

function allTopics(offsets: Offsets, groupId: string): readonly OffsetFetchTopic[] {
  const topics: OffsetFetchTopic[] = []
  for (const topic of offsets.topics(groupId)) {
    topics.push({ topic, topicId: undefined, partitions: [...offsets.partitions(groupId, topic)] })
  }
  return topics
}

/** A group with subscriptions that cannot be read counts as subscribed to everything. */
function subscriptionsOf(group: ClassicGroup): ReadonlySet<string> | 'unreadable' {
  const all = new Set<string>()
  for (const member of group.members.values()) {
    const name = group.protocolName ?? member.protocols[0]?.name
    const topics = subscribedTopics(metadataOf(member, name))
    if (topics === undefined) return 'unreadable'
    for (const topic of topics) all.add(topic)
  }
  return all
}
