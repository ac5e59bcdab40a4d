// Aborts hanging transactions in the partitions that this broker leads: those that have outlived
// transaction.max.timeout.ms and that no coordinator knows
// (docs/internals/design/coordinators.md#verifying-transactional-writes).

import { type Clock, Deadline, type Logger, TaskScope } from '@klamm/base/env'
import { errorCodes, ListTransactions, WriteTxnMarkers } from '@klamm/protocol'
import { markerTimeoutMs } from '../../limits.ts'
import type { ProducerEntry } from '../../log/core/producer-record.ts'
import { type MetadataImage, noLeader, transactionsTopic } from '../../metadata/index.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { Partition } from '../../partition/partition.ts'
import { type CoordinatorAnswer, isUnknownToCoordinators } from './core/hanging.ts'

export interface HangingTransactionsOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly log: Logger
  readonly image: () => MetadataImage
  /** All online replicas. */
  readonly partitions: Iterable<Partition> & { readonly hasSeenTransactions: boolean }
  readonly maxTimeoutMs: number
  readonly send: SendToBroker
  readonly onFailure: (error: unknown) => void
}

/** The partitions are checked 15 times per maximum timeout, by default once a minute. */
const checksPerTimeout = 15
const checkIntervalMs = { min: 500, max: 60_000 }

/** Starts the periodic check. Disposing of the result stops it. */
export function startHangingTransactionCheck(options: HangingTransactionsOptions): AsyncDisposable {
  const check = new HangingTransactions(options)
  const scope = new TaskScope((_task, error) => options.onFailure(error))
  scope.spawn('hanging transactions', signal => check.run(signal))
  return scope
}

export class HangingTransactions {
  readonly #options: HangingTransactionsOptions

  constructor(options: HangingTransactionsOptions) {
    this.#options = options
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, partitions, maxTimeoutMs } = this.#options
    const { min, max } = checkIntervalMs
    const isLate = (partition: Partition): boolean =>
      partition.leader !== undefined && partition.oldestTransactionMs > maxTimeoutMs
    for (;;) {
      await clock.sleep(Math.max(min, Math.min(max, maxTimeoutMs / checksPerTimeout)), signal)
      if (!partitions.hasSeenTransactions) continue
      for (const partition of [...partitions].filter(isLate)) {
        while (isLate(partition) && (await this.#abortOldestIfHanging(partition, signal)));
      }
    }
  }

  /** Whether no coordinator has a transaction of this producer that contains the partition. */
  async isUnknown(partition: Partition, producerId: number, signal: AbortSignal): Promise<boolean> {
    const shards = this.#options.image().topics.byName(transactionsTopic)?.partitions ?? []
    const leaders = new Set(shards.map(({ leader }) => leader))
    if (leaders.has(noLeader)) return false
    const asked = [...leaders].map(id => this.#ask(id, partition, producerId, signal))
    const leaderEpochs = shards.map(({ leaderEpoch }) => leaderEpoch)
    return isUnknownToCoordinators(leaderEpochs, await Promise.all(asked))
  }

  async #abortOldestIfHanging(partition: Partition, signal: AbortSignal): Promise<boolean> {
    const { leader, log, topicName: topic, partitionIndex } = partition
    const producer = log.producers.producer(log.transactions.oldestProducerId ?? -1)
    if (producer === undefined) return false
    const { producerId, currentTxnFirstOffset: startOffset } = producer
    using deadline = new Deadline(this.#options.clock, markerTimeoutMs, 'transaction check', signal)
    if (!(await this.isUnknown(partition, producerId, deadline.signal))) return false
    // A marker may have ended the transaction meanwhile, and a new batch belongs to a transaction
    // that began after the coordinators responded.
    const now = log.producers.producer(producerId)
    if (partition.leader !== leader || now?.currentTxnFirstOffset !== startOffset) return false
    if (now?.batches.at(-1)?.lastOffset !== producer.batches.at(-1)?.lastOffset) return false
    if (!(await this.#abort(partition, producer, deadline.signal))) return false
    const fields = { topic, partition: partitionIndex, producerId, startOffset }
    this.#options.log.warn('aborted a hanging transaction that no coordinator knows', fields)
    return true
  }

  /** A broker that fails, or is too old to name its shards, answers for no shard. */
  async #ask(
    brokerId: number,
    { topicName, partitionIndex }: Partition,
    producerId: number,
    signal: AbortSignal,
  ): Promise<CoordinatorAnswer> {
    const request = {
      stateFilters: [],
      producerIdFilters: [producerId],
      durationFilter: -1,
      transactionalIdPattern: null,
      klammTopic: topicName,
      klammPartition: partitionIndex,
    }
    const { send } = this.#options
    const response = await send(brokerId, ListTransactions, 2, request, signal).catch(() => null)
    if (response?.errorCode !== errorCodes.NONE) return { isKnown: false, shards: [] }
    return { isKnown: response.transactionStates.length > 0, shards: response.klammShards }
  }

  /** Appends the marker before its first await, and resolves with true once it is committed. */
  async #abort(
    { topicName, partitionIndex }: Partition,
    { producerId, producerEpoch, coordinatorEpoch }: ProducerEntry,
    signal: AbortSignal,
  ): Promise<boolean> {
    const marker = {
      producerId,
      producerEpoch,
      transactionResult: false,
      topics: [{ name: topicName, partitionIndexes: [partitionIndex] }],
      coordinatorEpoch: Math.max(0, coordinatorEpoch),
      transactionVersion: 0,
    }
    const { brokerId, send } = this.#options
    const response = await send(brokerId, WriteTxnMarkers, 2, { markers: [marker] }, signal).catch(
      () => null,
    )
    return response?.markers[0]?.topics[0]?.partitions[0]?.errorCode === errorCodes.NONE
  }
}
