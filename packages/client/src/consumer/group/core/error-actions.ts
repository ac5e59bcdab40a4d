// Maps each error of the group APIs to how the member handles it. Unlisted errors are retried if
// Kafka marks them retriable, and are otherwise fatal to the membership.

import { type ErrorName, isRetriable } from '@klamm/protocol/errors'

/** The error code of a response, or `LOST` if no response arrived. */
export type GroupError = ErrorName | 'LOST'

export type GroupFailure = Exclude<GroupError, 'NONE'>

export type GroupAction =
  | 'succeed'
  /** Retry the request after a backoff. */
  | 'retry'
  /** Rediscover the coordinator, then retry. */
  | 'findCoordinator'
  /** Rejoin with the current member id and generation. */
  | 'rejoin'
  /** The generation has ended and all owned partitions are lost; the member id is still valid. */
  | 'resetGeneration'
  /** The coordinator does not know the member: rejoin as a new member. */
  | 'resetMember'
  /** Rejoin with the member id from the response (KIP-394). */
  | 'adoptMemberId'
  /** The error is unrecoverable. */
  | 'fail'

type Table = ReadonlyMap<GroupError, GroupAction>

/** Entries shared by the group APIs. */
const common: readonly (readonly [GroupError, GroupAction])[] = [
  ['NONE', 'succeed'],
  ['LOST', 'findCoordinator'],
  ['COORDINATOR_LOAD_IN_PROGRESS', 'retry'],
  ['COORDINATOR_NOT_AVAILABLE', 'findCoordinator'],
  ['NOT_COORDINATOR', 'findCoordinator'],
  ['REQUEST_TIMED_OUT', 'findCoordinator'],
  ['UNKNOWN_MEMBER_ID', 'resetMember'],
  ['ILLEGAL_GENERATION', 'resetGeneration'],
  // The broker's failure may be transient.
  ['UNKNOWN_SERVER_ERROR', 'retry'],
  // Another process took over the same group.instance.id, so this one must stop.
  ['FENCED_INSTANCE_ID', 'fail'],
  ['GROUP_AUTHORIZATION_FAILED', 'fail'],
]

const join: Table = new Map([
  ...common,
  ['MEMBER_ID_REQUIRED', 'adoptMemberId'],
  ['REBALANCE_IN_PROGRESS', 'retry'],
  ['INCONSISTENT_GROUP_PROTOCOL', 'fail'],
  ['INVALID_SESSION_TIMEOUT', 'fail'],
  ['INVALID_GROUP_ID', 'fail'],
  ['GROUP_MAX_SIZE_REACHED', 'fail'],
  ['UNSUPPORTED_VERSION', 'fail'],
])

const sync: Table = new Map([
  ...common,
  // If a SyncGroup request gets no response, the group may have rebalanced meanwhile. The member
  // therefore finds the coordinator and rejoins, instead of resending the SyncGroup.
  ['LOST', 'findCoordinator'],
  ['REBALANCE_IN_PROGRESS', 'rejoin'],
  ['INCONSISTENT_GROUP_PROTOCOL', 'fail'],
])

const heartbeat: Table = new Map([...common, ['REBALANCE_IN_PROGRESS', 'rejoin']])

/**
 * Errors of a ConsumerGroupHeartbeat request that joins the group (member epoch 0). The member
 * keeps its member id when it rejoins (KIP-1082).
 */
const consumerJoin: Table = new Map([
  ...common,
  ['UNKNOWN_MEMBER_ID', 'resetGeneration'],
  ['FENCED_MEMBER_EPOCH', 'resetGeneration'],
  // A crashed static member holds its instance id until its session expires, so its replacement
  // must retry.
  ['UNRELEASED_INSTANCE_ID', 'retry'],
])

const consumerHeartbeat: Table = new Map([
  ...consumerJoin,
  // This error means that the member was removed from the group, and the group was then deleted or
  // converted back to a classic group.
  ['GROUP_ID_NOT_FOUND', 'resetGeneration'],
])

const commit: Table = new Map([
  ...common,
  ['REBALANCE_IN_PROGRESS', 'rejoin'],
  ['UNKNOWN_TOPIC_OR_PARTITION', 'retry'],
  // The member epoch has changed: resend the commit with the new epoch if the partition is still
  // assigned.
  ['STALE_MEMBER_EPOCH', 'resetGeneration'],
  ['FENCED_MEMBER_EPOCH', 'resetGeneration'],
  ['OFFSET_METADATA_TOO_LARGE', 'fail'],
  ['INVALID_COMMIT_OFFSET_SIZE', 'fail'],
  ['TOPIC_AUTHORIZATION_FAILED', 'fail'],
])

const fetchOffsets: Table = new Map([
  ...common,
  ['UNSTABLE_OFFSET_COMMIT', 'retry'],
  ['UNKNOWN_TOPIC_OR_PARTITION', 'retry'],
  ['TOPIC_AUTHORIZATION_FAILED', 'fail'],
])

/**
 * Errors of a request to leave the group. After a non-retriable error, the member ignores the error
 * and considers itself to have left.
 */
const leave: Table = new Map([
  ['LOST', 'findCoordinator'],
  ['NONE', 'succeed'],
  ['UNKNOWN_MEMBER_ID', 'succeed'],
  ['COORDINATOR_LOAD_IN_PROGRESS', 'retry'],
  ['COORDINATOR_NOT_AVAILABLE', 'findCoordinator'],
  ['NOT_COORDINATOR', 'findCoordinator'],
])

const tables = {
  join,
  sync,
  heartbeat,
  consumerJoin,
  consumerHeartbeat,
  commit,
  fetchOffsets,
  leave,
}

export type GroupApi = keyof typeof tables

export function actionFor(api: GroupApi, error: GroupError): GroupAction {
  const action = tables[api].get(error)
  if (action !== undefined) return action
  return error !== 'LOST' && isRetriable(error) ? 'retry' : 'fail'
}
