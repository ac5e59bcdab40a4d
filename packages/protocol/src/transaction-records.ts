// Keys and values of the __transaction_state records: one per transactional id, with its whole
// state. A null value is a tombstone.

import { Reader } from './reader.ts'
import {
  array,
  dataSchema,
  int8,
  int16,
  int32,
  int64,
  type Message,
  nullableArray,
  string,
} from './schema.ts'
import { decodeVersioned, encodeVersioned } from './versioned.ts'

/** The first tag of Klamm-specific fields, far above the tags that Kafka uses. */
const firstKlammTag = 10_000

const TransactionLogKey = dataSchema({
  name: 'TransactionLogKey',
  versions: [0, 0],
  flexibleSince: Number.POSITIVE_INFINITY,
  fields: { transactionalId: string() },
})

/** v1 is flexible and adds the fields of KIP-890. */
const TransactionLogValue = dataSchema({
  name: 'TransactionLogValue',
  versions: [0, 1],
  flexibleSince: 1,
  fields: {
    producerId: int64(),
    /** The producer id before the last epoch bump; -1 if there is none. */
    previousProducerId: int64({ since: 1, tag: 0, default: -1 }),
    /** The id that replaces `producerId` when the transaction is complete; -1 if the id is kept. */
    nextProducerId: int64({ since: 1, tag: 1, default: -1 }),
    producerEpoch: int16(),
    transactionTimeoutMs: int32(),
    /** 0 Empty, 1 Ongoing, 2 PrepareCommit, 3 PrepareAbort, 4 CompleteCommit, 5 CompleteAbort. */
    transactionStatus: int8(),
    transactionPartitions: nullableArray({ topic: string(), partitionIds: array(int32()) }),
    /** In milliseconds since the Unix epoch. */
    transactionLastUpdateTimestampMs: int64(),
    /** In milliseconds since the Unix epoch; -1 if no transaction has started. */
    transactionStartTimestampMs: int64(),
    clientTransactionVersion: int16({ since: 1, tag: 2, default: 0 }),
    /** Klamm-specific, ignored by Kafka's tools: the producer epoch before the last epoch bump. */
    previousProducerEpoch: int16({ since: 1, tag: firstKlammTag, default: -1 }),
    /**
     * Klamm-specific: the cause of the last epoch bump. 0: an InitProducerId request; 1: an EndTxn
     * request; 2: a transaction timeout.
     */
    bumpCause: int8({ since: 1, tag: firstKlammTag + 1, default: 0 }),
  },
})

export interface TransactionLogValueMessage extends Message<typeof TransactionLogValue.fields> {}

export function encodeTransactionLogKey(transactionalId: string): Uint8Array {
  return encodeVersioned(TransactionLogKey, 0, { transactionalId })
}

/**
 * Returns the transactional id in a record key, or undefined for an unknown record type. Throws
 * DecodeError if the key is malformed.
 */
export function decodeTransactionLogKey(key: Uint8Array): string | undefined {
  if (new Reader(key).int16() !== 0) return undefined
  return decodeVersioned(TransactionLogKey, key, 'refuse').transactionalId
}

export function encodeTransactionLogValue(value: TransactionLogValueMessage): Uint8Array {
  return encodeVersioned(TransactionLogValue, 1, value)
}

/** Throws DecodeError if the value is malformed or has an unknown version. */
export function decodeTransactionLogValue(value: Uint8Array): TransactionLogValueMessage {
  return decodeVersioned(TransactionLogValue, value, 'refuse')
}
