// The in-memory log of a partition in the fake cluster: batches, offsets and sequence numbers.

import {
  type ErrorName,
  firstRecordAtOrAfter,
  isControlBatch,
  isTransactionalBatch,
  lastOffsetOf,
  lastSequenceOf,
  patchBatchStart,
  readBatchHeader,
  readMarker,
} from '@klamm/protocol'

interface StoredBatch {
  readonly bytes: Uint8Array
  readonly baseOffset: number
  /** Inclusive. */
  readonly lastOffset: number
}

interface ProducerState {
  epoch: number
  lastSequence: number
  /** The sequence numbers and base offsets of the last five batches, which brokers also retain. */
  readonly batches: {
    readonly baseSequence: number
    readonly lastSequence: number
    readonly baseOffset: number
  }[]
}

interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

export type Appended = { readonly baseOffset: number } | { readonly error: ErrorName }

export class FakeLog {
  readonly #batches: StoredBatch[] = []
  readonly #producers = new Map<number, ProducerState>()
  readonly #takesAnySequence: boolean
  logStartOffset = 0
  logEndOffset = 0

  /** If `takesAnySequence` is false, an unknown producer must start at sequence number 0. */
  constructor(takesAnySequence: boolean) {
    this.#takesAnySequence = takesAnySequence
  }

  get batches(): readonly Uint8Array[] {
    return this.#batches.map(({ bytes }) => bytes)
  }

  /** Appends one batch, and validates its sequence numbers as a broker does (KIP-98). */
  append(batch: Uint8Array, leaderEpoch: number): Appended {
    const bytes = batch.slice()
    const header = readBatchHeader(bytes)
    const isChecked = header.producerId >= 0 && !isControlBatch(header)
    if (isChecked) {
      const refused = this.#checkSequence(header)
      if (refused !== undefined) return refused
    }
    const baseOffset = this.logEndOffset
    const stored = patchBatchStart(bytes, baseOffset, leaderEpoch)
    const lastOffset = lastOffsetOf(stored)
    this.#batches.push({ bytes, baseOffset, lastOffset })
    this.logEndOffset = lastOffset + 1
    if (isChecked) this.#remember(header, baseOffset)
    return { baseOffset }
  }

  /**
   * Returns the batches from the one that contains `offset` up to `endOffset`, limited to
   * `maxBytes`. The first batch is returned even if it exceeds that limit.
   */
  read(offset: number, maxBytes: number, endOffset = this.logEndOffset): Uint8Array[] {
    const chunks: Uint8Array[] = []
    let bytes = 0
    for (const batch of this.#batches) {
      if (batch.lastOffset < offset) continue
      if (batch.baseOffset >= endOffset) break
      if (chunks.length > 0 && bytes + batch.bytes.length > maxBytes) break
      chunks.push(batch.bytes)
      bytes += batch.bytes.length
    }
    return chunks
  }

  /** The last stable offset and aborted transactions, for read_committed consumers (KIP-98). */
  transactions(): { lastStableOffset: number; aborted: AbortedTransaction[] } {
    const open = new Map<number, number>()
    const aborted: AbortedTransaction[] = []
    for (const { bytes, baseOffset } of this.#batches) {
      const header = readBatchHeader(bytes)
      const { producerId } = header
      if (!isTransactionalBatch(header)) continue
      const firstOffset = open.get(producerId)
      if (!isControlBatch(header)) open.set(producerId, firstOffset ?? baseOffset)
      else {
        open.delete(producerId)
        const isAborted = readMarker(bytes, header)?.isCommit === false
        if (isAborted && firstOffset !== undefined) aborted.push({ producerId, firstOffset })
      }
    }
    return { lastStableOffset: Math.min(this.logEndOffset, ...open.values()), aborted }
  }

  /** Offset and timestamp for a ListOffsets timestamp; -1 for both when there is none. */
  lookUp(timestamp: number, isReadCommitted = false): { offset: number; timestamp: number } {
    const { lastStableOffset } = this.transactions()
    const endOffset = isReadCommitted ? lastStableOffset : this.logEndOffset
    if (timestamp === -1) return { offset: endOffset, timestamp: -1 }
    if (timestamp === -2) return { offset: this.logStartOffset, timestamp: -1 }
    for (const { bytes, lastOffset } of this.#batches) {
      if (lastOffset < this.logStartOffset) continue
      const found = firstRecordAtOrAfter(bytes, timestamp)
      if (found !== undefined) return found
    }
    return { offset: -1, timestamp: -1 }
  }

  /** Clears all producer state, as happens when retention has deleted every record. */
  forgetProducers(): void {
    this.#producers.clear()
  }

  #checkSequence(header: ReturnType<typeof readBatchHeader>): Appended | undefined {
    const { producerId, producerEpoch, baseSequence } = header
    const state = this.#producers.get(producerId)
    if (state === undefined) {
      if (baseSequence === 0 || this.#takesAnySequence) return undefined
      return { error: 'OUT_OF_ORDER_SEQUENCE_NUMBER' }
    }
    if (producerEpoch < state.epoch) return { error: 'INVALID_PRODUCER_EPOCH' }
    if (producerEpoch > state.epoch) {
      return baseSequence === 0 ? undefined : { error: 'OUT_OF_ORDER_SEQUENCE_NUMBER' }
    }
    const lastSequence = lastSequenceOf(header)
    const known = state.batches.find(batch => {
      return batch.baseSequence === baseSequence && batch.lastSequence === lastSequence
    })
    if (known !== undefined) return { baseOffset: known.baseOffset }
    const next = (state.lastSequence + 1) % 0x8000_0000
    return baseSequence === next ? undefined : { error: 'OUT_OF_ORDER_SEQUENCE_NUMBER' }
  }

  #remember(header: ReturnType<typeof readBatchHeader>, baseOffset: number): void {
    const { producerId, producerEpoch, baseSequence } = header
    let state = this.#producers.get(producerId)
    if (state === undefined || state.epoch !== producerEpoch) {
      state = { epoch: producerEpoch, lastSequence: -1, batches: [] }
      this.#producers.set(producerId, state)
    }
    const lastSequence = lastSequenceOf(header)
    state.lastSequence = lastSequence
    state.batches.push({ baseSequence, lastSequence, baseOffset })
    if (state.batches.length > 5) state.batches.shift()
  }
}
