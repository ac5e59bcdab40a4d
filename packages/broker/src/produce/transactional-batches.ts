// Decides whether a client's transactional batch may be appended, which can require asking the
// transaction coordinator. For a rejected batch, picks an error that suits the Produce version.

import { present } from '@klamm/base'
import { maxRejectedSequences } from '../limits.ts'
import { type Admitted, type NotAppended, refused, type TransactionProof } from './append.ts'
import type { TransactionVerifier, Verified } from './transaction-verifier.ts'

export class TransactionalBatches {
  readonly #verifier: TransactionVerifier
  /**
   * The lowest sequence number that was rejected with a retriable error during transaction
   * verification. There is one entry per partition, producer id and epoch.
   *
   * A partition that has no state for a producer may accept any first sequence number. Without this
   * map, a later batch could then be appended before the rejected batch is retried (KAFKA-14920).
   */
  readonly #rejected = new Map<string, number>()

  constructor(verifier: TransactionVerifier) {
    this.#verifier = verifier
  }

  /** Whether the batch can be appended right now without verification. */
  isInTransaction({ partition, header }: Admitted): boolean {
    return partition.log.producers.isInTransaction(header)
  }

  verify(admitted: Admitted): Promise<Verified> {
    const { producerId, producerEpoch } = admitted.header
    const { transactionalId, transactionVersion } = transactionOf(admitted)
    const claim = { transactionalId, producerId, producerEpoch, transactionVersion }
    return this.#verifier.verify(admitted.partition, claim)
  }

  /**
   * Decides from the transaction coordinator's response whether the batch may be appended. Returns
   * a `TransactionProof` if so, and a rejection otherwise. Call this in the same tick as the
   * append, so that the transaction cannot end in between.
   */
  proofOf(admitted: Admitted, verified: Verified): TransactionProof | NotAppended {
    const { baseSequence } = admitted.header
    const key = keyOf(admitted)
    const lowest = Math.min(baseSequence, this.#rejected.get(key) ?? baseSequence)
    const rejection = rejectionOf(admitted, verified)
    if (rejection === undefined) {
      if (baseSequence === lowest) this.#rejected.delete(key)
      // Only transaction protocol v1 allows a first sequence number other than 0. Under v2, every
      // transaction gets a new producer epoch, so sequence numbers restart at 0.
      const isV1 = transactionOf(admitted).transactionVersion === 1
      return { error: 'NONE', mayStartAtAnySequence: isV1 && baseSequence === lowest }
    }
    if (rejection.error === 'NOT_ENOUGH_REPLICAS') this.#noteRejected(key, lowest)
    return rejection
  }

  #noteRejected(key: string, sequence: number): void {
    this.#rejected.set(key, sequence)
    if (this.#rejected.size <= maxRejectedSequences) return
    const [oldest = key] = this.#rejected.keys()
    this.#rejected.delete(oldest)
  }
}

function rejectionOf(admitted: Admitted, { error, holds }: Verified): NotAppended | undefined {
  if (error === 'NONE' && holds()) return undefined
  const { transactionalId, transactionVersion, knowsAbortable } = transactionOf(admitted)
  const { producerId, producerEpoch } = admitted.header
  const producer = `producer ${producerId} with epoch ${producerEpoch}`
  // Use NOT_ENOUGH_REPLICAS to make the client retry. Every client retries that error, whereas
  // older clients treat coordinator errors in a Produce response as fatal.
  const retry = 'NOT_ENOUGH_REPLICAS'
  switch (error) {
    case 'NONE':
      return refused(retry, `a transaction of ${producer} ended during verification`)
    case 'COORDINATOR_NOT_AVAILABLE':
      return refused(retry, `the coordinator of '${transactionalId}' is not available`)
    case 'CONCURRENT_TRANSACTIONS':
      return refused(
        transactionVersion === 2 ? error : retry,
        `the previous transaction of '${transactionalId}' is not complete yet`,
      )
    case 'TRANSACTION_ABORTABLE':
    case 'INVALID_TXN_STATE':
      return refused(
        knowsAbortable ? error : 'INVALID_TXN_STATE',
        `the partition was not added to an ongoing transaction of '${transactionalId}'`,
      )
    case 'INVALID_PRODUCER_EPOCH':
    case 'INVALID_PRODUCER_ID_MAPPING':
      return refused(error, `${producer} is not the current producer of '${transactionalId}'`)
  }
}

function transactionOf({ options }: Admitted) {
  return present(options.transaction, 'a transactional batch must have a transactional id')
}

function keyOf({ partition, header }: Admitted): string {
  return `${partition.key} ${header.producerId} ${header.producerEpoch}`
}
