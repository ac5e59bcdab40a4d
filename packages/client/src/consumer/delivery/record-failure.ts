// A record or batch that cannot be delivered, because it is corrupt or too large, or its key or
// value cannot be deserialized.

import type { Buffer } from 'node:buffer'
import type { RecordHeader } from '@klamm/protocol'
import type { KafkaError } from '../../errors.ts'

/** How to handle an unreadable record. `fail` stops the consumer with the error. */
export type RecordErrorAction = 'fail' | 'skip' | 'deadLetter'

const actions: ReadonlySet<unknown> = new Set<RecordErrorAction>(['fail', 'skip', 'deadLetter'])

export function isRecordErrorAction(value: unknown): value is RecordErrorAction {
  return actions.has(value)
}

/** A record or a batch that the consumer cannot read, or a message that it cannot process. */
export interface RecordFailure {
  readonly topic: string
  readonly partition: number
  /** The record's offset; for a batch, the first offset that cannot be read. */
  readonly offset: number
  /** The offset at which consumption continues if the record or batch is skipped. */
  readonly nextOffset: number
  /**
   * The code is ERR_SERIALIZATION if a key or value cannot be deserialized, and CORRUPT_MESSAGE or
   * similar if a whole batch cannot be read. It is ERR_HANDLER after the last of `attempts`.
   */
  readonly error: KafkaError
  /** The record's raw key. Null if the failure concerns a whole record batch. */
  readonly key: Buffer | null
  /** The record's raw value; for a batch, the bytes of the whole batch. */
  readonly value: Buffer | null
  /** Empty if a whole batch failed, or if the record has more than a million headers. */
  readonly headers: readonly RecordHeader[]
  /**
   * The record's Unix timestamp in ms. The value is -1 if the record has no timestamp, or if the
   * failure concerns a whole record batch.
   */
  readonly timestamp: number
}

/** Thrown by `PartitionReader` to report a `RecordFailure` to its caller. */
export class RecordFailed extends Error {
  override readonly name = 'RecordFailed'
  readonly failure: RecordFailure

  constructor(failure: RecordFailure) {
    super(failure.error.message, { cause: failure.error })
    this.failure = failure
  }
}
