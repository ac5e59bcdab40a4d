// Serializes the records of share groups (KIP-932) in Kafka's __consumer_offsets formats.

import { shareGroupRecordTypes as types, zeroUuid } from '@klamm/protocol'
import type { ShardLogRecord } from '../runtime/shard-log.ts'
import type { ShareGroupEpoch, ShareGroupRecord, ShareMember } from './core/share/types.ts'

export function encodeShareGroupRecord(record: ShareGroupRecord): ShardLogRecord {
  if (record.kind === 'shareEpoch') {
    const value = record.value === undefined ? null : encodeEpoch(record.value)
    return { key: types.metadata.encodeKey(record), value }
  }
  const value = record.value === undefined ? null : encodeMember(record.value)
  return { key: types.memberMetadata.encodeKey(record), value }
}

/**
 * Decodes a share group record, or returns undefined for any other kind of record. `type` is the
 * version prefix of the record's key.
 */
export function decodeShareGroupRecord(
  type: number,
  key: Uint8Array,
  bytes: Uint8Array | null,
): ShareGroupRecord | undefined {
  if (type === types.metadata.type) {
    const value = bytes === null ? undefined : decodeEpoch(bytes)
    return { kind: 'shareEpoch', ...types.metadata.decodeKey(key), value }
  }
  if (type !== types.memberMetadata.type) return undefined
  const value = bytes === null ? undefined : decodeMember(bytes)
  return { kind: 'shareMember', ...types.memberMetadata.decodeKey(key), value }
}

function encodeEpoch({ epoch, wallMs, topics }: ShareGroupEpoch): Uint8Array {
  return types.metadata.encodeValue({
    epoch,
    metadataHash: 0,
    epochTimestamp: wallMs,
    topics: [...topics.values()].map(topic => ({ ...topic, topicId: topic.topicId ?? zeroUuid })),
  })
}

function decodeEpoch(bytes: Uint8Array): ShareGroupEpoch {
  const { epoch, epochTimestamp, topics } = types.metadata.decodeValue(bytes)
  const entries = topics.map(topic => {
    const topicId = topic.topicId === zeroUuid ? undefined : topic.topicId
    return [topic.name, { ...topic, topicId }] as const
  })
  return { epoch, wallMs: epochTimestamp, topics: new Map(entries) }
}

function encodeMember({ rackId, runId, topics, ...member }: ShareMember): Uint8Array {
  return types.memberMetadata.encodeValue({
    ...member,
    rackId: rackId ?? null,
    runId: runId ?? null,
    subscribedTopicNames: [...topics],
  })
}

function decodeMember(bytes: Uint8Array): ShareMember {
  const { rackId, runId, subscribedTopicNames, ...member } = types.memberMetadata.decodeValue(bytes)
  const topics = new Set(subscribedTopicNames)
  return { ...member, rackId: rackId ?? undefined, runId: runId ?? undefined, topics }
}
