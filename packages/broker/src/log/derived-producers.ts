// The producer and transaction state of one log. It is updated batch by batch, and rebuilt by
// replaying the log's index after a restart or a truncation.

import { isControlBatch, isTransactionalBatch } from '@klamm/protocol/batch-header'
import type { PartitionLog, StoredBatchHeader } from '../storage/segments/store-api.ts'
import { maxTimestampOf } from './core/append-time.ts'
import { OpenTransactions } from './core/open-transactions.ts'
import { ProducerStates } from './core/producer-state.ts'

export class DerivedProducers {
  readonly producers = new ProducerStates()
  readonly transactions = new OpenTransactions()
  readonly #log: PartitionLog
  #lastAbortedOffset = -1

  /** Replays the log. */
  constructor(log: PartitionLog, wallMs: number) {
    this.#log = log
    // A deleted batch opens no transaction: its marker may have been deleted too.
    for (const batch of log.retainedHeaders()) this.#applyToProducers(batch, false, wallMs)
    const { logStartOffset, logEndOffset, checkpointedHighWatermark } = log
    for (const batch of log.batches(logStartOffset, logEndOffset)) {
      // Its abort marker may have been truncated. If not, replaying it sets the flag again.
      if (batch.isAborted === true) log.setAborted(batch.baseOffset, false)
      this.apply(batch, wallMs)
      if (batch.marker !== undefined) this.transactions.committed(checkpointedHighWatermark)
    }
  }

  /** No aborted batch has a record after this offset. */
  get lastAbortedOffset(): number {
    return this.#lastAbortedOffset
  }

  /** Applies the next batch of the log. */
  apply(batch: StoredBatchHeader, wallMs: number): void {
    const { producerId, baseOffset } = batch
    if (producerId < 0) return
    const isTransactional = isTransactionalBatch(batch)
    this.#applyToProducers(batch, isTransactional, wallMs)
    if (!isTransactional) return
    if (!isControlBatch(batch)) this.transactions.applied(producerId, baseOffset, wallMs)
    else if (batch.marker !== undefined) {
      const decided = this.transactions.appliedMarker(producerId, baseOffset)
      if (batch.marker.isCommit || decided.length === 0) return
      for (const offset of decided) this.#log.setAborted(offset, true)
      this.#lastAbortedOffset = baseOffset
    }
  }

  /**
   * Call when the log start offset advances. DeleteRecords may delete part of an open transaction.
   */
  startAdvanced(): void {
    const { logStartOffset } = this.#log
    const offset = this.#log.batchAt(logStartOffset)?.baseOffset ?? logStartOffset
    for (const producerId of this.transactions.deletedBefore(offset)) {
      this.producers.transactionStartsAt(producerId, this.transactions.firstOffsetOf(producerId))
    }
  }

  #applyToProducers(batch: StoredBatchHeader, isTransactional: boolean, wallMs: number): void {
    const { producerId, producerEpoch, baseSequence, baseOffset } = batch
    const maxTimestamp = maxTimestampOf(batch)
    if (!isControlBatch(batch)) {
      const lastOffset = baseOffset + batch.lastOffsetDelta
      this.producers.applied(
        {
          producerId,
          producerEpoch,
          baseSequence,
          baseOffset,
          lastOffset,
          maxTimestamp,
          isTransactional,
        },
        wallMs,
      )
    } else if (batch.marker !== undefined) {
      this.producers.appliedMarker(
        { ...batch.marker, producerId, producerEpoch, offset: baseOffset, timestamp: maxTimestamp },
        wallMs,
      )
    }
  }
}
