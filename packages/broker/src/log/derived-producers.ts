// The producer and transaction state of one log. It is updated batch by batch, and rebuilt by
// replaying the log's index after a restart or a truncation, from a snapshot if there is one.

import { isControlBatch, isTransactionalBatch } from '@klamm/protocol/batch-header'
import type { BatchInfo, PartitionLog, StoredBatchHeader } from '../storage/segments/store-api.ts'
import { maxTimestampOf } from './core/append-time.ts'
import { OpenTransactions } from './core/open-transactions.ts'
import { ProducerStates } from './core/producer-state.ts'

/**
 * A snapshot of the producer state at some offset. It lists the offsets of the few batches from
 * which that state can be rebuilt. It does not copy those batches, because retention and compaction
 * may remove some of them, and the rebuilt state must refer only to batches that still exist.
 */
export interface ProducersSnapshot {
  /** Base offsets of the last batches and the last transaction marker of each producer. */
  readonly sourceOffsets: readonly number[]
  /** Base offsets of the batches of open transactions. */
  readonly openOffsets: readonly number[]
  readonly producersEndOffset: number
  readonly lastAbortedOffset: number
}

export class DerivedProducers {
  readonly producers = new ProducerStates()
  readonly transactions = new OpenTransactions()
  readonly #log: PartitionLog
  #lastAbortedOffset = -1
  #batchCount = 0

  /**
   * Builds the state by replaying the log, starting from `snapshot` if one is given. The snapshot's
   * offset must be committed, and must not be below the log start offset.
   */
  constructor(
    log: PartitionLog,
    wallMs: number,
    snapshot?: { readonly offset: number; readonly state: ProducersSnapshot },
  ) {
    this.#log = log
    const { logStartOffset, logEndOffset, checkpointedHighWatermark } = log
    if (snapshot !== undefined) this.#restore(snapshot.state, wallMs)
    // The log keeps the headers of some deleted batches to preserve producer state. Apply these
    // headers as non-transactional: their commit or abort marker may have been deleted too, so the
    // transaction would appear to be open forever.
    else for (const batch of log.retainedHeaders()) this.#applyToProducers(batch, false, wallMs)
    for (const batch of log.batches(snapshot?.offset ?? logStartOffset, logEndOffset)) {
      this.#replay(batch, wallMs)
      if (batch.marker !== undefined) this.transactions.committed(checkpointedHighWatermark)
    }
  }

  /**
   * Takes a snapshot at the log end offset. It may be restored only once that offset is committed.
   */
  snapshot(): ProducersSnapshot {
    return {
      sourceOffsets: this.producers.sourceOffsets(),
      openOffsets: this.transactions.openOffsets,
      producersEndOffset: this.producers.endOffset,
      lastAbortedOffset: this.#lastAbortedOffset,
    }
  }

  /** The number of batches that were replayed or applied. */
  get batchCount(): number {
    return this.#batchCount
  }

  /** An upper bound on the offsets of all records of aborted transactions. */
  get lastAbortedOffset(): number {
    return this.#lastAbortedOffset
  }

  /** Applies the next batch of the log. */
  apply(batch: StoredBatchHeader, wallMs: number): void {
    const { producerId, baseOffset } = batch
    this.#batchCount += 1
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
   * Must be called when the log start offset advances, because DeleteRecords may have deleted part
   * of an open transaction.
   */
  startAdvanced(): void {
    const { logStartOffset } = this.#log
    const offset = this.#log.batchAt(logStartOffset)?.baseOffset ?? logStartOffset
    for (const producerId of this.transactions.deletedBefore(offset)) {
      this.producers.transactionStartsAt(producerId, this.transactions.firstOffsetOf(producerId))
    }
  }

  #restore(snapshot: ProducersSnapshot, wallMs: number): void {
    const log = this.#log
    const open = new Set(snapshot.openOffsets)
    const offsets = new Set([...snapshot.sourceOffsets, ...open])
    // The log retains the headers of some deleted batches. Skip those that the snapshot does not
    // list: they belong to expired producers and may not be the last batches of those producers, so
    // applying them could restore an outdated sequence number.
    for (const batch of log.retainedHeaders()) {
      if (offsets.has(batch.baseOffset)) this.#applyToProducers(batch, false, wallMs)
    }
    for (const offset of Float64Array.from(offsets).sort()) {
      const batch = log.batchAt(Math.max(offset, log.logStartOffset))
      if (batch?.baseOffset !== offset) continue
      if (open.has(offset)) this.#replay(batch, wallMs)
      else this.#applyToProducers(batch, false, wallMs)
    }
    this.producers.skipTo(snapshot.producersEndOffset)
    this.#lastAbortedOffset = snapshot.lastAbortedOffset
  }

  #replay(batch: BatchInfo, wallMs: number): void {
    // Clear the aborted flag, because the abort marker may have been truncated. If the marker still
    // exists, replaying the marker sets the flag again.
    if (batch.isAborted === true) this.#log.setAborted(batch.baseOffset, false)
    this.apply(batch, wallMs)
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
