// The final delivery result of a batch's records, to be reported to the waiting `send()` calls.

import type { Batch, RecordSink } from './batch.ts'
import type { Failure, FailureCode } from './error-actions.ts'
import type { PartitionQueue } from './partition-queue.ts'

export type Outcome =
  /**
   * `baseOffset` is -1 if unknown. `logAppendTimeMs` is -1 if the records keep their own
   * timestamps.
   */
  | {
      readonly kind: 'stored'
      readonly baseOffset: number
      readonly logAppendTimeMs: number
      readonly dropped?: readonly number[] | undefined
    }
  | { readonly kind: 'failed'; readonly failure: Failure }
  /**
   * The broker rejected only some of the batch's records; the others are resent. `records` maps the
   * index of each rejected record to the reason.
   */
  | {
      readonly kind: 'rejected'
      readonly code: FailureCode
      readonly message: string | undefined
      readonly records: ReadonlyMap<number, string | undefined>
    }

export interface Settlement<S extends RecordSink, T> {
  readonly queue: PartitionQueue<S, T>
  readonly batch: Batch<S, T>
  readonly outcome: Outcome
}
