// The state of one idempotent producer in one partition: its epoch, its most recent batches and its
// open transaction.

import { assert } from '@klamm/base'
import { addToSequence } from '@klamm/protocol/batch-header'
import type { LoggedBatch, LoggedMarker } from './batch.ts'

/** One of the most recent batches that a producer wrote to the partition. */
export interface ProducerBatch {
  readonly firstSequence: number
  /** The sequence number of the last record in the batch (inclusive). */
  readonly lastSequence: number
  readonly baseOffset: number
  /** The offset of the last record in the batch (inclusive). */
  readonly lastOffset: number
  /** The greatest timestamp of the batch's records. */
  readonly timestamp: number
}

export interface ProducerEntry {
  readonly producerId: number
  readonly producerEpoch: number
  /** The producer's most recent batches, oldest first. There are at most five. */
  readonly batches: readonly ProducerBatch[]
  /** The timestamp of the last batch or transaction marker; -1 if none. */
  readonly lastTimestamp: number
  /** The epoch of the coordinator that wrote the last transaction marker; -1 if none. */
  readonly coordinatorEpoch: number
  /** The offset of the producer's last transaction marker, or -1 if there is none. */
  readonly lastMarkerOffset: number
  /** First offset of the open transaction; undefined if there is none. */
  readonly currentTxnFirstOffset: number | undefined
}

/**
 * The number of recent batches that are remembered for each producer. An idempotent producer has at
 * most this many requests in flight to a partition (max.in.flight.requests.per.connection), so a
 * retried batch is always among them.
 */
const maxRetainedBatches = 5

export class ProducerRecord {
  readonly producerId: number
  #producerEpoch = -1
  #batches: ProducerBatch[] = []
  #lastTimestamp = -1
  #coordinatorEpoch = -1
  #lastMarkerOffset = -1
  #lastSequencedOffset = -1
  #currentTxnFirstOffset: number | undefined
  #lastSeenMs = Number.NEGATIVE_INFINITY

  constructor(producerId: number) {
    this.producerId = producerId
  }

  static of(entry: ProducerEntry, wallMs: number): ProducerRecord {
    assert(entry.batches.length <= maxRetainedBatches, 'producer entry has too many batches')
    const producer = new ProducerRecord(entry.producerId)
    producer.#producerEpoch = entry.producerEpoch
    producer.#batches = [...entry.batches]
    producer.#lastTimestamp = entry.lastTimestamp
    producer.#coordinatorEpoch = entry.coordinatorEpoch
    producer.#lastMarkerOffset = entry.lastMarkerOffset
    producer.#lastSequencedOffset = entry.batches.at(-1)?.baseOffset ?? -1
    producer.#currentTxnFirstOffset = entry.currentTxnFirstOffset
    producer.#lastSeenMs = wallMs
    return producer
  }

  get producerEpoch(): number {
    return this.#producerEpoch
  }

  get coordinatorEpoch(): number {
    return this.#coordinatorEpoch
  }

  get currentTxnFirstOffset(): number | undefined {
    return this.#currentTxnFirstOffset
  }

  set currentTxnFirstOffset(offset: number | undefined) {
    this.#currentTxnFirstOffset = offset
  }

  get lastMarkerOffset(): number {
    return this.#lastMarkerOffset
  }

  /**
   * Whether a batch with sequence numbers has been seen from this producer. If false, the
   * producer's next sequence number is unknown: its state may have expired and then been re-created
   * by a transaction marker, which has no sequence number.
   */
  get hasSeenSequence(): boolean {
    return this.#lastSequencedOffset >= 0
  }

  /**
   * Lists the offsets of the log entries from which this producer's state can be rebuilt. These
   * entries are the producer's recent batches and its last transaction marker.
   */
  get sourceOffsets(): number[] {
    const offsets = this.#batches.map(({ baseOffset }) => baseOffset)
    // The producer may have no batch in its current epoch. In that case, list its last batch from
    // an earlier epoch. Without that batch, the rebuilt state would wrongly report
    // `hasSeenSequence` as false.
    if (offsets.length === 0 && this.hasSeenSequence) offsets.push(this.#lastSequencedOffset)
    if (this.#lastMarkerOffset >= 0) offsets.push(this.#lastMarkerOffset)
    return offsets
  }

  get lastSeenMs(): number {
    return this.#lastSeenMs
  }

  /**
   * The expected base sequence of the producer's next batch. It is 0 if the current epoch has no
   * batch yet, which happens when a transaction marker started the epoch.
   */
  get nextSequence(): number {
    const last = this.#batches.at(-1)
    return last === undefined ? 0 : addToSequence(last.lastSequence, 1)
  }

  /** Finds the recent batch that has exactly this first and last sequence number. */
  find(batch: {
    readonly producerEpoch: number
    readonly baseSequence: number
    readonly lastOffsetDelta: number
  }): ProducerBatch | undefined {
    if (batch.producerEpoch !== this.#producerEpoch) return undefined
    const lastSequence = addToSequence(batch.baseSequence, batch.lastOffsetDelta)
    for (const known of this.#batches) {
      if (known.firstSequence === batch.baseSequence && known.lastSequence === lastSequence) {
        return known
      }
    }
    return undefined
  }

  applied(batch: LoggedBatch, wallMs: number): void {
    this.#enterEpoch(batch.producerEpoch)
    // Transactional offset commits, which a coordinator writes, have no sequence numbers.
    if (batch.baseSequence >= 0) {
      this.#lastSequencedOffset = batch.baseOffset
      if (this.#batches.length === maxRetainedBatches) this.#batches.shift()
      this.#batches.push({
        firstSequence: batch.baseSequence,
        lastSequence: addToSequence(batch.baseSequence, batch.lastOffset - batch.baseOffset),
        baseOffset: batch.baseOffset,
        lastOffset: batch.lastOffset,
        timestamp: batch.maxTimestamp,
      })
    }
    if (batch.isTransactional) this.#currentTxnFirstOffset ??= batch.baseOffset
    this.#lastTimestamp = batch.maxTimestamp
    this.#lastSeenMs = Math.max(this.#lastSeenMs, wallMs)
  }

  appliedMarker(marker: LoggedMarker, wallMs: number): void {
    this.#enterEpoch(marker.producerEpoch)
    this.#currentTxnFirstOffset = undefined
    this.#coordinatorEpoch = marker.coordinatorEpoch
    this.#lastMarkerOffset = marker.offset
    this.#lastTimestamp = marker.timestamp
    this.#lastSeenMs = Math.max(this.#lastSeenMs, wallMs)
  }

  entry(): ProducerEntry {
    return {
      producerId: this.producerId,
      producerEpoch: this.#producerEpoch,
      batches: [...this.#batches],
      lastTimestamp: this.#lastTimestamp,
      coordinatorEpoch: this.#coordinatorEpoch,
      lastMarkerOffset: this.#lastMarkerOffset,
      currentTxnFirstOffset: this.#currentTxnFirstOffset,
    }
  }

  equals(other: ProducerRecord): boolean {
    return (
      this.#producerEpoch === other.#producerEpoch &&
      this.#lastTimestamp === other.#lastTimestamp &&
      this.#coordinatorEpoch === other.#coordinatorEpoch &&
      this.#currentTxnFirstOffset === other.#currentTxnFirstOffset &&
      this.#batches.length === other.#batches.length &&
      this.#batches.every((batch, i) => sameBatch(batch, other.#batches[i]))
    )
  }

  /**
   * If the producer epoch has changed, clears the recent batches, because sequence numbers restart
   * at 0 in every epoch.
   */
  #enterEpoch(producerEpoch: number): void {
    if (producerEpoch === this.#producerEpoch) return
    this.#producerEpoch = producerEpoch
    this.#batches = []
  }
}

function sameBatch(a: ProducerBatch, b: ProducerBatch | undefined): boolean {
  return (
    b !== undefined &&
    a.firstSequence === b.firstSequence &&
    a.lastSequence === b.lastSequence &&
    a.baseOffset === b.baseOffset &&
    a.lastOffset === b.lastOffset &&
    a.timestamp === b.timestamp
  )
}
