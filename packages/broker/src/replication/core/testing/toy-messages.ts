// The messages that simulated brokers and producers exchange.

import type { ErrorName } from '@klamm/protocol/errors'
import type { ProducedBatch } from '../../../log/core/producer-state.ts'
import type { FetchedPartition } from '../../../partition/core/partition-follower.ts'
import type { LogBeginning, ToyBatch } from './toy-log.ts'

/** A produce request: one batch and the identity of its producer. */
export interface ToyProduce extends ProducedBatch {
  readonly id: number
  readonly isTransactional: false
}

export interface ToyProduceAnswer {
  readonly error: ErrorName
  /** -1 if the request failed. */
  readonly baseOffset: number
}

export interface FetchAnswer extends Omit<FetchedPartition, 'batches'> {
  readonly batches: readonly ToyBatch[]
  /**
   * The leader's state at its log start offset. A follower that resets its log copies the producer
   * snapshot from here.
   */
  readonly beginning: LogBeginning
}
