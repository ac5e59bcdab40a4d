// A transaction coordinator on the fake cluster, for one transactional id. It assigns epochs,
// rejects stale ones and applies committed offsets; tests script everything else.

import {
  AddOffsetsToTxn,
  AddPartitionsToTxn,
  type ApiSchema,
  ApiVersions,
  apiSchemas,
  DescribeJobs,
  EndTxn,
  type ErrorName,
  errorCodes,
  InitProducerId,
  isTransactionalBatch,
  Produce,
  type RequestOf,
  type ResponseOf,
  readBatchHeader,
  TxnOffsetCommit,
} from '@klamm/protocol'
import { versionsResponse } from '../../../testing/default-answers.ts'
import type { FakeCluster } from '../../../testing/fake-cluster.ts'
import { responseWith } from '../../../testing/response-with.ts'
import type { ProducerIdentity } from '../../accumulator/batch.ts'
import { refusal } from '../../testing/stored.ts'
import { type TransactionVersion, unknownProducer } from '../core/transaction-machine.ts'

const traced = [
  InitProducerId,
  AddPartitionsToTxn,
  AddOffsetsToTxn,
  Produce,
  TxnOffsetCommit,
  EndTxn,
]

export class FakeTransactions {
  /** Undefined after `expire`. */
  producerId: number | undefined = 7
  epoch = -1
  maxTimeoutMs = 900_000
  /** The epoch that the last timeout ended, which InitProducerId may still bump (KIP-588). */
  #timedOutEpoch: number | undefined
  /** `commit` or `abort` for each accepted EndTxn request. */
  readonly ended: string[] = []
  /** The offsets of committed transactions, in order. */
  readonly committed: number[] = []
  readonly #cluster: FakeCluster
  #pending: number[] = []

  constructor(cluster: FakeCluster, version: TransactionVersion) {
    this.#cluster = cluster
    const feature = {
      name: 'transaction.version',
      minVersionLevel: version,
      maxVersionLevel: version,
    }
    const versions = versionsResponse({
      schemas: apiSchemas.filter(schema => schema !== DescribeJobs),
      rangeOf: ({ versions }) => versions,
    })
    cluster.on(ApiVersions, () => ({
      ...versions,
      finalizedFeaturesEpoch: 1,
      finalizedFeatures: [feature],
    }))
    cluster.on(InitProducerId, request => {
      if (request.transactionTimeoutMs > this.maxTimeoutMs) {
        return withError(InitProducerId, 'INVALID_TRANSACTION_TIMEOUT')
      }
      const isAllowed =
        request.producerId < 0 ||
        this.producerId === undefined ||
        request.producerEpoch === this.#timedOutEpoch ||
        this.#check(request) === 'NONE'
      if (!isAllowed) return withError(InitProducerId, 'PRODUCER_FENCED')
      this.producerId ??= 100
      this.epoch += 1
      this.#timedOutEpoch = undefined
      return { ...withError(InitProducerId, 'NONE'), ...this.#identity }
    })
    cluster.on(AddPartitionsToTxn, request => {
      const { v3AndBelowProducerId: producerId, v3AndBelowProducerEpoch: producerEpoch } = request
      return partitionsAdded(request, this.#check({ producerId, producerEpoch }))
    })
    cluster.on(Produce, request => {
      const batch = request.topicData[0]?.partitionData[0]?.records?.[0]
      const error = batch && this.#check(readBatchHeader(batch))
      return error === unknownProducer ? refusal(request, error) : undefined
    })
    cluster.on(AddOffsetsToTxn, request => withError(AddOffsetsToTxn, this.#check(request)))
    cluster.on(TxnOffsetCommit, request => {
      if (this.#check(request) === unknownProducer)
        return offsetsCommitted(request, unknownProducer)
      for (const { partitions } of request.topics) {
        for (const { committedOffset } of partitions) this.#pending.push(committedOffset)
      }
      return offsetsCommitted(request, 'NONE')
    })
    cluster.on(EndTxn, ({ committed, ...producer }, context) => {
      const error = this.#check(producer)
      if (error !== 'NONE') return withError(EndTxn, error)
      this.ended.push(committed ? 'commit' : 'abort')
      if (committed) this.committed.push(...this.#pending)
      this.#pending = []
      if (context.version >= 5) this.epoch += 1
      return { throttleTimeMs: 0, errorCode: 0, ...this.#identity }
    })
  }

  /** Forgets the transactional id, as after `transactional.id.expiration.ms`. */
  expire(): void {
    this.producerId = undefined
    this.epoch = -1
    this.#pending = []
  }

  /** Aborts the open transaction, as after its timeout. */
  timeOut(): void {
    this.#timedOutEpoch = this.epoch++
    this.#pending = []
  }

  /** The transactional requests in order of arrival, such as `EndTxn v4`. */
  get trace(): string[] {
    return traced
      .flatMap((schema: ApiSchema) => this.#cluster.requests(schema))
      .sort((a, b) => a.atMs - b.atMs)
      .map(({ schema, version }) => `${schema.name} v${version}`)
  }

  /** `epoch:sequence` of each stored batch; throws if one is not transactional. */
  numbers(topic: string, partition = 0): string[] {
    return this.#cluster.batches(topic, partition).map(batch => {
      const header = readBatchHeader(batch)
      if (!isTransactionalBatch(header)) throw new Error('the batch is not transactional')
      return `${header.producerEpoch}:${header.baseSequence}`
    })
  }

  get #identity(): ProducerIdentity {
    return { producerId: this.producerId ?? -1, producerEpoch: this.epoch }
  }

  #check({ producerId, producerEpoch }: ProducerIdentity): ErrorName {
    if (producerId !== this.producerId) return unknownProducer
    return producerEpoch === this.epoch ? 'NONE' : 'PRODUCER_FENCED'
  }
}

export function withError<S extends ApiSchema>(schema: S, error: ErrorName): ResponseOf<S> {
  return responseWith(schema, { errorCode: errorCodes[error] })
}

export function partitionsAdded(request: RequestOf<typeof AddPartitionsToTxn>, error: ErrorName) {
  const partitionErrorCode = errorCodes[error]
  return responseWith(AddPartitionsToTxn, {
    resultsByTopicV3AndBelow: request.v3AndBelowTopics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map(partitionIndex => ({
        partitionIndex,
        partitionErrorCode,
      })),
    })),
  })
}

export function offsetsCommitted(request: RequestOf<typeof TxnOffsetCommit>, error: ErrorName) {
  const errorCode = errorCodes[error]
  return responseWith(TxnOffsetCommit, {
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  })
}
