// Keys and values of the __consumer_offsets records for classic groups and committed offsets. A
// key's version prefix identifies the record type; a null value is a tombstone.

import { DecodeError } from './decode-error.ts'
import { Reader } from './reader.ts'
import {
  array,
  bytes,
  dataSchema,
  int32,
  int64,
  type Message,
  nullableString,
  string,
  uuid,
} from './schema.ts'
import { decodeVersioned, encodeVersioned } from './versioned.ts'

/** The first tag of Klamm-specific fields, far above the tags that Kafka uses. */
const firstKlammTag = 10_000

/** Brokers before Kafka 0.9 wrote key v0, which has its own value layout. Later ones write v1. */
export const OffsetCommitKey = dataSchema({
  name: 'OffsetCommitKey',
  versions: [0, 1],
  flexibleSince: Number.POSITIVE_INFINITY,
  fields: { group: string(), topic: string(), partition: int32() },
})

/**
 * v1 adds expireTimestamp, which v2 removes again (KIP-211), v3 adds leaderEpoch (KIP-320), v4 is
 * flexible and adds topicId (KIP-848).
 */
export const OffsetCommitValue = dataSchema({
  name: 'OffsetCommitValue',
  versions: [0, 4],
  flexibleSince: 4,
  fields: {
    /** The next offset to consume. */
    offset: int64(),
    /** The leader epoch of the last record consumed; -1 when unknown. */
    leaderEpoch: int32({ since: 3, default: -1 }),
    metadata: string(),
    /** In milliseconds since the Unix epoch. */
    commitTimestamp: int64(),
    /** In milliseconds since the Unix epoch; -1 to use the broker's offset retention period. */
    expireTimestamp: int64({ since: 1, until: 1, default: -1 }),
    /** The zero uuid when unknown. */
    topicId: uuid({ since: 4, tag: 0 }),
    /**
     * A Klamm-specific tagged field, which Kafka's tools ignore. It stores the expiry time in v4,
     * which has no `expireTimestamp` field.
     */
    taggedExpireTimestamp: int64({ since: 4, tag: firstKlammTag, default: -1 }),
  },
})

export const GroupMetadataKey = dataSchema({
  name: 'GroupMetadataKey',
  versions: [2, 2],
  flexibleSince: Number.POSITIVE_INFINITY,
  fields: { group: string() },
})

/**
 * v1 adds rebalanceTimeout (KIP-62), v2 adds currentStateTimestamp (KIP-211), v3 adds
 * groupInstanceId (KIP-345), v4 is flexible.
 */
export const GroupMetadataValue = dataSchema({
  name: 'GroupMetadataValue',
  versions: [0, 4],
  flexibleSince: 4,
  fields: {
    protocolType: string(),
    generation: int32(),
    /** The assignor; null when the group is empty. */
    protocol: nullableString(),
    /** Member id of the leader; null when the group is empty. */
    leader: nullableString(),
    /** When the group entered its state, in ms since the Unix epoch; -1 when unknown. */
    currentStateTimestamp: int64({ since: 2, default: -1 }),
    members: array({
      memberId: string(),
      /** Set by a static member; null for a dynamic one. */
      groupInstanceId: nullableString({ since: 3 }),
      clientId: string(),
      clientHost: string(),
      /** In ms; -1 when unknown, in which case the session timeout is used instead. */
      rebalanceTimeout: int32({ since: 1, default: -1 }),
      /** In ms. */
      sessionTimeout: int32(),
      /** The member's metadata for the selected assignor. */
      subscription: bytes(),
      assignment: bytes(),
      /**
       * Klamm-specific, ignored by Kafka's tools: the member's assignors in order of preference,
       * each with its metadata. An empty list means that the member supports only the group's
       * selected assignor.
       */
      protocols: array({ name: string(), metadata: bytes() }, { since: 4, tag: firstKlammTag }),
      /**
       * Klamm-specific. Set if the member runs in the same process as an embedded cluster, and
       * empty otherwise. The id identifies one run of that cluster, from its start until it stops.
       */
      runId: string({ since: 4, tag: firstKlammTag + 1 }),
    }),
  },
})

type Optional<T, K extends keyof T> = Omit<T, K> & Partial<Pick<T, K>>
type StoredGroup = Message<typeof GroupMetadataValue.fields>

export interface OffsetCommitValueMessage
  extends Optional<Message<typeof OffsetCommitValue.fields>, 'taggedExpireTimestamp'> {}

export interface GroupMetadataValueMessage extends Omit<StoredGroup, 'members'> {
  readonly members: readonly Optional<StoredGroup['members'][number], 'runId'>[]
}

export type CoordinatorKey =
  | {
      readonly kind: 'offsetCommit'
      readonly group: string
      readonly topic: string
      readonly partition: number
    }
  | { readonly kind: 'groupMetadata'; readonly group: string }
  /** An unknown record type, such as one from a newer broker. Only its `version` is decoded. */
  | { readonly kind: 'unknown'; readonly version: number }

const offsetCommitVersion = 1
const groupMetadataVersion = 2

export function encodeCoordinatorKey(
  key: Exclude<CoordinatorKey, { kind: 'unknown' }>,
): Uint8Array {
  return key.kind === 'offsetCommit'
    ? encodeVersioned(OffsetCommitKey, offsetCommitVersion, key)
    : encodeVersioned(GroupMetadataKey, groupMetadataVersion, key)
}

/**
 * Returns kind `unknown` for an unknown record type. Throws DecodeError if the key is malformed.
 */
export function decodeCoordinatorKey(key: Uint8Array): CoordinatorKey {
  const version = new Reader(key).int16()
  if (version < 0) throw new DecodeError(`invalid coordinator key version ${version}`, 0)
  if (version <= offsetCommitVersion) {
    const { group, topic, partition } = decodeVersioned(OffsetCommitKey, key, 'refuse')
    return { kind: 'offsetCommit', group, topic, partition }
  }
  if (version === groupMetadataVersion) {
    return { kind: 'groupMetadata', group: decodeVersioned(GroupMetadataKey, key, 'refuse').group }
  }
  return { kind: 'unknown', version }
}

/**
 * Defaults to v3, which every broker since Kafka 2.1 can read. Only v1 stores expireTimestamp, and
 * only v4 stores topicId.
 */
export function encodeOffsetCommitValue(value: OffsetCommitValueMessage, version = 3): Uint8Array {
  const { taggedExpireTimestamp = -1 } = value
  return encodeVersioned(OffsetCommitValue, version, { ...value, taggedExpireTimestamp })
}

/** Throws DecodeError if the value is malformed or has an unknown version. */
export function decodeOffsetCommitValue(value: Uint8Array): OffsetCommitValueMessage {
  return decodeVersioned(OffsetCommitValue, value, 'refuse')
}

export function encodeGroupMetadataValue(
  value: GroupMetadataValueMessage,
  version = 3,
): Uint8Array {
  const members = value.members.map(member => ({ ...member, runId: member.runId ?? '' }))
  return encodeVersioned(GroupMetadataValue, version, { ...value, members })
}

/** Throws DecodeError if the value is malformed or has an unknown version. */
export function decodeGroupMetadataValue(value: Uint8Array): GroupMetadataValueMessage {
  return decodeVersioned(GroupMetadataValue, value, 'refuse')
}
