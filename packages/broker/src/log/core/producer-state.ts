// The idempotent producers of one partition: the next expected sequence of each, and its recent
// batches for duplicate detection (KIP-98, KIP-360). Derived from the log: replaying the headers of
// its batches and transaction markers always rebuilds the same state.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { LoggedBatch, LoggedMarker } from './batch.ts'
import { type ProducerBatch, type ProducerEntry, ProducerRecord } from './producer-record.ts'

/** The producer fields of a batch header. */
export interface ProducedBatch {
  /** -1 if the producer is not idempotent, in which case the batch is accepted without checks. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly lastOffsetDelta: number
  readonly isTransactional: boolean
}

/**
 * The result of a sequence check:
 *
 * - `accept`: append the batch and call `applied` before checking another batch of this partition.
 * - `duplicate`: the batch is in the log; respond with the original offsets once the original can
 *   be acknowledged (durable, or committed for acks=all).
 * - `error`: do not append.
 */
export type SequenceVerdict =
  | { readonly kind: 'accept' }
  | ({ readonly kind: 'duplicate' } & Pick<
      ProducerBatch,
      'baseOffset' | 'lastOffset' | 'timestamp'
    >)
  | { readonly kind: 'error'; readonly error: ErrorName }

/**
 * Whether the transaction coordinator has confirmed that the partition is part of the producer's
 * ongoing transaction (KIP-890). Only the first batch of a transaction needs it.
 */
export type Verification = 'verified' | 'unverified'

/** A transaction marker that a coordinator or an admin client wants appended. */
export interface MarkerToAppend extends Omit<LoggedMarker, 'offset' | 'timestamp'> {
  /**
   * The transaction protocol version: 2 if the coordinator bumped the producer epoch for this
   * marker.
   */
  readonly transactionVersion?: number
}

/** The producer state that results from all batches before `offset`. */
export interface ProducerSnapshot {
  readonly offset: number
  readonly producers: readonly ProducerEntry[]
}

/**
 * The maximum producer epoch. Transaction protocol v2 requires a commit or abort marker to have a
 * higher epoch than its transaction. That check is skipped when the marker has the maximum epoch,
 * because the epoch cannot be raised any further.
 */
const maxProducerEpoch = 32_767

const accept: SequenceVerdict = { kind: 'accept' }

/**
 * The state of all producers of one partition. A batch is included as soon as it is appended,
 * before it is durable. This lets the broker check a producer's next batch while the previous batch
 * is still being flushed.
 *
 * Invariants: a producer's remembered batches have consecutive sequence numbers, and they all lie
 * before `endOffset`.
 */
export class ProducerStates {
  #producers = new Map<number, ProducerRecord>()
  #endOffset = 0
  /** The highest offset among the transaction markers of all producers that have expired. */
  #expiredMarkerOffset = -1

  /** End (exclusive) of the part of the log that the state covers. */
  get endOffset(): number {
    return this.#endOffset
  }

  get size(): number {
    return this.#producers.size
  }

  has(producerId: number): boolean {
    return this.#producers.has(producerId)
  }

  producer(producerId: number): ProducerEntry | undefined {
    return this.#producers.get(producerId)?.entry()
  }

  /** Whether the producer has an open transaction in this partition with the given epoch. */
  isInTransaction({
    producerId,
    producerEpoch,
  }: Pick<ProducedBatch, 'producerId' | 'producerEpoch'>): boolean {
    const producer = this.#producers.get(producerId)
    return producer?.currentTxnFirstOffset !== undefined && producer.producerEpoch === producerEpoch
  }

  /** Whether a transaction marker of this producer may lie at or after `offset`. */
  mayHaveMarkerFrom(producerId: number, offset: number): boolean {
    const known = this.#producers.get(producerId)?.lastMarkerOffset ?? -1
    return Math.max(known, this.#expiredMarkerOffset) >= offset
  }

  /** The coordinator epoch of the producer's last transaction marker; -1 if none. */
  coordinatorEpochOf(producerId: number): number {
    return this.#producers.get(producerId)?.coordinatorEpoch ?? -1
  }

  /** Returns the state of every producer, sorted by producer id. */
  producers(): readonly ProducerEntry[] {
    const entries = [...this.#producers.values()].map(producer => producer.entry())
    return entries.sort((a, b) => a.producerId - b.producerId)
  }

  /**
   * Checks whether a data batch may be appended. Changes no state.
   *
   * Pass true for `mayHaveLostState` if the partition may have forgotten some producers. An unknown
   * producer is then allowed to start at any sequence number.
   */
  check(
    batch: ProducedBatch,
    verification: Verification,
    mayHaveLostState = this.#endOffset > 0,
  ): SequenceVerdict {
    if (batch.producerId < 0) return accept
    const producer = this.#producers.get(batch.producerId)
    const original = producer?.find(batch)
    if (original !== undefined) {
      const { baseOffset, lastOffset, timestamp } = original
      return { kind: 'duplicate', baseOffset, lastOffset, timestamp }
    }
    const error =
      problemWithSequence(producer, batch, mayHaveLostState) ??
      problemWithTransaction(producer, batch, verification)
    return error === undefined ? accept : { kind: 'error', error }
  }

  /**
   * Checks whether a transaction marker may be appended. Under transaction protocol v2, the
   * coordinator bumps the producer epoch before it writes a marker. So a marker with the same epoch
   * as the open transaction must belong to an earlier transaction, and is rejected (KIP-890,
   * KIP-1228).
   */
  checkMarker(marker: MarkerToAppend): ErrorName {
    const producer = this.#producers.get(marker.producerId)
    if (producer === undefined) return 'NONE'
    const { producerEpoch, coordinatorEpoch, transactionVersion = 1 } = marker
    if (producerEpoch < producer.producerEpoch) return 'INVALID_PRODUCER_EPOCH'
    const isBumped = transactionVersion >= 2 && producerEpoch < maxProducerEpoch
    if (isBumped && this.isInTransaction(marker)) return 'INVALID_PRODUCER_EPOCH'
    if (coordinatorEpoch < producer.coordinatorEpoch) return 'TRANSACTION_COORDINATOR_FENCED'
    return 'NONE'
  }

  /**
   * Applies a data batch that was appended, replicated or replayed after a restart. The producer
   * expires relative to `wallMs`, not to the client-supplied record timestamps: otherwise a
   * backfill of old records would expire its producer immediately.
   */
  applied(batch: LoggedBatch, wallMs: number): void {
    this.#moveTo(batch.baseOffset, batch.lastOffset + 1)
    if (batch.producerId >= 0) this.#record(batch.producerId).applied(batch, wallMs)
  }

  /** Applies a transaction marker (commit or abort) that has been appended to the log. */
  appliedMarker(marker: LoggedMarker, wallMs: number): void {
    this.#moveTo(marker.offset, marker.offset + 1)
    this.#record(marker.producerId).appliedMarker(marker, wallMs)
  }

  /**
   * Updates the first offset of an open transaction after its first batches were deleted. `offset`
   * is undefined if all of its batches were deleted.
   */
  transactionStartsAt(producerId: number, offset: number | undefined): void {
    const producer = this.#producers.get(producerId)
    if (producer !== undefined) producer.currentTxnFirstOffset = offset
  }

  /**
   * Removes producers that were idle for `expirationMs` (producer.id.expiration.ms) and have no
   * open transaction. Returns how many were removed.
   */
  expire(wallMs: number, expirationMs: number): number {
    const before = this.#producers.size
    for (const [id, producer] of this.#producers) {
      if (producer.currentTxnFirstOffset !== undefined) continue
      if (wallMs - producer.lastSeenMs < expirationMs) continue
      this.#expiredMarkerOffset = Math.max(this.#expiredMarkerOffset, producer.lastMarkerOffset)
      this.#producers.delete(id)
    }
    return before - this.#producers.size
  }

  /**
   * Handles a log truncation to `toOffset`. Returns true if the state is unaffected. Otherwise the
   * state is cleared: it cannot be rolled back, because only the most recent batches of each
   * producer are remembered. The caller must then call `restore` with the latest snapshot at or
   * before `toOffset`, and replay the log from that snapshot.
   */
  truncate(toOffset: number): boolean {
    if (toOffset >= this.#endOffset) return true
    this.#producers.clear()
    this.#endOffset = 0
    return false
  }

  /**
   * Returns the offsets of the batches and transaction markers from which the state of all
   * producers can be rebuilt. The offsets are not sorted.
   */
  sourceOffsets(): number[] {
    return [...this.#producers.values()].flatMap(producer => producer.sourceOffsets)
  }

  /**
   * Advances `endOffset` after a snapshot was restored. Restoring replays only a few selected
   * batches, so `endOffset` may still be lower than it was when the snapshot was taken.
   */
  skipTo(endOffset: number): void {
    this.#endOffset = Math.max(this.#endOffset, endOffset)
  }

  snapshot(): ProducerSnapshot {
    return { offset: this.#endOffset, producers: this.producers() }
  }

  restore(snapshot: ProducerSnapshot, wallMs: number): void {
    this.#endOffset = snapshot.offset
    this.#producers = new Map(
      snapshot.producers.map(entry => [entry.producerId, ProducerRecord.of(entry, wallMs)]),
    )
  }

  /**
   * Whether both states describe the same log. The time at which each producer was last seen is not
   * compared.
   */
  equals(other: ProducerStates): boolean {
    if (this.#endOffset !== other.#endOffset || this.size !== other.size) return false
    for (const [id, producer] of this.#producers) {
      const twin = other.#producers.get(id)
      if (twin === undefined || !producer.equals(twin)) return false
    }
    return true
  }

  #record(producerId: number): ProducerRecord {
    return this.#producers.getOrInsertComputed(producerId, () => new ProducerRecord(producerId))
  }

  #moveTo(baseOffset: number, endOffset: number): void {
    assert(
      baseOffset >= this.#endOffset,
      'batches must be applied once and in order',
      () => `${baseOffset} ${this.#endOffset}`,
    )
    this.#endOffset = endOffset
  }
}

/**
 * Checks the epoch and sequence number of a batch. Sequence numbers start at 0 in every epoch and
 * have no gaps.
 *
 * An unknown producer must therefore start at 0. Suppose that its batch 0 failed and the broker
 * accepted batch 1. Every retry of batch 0 would then be rejected as out of order (KAFKA-15591).
 * The exception is when `mayHaveLostState` is true. The partition may then have forgotten the
 * producer, for example through expiry, so any sequence number is accepted.
 */
function problemWithSequence(
  producer: ProducerRecord | undefined,
  batch: ProducedBatch,
  mayHaveLostState: boolean,
): ErrorName | undefined {
  if (producer !== undefined && batch.producerEpoch < producer.producerEpoch) {
    return 'INVALID_PRODUCER_EPOCH'
  }
  // Transactional offset commits, which a coordinator writes, have no sequence numbers.
  if (batch.baseSequence < 0) return undefined
  if (
    producer === undefined ||
    (!producer.hasSeenSequence && batch.producerEpoch === producer.producerEpoch)
  ) {
    return batch.baseSequence === 0 || mayHaveLostState ? undefined : 'OUT_OF_ORDER_SEQUENCE_NUMBER'
  }
  const isNewEpoch = batch.producerEpoch > producer.producerEpoch
  const expected = isNewEpoch ? 0 : producer.nextSequence
  return batch.baseSequence === expected ? undefined : 'OUT_OF_ORDER_SEQUENCE_NUMBER'
}

function problemWithTransaction(
  producer: ProducerRecord | undefined,
  batch: ProducedBatch,
  verification: Verification,
): ErrorName | undefined {
  const isOpen = producer?.currentTxnFirstOffset !== undefined
  if (!batch.isTransactional) return isOpen ? 'INVALID_TXN_STATE' : undefined
  const isOngoing = isOpen && producer?.producerEpoch === batch.producerEpoch
  return isOngoing || verification === 'verified' ? undefined : 'INVALID_TXN_STATE'
}
