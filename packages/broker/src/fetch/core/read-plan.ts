// Plans one fetch: decides how many bytes to read from each partition, in request order, subject to
// minBytes, maxBytes and the isolation level. The caller performs the reads and reports their sizes
// back to the plan.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { ReadableLog } from '../../partition/core/readable-log.ts'

/**
 * Which records a fetch may read. `replica` is for followers, which read up to the log end offset,
 * including uncommitted records.
 */
export type Isolation = 'readUncommitted' | 'readCommitted' | 'replica'

export interface ReadPlanOptions {
  /** The response waits (up to maxWaitMs) until it has this many bytes. */
  readonly minBytes: number
  /**
   * The response size limit. Only the first batch of the first non-empty partition may exceed it.
   */
  readonly maxBytes: number
  readonly isolation: Isolation
}

/** The fetch parameters for one partition. */
export interface ReadRequest {
  readonly fetchOffset: number
  /**
   * The size limit for this partition. Like `maxBytes`, it may be exceeded only by the first batch
   * of the first non-empty partition.
   */
  readonly partitionMaxBytes: number
  /** The partition's leader epoch according to the client, or -1 if the request omits it. */
  readonly currentLeaderEpoch: number
}

/**
 * What the caller must do for one partition:
 * - `read`: read whole batches, from the batch that contains `fromOffset` up to `endOffset`
 *   (exclusive). Read at most `maxBytes`. If `atLeastOne` is set, read the first batch even if it
 *   exceeds `maxBytes`. Then pass the number of bytes read to `ReadPlan.read`.
 * - `nothing`: respond without data.
 * - `askLeader`: redirect the client, because only the leader knows whether the offset exists.
 * - `error`: respond with the error.
 */
export type ReadStep =
  | {
      readonly kind: 'read'
      readonly fromOffset: number
      readonly endOffset: number
      readonly maxBytes: number
      readonly atLeastOne: boolean
    }
  | { readonly kind: 'nothing' }
  | { readonly kind: 'askLeader' }
  | { readonly kind: 'error'; readonly error: ErrorName }

const noRead: ReadStep = { kind: 'nothing' }

/**
 * Invariant: the data that is read totals at most `maxBytes`, or is a single batch. An oversized
 * batch is returned despite the limit, because otherwise a consumer could never advance past that
 * batch (KIP-74).
 */
export class ReadPlan {
  readonly #options: ReadPlanOptions
  #maxBytes: number
  #readBytes = 0
  #mustRespond = false

  constructor(options: ReadPlanOptions) {
    this.#options = options
    this.#maxBytes = options.maxBytes
  }

  get remainingBytes(): number {
    return Math.max(0, this.#maxBytes - this.#readBytes)
  }

  get readBytes(): number {
    return this.#readBytes
  }

  /** Lowers the limit, so that at most `bytes` are read in all. */
  limitTo(bytes: number): void {
    this.#maxBytes = Math.min(this.#maxBytes, bytes)
  }

  /** Whether the response is ready: it has enough bytes, or must be sent immediately. */
  get isSatisfied(): boolean {
    return this.#mustRespond || this.#readBytes >= this.#options.minBytes
  }

  /**
   * Decides what to read from the next partition. Call this for each partition in request order.
   */
  next(request: ReadRequest, log: ReadableLog): ReadStep {
    const { isolation } = this.#options
    const error = problemWithRead(request, log, isolation)
    if (error !== undefined) {
      this.#mustRespond = true
      return { kind: 'error', error }
    }
    const { fetchOffset } = request
    // Compare with the log end offset, not with the high watermark. A client may have a valid
    // offset above this broker's high watermark, because the high watermark lags behind on a
    // follower and on a new leader (KIP-207).
    if (fetchOffset < readableStart(log, isolation) || fetchOffset > log.logEndOffset) {
      this.#mustRespond = true
      return log.isLeader ? { kind: 'error', error: 'OFFSET_OUT_OF_RANGE' } : { kind: 'askLeader' }
    }
    const endOffset = readableEnd(log, isolation)
    if (fetchOffset >= endOffset) return noRead
    const maxBytes = Math.min(Math.max(0, request.partitionMaxBytes), this.remainingBytes)
    const atLeastOne = this.#readBytes === 0
    if (maxBytes === 0 && !atLeastOne) {
      this.#mustRespond = true
      return noRead
    }
    return { kind: 'read', fromOffset: fetchOffset, endOffset, maxBytes, atLeastOne }
  }

  /**
   * Reports how many bytes the caller read for the partition that it last passed to `next`, and
   * whether that has more. Waiting cannot add to such a read, so `minBytes` no longer applies.
   */
  read(sizeInBytes: number, hasMore = false): void {
    assert(sizeInBytes >= 0, 'the number of bytes read must not be negative')
    this.#readBytes += sizeInBytes
    if (hasMore && this.#readBytes > 0) this.#mustRespond = true
  }
}

/** Only a leader reads from the object store, and only for consumers. */
function readableStart(log: ReadableLog, isolation: Isolation): number {
  const { logStartOffset, tierStartOffset } = log
  if (tierStartOffset === undefined || isolation === 'replica') return logStartOffset
  return log.isLeader ? tierStartOffset : Math.max(tierStartOffset, logStartOffset)
}

/** The end offset (exclusive) for reads at this isolation level. */
export function readableEnd(log: ReadableLog, isolation: Isolation): number {
  if (isolation === 'replica') return log.logEndOffset
  return isolation === 'readCommitted' ? log.lastStableOffset : log.highWatermark
}

/**
 * Validates the leader epoch of a request (KIP-320). Returns FENCED_LEADER_EPOCH if the request's
 * epoch is older than this broker's, and UNKNOWN_LEADER_EPOCH if it is newer.
 */
export function problemWithLeaderEpoch(
  currentLeaderEpoch: number,
  leaderEpoch: number,
): ErrorName | undefined {
  if (currentLeaderEpoch < 0 || currentLeaderEpoch === leaderEpoch) return undefined
  return currentLeaderEpoch < leaderEpoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH'
}

function problemWithRead(
  { currentLeaderEpoch }: ReadRequest,
  { leaderEpoch, isLeader }: ReadableLog,
  isolation: Isolation,
): ErrorName | undefined {
  const error = problemWithLeaderEpoch(currentLeaderEpoch, leaderEpoch)
  if (error !== undefined) return error
  return isolation === 'replica' && !isLeader ? 'NOT_LEADER_OR_FOLLOWER' : undefined
}
