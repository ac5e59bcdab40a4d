// The interface that the group API handlers call. Implemented by GroupService; tests pass fakes.

import type { ErrorName } from '@klamm/protocol'
import type { Marker } from '../runtime/core/outcome.ts'
import type {
  ConsumerHeartbeatReply,
  ConsumerHeartbeatRequest,
  DescribedConsumerGroup,
} from './core/consumer/types.ts'
import type {
  DeletedGroup,
  DescribedGroup,
  HeartbeatRequest,
  JoinReply,
  JoinRequest,
  LeaveReply,
  LeaveRequest,
  ListedGroup,
  ListGroupsRequest,
  OffsetCommitReply,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetDeleteRequest,
  OffsetFetchReply,
  OffsetFetchRequest,
  SyncReply,
  SyncRequest,
} from './core/types.ts'

export interface JoinGroupCall extends Omit<JoinRequest, 'runId'> {
  /**
   * Whether the client runs in the same process as an embedded cluster, and therefore exits when
   * the cluster does.
   */
  readonly isInProcess?: boolean
}

export interface ConsumerHeartbeatCall extends Omit<ConsumerHeartbeatRequest, 'runId'> {
  /** Whether the client runs in the same process as an embedded cluster; see `JoinGroupCall`. */
  readonly isInProcess: boolean
}

/**
 * Every method runs its operation synchronously, so requests are processed in order. The returned
 * promise resolves when the response may be sent: after any appended records are committed.
 *
 * All methods reject with KafkaError if the whole request fails: NOT_COORDINATOR (another broker
 * coordinates the group), COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
 * INVALID_GROUP_ID. They reject with `signal.reason` if the signal aborts first, which does not
 * undo the operation.
 */
export interface GroupCoordinator {
  /** The partition of `__consumer_offsets` that owns a group. */
  partitionFor(groupId: string): number
  /** Writes a transaction marker to `__consumer_offsets`; see `CoordinatorRuntime.appendMarker`. */
  appendMarker(partition: number, marker: Marker, signal: AbortSignal): Promise<void>
  /** Resolves when the join phase of the member's rebalance is complete. */
  joinGroup(request: JoinGroupCall, signal: AbortSignal): Promise<JoinReply>
  /** Resolves once the group leader has sent the assignment and that assignment is replicated. */
  syncGroup(request: SyncRequest, signal: AbortSignal): Promise<SyncReply>
  heartbeat(request: HeartbeatRequest, signal: AbortSignal): Promise<ErrorName>
  leaveGroup(request: LeaveRequest, signal: AbortSignal): Promise<LeaveReply>
  consumerHeartbeat(
    request: ConsumerHeartbeatCall,
    signal: AbortSignal,
  ): Promise<ConsumerHeartbeatReply>
  commitOffsets(request: OffsetCommitRequest, signal: AbortSignal): Promise<OffsetCommitReply>
  fetchOffsets(request: OffsetFetchRequest, signal: AbortSignal): Promise<OffsetFetchReply>
  deleteOffsets(request: OffsetDeleteRequest, signal: AbortSignal): Promise<OffsetDeleteReply>
  /** One result per group, in order; NOT_COORDINATOR for groups coordinated by another broker. */
  describeGroups(
    groupIds: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly DescribedGroup[]>
  /** Describes groups that use the consumer protocol (KIP-848). One result per group, in order. */
  describeConsumerGroups(
    groupIds: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly DescribedConsumerGroup[]>
  /**
   * The groups that this broker coordinates. Rejects while the broker is still loading any
   * partition of `__consumer_offsets`.
   */
  listGroups(request: ListGroupsRequest, signal: AbortSignal): Promise<readonly ListedGroup[]>
  /** One result per requested group, in request order. */
  deleteGroups(groupIds: readonly string[], signal: AbortSignal): Promise<readonly DeletedGroup[]>
}
