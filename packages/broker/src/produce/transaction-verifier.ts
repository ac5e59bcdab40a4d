// Before a transaction first writes to a partition, asks the transaction coordinator to verify that
// the partition is in the transaction (transaction protocol v1) or to add it (v2); see KIP-890. A
// write that the coordinator does not know of would never get a commit or abort marker, and would
// hold back the last stable offset forever.

import { type Clock, Deadline } from '@klamm/base/env'
import {
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type ErrorName,
  errorCodes,
  errorNameOf,
} from '@klamm/protocol'
import { maxPendingVerifications, verificationTimeoutMs } from '../limits.ts'
import type { Partition } from '../partition/partition.ts'

/** The transaction named by a producer's request, not yet verified by the coordinator. */
export interface TransactionClaim {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * The transaction protocol version, derived from the request's version. With 2 the coordinator
   * adds the partition to the transaction; with 1 it only verifies that the partition was added.
   */
  readonly transactionVersion: 1 | 2
}

/** Coordinator errors passed on to callers. All others become COORDINATOR_NOT_AVAILABLE. */
const knownErrors = [
  'NONE',
  'TRANSACTION_ABORTABLE',
  'INVALID_TXN_STATE',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'CONCURRENT_TRANSACTIONS',
  'COORDINATOR_NOT_AVAILABLE',
] as const satisfies readonly ErrorName[]

export type VerificationError = (typeof knownErrors)[number]

export interface Verified {
  readonly error: VerificationError
  /**
   * Whether the coordinator's response is still valid. Call this in the same tick as the append.
   * The response is invalid if one of these happened after the request was sent (KAFKA-15626):
   * - The partition's leader changed.
   * - A commit or abort marker was appended for the producer.
   */
  holds(): boolean
}

/** The leader of a `__transaction_state` partition, and its leader epoch. */
export interface CoordinatorLocation {
  readonly brokerId: number
  readonly coordinatorEpoch: number
}

export interface TransactionVerifierOptions {
  readonly clock: Clock
  /** Undefined while there is no coordinator. */
  readonly coordinatorOf: (transactionalId: string) => CoordinatorLocation | undefined
  /** Sends AddPartitionsToTxn v5 to a broker, which may be this one. */
  readonly send: (
    brokerId: number,
    request: AddPartitionsToTxnRequest,
    signal: AbortSignal,
  ) => Promise<AddPartitionsToTxnResponse>
  /** Aborted when the broker stops. */
  readonly signal: AbortSignal
}

/** The partitions of one transaction that are verified in the same request. */
interface Pending {
  readonly partitions: Set<Partition>
  /**
   * Resolves to the error code of each partition. `nameOf` builds the map's keys. A partition that
   * is missing from the map has failed with a retriable error.
   */
  readonly errors: Promise<ReadonlyMap<string, ErrorName>>
}

export class TransactionVerifier {
  readonly #options: TransactionVerifierOptions
  /** Requests that are sent at the end of the current tick. */
  readonly #unsent = new Map<string, Pending>()
  #waitingCount = 0

  constructor(options: TransactionVerifierOptions) {
    this.#options = options
  }

  /**
   * Verifies that the partition is part of the claimed transaction. Asks the coordinator only if
   * the transaction is not yet open in the partition. Never rejects.
   */
  async verify(partition: Partition, claim: TransactionClaim): Promise<Verified> {
    const first = await this.#attempt(partition, claim)
    // A commit or abort marker that arrives during verification invalidates the coordinator's
    // response. Under transaction protocol v2, the marker may belong to the producer's previous
    // transaction, because a producer can start the next one early. So verify once more.
    const isOvertaken = claim.transactionVersion === 2 && first.error === 'NONE' && !first.holds()
    return isOvertaken ? this.#attempt(partition, claim) : first
  }

  async #attempt(partition: Partition, claim: TransactionClaim): Promise<Verified> {
    const { leader, log } = partition
    const { logEndOffset } = log
    const holds = (): boolean =>
      leader !== undefined &&
      partition.leader === leader &&
      !log.producers.mayHaveMarkerFrom(claim.producerId, logEndOffset)
    if (log.producers.isInTransaction(claim)) return { error: 'NONE', holds }
    const coordinator = this.#options.coordinatorOf(claim.transactionalId)
    if (
      coordinator === undefined ||
      // Do not ask an outdated coordinator. It could confirm a transaction that its successor has
      // already ended.
      coordinator.coordinatorEpoch < log.producers.coordinatorEpochOf(claim.producerId) ||
      this.#waitingCount >= maxPendingVerifications
    ) {
      return { error: 'COORDINATOR_NOT_AVAILABLE', holds }
    }
    const pending = this.#pendingFor(coordinator.brokerId, claim)
    pending.partitions.add(partition)
    this.#waitingCount += 1
    const errors = await pending.errors
    this.#waitingCount -= 1
    const error = errors.get(nameOf(partition.topicName, partition.partitionIndex))
    return { error: toVerificationError(error), holds }
  }

  /**
   * Returns the unsent AddPartitionsToTxn request for this transaction, and creates the request if
   * needed. All partitions of one Produce request are thus verified together.
   *
   * Each transaction gets its own request. The coordinator delays its response until the producer's
   * previous transaction completes, which would hold up other transactions in a shared request.
   */
  #pendingFor(brokerId: number, claim: TransactionClaim): Pending {
    const { transactionalId, producerId, producerEpoch, transactionVersion } = claim
    const key = [brokerId, producerId, producerEpoch, transactionVersion, transactionalId].join(' ')
    let pending = this.#unsent.get(key)
    if (pending === undefined) {
      const partitions = new Set<Partition>()
      const errors = Promise.resolve().then(() => {
        this.#unsent.delete(key)
        return this.#sendVerification(brokerId, requestFor(claim, partitions))
      })
      pending = { partitions, errors }
      this.#unsent.set(key, pending)
    }
    return pending
  }

  async #sendVerification(brokerId: number, request: AddPartitionsToTxnRequest) {
    const { clock, send, signal } = this.#options
    using deadline = new Deadline(clock, verificationTimeoutMs, 'transaction verification', signal)
    // Any failure becomes a retriable error for the producer, so its cause can be ignored.
    const response = await send(brokerId, request, deadline.signal).catch(() => undefined)
    const errors = new Map<string, ErrorName>()
    if (response?.errorCode !== errorCodes.NONE) return errors
    for (const { name, resultsByPartition } of response.resultsByTransaction[0]?.topicResults ??
      []) {
      for (const { partitionIndex, partitionErrorCode } of resultsByPartition) {
        errors.set(nameOf(name, partitionIndex), errorNameOf(partitionErrorCode))
      }
    }
    return errors
  }
}

function requestFor(
  { transactionalId, producerId, producerEpoch, transactionVersion }: TransactionClaim,
  partitions: Iterable<Partition>,
): AddPartitionsToTxnRequest {
  const byTopic = new Map<string, number[]>()
  for (const { topicName, partitionIndex } of partitions) {
    const indexes = byTopic.get(topicName) ?? []
    indexes.push(partitionIndex)
    byTopic.set(topicName, indexes)
  }
  const topics = [...byTopic].map(([name, indexes]) => ({ name, partitions: indexes }))
  const verifyOnly = transactionVersion === 1
  return {
    transactions: [{ transactionalId, producerId, producerEpoch, verifyOnly, topics }],
    v3AndBelowTransactionalId: '',
    v3AndBelowProducerId: 0,
    v3AndBelowProducerEpoch: 0,
    v3AndBelowTopics: [],
  }
}

function nameOf(topicName: string, partitionIndex: number): string {
  return `${partitionIndex} ${topicName}`
}

function toVerificationError(error: ErrorName | undefined): VerificationError {
  // A producer treats PRODUCER_FENCED as fatal, but its transaction may merely have timed out, so
  // return INVALID_PRODUCER_EPOCH instead.
  if (error === 'PRODUCER_FENCED') return 'INVALID_PRODUCER_EPOCH'
  return knownErrors.find(known => known === error) ?? 'COORDINATOR_NOT_AVAILABLE'
}
