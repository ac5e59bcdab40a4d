// The tasks that must read the records inside a batch: validating a produced batch, and searching a
// stored batch by timestamp. Tasks and results are plain data, so the same function runs both on
// the event loop (with a limit on CPU cost) and in a worker thread.

import { freeDeadBuffers } from '@klamm/base/collect-garbage'
import {
  type BatchHeader,
  batchHeaderBytes,
  type CompressionName,
  compressionOf,
  DecompressedOutput,
  maxOpenedBatchBytes,
  openedBytes,
  RecordCursor,
  type RecordError,
  type RecordRules,
  RecordsError,
  type RecordsErrorName,
  readBatchHeader,
  recompressBatch,
  scanRecords,
  type TimestampedOffset,
  validateRecords,
} from '@klamm/protocol'
import { type SchemaIdRules, type SchemaIds, schemaIdsOf } from './schema-ids.ts'

export interface ValidateTask {
  readonly kind: 'validate'
  readonly batch: Uint8Array
  readonly rules: RecordRules
  readonly recompressTo: CompressionName | undefined
  readonly compressionLevel: number | undefined
  /** The size limit for the recompressed batch. */
  readonly maxMessageBytes: number
  readonly schemaIds?: SchemaIdRules | undefined
}

export interface Validated {
  /** The greatest record timestamp; see ValidRecords. */
  readonly maxTimestamp: number | bigint
  readonly recompressed: Uint8Array | undefined
  /** Set if the task has `schemaIds`. The caller must check them with the registry. */
  readonly schemaIds?: SchemaIds
}

export interface SearchTask {
  readonly kind: 'search'
  /** Empty if the batch has been deleted. */
  readonly batch: Uint8Array
  readonly timestamp: number
  /** Records outside of [startOffset, endOffset) are ignored. */
  readonly startOffset: number
  readonly endOffset: number
}

export interface SearchResult {
  /**
   * The first record at or after the requested timestamp. If there is none, the first record with
   * the greatest timestamp. Negative timestamps count as -1. Undefined if there are no records.
   */
  readonly record: TimestampedOffset | undefined
}

export type RecordTask = ValidateTask | SearchTask

export interface TaskFailure {
  readonly error: RecordsErrorName | 'REQUEST_TIMED_OUT'
  readonly message: string
  readonly recordErrors: readonly RecordError[]
}

export type TaskOutcome<T extends RecordTask> =
  ({ readonly error: 'NONE' } & (T extends ValidateTask ? Validated : SearchResult)) | TaskFailure

export interface TaskResult<T extends RecordTask> {
  /**
   * The task's result. Undefined if the task was abandoned because it needs more CPU time than
   * decompressing `maxCostBytes` bytes would take.
   */
  readonly outcome: TaskOutcome<T> | undefined
  /** The CPU time that the task used. One unit is the time that it takes to decompress one byte. */
  readonly costBytes: number
  /** The part of `costBytes` that was spent on decompression. */
  readonly decompressedBytes: number
}

/**
 * Compressing one byte takes about as much CPU time as decompressing `compressionCostBytes` bytes.
 * Reading one record with a `RecordCursor` takes at most as much CPU time as decompressing
 * `cursorCostBytes` bytes.
 */
const compressionCostBytes = 32
const cursorCostBytes = 128

/**
 * A task's CPU time is estimated from the number of bytes that it decompresses. But crafted input
 * can be slow to decode and yet produce no output. So each byte of compressed input counts as at
 * least this many bytes of output.
 */
const compressedInputCostBytes = 4

/**
 * Runs the task without modifying `task.batch`. The task may use as much CPU time as it takes to
 * decompress `maxCostBytes` bytes. The result's `outcome` is undefined if and only if the task
 * needs more time.
 */
export function runRecordTask<T extends RecordTask>(
  task: T,
  maxCostBytes = Number.POSITIVE_INFINITY,
): TaskResult<T> {
  const meter = new CostMeter(maxCostBytes)
  let outcome: TaskOutcome<RecordTask> | undefined
  try {
    outcome = task.kind === 'validate' ? validate(task, meter) : search(task, meter)
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    outcome = { error: error.errorName, message: error.message, recordErrors: [] }
  }
  meter.output?.free()
  const { costBytes, decompressedBytes } = meter
  return { outcome: outcome as TaskOutcome<T> | undefined, costBytes, decompressedBytes }
}

/** After this much decompression, a collection in the thread's small heap adds little time. */
const collectAfterBytes = 16 * 1024 * 1024

/**
 * `runRecordTask` for the worker thread. The codecs leave output that only V8 can free, also when
 * they give up at the size limit. V8 would let that of several batches pile up.
 */
export async function runInThread<T extends RecordTask>(task: T): Promise<TaskResult<T>> {
  const result = runRecordTask(task)
  if (result.decompressedBytes >= collectAfterBytes) await freeDeadBuffers()
  return result
}

function validate(task: ValidateTask, meter: CostMeter): TaskOutcome<ValidateTask> | undefined {
  const { batch, rules, recompressTo, compressionLevel, maxMessageBytes } = task
  const header = readBatchHeader(batch)
  const records = meter.open(batch, header)
  if (records === undefined) return undefined
  if (meter.javaConsumerError !== undefined)
    throw new RecordsError('INVALID_RECORD', meter.javaConsumerError)
  // `scanRecords` does not count toward the task's CPU time limit, because the scan takes less time
  // than receiving or decompressing the records did.
  let maxTimestamp: number | bigint | undefined = scanRecords(records, header, rules)
  if (maxTimestamp === undefined) {
    if (!meter.spend(header.recordCount * cursorCostBytes)) return undefined
    const verdict = validateRecords(batch, header, records, rules)
    if (verdict.kind === 'invalid') return verdict
    maxTimestamp = verdict.maxTimestamp
  }
  if (task.schemaIds && !meter.spend(header.recordCount * cursorCostBytes)) return undefined
  const ids = task.schemaIds && {
    schemaIds: schemaIdsOf(new RecordCursor(records, header, batch), task.schemaIds),
  }
  if (recompressTo === undefined)
    return { error: 'NONE', maxTimestamp, recompressed: undefined, ...ids }
  if (records.length > maxOpenedBatchBytes) {
    const message = `a compressed batch must have at most ${maxOpenedBatchBytes} bytes of records`
    throw new RecordsError('MESSAGE_TOO_LARGE', `${message}, got ${records.length}`)
  }
  const isCopy = recompressTo === 'none'
  if (!meter.spend(records.length * (isCopy ? 1 : compressionCostBytes))) return undefined
  const recompressed = recompressBatch(batch, records, recompressTo, compressionLevel)
  if (recompressed.length > maxMessageBytes) {
    const size = `the batch is ${recompressed.length} bytes after recompression (compression.type)`
    throw new RecordsError(
      'MESSAGE_TOO_LARGE',
      `${size}, which exceeds max.message.bytes=${maxMessageBytes}`,
    )
  }
  return { error: 'NONE', maxTimestamp, recompressed, ...ids }
}

function search(task: SearchTask, meter: CostMeter): TaskOutcome<SearchTask> | undefined {
  const { batch, startOffset, endOffset } = task
  if (batch.length === 0) return { error: 'NONE', record: undefined }
  const header = readBatchHeader(batch)
  const records = meter.open(batch, header)
  if (records === undefined) return undefined
  const cursor = new RecordCursor(records, header, batch)
  if (!meter.spend(header.recordCount * cursorCostBytes)) return undefined
  let record: TimestampedOffset | undefined
  while (cursor.next()) {
    const offset = header.baseOffset + cursor.offsetDelta
    if (offset >= endOffset) break
    const timestamp = Math.max(-1, cursor.timestamp)
    if (offset < startOffset || (record !== undefined && timestamp <= record.timestamp)) continue
    record = { offset, timestamp }
    if (timestamp >= task.timestamp) break
  }
  return { error: 'NONE', record }
}

class CostMeter {
  costBytes = 0
  decompressedBytes = 0
  /** The reason why Kafka's Java consumer could not decompress the batch, if there is one. */
  javaConsumerError: string | undefined
  /** The decompressed records. No outcome refers to them. */
  output: DecompressedOutput | undefined
  readonly #maxCostBytes: number

  constructor(maxCostBytes: number) {
    this.#maxCostBytes = maxCostBytes
  }

  /**
   * Charges the task as much CPU time as it takes to decompress `costBytes` bytes. Returns false,
   * and charges nothing, if that would exceed the task's CPU time limit.
   */
  spend(costBytes: number): boolean {
    if (this.costBytes + costBytes > this.#maxCostBytes) return false
    this.costBytes += costBytes
    return true
  }

  /**
   * Returns the decompressed records, or undefined if decompressing them would exceed the task's
   * CPU time limit. Throws RecordsError if the batch is malformed or too large.
   */
  open(batch: Uint8Array, header: BatchHeader): Uint8Array | undefined {
    if (compressionOf(header) === 'none') return batch.subarray(batchHeaderBytes)
    const inputCostBytes = batch.length * compressedInputCostBytes
    if (inputCostBytes > this.#maxCostBytes) return undefined
    const isLimited = this.#maxCostBytes < maxOpenedBatchBytes
    const output = new DecompressedOutput(isLimited ? this.#maxCostBytes : maxOpenedBatchBytes)
    this.output = output
    let records: Uint8Array
    try {
      records = openedBytes(batch, header, output)
    } catch (error) {
      const isTooLarge = error instanceof RecordsError && error.errorName === 'MESSAGE_TOO_LARGE'
      if (isLimited && isTooLarge) return undefined
      throw error
    } finally {
      this.decompressedBytes = Math.max(output.costBytes, batch.length)
      this.costBytes += Math.max(output.costBytes, inputCostBytes)
    }
    this.javaConsumerError = output.javaIncompatibility
    return records
  }
}
