// The inputs to a share partition's decisions, apart from its own state: the log, the group's
// configs and the time.

import type { Random } from '@klamm/base'
import { isControlBatch } from '@klamm/protocol/batch-header'
import type { ShareGroupConfig } from '../../config/share-group-config.ts'

/** The index entry of a batch in the log. */
export interface LogBatch {
  readonly baseOffset: number
  /** The last offset of the batch, inclusive. */
  readonly lastOffset: number
  readonly recordCount: number
  readonly sizeInBytes: number
  readonly attributes: number
  readonly crc: number
  readonly maxTimestamp: number
  readonly isAborted?: boolean | undefined
}

/** Returned by `keyHash` if the record has no key, or its batch is unreadable. */
export const noKey = -1

/** Returned by `keyHash` if compaction has removed the record. */
export const noRecord = -2

export interface ShareLog {
  readonly startOffset: number
  /** The high watermark, or the last stable offset for a read_committed group. */
  readonly endOffset: number
  /**
   * Whether the caller may call `keyHash` now. `keyHash` may parse a record batch, which blocks the
   * event loop. So the flag turns false when this object has parsed a fixed number of bytes. The
   * caller should then yield to the event loop.
   */
  readonly mayRead: boolean
  /** The records before this offset are in the object store. */
  readonly localStartOffset: number
  /**
   * Where the records that can be read now end, from `offset` on. If that is `offset` itself, the
   * record is being loaded from the object store. The other methods see only loaded records.
   */
  loadedEnd(offset: number): number
  /** Lists the batches that have a record in [from, to). Reads only the batch index. */
  batches(from: number, to: number): Iterable<LogBatch>
  /**
   * Returns a hash of the key of the record at `offset`. Returns `noRecord` if the record was
   * deleted, and `noKey` if the record has no key or is unreadable. May have to parse a batch.
   */
  keyHash(offset: number): number
  /**
   * Returns the `klamm.attempts` header of the record at `offset`, or 0 if there is no such header.
   * May have to parse a whole record batch.
   */
  earlierAttempts(offset: number): number
}

export type ShareRules = Pick<
  ShareGroupConfig,
  | 'allowsRenewal'
  | 'backoff'
  | 'deadLetterTopic'
  | 'deliveryLimit'
  | 'isOrdered'
  | 'isReadCommitted'
  | 'lockDurationMs'
  | 'maxRecordLocks'
>

export interface ShareInputs {
  readonly log: ShareLog
  readonly rules: ShareRules
  /** Whether the topic is a job queue of this group (`klamm.queue.group`). */
  readonly isQueue: boolean
  /** Whether the decision is about a fetch of Klamm's client. */
  readonly isForKlamm?: boolean | undefined
  /** The current monotonic time. */
  readonly nowMs: number
  readonly random: Random
}

/** False for transaction markers, aborted records under read_committed, and emptied batches. */
export function isDeliverable(batch: LogBatch, rules: ShareRules): boolean {
  if (batch.recordCount === 0 || isControlBatch(batch)) return false
  return !(rules.isReadCommitted && batch.isAborted === true)
}
