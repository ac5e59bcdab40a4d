// The interface through which a partition leader loads and stores the state of a share partition in
// the share coordinator.

import type { ShareState } from './core/share-state.ts'

export interface SharePartitionKey {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

/**
 * A loaded share partition state. The leader that loaded the state may write it until the share
 * partition is loaded again or its offsets are reset.
 */
export interface LoadedShareState {
  /** The start offset may be below the log start offset, or above the log end offset. */
  readonly state: ShareState
  /** The duration of the leader's `DeliveryLease`, as stored by the last call to write(). */
  readonly leaseMs: number
  /**
   * Replaces the whole state, and resolves when the write is committed. `state` is encoded before
   * this returns. A write never overwrites a write that was started later.
   *
   * Rejects with KafkaError, in which case the state may or may not be stored. The caller must load
   * again after FENCED_STATE_EPOCH, and may write again after COORDINATOR_NOT_AVAILABLE.
   */
  write(state: ShareState, leaseMs: number): Promise<void>
}

export interface SharePersister {
  /**
   * Reads the share partition's state. Any leader that loaded the state earlier can no longer write
   * it (invariant SHR-5). Rejects with KafkaError: FENCED_LEADER_EPOCH if a later leader has loaded
   * the state, UNKNOWN_TOPIC_OR_PARTITION if the group has no state for the topic, or
   * COORDINATOR_NOT_AVAILABLE.
   */
  load(key: SharePartitionKey, leaderEpoch: number): Promise<LoadedShareState>
}
