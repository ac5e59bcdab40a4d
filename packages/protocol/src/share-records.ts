// Defines the records in which coordinators store share groups (KIP-932).
// - Group membership goes to __consumer_offsets, in Kafka's format.
// - The delivery state of each partition goes to __share_group_state, in Klamm's own format. See
//   docs/internals/design/share-groups.md#stored-state.

import { firstKlammTag, RecordType } from './consumer-group-records.ts'
import { array, bool, bytes, int32, int64, nullableString, string, uuid } from './schema.ts'

export const shareGroupRecordTypes = {
  memberMetadata: new RecordType(
    'ShareGroupMemberMetadata',
    10,
    { groupId: string(), memberId: string() },
    {
      rackId: nullableString(),
      clientId: string(),
      clientHost: string(),
      subscribedTopicNames: array(string()),
      runId: nullableString({ tag: firstKlammTag }),
      sessionTimeoutMs: int32({ tag: firstKlammTag + 1 }),
    },
  ),
  metadata: new RecordType(
    'ShareGroupMetadata',
    11,
    { groupId: string() },
    {
      epoch: int32(),
      /** Klamm writes 0 here, and lists the topics in `topics` instead. */
      metadataHash: int64(),
      /** In milliseconds since the Unix epoch. */
      epochTimestamp: int64({ tag: firstKlammTag }),
      /** The topic id is zero if the topic does not exist. */
      topics: array(
        { name: string(), topicId: uuid(), partitionCount: int32(), isCreatedLater: bool() },
        { tag: firstKlammTag + 1 },
      ),
    },
  ),
} as const

/** The fields that describe one share partition's state, in records and in the ShareState API. */
export const sharePartitionFields = {
  /**
   * Changes each time a partition leader loads the state. Only the leader that loaded the state
   * most recently may write it.
   */
  stateEpoch: int64(),
  /**
   * The epoch of the partition leader that loaded this state from the share coordinator, as of the
   * time of loading.
   */
  leaderEpoch: int32(),
  /** Counts the writes of this state since `stateEpoch` last changed. */
  sequence: int64(),
  /**
   * -1 means that the start offset is the first offset with a timestamp at or after `startWallMs`.
   */
  startOffset: int64(),
  startWallMs: int64(),
  /** The number of offsets above the start offset that are already acknowledged or archived. */
  finishedCount: int64(),
  /**
   * The encoded delivery state of the records at and after the start offset. Only partition leaders
   * decode it.
   */
  ranges: bytes(),
  /**
   * The length of the partition leader's lease. The leader may deliver records only while it holds
   * the lease. Each successful write of this state renews the lease, counting from when the write
   * began.
   */
  leaseMs: int32({ tag: 0 }),
}

export const shareStateRecordTypes = {
  partition: new RecordType(
    'SharePartitionState',
    10_000,
    { groupId: string(), topicId: uuid(), partition: int32() },
    sharePartitionFields,
  ),
  /**
   * Stores the last `stateEpoch` value that the coordinator of this __share_group_state partition
   * issued, and the group that received the value.
   */
  epoch: new RecordType('ShareStateEpoch', 10_001, {}, { epoch: int64(), groupId: string() }),
} as const
