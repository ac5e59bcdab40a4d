// Maps each Produce error to how the producer handles it, and lists the errors after which the
// records are certainly not stored.

import type { BackoffOptions } from '@klamm/base'
import { type ErrorName, isInvalidMetadata, isRetriable } from '@klamm/protocol/errors'

/** A Kafka error name or a client-side error code. */
export type FailureCode = ErrorName | `ERR_${string}`

/** Why records were not acknowledged. */
export interface Failure {
  readonly code: FailureCode
  /** The error message, if any. */
  readonly message: string | undefined
  /** The underlying client-side error. */
  readonly cause?: unknown
  /** For a delivery timeout: the last attempt's failure. */
  readonly before?: Failure | undefined
}

/** The broker's response for one batch. */
export interface BatchResponse {
  readonly error: ErrorName
  readonly baseOffset: number
  readonly logAppendTimeMs: number
  /** Records that made the batch fail, by index in the batch. */
  readonly recordErrors: readonly { readonly index: number; readonly message: string | undefined }[]
  readonly message: string | undefined
  /**
   * The positions in the batch of the records that the broker skipped. A Klamm broker skips a
   * record only in a topic of delayed jobs, when the record adds a duplicate job or cancels a job
   * that does not exist.
   */
  readonly dropped?: readonly number[] | undefined
}

/**
 * - `stored`: acknowledged.
 * - `retry`: resend after a backoff.
 * - `outOfSequence`: the broker expects another sequence; see PartitionQueue.
 * - `split`: the batch is too large.
 * - `newProducerId`: the producer id or epoch is no longer valid; obtain a new id.
 * - `fail`: not retriable.
 */
export type Reaction = 'stored' | 'retry' | 'outOfSequence' | 'split' | 'newProducerId' | 'fail'

/** Unlisted errors are retried if Kafka marks them retriable, and fail otherwise. */
const special: Readonly<Partial<Record<ErrorName, Reaction>>> = {
  NONE: 'stored',
  // The broker has stored the batch but no longer knows its offset.
  DUPLICATE_SEQUENCE_NUMBER: 'stored',
  OUT_OF_ORDER_SEQUENCE_NUMBER: 'outOfSequence',
  // The broker has no state for this producer; it will accept a new epoch starting at sequence 0.
  UNKNOWN_PRODUCER_ID: 'outOfSequence',
  MESSAGE_TOO_LARGE: 'split',
  RECORD_LIST_TOO_LARGE: 'split',
  INVALID_PRODUCER_EPOCH: 'newProducerId',
  INVALID_PRODUCER_ID_MAPPING: 'newProducerId',
}

export function reactionTo(error: ErrorName): Reaction {
  return special[error] ?? (isRetriable(error) ? 'retry' : 'fail')
}

/**
 * The backoff of transactional requests starts at 2 ms. CONCURRENT_TRANSACTIONS is routine while
 * the markers of the previous transaction are written, and writing them takes about 2 ms.
 */
export function transactionBackoff(retry: BackoffOptions): BackoffOptions {
  return { ...retry, initialMs: Math.min(2, retry.initialMs) }
}

/** Whether to refresh metadata before the next attempt. */
export function needsMetadataRefresh(error: ErrorName): boolean {
  return isInvalidMetadata(error)
}

/**
 * Errors that prove that the broker did not store the batch in this attempt, because they occur
 * before the append. Other errors prove nothing. For example, the leader may have appended the
 * batch and then lost its leadership, lost replicas or timed out.
 */
const beforeAppend: ReadonlySet<ErrorName> = new Set([
  'CORRUPT_MESSAGE',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_TOPIC_EXCEPTION',
  'NOT_ENOUGH_REPLICAS',
  'INVALID_REQUIRED_ACKS',
  'TOPIC_AUTHORIZATION_FAILED',
  'CLUSTER_AUTHORIZATION_FAILED',
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'INVALID_TIMESTAMP',
  'UNSUPPORTED_FOR_MESSAGE_FORMAT',
  'UNSUPPORTED_COMPRESSION_TYPE',
  'UNSUPPORTED_VERSION',
  'INVALID_RECORD',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'PRODUCER_FENCED',
  'CONCURRENT_TRANSACTIONS',
  'INVALID_TXN_STATE',
  'TRANSACTION_ABORTABLE',
  'POLICY_VIOLATION',
  'THROTTLING_QUOTA_EXCEEDED',
])

export function isBeforeAppend(error: ErrorName): boolean {
  return beforeAppend.has(error)
}

/**
 * Whether this error code proves that the leader appended the batch to its log.
 *
 * REQUEST_TIMED_OUT is not proof. A Klamm broker also returns REQUEST_TIMED_OUT before the append,
 * if decompressing the request would take too much work.
 */
export function isAfterAppend(code: FailureCode | undefined): boolean {
  return code === 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'
}
