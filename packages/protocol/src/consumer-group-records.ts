// Keys and values of the __consumer_offsets records of consumer groups (KIP-848). As for classic
// groups, a key's version prefix identifies the record type. All values have version 0.

import {
  array,
  bytes,
  type DataSchema,
  dataSchema,
  type Fields,
  int8,
  int32,
  int64,
  int64Rounded,
  type Message,
  nullableArray,
  nullableString,
  nullableStruct,
  string,
  uuid,
} from './schema.ts'
import { decodeVersioned, encodeVersioned } from './versioned.ts'

/** The first tag of Klamm-specific fields, which Kafka's tools ignore. */
export const firstKlammTag = 10_000

/** Encodes and decodes the keys and values of one record type. Decoding throws DecodeError. */
export class RecordType<Key extends Fields, Value extends Fields> {
  readonly type: number
  readonly key: DataSchema<Key>
  readonly value: DataSchema<Value>

  constructor(name: string, type: number, key: Key, value: Value) {
    this.type = type
    this.key = dataSchema({
      name: `${name}Key`,
      versions: [type, type],
      flexibleSince: Number.POSITIVE_INFINITY,
      fields: key,
    })
    this.value = dataSchema({
      name: `${name}Value`,
      versions: [0, 0],
      flexibleSince: 0,
      fields: value,
    })
  }

  encodeKey(key: Message<Key>): Uint8Array {
    return encodeVersioned(this.key, this.type, key)
  }

  decodeKey(key: Uint8Array): Message<Key> {
    return decodeVersioned(this.key, key, 'refuse')
  }

  encodeValue(value: Message<Value>): Uint8Array {
    return encodeVersioned(this.value, 0, value)
  }

  decodeValue(value: Uint8Array): Message<Value> {
    return decodeVersioned(this.value, value, 'refuse')
  }
}

const groupKey = { groupId: string() }
const memberKey = { groupId: string(), memberId: string() }

const heldPartitions = {
  topicId: uuid(),
  partitions: array(int32()),
  /** For each partition, the member epoch at which it was assigned; null if unknown. */
  assignmentEpochs: nullableArray(int32(), { tag: 0, default: null }),
}

/**
 * The record types that store the state of a consumer group. Kafka's record type 4,
 * ConsumerGroupPartitionMetadata, is not listed because Kafka 4.1 replaced it with the
 * `metadataHash` field.
 */
export const consumerGroupRecordTypes = {
  metadata: new RecordType('ConsumerGroupMetadata', 3, groupKey, {
    epoch: int32(),
    /** A hash of the subscribed topics' metadata. Klamm and Kafka compute it differently. */
    metadataHash: int64Rounded({ tag: 0 }),
    /**
     * The time at which the group entered its current `epoch`, as a Unix timestamp in ms. Only
     * Klamm writes this field.
     */
    epochTimestamp: int64({ tag: firstKlammTag }),
  }),
  memberMetadata: new RecordType('ConsumerGroupMemberMetadata', 5, memberKey, {
    instanceId: nullableString(),
    rackId: nullableString(),
    clientId: string(),
    clientHost: string(),
    subscribedTopicNames: array(string()),
    subscribedTopicRegex: nullableString(),
    rebalanceTimeoutMs: int32({ default: -1 }),
    serverAssignor: nullableString(),
    /** Null unless the member uses the classic protocol. */
    classicMemberMetadata: nullableStruct(
      {
        sessionTimeoutMs: int32(),
        supportedProtocols: array({ name: string(), metadata: bytes() }),
      },
      { tag: 0 },
    ),
    /**
     * Klamm-specific. Set if the member runs in the same process as an embedded cluster, and empty
     * otherwise. The id identifies one run of that cluster, from its start until it stops.
     */
    runId: string({ tag: firstKlammTag }),
  }),
  targetMetadata: new RecordType('ConsumerGroupTargetAssignmentMetadata', 6, groupKey, {
    assignmentEpoch: int32(),
    /** In milliseconds since the Unix epoch; 0 when unknown. */
    assignmentTimestamp: int64({ tag: 0 }),
  }),
  memberTarget: new RecordType('ConsumerGroupTargetAssignmentMember', 7, memberKey, {
    topicPartitions: array({ topicId: uuid(), partitions: array(int32()) }),
  }),
  memberAssignment: new RecordType('ConsumerGroupCurrentMemberAssignment', 8, memberKey, {
    memberEpoch: int32(),
    previousMemberEpoch: int32(),
    /**
     * 0: the member is stable; 1: it has partitions to revoke; 2: it is waiting for other members
     * to release partitions.
     */
    state: int8(),
    assignedPartitions: array(heldPartitions),
    partitionsPendingRevocation: array(heldPartitions),
  }),
  regularExpression: new RecordType(
    'ConsumerGroupRegularExpression',
    16,
    { groupId: string(), regularExpression: string() },
    {
      topics: array(string()),
      /**
       * Klamm always writes 0. Kafka writes the offset that its metadata log had reached when it
       * matched the regular expression against the topic names.
       */
      version: int64(),
      /** In milliseconds since the Unix epoch. */
      timestamp: int64(),
    },
  ),
} as const
