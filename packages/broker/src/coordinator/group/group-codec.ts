// Serializes the group coordinator's records in Kafka's __consumer_offsets format, so that Kafka's
// tools can read Klamm's log and Klamm could read Kafka's.

import {
  type CoordinatorKey,
  decodeCoordinatorKey,
  decodeGroupMetadataValue,
  decodeOffsetCommitValue,
  encodeCoordinatorKey,
  encodeGroupMetadataValue,
  encodeOffsetCommitValue,
  type GroupMetadataValueMessage,
  isControlBatch,
  readBatchHeader,
  readRecords,
  zeroUuid,
} from '@klamm/protocol'
import type { ShardCodec } from '../runtime/shard-driver.ts'
import type { ShardLogRecord } from '../runtime/shard-log.ts'
import { decodeConsumerGroupRecord, encodeConsumerGroupRecord } from './consumer-group-codec.ts'
import type { ConsumerGroupRecord } from './core/consumer/records.ts'
import type { CommittedOffset, GroupMetadataRecord, GroupRecord } from './core/records.ts'
import type { ShareGroupRecord } from './core/share/types.ts'
import type { MemberProtocol } from './core/types.ts'
import { decodeShareGroupRecord, encodeShareGroupRecord } from './share-group-codec.ts'

export const groupCodec: ShardCodec<GroupRecord> = {
  encode(record): ShardLogRecord {
    switch (record.kind) {
      case 'groupMetadata':
      case 'groupTombstone':
      case 'offsetCommit':
      case 'offsetTombstone':
        return { key: encodeCoordinatorKey(keyOf(record)), value: bytesOf(record) }
      case 'shareEpoch':
      case 'shareMember':
        return encodeShareGroupRecord(record)
      default:
        return encodeConsumerGroupRecord(record)
    }
  },

  *decodeBatch(batch): Iterable<GroupRecord> {
    const header = readBatchHeader(batch)
    if (isControlBatch(header)) return
    for (const { key, value } of readRecords(batch, header)) {
      const record = key === null ? undefined : decode(key, value)
      if (record !== undefined) yield record
    }
  },
}

type ClassicRecord = Exclude<GroupRecord, ConsumerGroupRecord | ShareGroupRecord>

function keyOf(record: ClassicRecord): Exclude<CoordinatorKey, { kind: 'unknown' }> {
  switch (record.kind) {
    case 'groupMetadata':
    case 'groupTombstone':
      return { kind: 'groupMetadata', group: record.groupId }
    case 'offsetCommit':
    case 'offsetTombstone': {
      const { groupId, topic, partition } = record
      return { kind: 'offsetCommit', group: groupId, topic, partition }
    }
  }
}

function bytesOf(record: ClassicRecord): Uint8Array | null {
  switch (record.kind) {
    case 'groupMetadata':
      return encodeGroup(record)
    case 'offsetCommit':
      return encodeOffset(record.value)
    case 'groupTombstone':
    case 'offsetTombstone':
      return null
  }
}

/** Returns undefined for an unknown record type. */
function decode(keyBytes: Uint8Array, value: Uint8Array | null): GroupRecord | undefined {
  const key = decodeCoordinatorKey(keyBytes)
  switch (key.kind) {
    case 'groupMetadata':
      return value === null
        ? { kind: 'groupTombstone', groupId: key.group }
        : decodeGroup(key.group, value)
    case 'offsetCommit': {
      const { group: groupId, topic, partition } = key
      return value === null
        ? { kind: 'offsetTombstone', groupId, topic, partition }
        : { kind: 'offsetCommit', groupId, topic, partition, value: decodeOffset(value) }
    }
    case 'unknown':
      return (
        decodeConsumerGroupRecord(key.version, keyBytes, value) ??
        decodeShareGroupRecord(key.version, keyBytes, value)
      )
  }
}

function encodeOffset(value: CommittedOffset): Uint8Array {
  const { expireWallMs, topicId } = value
  const message = {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestamp: value.commitWallMs,
    expireTimestamp: expireWallMs ?? -1,
    topicId: topicId ?? zeroUuid,
    taggedExpireTimestamp: expireWallMs ?? -1,
  }
  // Only v4 can store a topic id. Without a topic id, write v3, or v1 if the offset has an expiry
  // time, because v3 has no field for that.
  if (topicId !== undefined) return encodeOffsetCommitValue(message, 4)
  return encodeOffsetCommitValue(message, expireWallMs === undefined ? 3 : 1)
}

function decodeOffset(bytes: Uint8Array): CommittedOffset {
  const value = decodeOffsetCommitValue(bytes)
  const expireWallMs = Math.max(value.expireTimestamp, value.taggedExpireTimestamp ?? -1)
  return {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitWallMs: value.commitTimestamp,
    expireWallMs: expireWallMs < 0 ? undefined : expireWallMs,
    topicId: value.topicId === zeroUuid ? undefined : value.topicId,
  }
}

function encodeGroup(record: GroupMetadataRecord): Uint8Array {
  const { protocolName } = record
  const message = {
    protocolType: record.protocolType ?? '',
    generation: record.generationId,
    protocol: protocolName ?? null,
    leader: record.leaderId ?? null,
    currentStateTimestamp: record.stateWallMs ?? -1,
    members: record.members.map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId ?? null,
      clientId: member.clientId,
      clientHost: member.clientHost,
      rebalanceTimeout: member.rebalanceTimeoutMs,
      sessionTimeout: member.sessionTimeoutMs,
      subscription:
        member.protocols.find(({ name }) => name === protocolName)?.metadata ?? new Uint8Array(0),
      assignment: member.assignment,
      protocols: member.protocols.length > 1 ? member.protocols : [],
      runId: member.runId ?? '',
    })),
  }
  // Use the oldest version that can hold the value: `protocols` and `runId` are tagged fields,
  // which only v4 has.
  const isSimple = message.members.every(({ protocols, runId }) => {
    return protocols.length === 0 && runId === ''
  })
  return encodeGroupMetadataValue(message, isSimple ? 3 : 4)
}

function decodeGroup(groupId: string, bytes: Uint8Array): GroupMetadataRecord {
  const value = decodeGroupMetadataValue(bytes)
  return {
    kind: 'groupMetadata',
    groupId,
    protocolType: value.protocolType === '' ? undefined : value.protocolType,
    generationId: value.generation,
    protocolName: value.protocol ?? undefined,
    leaderId: value.leader ?? undefined,
    stateWallMs: value.currentStateTimestamp < 0 ? undefined : value.currentStateTimestamp,
    members: value.members.map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId ?? undefined,
      clientId: member.clientId,
      clientHost: member.clientHost,
      runId: member.runId === '' ? undefined : member.runId,
      rebalanceTimeoutMs:
        member.rebalanceTimeout < 0 ? member.sessionTimeout : member.rebalanceTimeout,
      sessionTimeoutMs: member.sessionTimeout,
      protocols: protocolsOf(member, value.protocol ?? ''),
      assignment: new Uint8Array(member.assignment),
    })),
  }
}

/**
 * The member's protocols. Copies their metadata, because a view into the record batch would keep
 * the whole batch in memory.
 */
function protocolsOf(
  { protocols, subscription }: GroupMetadataValueMessage['members'][number],
  chosen: string,
): MemberProtocol[] {
  const known = protocols.length > 0 ? protocols : [{ name: chosen, metadata: subscription }]
  return known.map(({ name, metadata }) => ({ name, metadata: new Uint8Array(metadata) }))
}
