// Serializes the records of a transaction shard in Kafka's __transaction_state format, so that
// Kafka's tools can read them.

import { present } from '@klamm/base'
import {
  decodeTransactionLogKey,
  decodeTransactionLogValue,
  encodeTransactionLogKey,
  encodeTransactionLogValue,
  readBatchHeader,
  readRecords,
} from '@klamm/protocol'
import type { ShardCodec } from '../runtime/shard-driver.ts'
import {
  bumpCauses,
  noPartitions,
  type Transaction,
  type TransactionRecord,
  transactionStates,
} from './core/transaction.ts'

export const transactionCodec: ShardCodec<TransactionRecord> = {
  encode({ transactionalId, transaction }) {
    const value = transaction === undefined ? null : encodeValue(transaction)
    return { key: encodeTransactionLogKey(transactionalId), value }
  },

  *decodeBatch(batch): Iterable<TransactionRecord> {
    for (const { key, value } of readRecords(batch, readBatchHeader(batch))) {
      const transactionalId = key === null ? undefined : decodeTransactionLogKey(key)
      if (transactionalId === undefined) continue
      yield { transactionalId, transaction: value === null ? undefined : decodeValue(value) }
    }
  },
}

function encodeValue(transaction: Transaction): Uint8Array {
  const { producerId, producerEpoch, nextProducerId, previous, state, partitions } = transaction
  const topics = [...partitions].map(([topic, indexes]) => ({ topic, partitionIds: [...indexes] }))
  return encodeTransactionLogValue({
    producerId,
    producerEpoch,
    nextProducerId,
    previousProducerId: previous?.producerId ?? -1,
    previousProducerEpoch: previous?.producerEpoch ?? -1,
    bumpCause: previous === undefined ? 0 : bumpCauses.indexOf(previous.cause),
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: transactionStates.indexOf(state),
    transactionPartitions: state === 'Empty' ? null : topics,
    transactionLastUpdateTimestampMs: Math.floor(transaction.updatedMs),
    transactionStartTimestampMs: Math.floor(transaction.startedMs),
    clientTransactionVersion: transaction.version,
  })
}

function decodeValue(bytes: Uint8Array): Transaction {
  const value = decodeTransactionLogValue(bytes)
  const topics = value.transactionPartitions ?? []
  const previous = {
    producerId: value.previousProducerId,
    producerEpoch: value.previousProducerEpoch,
    cause: present(bumpCauses[value.bumpCause], 'unknown epoch bump cause code'),
  }
  return {
    producerId: value.producerId,
    producerEpoch: value.producerEpoch,
    state: present(transactionStates[value.transactionStatus], 'unknown transaction state code'),
    nextProducerId: value.nextProducerId,
    previous: previous.producerEpoch < 0 ? undefined : previous,
    partitions:
      topics.length === 0
        ? noPartitions
        : new Map(topics.map(({ topic, partitionIds }) => [topic, new Set(partitionIds)])),
    timeoutMs: value.transactionTimeoutMs,
    startedMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    version: value.clientTransactionVersion >= 2 ? 2 : 1,
  }
}
