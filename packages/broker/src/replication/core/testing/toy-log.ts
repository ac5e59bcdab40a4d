// An in-memory partition log for the replica set simulation, which distinguishes visible from
// durable records. Batches are shared objects, so two logs agree where they hold the same objects.

import { assert, type Random } from '@klamm/base'
import { type EpochCache, epochCacheOf } from '../../../log/core/epoch-cache.ts'
import type { ProducerSnapshot, ProducerStates } from '../../../log/core/producer-state.ts'
import type { Parts } from './parts.ts'

export interface ToyBatch {
  /** Identifies the batch that the client sent. Retries have the same id. */
  readonly id: number
  readonly baseOffset: number
  readonly lastOffset: number
  readonly lastOffsetDelta: number
  readonly partitionLeaderEpoch: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly maxTimestamp: number
  readonly isTransactional: false
  /** The number of batches that preceded this one in the log to which it was first appended. */
  readonly index: number
}

/** The state of a log at its log start offset. */
export interface LogBeginning {
  readonly logStartOffset: number
  readonly firstIndex: number
  /** The producer state built from the deleted records. */
  readonly producers: ProducerSnapshot
}

export class ToyLog {
  readonly #parts: Parts
  readonly epochs: EpochCache
  producers: ProducerStates
  /** The producer state at the log start offset, which retention must preserve. */
  #producersAtStart: ProducerSnapshot = { offset: 0, producers: [] }
  #batches: ToyBatch[] = []
  /** Index of the first batch, or of the next one when there is none. */
  #firstIndex = 0
  #logStartOffset = 0
  #durableEndOffset = 0
  /** The deleted batches that a crash would restore, until their deletion is flushed. */
  #deleted: { readonly beginning: LogBeginning; readonly batches: ToyBatch[] } | undefined
  /** Counts the changes other than appends and flushes. */
  #cuts = 0
  #version = 0

  constructor(parts: Parts) {
    this.#parts = parts
    this.epochs = parts.newEpochs()
    this.producers = parts.newProducers()
  }

  get batches(): readonly ToyBatch[] {
    return this.#batches
  }

  get logStartOffset(): number {
    return this.#logStartOffset
  }

  get logEndOffset(): number {
    const last = this.#batches.at(-1)
    return last === undefined ? this.#logStartOffset : last.lastOffset + 1
  }

  get durableEndOffset(): number {
    return this.#durableEndOffset
  }

  get isDurable(): boolean {
    return this.#deleted === undefined && this.#durableEndOffset === this.logEndOffset
  }

  /** Increases whenever the batches or the durable end offset change. */
  get version(): number {
    return this.#version
  }

  get firstIndex(): number {
    return this.#firstIndex
  }

  get nextIndex(): number {
    return this.#firstIndex + this.#batches.length
  }

  append(batch: ToyBatch): void {
    assert(batch.baseOffset === this.logEndOffset, 'offsets must be contiguous')
    assert(batch.index === this.nextIndex, 'batch indexes must be contiguous')
    this.#batches.push(batch)
    this.epochs.assign(batch.partitionLeaderEpoch, batch.baseOffset)
    this.producers.applied(batch, 0)
    this.#version += 1
  }

  read(fromOffset: number, maxBatches: number): ToyBatch[] {
    return this.#batches.filter(batch => batch.lastOffset >= fromOffset).slice(0, maxBatches)
  }

  /**
   * Starts a flush. The returned function completes it, or returns false if batches have been
   * removed from the log in the meantime.
   */
  flush(): () => boolean {
    const cuts = this.#cuts
    const endOffset = this.logEndOffset
    return () => {
      if (cuts !== this.#cuts) return false
      this.#durableEndOffset = Math.max(this.#durableEndOffset, endOffset)
      this.#deleted = undefined
      this.#version += 1
      return true
    }
  }

  /** Truncates durably. A batch that spans `toOffset` is removed entirely. */
  truncate(toOffset: number): void {
    this.#batches = this.#batches.filter(batch => batch.lastOffset < toOffset)
    const endOffset = this.logEndOffset
    this.#durableEndOffset = endOffset
    this.#deleted = undefined
    this.epochs.truncateFromEnd(endOffset)
    this.#changed()
    if (!this.producers.truncate(endOffset)) this.rebuildProducers()
  }

  get beginning(): LogBeginning {
    const producers = this.#producersAtStart
    return { logStartOffset: this.#logStartOffset, firstIndex: this.#firstIndex, producers }
  }

  /** Durably empties the log, and adopts the start state of another log. */
  restart(beginning: LogBeginning): void {
    this.#batches = []
    this.#begin(beginning)
    this.#durableEndOffset = beginning.logStartOffset
    this.#deleted = undefined
    this.epochs.clear()
    this.rebuildProducers()
    this.#changed()
  }

  /** Simulates retention: deletes the batches that lie entirely before `offset`. */
  advanceStart(offset: number): void {
    this.#deleted ??= { beginning: this.beginning, batches: [] }
    const states = this.#parts.newProducers()
    states.restore(this.#producersAtStart, 0)
    while ((this.#batches[0]?.lastOffset ?? offset) < offset) {
      const [dropped] = this.#batches.splice(0, 1)
      if (dropped === undefined) break
      states.applied(dropped, 0)
      this.#deleted.batches.push(dropped)
      this.#firstIndex += 1
    }
    this.#producersAtStart = states.snapshot()
    this.#logStartOffset = offset
    this.epochs.truncateFromStart(offset, this.logEndOffset)
    this.#changed()
  }

  /** Loses the unflushed batches, except for a random prefix of them. */
  crash(random: Random): void {
    const undurable = this.#batches.filter(batch => batch.baseOffset >= this.#durableEndOffset)
    const kept = undurable[random.below(undurable.length + 1)]
    this.#cutTo(kept?.baseOffset ?? this.logEndOffset)
  }

  /**
   * May also lose flushed batches, as if the disk had ignored a flush or none had been requested.
   */
  lose(random: Random): void {
    const lost = this.#batches[random.below(this.#batches.length + 1)]
    this.#cutTo(lost?.baseOffset ?? this.logEndOffset)
  }

  rebuildProducers(): void {
    this.producers = this.rebuiltProducers()
  }

  rebuiltProducers(): ProducerStates {
    const states = this.#parts.newProducers()
    states.restore(this.#producersAtStart, 0)
    for (const batch of this.#batches) states.applied(batch, 0)
    return states
  }

  rebuiltEpochs(): EpochCache {
    return epochCacheOf(this.#batches, this.#logStartOffset)
  }

  #begin({ logStartOffset, firstIndex, producers }: LogBeginning): void {
    this.#firstIndex = firstIndex
    this.#logStartOffset = logStartOffset
    this.#producersAtStart = producers
  }

  #cutTo(offset: number): void {
    if (this.#deleted !== undefined) {
      this.#batches.unshift(...this.#deleted.batches)
      this.#begin(this.#deleted.beginning)
      this.#deleted = undefined
    }
    this.#batches = this.#batches.filter(batch => batch.baseOffset < offset)
    this.#durableEndOffset = this.logEndOffset
    this.epochs.clear()
    for (const batch of this.#batches) {
      this.epochs.assign(batch.partitionLeaderEpoch, batch.baseOffset)
    }
    this.rebuildProducers()
    this.#changed()
  }

  #changed(): void {
    this.#cuts += 1
    this.#version += 1
  }
}
