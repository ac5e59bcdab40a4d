// Tables of how the consumer handles each error of Fetch, ListOffsets and OffsetForLeaderEpoch. An
// error that is not listed is retried if Kafka marks it retriable, and is fatal otherwise.

import { type ErrorName, isRetriable } from '@klamm/protocol/errors'

export type FetchAction =
  | 'succeed'
  /** Retry after a backoff. */
  | 'retry'
  /** The cached leader is stale: refresh metadata, then retry. */
  | 'refresh'
  /**
   * The offset is not in the log: apply the reset policy. If a read replica returned the error,
   * fetch from the leader instead.
   */
  | 'reset'
  /** The broker does not support the request: continue as if it had succeeded. */
  | 'pass'
  | 'fail'

/** The number of consecutive malformed responses that causes a fatal error. */
export const maxMalformedResponses = 5

type Table = ReadonlyMap<ErrorName, FetchAction>

/**
 * Errors common to Fetch, ListOffsets and OffsetForLeaderEpoch, mostly from brokers that are not
 * the current leader.
 */
const leadership: readonly (readonly [ErrorName, FetchAction])[] = [
  ['NONE', 'succeed'],
  ['NOT_LEADER_OR_FOLLOWER', 'refresh'],
  ['LEADER_NOT_AVAILABLE', 'refresh'],
  ['REPLICA_NOT_AVAILABLE', 'refresh'],
  ['KAFKA_STORAGE_ERROR', 'refresh'],
  ['FENCED_LEADER_EPOCH', 'refresh'],
  ['UNKNOWN_TOPIC_OR_PARTITION', 'refresh'],
  // Either a new leader cannot report offsets yet, or the broker is an isolated former leader.
  ['OFFSET_NOT_AVAILABLE', 'refresh'],
  // The broker's metadata is behind the client's and will catch up.
  ['UNKNOWN_LEADER_EPOCH', 'retry'],
  // The failure may be transient.
  ['UNKNOWN_SERVER_ERROR', 'retry'],
  ['TOPIC_AUTHORIZATION_FAILED', 'fail'],
]

const fetch: Table = new Map([
  ...leadership,
  ['OFFSET_OUT_OF_RANGE', 'reset'],
  ['UNKNOWN_TOPIC_ID', 'refresh'],
  ['INCONSISTENT_TOPIC_ID', 'refresh'],
  // The broker could not read its own disk. Another replica may soon become the leader.
  ['CORRUPT_MESSAGE', 'retry'],
  ['OFFSET_MOVED_TO_TIERED_STORAGE', 'retry'],
])

const listOffsets: Table = new Map([...leadership, ['UNSUPPORTED_FOR_MESSAGE_FORMAT', 'reset']])

const validate: Table = new Map([...leadership, ['UNSUPPORTED_VERSION', 'pass']])

const tables = { fetch, listOffsets, validate }

export function fetchActionFor(api: keyof typeof tables, error: ErrorName): FetchAction {
  return tables[api].get(error) ?? (isRetriable(error) ? 'retry' : 'fail')
}
