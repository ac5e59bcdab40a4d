// Validates the header of a produced batch before offsets are assigned, and selects the rules for
// validating its records. The caller checks the CRC and the records.

import {
  type BatchHeader,
  batchAttribute,
  type CompressionName,
  compressionOf,
  isControlBatch,
  isTransactionalBatch,
  maxRecordCountOf,
  timestampTypeOf,
} from '@klamm/protocol/batch-header'
import type { ErrorName } from '@klamm/protocol/errors'

/**
 * A batch is always validated if its max timestamp is more than this many ms in the past, even if
 * validation is turned off. The producer may have left the field unset. Retention and timestamp
 * lookups need the correct value, which validation computes from the records.
 */
const trustedAgeMs = 3_600_000

/** The topic configs that affect an append. */
export interface AppendRules {
  /** max.message.bytes: the size limit for a whole client batch. */
  readonly maxMessageBytes: number
  readonly messageTimestampType: 'CreateTime' | 'LogAppendTime'
  /** message.timestamp.before.max.ms: how far in the past a record's timestamp may be. */
  readonly messageTimestampBeforeMaxMs: number
  /** message.timestamp.after.max.ms: how far in the future a record's timestamp may be. */
  readonly messageTimestampAfterMaxMs: number
  readonly compressionType: 'producer' | 'uncompressed' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
  /** Whether cleanup.policy includes compact, in which case every record must have a key. */
  readonly isCompacted: boolean
  /** record.validation.enable: whether the records inside a batch are validated. */
  readonly validatesRecords: boolean
  /** Whether base sequences below -1 are reserved for the broker's own batches. */
  readonly hasPrivateBatches?: boolean
  /** Set if keys or values must start with a schema id. */
  readonly schemaIds?: object | undefined
  /** max.decompressed.message.bytes: the size limit for one record in a compressed batch. */
  readonly maxDecompressedMessageBytes: number
}

export interface AppendContext {
  readonly rules: AppendRules
  /**
   * Who wrote the batch. A coordinator may write control batches, and transactional batches without
   * sequence numbers. A coordinator's batch may also exceed max.message.bytes. Forming or deleting
   * a large consumer group can require a batch above that limit.
   */
  readonly origin: 'client' | 'coordinator'
  readonly wallMs: number
  /** False for Produce below v7 (KIP-110). */
  readonly zstdIsAllowed: boolean
}

/**
 * The rules for validating the records of a batch. The first four fields are the protocol package's
 * RecordRules.
 */
export interface RecordValidation {
  readonly needsKeys: boolean
  readonly minTimestamp: number
  readonly maxTimestamp: number
  readonly maxRecordBytes: number
  /** Set to the topic's codec if the producer used a different one. */
  readonly recompressTo: CompressionName | undefined
}

export interface AcceptedAppend {
  readonly kind: 'accepted'
  /** Undefined if the records are accepted without validation. */
  readonly validation: RecordValidation | undefined
}

export interface RejectedAppend {
  readonly kind: 'rejected'
  readonly error: ErrorName
  /** Returned to the client in Produce v8 and later. */
  readonly message: string
}

/**
 * Validates the data for one partition of a Produce request, which must be exactly one batch since
 * Produce v3. `headers` has one entry per batch found in the records.
 */
export function validateAppend(
  headers: readonly BatchHeader[],
  context: AppendContext,
): AcceptedAppend | RejectedAppend {
  const [header] = headers
  if (header === undefined || headers.length > 1) {
    return rejected(
      'INVALID_RECORD',
      `a produce request must contain exactly one batch per partition, got ${headers.length}`,
    )
  }
  const problem =
    checkHeaderFields(header) ??
    checkClientBatch(header, context) ??
    checkCompression(header, context) ??
    checkRecordCount(header) ??
    checkTimestampType(header, context)
  return problem ?? { kind: 'accepted', validation: recordValidation(header, context) }
}

/** Checks the header fields that must be valid regardless of the topic's config. */
function checkHeaderFields(header: BatchHeader): RejectedAppend | undefined {
  const { magic, recordCount, lastOffsetDelta } = header
  if (magic !== 2) return rejected('INVALID_RECORD', `batch format ${magic} is not supported`)
  if (recordCount <= 0)
    return rejected('INVALID_RECORD', `a batch must have at least one record, got ${recordCount}`)
  if (lastOffsetDelta !== recordCount - 1) {
    const message = `the last offset delta must be ${recordCount - 1}, got ${lastOffsetDelta}`
    return rejected('INVALID_RECORD', message)
  }
  return undefined
}

/**
 * Checks that the batch is large enough for its record count, even if validation is turned off.
 * Otherwise tiny batches that claim huge record counts could exhaust a partition's offsets.
 */
function checkRecordCount(header: BatchHeader): RejectedAppend | undefined {
  const { recordCount, sizeInBytes } = header
  if (recordCount <= maxRecordCountOf(header)) return undefined
  const message = `a batch of ${sizeInBytes} bytes is too small to hold ${recordCount} records`
  return rejected('INVALID_RECORD', message)
}

function checkClientBatch(
  header: BatchHeader,
  { origin, rules }: AppendContext,
): RejectedAppend | undefined {
  const { producerId, producerEpoch, baseSequence, attributes, sizeInBytes } = header
  if (origin === 'coordinator') return undefined
  if (sizeInBytes > rules.maxMessageBytes) {
    const message =
      `the batch is ${sizeInBytes} bytes, ` +
      `which exceeds max.message.bytes=${rules.maxMessageBytes}`
    return rejected('MESSAGE_TOO_LARGE', message)
  }
  if (isControlBatch(header)) {
    return rejected('INVALID_RECORD', 'clients must not write control batches')
  }
  if ((attributes & batchAttribute.deleteHorizon) !== 0) {
    return rejected('INVALID_RECORD', 'clients must not set a delete horizon')
  }
  if (producerId < 0) {
    if (rules.hasPrivateBatches === true && baseSequence < -1) {
      return rejected('INVALID_RECORD', `the base sequence ${baseSequence} is the job store's own`)
    }
    const isPlain = producerId === -1 && !isTransactionalBatch(header)
    return isPlain ? undefined : rejected('INVALID_RECORD', `invalid producer id ${producerId}`)
  }
  if (producerEpoch < 0)
    return rejected('INVALID_RECORD', `invalid producer epoch ${producerEpoch}`)
  if (baseSequence < 0) return rejected('INVALID_RECORD', `invalid base sequence ${baseSequence}`)
  return undefined
}

function checkCompression(
  header: BatchHeader,
  { zstdIsAllowed }: AppendContext,
): RejectedAppend | undefined {
  const compression = compressionOf(header)
  if (compression === undefined) {
    return rejected('UNSUPPORTED_COMPRESSION_TYPE', 'unknown compression type')
  }
  if (compression === 'zstd' && !zstdIsAllowed) {
    return rejected('UNSUPPORTED_COMPRESSION_TYPE', 'zstd requires Produce v7 or later')
  }
  return undefined
}

/**
 * On a LogAppendTime topic, rejects a client's batch that is already marked as LogAppendTime. On a
 * CreateTime topic, the broker accepts such a batch and marks it as CreateTime, as Kafka does.
 */
function checkTimestampType(
  header: BatchHeader,
  { origin, rules }: AppendContext,
): RejectedAppend | undefined {
  if (origin !== 'client' || rules.messageTimestampType !== 'LogAppendTime') return undefined
  if (timestampTypeOf(header) === 'CreateTime') return undefined
  return rejected('INVALID_TIMESTAMP', 'a producer must not set the timestamp type LogAppendTime')
}

function recordValidation(
  header: BatchHeader,
  { rules, origin, wallMs }: AppendContext,
): RecordValidation | undefined {
  // A coordinator's batch needs no validation, because the broker built the records itself. This
  // also keeps control batches away from the validator.
  if (origin === 'coordinator') return undefined
  const isCreateTime = rules.messageTimestampType === 'CreateTime'
  const range = isCreateTime ? timestampRange(rules, wallMs) : anyTimestamp
  const recompressTo = recompression(header, rules)
  const isNeeded =
    rules.validatesRecords ||
    rules.isCompacted ||
    rules.schemaIds !== undefined ||
    recompressTo !== undefined ||
    (isCreateTime && hasDoubtfulTimestamps(header, range, wallMs))
  if (!isNeeded) return undefined
  const isCompressed = compressionOf(header) !== 'none'
  return {
    needsKeys: rules.isCompacted,
    minTimestamp: range.min,
    maxTimestamp: range.max,
    maxRecordBytes: isCompressed ? rules.maxDecompressedMessageBytes : Number.POSITIVE_INFINITY,
    recompressTo,
  }
}

interface TimestampRange {
  readonly min: number
  readonly max: number
}

const anyTimestamp: TimestampRange = {
  min: Number.NEGATIVE_INFINITY,
  max: Number.POSITIVE_INFINITY,
}

/**
 * Returns the range of record timestamps that the topic accepts. A configured limit of 2^53 - 1 ms
 * or more means no limit.
 */
function timestampRange(rules: AppendRules, wallMs: number): TimestampRange {
  const { messageTimestampBeforeMaxMs: beforeMs, messageTimestampAfterMaxMs: afterMs } = rules
  const max = afterMs < Number.MAX_SAFE_INTEGER ? wallMs + afterMs : anyTimestamp.max
  if (beforeMs < Number.MAX_SAFE_INTEGER) return { min: wallMs - beforeMs, max }
  // Kafka computes `now - timestamp` in 64 bits. For a timestamp near Long.MIN_VALUE, the result
  // overflows, and Kafka rejects the timestamp as too far in the future. Reject it here too.
  return max === anyTimestamp.max ? anyTimestamp : { min: wallMs - 2 ** 63, max }
}

/** Whether the records must be read to verify that their timestamps are correct and in range. */
function hasDoubtfulTimestamps(header: BatchHeader, range: TimestampRange, wallMs: number) {
  const { maxTimestamp } = header
  if (range.min > 0 || timestampTypeOf(header) === 'LogAppendTime') return true
  return maxTimestamp < wallMs - trustedAgeMs || maxTimestamp > range.max
}

function recompression(header: BatchHeader, rules: AppendRules): CompressionName | undefined {
  const { compressionType } = rules
  if (compressionType === 'producer') return undefined
  const wanted = compressionType === 'uncompressed' ? 'none' : compressionType
  return compressionOf(header) === wanted ? undefined : wanted
}

function rejected(error: ErrorName, message: string): RejectedAppend {
  return { kind: 'rejected', error, message }
}
