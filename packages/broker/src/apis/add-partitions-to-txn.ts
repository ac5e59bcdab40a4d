// AddPartitionsToTxn (24, KIP-98): adds partitions to a transaction before the producer sends its
// first batch to them.
//
// Producers use versions up to v3; v2 adds PRODUCER_FENCED (KIP-588). From v4 on, the sender is a
// partition leader, and one request can cover several transactions. The leader either verifies that
// a partition is in a transaction, or adds it for a producer on transaction protocol v2 (KIP-890).

import {
  AddPartitionsToTxn,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type ErrorName,
  errorCodes,
  KafkaError,
} from '@klamm/protocol'
import { offsetsTopic } from '../coordinator/group/group-config.ts'
import { isInternalTopic } from '../metadata/index.ts'
import { handler, type RequestContext } from '../request/handler.ts'
import { fencedCode } from './fenced-code.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'transactions' | 'metadata'>
type Entry = AddPartitionsToTxnRequest['transactions'][number]
type ErrorOf = (topic: string, partitionIndex: number) => ErrorName

export const addPartitionsToTxn = handler({
  schema: AddPartitionsToTxn,
  versions: [0, 5],
  async handle(needs: Needs, context, request) {
    const { apiVersion } = context
    const results = entriesOf(request, apiVersion).map(async entry => {
      const errorOf = await run(needs, context, entry).catch((error: unknown): ErrorOf => {
        if (!(error instanceof KafkaError)) throw error
        return () => error.errorName
      })
      return resultOf(entry, (topic, index) => fencedCode(errorOf(topic, index), apiVersion >= 2))
    })
    return response(await Promise.all(results), errorCodes.NONE, apiVersion)
  },
  refuse(request, errorCode, { apiVersion }) {
    const results = entriesOf(request, apiVersion).map(entry => resultOf(entry, () => errorCode))
    return response(results, errorCode, apiVersion)
  },
})

function entriesOf(request: AddPartitionsToTxnRequest, apiVersion: number): readonly Entry[] {
  if (apiVersion >= 4) return request.transactions
  return [
    {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: request.v3AndBelowTopics,
    },
  ]
}

async function run(needs: Needs, context: RequestContext, entry: Entry): Promise<ErrorOf> {
  const { transactionalId, producerId, producerEpoch, verifyOnly, topics } = entry
  const partitions = new Map<string, Set<number>>()
  for (const { name, partitions: indexes } of topics) {
    for (const index of indexes) {
      if (problemWith(needs, context, name, index) !== undefined) {
        // Either all partitions are added, or none is.
        return (topic, i) => problemWith(needs, context, topic, i) ?? 'OPERATION_NOT_ATTEMPTED'
      }
      partitions.set(name, (partitions.get(name) ?? new Set<number>()).add(index))
    }
  }
  const connectionId = context.apiVersion < 4 ? context.connectionId : undefined
  const request = { transactionalId, producerId, producerEpoch, partitions, connectionId }
  if (!verifyOnly) {
    const { error } = await needs.transactions.addPartitions(request, context.signal)
    return () => error
  }
  const reply = await needs.transactions.verifyPartitions(request, context.signal)
  if (reply.error !== 'NONE') return () => reply.error
  return (topic, index) =>
    reply.partitions.get(topic)?.has(index) ? 'NONE' : 'TRANSACTION_ABORTABLE'
}

function problemWith(
  { metadata }: Needs,
  { access, apiVersion }: RequestContext,
  topic: string,
  partitionIndex: number,
): ErrorName | undefined {
  // From v4 on, the sender is a broker, which has already checked the producer's permissions.
  if (apiVersion < 4 && !access.may('write', 'topic', topic)) return 'TOPIC_AUTHORIZATION_FAILED'
  // __consumer_offsets is the only internal topic that can be part of a transaction.
  if (topic !== offsetsTopic && isInternalTopic(topic)) return 'INVALID_TOPIC_EXCEPTION'
  const partition = metadata.image.topics.byName(topic)?.partitions[partitionIndex]
  return partition === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : undefined
}

function resultOf(
  { transactionalId, topics }: Entry,
  codeOf: (topic: string, partitionIndex: number) => number,
) {
  const topicResults = topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map(partitionIndex => {
      return { partitionIndex, partitionErrorCode: codeOf(name, partitionIndex) }
    }),
  }))
  return { transactionalId, topicResults }
}

function response(
  results: AddPartitionsToTxnResponse['resultsByTransaction'],
  errorCode: number,
  apiVersion: number,
): AddPartitionsToTxnResponse {
  const isBatch = apiVersion >= 4
  return {
    throttleTimeMs: 0,
    errorCode: isBatch ? errorCode : errorCodes.NONE,
    resultsByTransaction: isBatch ? results : [],
    resultsByTopicV3AndBelow: isBatch ? [] : (results[0]?.topicResults ?? []),
  }
}
