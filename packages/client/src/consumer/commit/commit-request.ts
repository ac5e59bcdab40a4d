// Sends OffsetCommit to the group coordinator and collects the result for each partition.

import { type Uuid, zeroUuid } from '@klamm/base'
import {
  type ErrorName,
  errorNameOf,
  type ItemOf,
  OffsetCommit,
  type OffsetCommitRequest,
} from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import type { TopicPartition } from '../group/assignors/partitions.ts'
import type { MemberIdentity } from '../group/core/effects.ts'

/** An offset to commit. `offset` is the next offset to read: the last processed offset plus one. */
export interface OffsetToCommit extends TopicPartition {
  readonly offset: number
  readonly leaderEpoch?: number | undefined
  /** A string stored with the offset, up to 4 KiB. */
  readonly metadata?: string | undefined
}

/**
 * An offset and the id of its topic. If the id is `zeroUuid`, the offset applies to whichever topic
 * currently has the name in `topic`.
 */
export interface TopicOffset extends OffsetToCommit {
  readonly topicId: Uuid
}

interface Committer {
  readonly groupId: string
  readonly groupInstanceId: string | undefined
}

/** The last OffsetCommit version that identifies topics by name; later ones use topic ids. */
const lastVersionByName = 9

type CommittedTopic = ItemOf<OffsetCommitRequest['topics']>

/**
 * Resolves with the name of each partition's error code, keyed by `topic-partition`. A topic id
 * that no longer exists is reported as UNKNOWN_TOPIC_OR_PARTITION. Rejects with a KafkaError if
 * there is no response.
 */
export async function requestCommit(
  core: ClientCore,
  committer: Committer,
  identity: MemberIdentity,
  offsets: readonly TopicOffset[],
): Promise<ReadonlyMap<string, ErrorName>> {
  const errors = new Map<string, ErrorName>()
  // A request identifies its topics either all by id or all by name.
  for (const part of Map.groupBy(offsets, ({ topicId }) => topicId === zeroUuid).values()) {
    await send(core, committer, identity, part, errors)
  }
  return errors
}

async function send(
  core: ClientCore,
  { groupId, groupInstanceId }: Committer,
  identity: MemberIdentity,
  offsets: readonly TopicOffset[],
  errors: Map<string, ErrorName>,
): Promise<void> {
  const { signal } = core.scope
  const brokerId = await core.coordinators.find('group', groupId, { signal })
  const names = new Map(offsets.map(({ topic, topicId }) => [topicId, topic]))
  const body = (version: number) => {
    // If the request version identifies topics by name, the coordinator cannot detect that a topic
    // was re-created, so check the topic id against the cached metadata here.
    const sent = offsets.filter(({ topic, topicId, partition }) => {
      const isChecked = version > lastVersionByName || topicId === zeroUuid
      if (isChecked || core.metadata.nameOf(topicId) === topic) return true
      errors.set(`${topic}-${partition}`, 'UNKNOWN_TOPIC_OR_PARTITION')
      return false
    })
    return {
      groupId,
      generationIdOrMemberEpoch: identity.generationId,
      memberId: identity.memberId,
      groupInstanceId: groupInstanceId ?? null,
      retentionTimeMs: -1,
      topics: topicsOf(sent),
    }
  }
  const options = { maxVersion: names.has(zeroUuid) ? lastVersionByName : undefined, signal }
  const response = await core.brokers.request(brokerId, OffsetCommit, body, options)
  for (const { name, topicId, partitions } of response.topics) {
    for (const { partitionIndex, errorCode } of partitions) {
      const error = errorNameOf(errorCode)
      const key = `${name || names.get(topicId)}-${partitionIndex}`
      errors.set(key, error === 'UNKNOWN_TOPIC_ID' ? 'UNKNOWN_TOPIC_OR_PARTITION' : error)
    }
  }
}

function topicsOf(offsets: readonly TopicOffset[]): CommittedTopic[] {
  const byTopic = Map.groupBy(offsets, ({ topic, topicId }) => `${topicId} ${topic}`)
  return [...byTopic.values()].map(ofTopic => ({
    name: ofTopic[0]?.topic ?? '',
    topicId: ofTopic[0]?.topicId ?? zeroUuid,
    partitions: ofTopic.map(({ partition, offset, leaderEpoch, metadata }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch ?? -1,
      commitTimestamp: -1,
      committedMetadata: metadata ?? '',
    })),
  }))
}
