// The requests that a transactional producer sends to its transaction coordinator.

import {
  AddOffsetsToTxn,
  AddPartitionsToTxn,
  type ApiSchema,
  ApiVersions,
  EndTxn,
  errorCodes,
  errorNameOf,
  InitProducerId,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import { apiVersionsBody } from '../../network/channel.ts'
import type { ProducerIdentity } from '../accumulator/batch.ts'
import type { CoordinatorRequest, TransactionVersion } from './core/transaction-machine.ts'
import type { TransactionSettings } from './transaction-options.ts'

/**
 * The highest request versions for each transaction version. Brokers infer from the request version
 * which transaction protocol applies.
 */
export const requestVersions = {
  1: { produce: 11, txnOffsetCommit: 4, endTxn: 4 },
  2: { produce: undefined, txnOffsetCommit: 5, endTxn: 5 },
} as const

/** The last version of AddPartitionsToTxn for clients; only brokers send later versions. */
const lastClientVersion = 3

/** Before this version (Kafka 2.5), InitProducerId cannot bump an epoch. */
const firstBumpVersion = 3

export interface Session {
  readonly transactionalId: string
  readonly identity: ProducerIdentity
  readonly version: TransactionVersion
  readonly timeoutMs: number
}

/** `next` is the producer id and epoch to use from now on, if the response contains them. */
export type Reply =
  | { readonly error: KafkaError; readonly next?: undefined }
  | { readonly error?: undefined; readonly next?: ProducerIdentity | undefined }

/**
 * Obtains a producer id and epoch, which fences earlier producers with this transactional id. If
 * `current` is given, bumps that producer's epoch instead, unless that producer has been fenced.
 * Rejects with KafkaError.
 */
export async function initProducerId(
  core: ClientCore,
  brokerId: number,
  { transactionalId, timeoutMs, maxVersion }: TransactionSettings,
  current: ProducerIdentity | undefined,
): Promise<{ readonly identity: ProducerIdentity; readonly version: TransactionVersion }> {
  const options = { lane: 'coordinator', maxVersion: 3 } as const
  const { apiKeys, finalizedFeatures } = await core.brokers.request(
    brokerId,
    ApiVersions,
    apiVersionsBody,
    options,
  )
  const highest = ({ key }: ApiSchema): number =>
    apiKeys.find(({ apiKey }) => apiKey === key)?.maxVersion ?? -1
  if (highest(EndTxn) < 0 || highest(InitProducerId) < firstBumpVersion) {
    const problem = `broker ${brokerId} does not support the transaction APIs of Apache Kafka 2.5`
    throw new KafkaError('ERR_UNSUPPORTED_VERSION', `${problem}; upgrade the cluster`)
  }
  const feature = finalizedFeatures.find(({ name }) => name === 'transaction.version')
  const version = Math.min(feature?.maxVersionLevel ?? 0, maxVersion) >= 2 ? 2 : 1
  const { producerId = -1, producerEpoch = -1 } = current ?? {}
  const body = { transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch }
  const response = await core.brokers.request(brokerId, InitProducerId, body, {
    lane: 'coordinator',
  })
  const error = rejection(response.errorCode, 'InitProducerId', transactionalId)
  if (error !== undefined) throw error
  return { identity: response, version }
}

/** Calls `onSent` when the request is written. Rejects with KafkaError if there is no response. */
export async function sendToCoordinator(
  core: ClientCore,
  brokerId: number,
  { transactionalId, identity, version, timeoutMs }: Session,
  request: CoordinatorRequest,
  onSent: () => void,
): Promise<Reply> {
  const send = <S extends ApiSchema>(
    schema: S,
    body: RequestOf<S>,
    maxVersion?: number,
  ): Promise<ResponseOf<S>> => {
    const written = (): RequestOf<S> => {
      onSent()
      return body
    }
    return core.brokers.request(brokerId, schema, written, { lane: 'coordinator', maxVersion })
  }
  const { producerId, producerEpoch } = identity
  const producer = { transactionalId, producerId, producerEpoch }
  if (request.kind === 'init') {
    const response = await send(InitProducerId, { ...producer, transactionTimeoutMs: timeoutMs })
    const error = rejection(response.errorCode, 'InitProducerId', transactionalId)
    return error === undefined ? { next: response } : { error }
  }
  if (request.kind === 'addPartitions') {
    const body = {
      transactions: [],
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [...Map.groupBy(request.partitions, ({ topic }) => topic)].map(
        ([name, all]) => ({ name, partitions: all.map(({ partition }) => partition) }),
      ),
    }
    return partitionsReply(await send(AddPartitionsToTxn, body, lastClientVersion), transactionalId)
  }
  if (request.kind === 'addOffsets') {
    const { errorCode } = await send(AddOffsetsToTxn, { ...producer, groupId: request.groupId })
    const error = rejection(errorCode, `adding group ${request.groupId}`, transactionalId)
    return error === undefined ? {} : { error }
  }
  const body = { ...producer, committed: request.kind === 'commit' }
  const response = await send(EndTxn, body, requestVersions[version].endTxn)
  const error = rejection(response.errorCode, `the ${request.kind}`, transactionalId)
  if (error !== undefined) return { error }
  return { next: response.producerId >= 0 ? response : undefined }
}

/**
 * Extracts the error, if any, from an AddPartitionsToTxn response. If one partition fails, the
 * coordinator returns OPERATION_NOT_ATTEMPTED for all the others. This function ignores that code
 * in order to report the real cause.
 */
function partitionsReply(
  response: ResponseOf<typeof AddPartitionsToTxn>,
  transactionalId: string,
): Reply {
  for (const { name: topic, resultsByPartition } of response.resultsByTopicV3AndBelow) {
    for (const { partitionIndex: partition, partitionErrorCode: code } of resultsByPartition) {
      if (code === errorCodes.OPERATION_NOT_ATTEMPTED) continue
      const where = { topic, partition }
      const error = rejection(code, `adding ${topic}-${partition}`, transactionalId, where)
      if (error !== undefined) return { error }
    }
  }
  return {}
}

const advice: Readonly<Record<string, string>> = {
  INVALID_TRANSACTION_TIMEOUT:
    "; transactionTimeoutMs must not exceed the brokers' transaction.max.timeout.ms",
  INVALID_TXN_STATE: '; the coordinator may have aborted the transaction after its timeout',
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
    '; the user needs Write permission on this transactional id',
}

/** The error for a response's error code; undefined on success. */
export function rejection(
  errorCode: number,
  action: string,
  transactionalId: string,
  where: { readonly topic?: string; readonly partition?: number } = {},
): KafkaError | undefined {
  if (errorCode === errorCodes.NONE) return undefined
  const code = errorNameOf(errorCode)
  const message = `${action} failed for transactional id ${transactionalId}: ${code}`
  return new KafkaError(code, message + (advice[code] ?? ''), where)
}

/** Whether the coordinator must be looked up again before a retry. */
export function coordinatorMayHaveMoved({ code }: KafkaError): boolean {
  return (
    code === 'NOT_COORDINATOR' || code === 'COORDINATOR_NOT_AVAILABLE' || code.startsWith('ERR_')
  )
}
