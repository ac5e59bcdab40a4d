// The final outcome of a batch's records, to be reported to the send calls that wait for them.

import type { Batch, RecordSink } from './batch.ts'
import type { PartitionQueue } from './partition-queue.ts'
import type { Failure, FailureCode } from './reactions.ts'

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
  /** Only these records failed, listed by index with the reason; the others are resent. */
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
