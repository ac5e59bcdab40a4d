// Appends a batch on the leader, in two steps. `admitBatch` checks the header and the checksum.
// `appendAdmitted` checks leadership and the producer's sequence number, and assigns offsets.
// Between the steps, the records are validated, which may take a while: see produce-queue.ts.

import { assert, present } from '@klamm/base'
import {
  type BatchHeader,
  isControlBatch,
  isTransactionalBatch,
  patchBatchStart,
  RecordsError,
  readBatches,
  readBatchHeader,
  stampCreateTime,
  stampLogAppendTime,
  verifyCrcs,
} from '@klamm/protocol'
import type { ErrorName } from '@klamm/protocol/errors'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { BatchRejection } from '../partition/hooks.ts'
import type { Partition } from '../partition/partition.ts'
import { runRecordTask, type TaskOutcome, type ValidateTask } from '../records/record-tasks.ts'
import { validateAppend } from './core/append-validator.ts'

export interface AppendOptions {
  /** The `acks` setting of the Produce request: -1 (all), 0 or 1. */
  readonly acks: number
  readonly origin: 'client' | 'coordinator'
  readonly zstdIsAllowed: boolean
  readonly wallMs: number
  /** Set if a client's request has a transactional id. */
  readonly transaction?: ProduceTransaction | undefined
}

export interface ProduceTransaction {
  readonly transactionalId: string
  readonly transactionVersion: 1 | 2
  /** Whether the client understands TRANSACTION_ABORTABLE. */
  readonly knowsAbortable: boolean
}

/**
 * Proof that the transaction coordinator has verified the transaction. A client's batch needs this
 * proof in order to open the transaction in the partition.
 */
export interface TransactionProof {
  readonly error: 'NONE'
  /** Whether a producer whose state was lost may continue at the batch's sequence. */
  readonly mayStartAtAnySequence: boolean
}

export interface Appended {
  readonly error: 'NONE'
  readonly baseOffset: number
  /**
   * The offset after the batch's last record. The response is delayed until the records before this
   * offset are committed or durable, depending on `acks`.
   */
  readonly endOffset: number
  /** -1 if the topic uses CreateTime. */
  readonly logAppendTimeMs: number
}

export type NotAppended = BatchRejection

export type AppendOutcome = Appended | NotAppended

/** A batch whose header and checksum are valid. */
export interface Admitted {
  readonly error: 'NONE'
  readonly partition: Partition
  readonly leader: PartitionLeader
  readonly options: AppendOptions
  readonly batch: Uint8Array
  readonly header: BatchHeader
  /** Whether the topic was configured to use LogAppendTime when the batch arrived. */
  readonly isLogAppendTime: boolean
  /** Undefined if the records are accepted without validation. */
  readonly task: ValidateTask | undefined
}

/** Stands in for the validation result of a batch whose records are not validated. */
export const unvalidated = {
  error: 'NONE',
  maxTimestamp: undefined,
  recompressed: undefined,
} as const

/**
 * Validates and appends a batch that the broker built itself. Runs synchronously, with no limit on
 * the validation time. The bytes are modified in place and retained by the log.
 */
export function appendProduced(
  partition: Partition,
  records: Uint8Array,
  options: AppendOptions,
): AppendOutcome {
  const admitted = admitBatch(partition, records, options)
  const outcome = admitted.error === 'NONE' ? validateAndAppend(admitted) : admitted
  partition.traffic.produced(outcome.error)
  return outcome
}

function validateAndAppend(admitted: Admitted): AppendOutcome {
  const { task, options } = admitted
  const validated = task === undefined ? unvalidated : runRecordTask(task).outcome
  return appendAdmitted(
    admitted,
    present(validated, 'record validation without a time limit returned no result'),
    options.wallMs,
  )
}

export function admitBatch(
  partition: Partition,
  batch: Uint8Array,
  options: AppendOptions,
): Admitted | NotAppended {
  const { leader, config } = partition
  if (leader === undefined) return notLeader
  const unavailable = checkLeader(partition, leader, options)
  if (unavailable !== undefined) return unavailable
  let headers: BatchHeader[]
  try {
    headers = readBatches(batch)
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    return refused(error.errorName, error.message)
  }
  const { origin, wallMs, zstdIsAllowed } = options
  const verdict = validateAppend(headers, { rules: config, origin, wallMs, zstdIsAllowed })
  if (verdict.kind === 'rejected') return refused(verdict.error, verdict.message)
  const header = present(headers[0], 'the append passed validation but contains no batch')
  if (origin === 'client' && isTransactionalBatch(header) && options.transaction === undefined) {
    const message = 'a request with a transactional batch must have a transactional id'
    return refused('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message)
  }
  if (!verifyCrcs(batch, headers)) {
    return refused('CORRUPT_MESSAGE', 'the CRC checksum of the record batch does not match')
  }
  const rules = verdict.validation
  const task: ValidateTask | undefined = rules && {
    kind: 'validate',
    batch,
    rules,
    recompressTo: rules.recompressTo,
    compressionLevel: config.compressionLevel,
    maxMessageBytes: config.maxMessageBytes,
    schemaIds: config.schemaIds,
  }
  const isLogAppendTime = config.messageTimestampType === 'LogAppendTime'
  return { error: 'NONE', partition, leader, options, batch, header, isLogAppendTime, task }
}

/**
 * Appends a batch that has passed `admitBatch`. Rejects the batch if:
 * - its records are invalid
 * - the leadership changed after `admitBatch` ran
 * - the leader no longer accepts appends
 *
 * A client's batch can open a transaction only after the transaction coordinator has confirmed the
 * transaction. Pass that confirmation as `proof`.
 */
export function appendAdmitted(
  admitted: Admitted,
  validated: TaskOutcome<ValidateTask> | typeof unvalidated,
  wallMs: number,
  proof?: TransactionProof | NotAppended,
): AppendOutcome {
  if (validated.error !== 'NONE') return validated
  const { partition, leader, options } = admitted
  // Check the topic's config again. While the batch was waiting, the topic may have become a
  // schedule topic, and schedule topics always use LogAppendTime.
  const isLogAppendTime = admitted.isLogAppendTime || partition.hooks.schedule !== undefined
  const settled = checkLeader(partition, leader, options) ?? checkProducer(admitted, proof)
  if (settled !== undefined) return settled
  const { maxTimestamp, recompressed } = validated
  let batch = recompressed ?? admitted.batch
  let header = recompressed === undefined ? admitted.header : readBatchHeader(recompressed)
  if (partition.hooks.schedule !== undefined && options.origin === 'client') {
    const prepared = partition.hooks.schedule.prepare(batch, header, wallMs, admitted.batch)
    if ('error' in prepared) return prepared
    batch = prepared
    header = readBatchHeader(prepared)
  }
  if (isLogAppendTime) stampLogAppendTime(batch, wallMs)
  else if (maxTimestamp !== undefined) stampCreateTime(batch, header, maxTimestamp)
  const baseOffset = partition.log.logEndOffset
  const endOffset = baseOffset + header.lastOffsetDelta + 1
  assert(Number.isSafeInteger(endOffset), 'the log end offset must be a safe integer')
  partition.log.append(batch, patchBatchStart(batch, baseOffset, leader.leaderEpoch))
  partition.leaderAppended(leader)
  partition.traffic.appended(header.recordCount, batch.byteLength)
  return { error: 'NONE', baseOffset, endOffset, logAppendTimeMs: isLogAppendTime ? wallMs : -1 }
}

export const notLeader = refused(
  'NOT_LEADER_OR_FOLLOWER',
  'this broker is not the partition leader',
)

function checkLeader(
  partition: Partition,
  leader: PartitionLeader,
  { acks, origin }: AppendOptions,
): NotAppended | undefined {
  if (partition.leader !== leader) return notLeader
  const minIsrError = leader.appendError(acks)
  if (minIsrError !== 'NONE') return refused(minIsrError, 'the ISR is below min.insync.replicas')
  const refusal = partition.diskRejection(origin)
  return refusal === undefined ? undefined : refused('KAFKA_STORAGE_ERROR', refusal)
}

/**
 * Checks the producer's epoch, sequence and transaction. Returns undefined if the batch should be
 * appended. For a retry of a stored batch, returns the original offsets (invariant IDEM-2).
 */
function checkProducer(
  { partition, header, options }: Admitted,
  proof: TransactionProof | NotAppended | undefined,
): AppendOutcome | undefined {
  // Markers have already been checked by `appendMarker`.
  if (header.producerId < 0 || isControlBatch(header)) return undefined
  if (proof !== undefined && proof.error !== 'NONE') return proof
  const batch = {
    producerId: header.producerId,
    producerEpoch: header.producerEpoch,
    baseSequence: header.baseSequence,
    lastOffsetDelta: header.lastOffsetDelta,
    isTransactional: isTransactionalBatch(header),
  }
  const mayHaveLostState =
    proof?.mayStartAtAnySequence !== false && partition.mayHaveLostProducer(header.producerId)
  // The group coordinator verifies transactional offsets before it appends them.
  const isVerified = proof !== undefined || options.origin === 'coordinator'
  const verification = isVerified ? 'verified' : 'unverified'
  const verdict = partition.log.producers.check(batch, verification, mayHaveLostState)
  switch (verdict.kind) {
    case 'accept':
      return undefined
    case 'duplicate':
      return {
        error: 'NONE',
        baseOffset: verdict.baseOffset,
        endOffset: verdict.lastOffset + 1,
        logAppendTimeMs:
          partition.config.messageTimestampType === 'LogAppendTime' ? verdict.timestamp : -1,
      }
    case 'error':
      return refused(
        verdict.error,
        `rejected the batch of producer ${header.producerId}, sequence ${header.baseSequence}`,
      )
  }
}

export function refused(error: ErrorName, message: string): NotAppended {
  if (error === 'NONE') throw new RangeError('a rejected append must not have error NONE')
  return { error, message, recordErrors: [] }
}
