// Serializes the records of consumer groups (KIP-848) in Kafka's __consumer_offsets formats.

import { consumerGroupRecordTypes as types } from '@klamm/protocol'
import type { ShardLogRecord } from '../runtime/shard-log.ts'
import { addAt, listOf, type PartitionEpochs, setOf } from './core/consumer/partitions.ts'
import {
  type ConsumerGroupRecord,
  type MemberAssignment,
  type MemberMetadata,
  memberStates,
} from './core/consumer/records.ts'

export function encodeConsumerGroupRecord(record: ConsumerGroupRecord): ShardLogRecord {
  switch (record.kind) {
    case 'groupEpoch':
      return encoded(types.metadata, record, record.value, ({ epoch, topicsHash, wallMs }) => {
        return { epoch, metadataHash: topicsHash, epochTimestamp: wallMs }
      })
    case 'targetEpoch':
      return encoded(types.targetMetadata, record, record.value, ({ epoch, wallMs }) => {
        return { assignmentEpoch: epoch, assignmentTimestamp: wallMs }
      })
    case 'memberMetadata':
      return encoded(types.memberMetadata, record, record.value, storedMember)
    case 'memberTarget':
      return encoded(types.memberTarget, record, record.value, target => {
        return { topicPartitions: listOf(target) }
      })
    case 'memberAssignment':
      return encoded(types.memberAssignment, record, record.value, storedAssignment)
    case 'resolvedPattern': {
      const key = { groupId: record.groupId, regularExpression: record.pattern }
      return encoded(types.regularExpression, key, record.value, ({ topics, wallMs }) => {
        return { topics: [...topics], version: 0, timestamp: wallMs }
      })
    }
  }
}

/**
 * Decodes a record of a consumer group (KIP-848). `type` is the version prefix of the record's key.
 * Returns undefined for any other kind of record.
 */
export function decodeConsumerGroupRecord(
  type: number,
  key: Uint8Array,
  bytes: Uint8Array | null,
): ConsumerGroupRecord | undefined {
  switch (type) {
    case types.metadata.type: {
      const value = decoded(types.metadata, bytes, ({ epoch, metadataHash, epochTimestamp }) => {
        return { epoch, topicsHash: metadataHash, wallMs: epochTimestamp }
      })
      return { kind: 'groupEpoch', ...types.metadata.decodeKey(key), value }
    }
    case types.targetMetadata.type: {
      const value = decoded(types.targetMetadata, bytes, stored => {
        return { epoch: stored.assignmentEpoch, wallMs: stored.assignmentTimestamp }
      })
      return { kind: 'targetEpoch', ...types.targetMetadata.decodeKey(key), value }
    }
    case types.memberMetadata.type: {
      const value = decoded(types.memberMetadata, bytes, loadedMember)
      return { kind: 'memberMetadata', ...types.memberMetadata.decodeKey(key), value }
    }
    case types.memberTarget.type: {
      const value = decoded(types.memberTarget, bytes, stored => setOf(stored.topicPartitions))
      return { kind: 'memberTarget', ...types.memberTarget.decodeKey(key), value }
    }
    case types.memberAssignment.type: {
      const value = decoded(types.memberAssignment, bytes, loadedAssignment)
      return { kind: 'memberAssignment', ...types.memberAssignment.decodeKey(key), value }
    }
    case types.regularExpression.type: {
      const { groupId, regularExpression: pattern } = types.regularExpression.decodeKey(key)
      const value = decoded(types.regularExpression, bytes, ({ topics, timestamp }) => {
        return { topics: new Set(topics), wallMs: timestamp }
      })
      return { kind: 'resolvedPattern', groupId, pattern, value }
    }
    default:
      return undefined
  }
}

function encoded<Key, Stored, Value>(
  type: { encodeKey(key: Key): Uint8Array; encodeValue(value: Stored): Uint8Array },
  key: NoInfer<Key>,
  value: Value | undefined,
  store: (value: Value) => NoInfer<Stored>,
): ShardLogRecord {
  const bytes = value === undefined ? null : type.encodeValue(store(value))
  return { key: type.encodeKey(key), value: bytes }
}

function decoded<Stored, Value>(
  type: { decodeValue(bytes: Uint8Array): Stored },
  bytes: Uint8Array | null,
  load: (stored: Stored) => Value,
): Value | undefined {
  return bytes === null ? undefined : load(type.decodeValue(bytes))
}

type StoredMember = ReturnType<typeof types.memberMetadata.decodeValue>
type StoredAssignment = ReturnType<typeof types.memberAssignment.decodeValue>

function storedMember(member: MemberMetadata): StoredMember {
  const { classic } = member
  return {
    instanceId: member.instanceId ?? null,
    rackId: member.rackId ?? null,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...member.topics],
    subscribedTopicRegex: member.pattern ?? '',
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    serverAssignor: member.assignor ?? null,
    classicMemberMetadata:
      classic === undefined
        ? null
        : { sessionTimeoutMs: classic.sessionTimeoutMs, supportedProtocols: classic.protocols },
    runId: member.runId ?? '',
  }
}

function loadedMember(stored: StoredMember): MemberMetadata {
  const classic = stored.classicMemberMetadata ?? undefined
  return {
    instanceId: stored.instanceId ?? undefined,
    rackId: stored.rackId ?? undefined,
    clientId: stored.clientId,
    clientHost: stored.clientHost,
    runId: stored.runId || undefined,
    topics: new Set(stored.subscribedTopicNames),
    pattern: stored.subscribedTopicRegex || undefined,
    rebalanceTimeoutMs: stored.rebalanceTimeoutMs,
    assignor: stored.serverAssignor ?? undefined,
    classic: classic && {
      sessionTimeoutMs: classic.sessionTimeoutMs,
      // Copy the metadata: a view into the record batch would keep the whole batch in memory.
      protocols: classic.supportedProtocols.map(({ name, metadata }) => {
        return { name, metadata: new Uint8Array(metadata) }
      }),
    },
  }
}

function storedAssignment(assignment: MemberAssignment): StoredAssignment {
  const stored = (held: PartitionEpochs) => {
    return [...held].map(([topicId, epochs]) => {
      return { topicId, partitions: [...epochs.keys()], assignmentEpochs: [...epochs.values()] }
    })
  }
  return {
    memberEpoch: assignment.epoch,
    previousMemberEpoch: assignment.previousEpoch,
    state: memberStates.indexOf(assignment.state),
    assignedPartitions: stored(assignment.assigned),
    partitionsPendingRevocation: stored(assignment.revoking),
  }
}

function loadedAssignment(stored: StoredAssignment): MemberAssignment {
  const { memberEpoch } = stored
  const loaded = (topics: StoredAssignment['assignedPartitions']) => {
    const held = new Map<string, Map<number, number>>()
    for (const { topicId, partitions, assignmentEpochs } of topics) {
      partitions.forEach((partition, i) => {
        addAt(held, topicId, partition, assignmentEpochs?.[i] ?? Math.max(memberEpoch, 0))
      })
    }
    return held
  }
  return {
    epoch: memberEpoch,
    previousEpoch: stored.previousMemberEpoch,
    // An unknown state, written by a later release, makes the member reconcile again.
    state: memberStates[stored.state] ?? 'unreleased',
    assigned: loaded(stored.assignedPartitions),
    revoking: loaded(stored.partitionsPendingRevocation),
  }
}
