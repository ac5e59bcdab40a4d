// Validates a batch of delayed jobs from a producer, and rewrites the batch before it is appended.
// The rewrite drops records that have no effect, such as duplicate jobs. It also adds the first run
// time to each cron schedule.

import { Buffer } from 'node:buffer'
import {
  BatchBuilder,
  type BatchHeader,
  type CronSchedule,
  type ErrorName,
  filterBatch,
  headerInteger,
  headerText,
  isTransactionalBatch,
  type JobSchedule,
  jobHeaders,
  maxJobIdBytes,
  type NewRecord,
  openRecords,
  parseJobSchedule,
  type RecordError,
  RecordsError,
  readBatchHeader,
  readRecords,
  reservedSchedulePrefix,
} from '@klamm/protocol'
import { firstTick, type PendingTick, resumedTick } from '../cron/core/cron-ticks.ts'
import { type TickAfter, ticksOf } from '../cron/cron.ts'
import type { BatchRejection } from '../partition/hooks.ts'
import type { Partition } from '../partition/partition.ts'
import { BatchAdmission, type KeyUse } from './core/batch-admission.ts'
import type { ScheduleIndex } from './core/schedule-index.ts'
import { cancellation, keepingEarlier, keepWindowHeader } from './inbox-records.ts'
import { readEntry } from './log-reads.ts'
import {
  cronRecord,
  dedupRecord,
  idOf,
  type KeyedRecord,
  keyedRecordAt,
  maxBatchHeaders,
  movedJobOf,
  pendingTickOf,
  timelyRetry,
} from './schedule-records.ts'
import { sizeRejectionReasonOf, type Targets } from './targets.ts'

/**
 * Batches produced to a schedule topic are decompressed and checked on the event loop, so they have
 * their own limits.
 */
export const batchLimits = {
  records: 100_000,
  decompressedBytes: 16 * 1024 * 1024,
  cronSchedules: 1_000,
}
const maxRecordErrors = 100

export interface ProduceContext {
  readonly partition: Partition
  /** The schedule topic's index of delayed jobs, up to date with the log end. */
  readonly index: ScheduleIndex
  readonly targets: Targets
  readonly isInbox: boolean
  readonly wallMs: number
  /** Set if a job store owns the windows. See `DuplicateCheck.useOf`. */
  readonly useOf?: ((id: string, offset: number) => KeyUse) | undefined
}

export interface AcceptedBatch {
  readonly error: 'NONE'
  readonly batch: Uint8Array
  /**
   * The ids of jobs that the producer tried to cancel after they had moved to their target topic.
   * The broker still remembers these ids in order to detect duplicates. To make the broker forget
   * them, the caller must append a tombstone for each id.
   *
   * The producer's own tombstones for these ids are not in `batch`. The response lists them as
   * dropped, which tells the producer that it cancelled nothing.
   */
  readonly endedWindows: readonly Uint8Array[]
}

interface Problem {
  readonly error: Exclude<ErrorName, 'NONE'>
  readonly message: string
}

export function checkProducedBatch(
  batch: Uint8Array,
  header: BatchHeader,
  context: ProduceContext,
): AcceptedBatch | BatchRejection {
  if (header.recordCount > batchLimits.records) return tooLarge(`${batchLimits.records} records`)
  const check = new BatchCheck(header, context)
  const recordErrors: (RecordError & Problem)[] = []
  let batchIndex = 0
  let headerCount = 0
  try {
    const cursor = openRecords(batch, header, batchLimits.decompressedBytes)
    while (cursor.next()) {
      headerCount += cursor.headerCount
      if (headerCount > maxBatchHeaders) return tooLarge(`${maxBatchHeaders} headers`)
      const record = keyedRecordAt(cursor, header.baseOffset)
      const problem = record === undefined ? invalidId(0) : check.add(record, batchIndex)
      if (problem !== undefined) recordErrors.push({ ...problem, batchIndex })
      if (recordErrors.length === maxRecordErrors) break
      if (check.cronCount > batchLimits.cronSchedules) {
        return tooLarge(`${batchLimits.cronSchedules} cron schedules`)
      }
      batchIndex += 1
    }
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    if (error.errorName === 'MESSAGE_TOO_LARGE') return tooLarge('16 MiB uncompressed')
    return { error: error.errorName, message: error.message, recordErrors: [] }
  }
  const [first] = recordErrors
  if (first !== undefined) return { error: first.error, message: first.message, recordErrors }
  if (check.isUndecided) {
    const message = 'the job store has not confirmed whether a job is a duplicate; retry'
    return { error: 'REQUEST_TIMED_OUT', message, recordErrors: [] }
  }
  return { error: 'NONE', batch: check.rewrite(batch), endedWindows: check.endedWindows }
}

class BatchCheck {
  readonly endedWindows: Uint8Array[] = []
  cronCount = 0
  /** The job store has not said whether one of the records is a duplicate. */
  isUndecided = false
  readonly #header: BatchHeader
  readonly #context: ProduceContext
  readonly #admission: BatchAdmission
  /** The dropped records, by their index in the batch. */
  readonly #dropped = new Set<number>()
  readonly #replaced = new Map<number, NewRecord>()

  constructor(header: BatchHeader, context: ProduceContext) {
    this.#header = header
    this.#context = context
    this.#admission = new BatchAdmission(id => context.index.get(id), context.wallMs)
  }

  add(record: KeyedRecord, batchIndex: number): Problem | undefined {
    const { key, value, headers } = record
    if (key.length === 0 || key.length > maxJobIdBytes) return invalidId(key.length)
    const id = idOf(key)
    if (id.startsWith(reservedSchedulePrefix)) return reserved('key', Buffer.from(key).toString())
    const ifOffset = headerInteger(headers, jobHeaders.ifOffset)
    if (Number.isNaN(ifOffset)) {
      const got = JSON.stringify(headerText(headers, jobHeaders.ifOffset)?.slice(0, 100))
      return invalid(`header ${jobHeaders.ifOffset} must be a decimal offset, got ${got}`)
    }
    if (ifOffset !== undefined && !this.#admission.isWaitingAt(id, ifOffset)) {
      this.#dropped.add(batchIndex)
      return undefined
    }
    const isTransactional = isTransactionalBatch(this.#header)
    if (value === null) {
      const found = this.#admission.cancel(id)
      if (found !== 'job') this.#dropped.add(batchIndex)
      // The store may have an earlier job with this key. It deletes a note itself, by its offset.
      else if (this.#context.isInbox && ifOffset === undefined) {
        this.#replaced.set(batchIndex, cancellation(key))
      } else if (headerText(headers, keepWindowHeader) !== undefined) {
        this.#replaced.set(batchIndex, dedupRecord(key, this.#context.index.get(id).dedupEndMs))
      }
      if (found === 'window' && !isTransactional) this.endedWindows.push(key)
      return undefined
    }
    const own = headers.find(header => header.key.startsWith(reservedSchedulePrefix))
    if (own !== undefined) return reserved('header', own.key)
    const schedule = parseJobSchedule(headers)
    if (typeof schedule === 'string') return invalid(schedule)
    if (schedule.dedupMs !== undefined && isTransactional) {
      return invalid(
        'header klamm.dedup is not allowed in a transaction, because the transaction might abort',
      )
    }
    const isFree = this.#isFreeInStore(id, record, schedule)
    if (!this.#admission.admitsJob(id, isFree ? undefined : schedule.dedupMs)) {
      this.#dropped.add(batchIndex)
    } else if (isFree) this.#replaced.set(batchIndex, keepingEarlier(record))
    const tick = schedule.cron && this.#firstTick(id, schedule, schedule.cron)
    if (typeof tick === 'string') return invalid(tick)
    const replacement = tick ? cronRecord(record, tick) : timelyRetry(record, this.#context.wallMs)
    if (replacement !== undefined) this.#replaced.set(batchIndex, replacement)
    const target = this.#context.targets[schedule.priority]
    const message = sizeRejectionReasonOf(target, movedJobOf(record, schedule))
    return message === undefined ? undefined : { error: 'MESSAGE_TOO_LARGE', message }
  }

  /** Rewrites the batch for the log. Offsets and sequence numbers are kept, as in compaction. */
  rewrite(original: Uint8Array): Uint8Array {
    let batch = original
    if (this.#replaced.size > 0) {
      const builder = new BatchBuilder()
      for (const record of readRecords(batch, this.#header)) {
        builder.append({ ...(this.#replaced.get(builder.recordCount) ?? record), timestamp: 0 })
      }
      batch = builder.build({
        ...this.#header,
        isTransactional: isTransactionalBatch(this.#header),
      })
    }
    if (this.#dropped.size === 0) return batch
    return filterBatch(batch, readBatchHeader(batch), {
      keeps: ({ offsetDelta }) => !this.#dropped.has(offsetDelta),
    })
  }

  #isFreeInStore(id: string, { headers }: KeyedRecord, { dedupMs, cron }: JobSchedule): boolean {
    const { useOf, index } = this.#context
    if (useOf === undefined || dedupMs === undefined) return false
    if (!this.#admission.dependsOnStore(id)) return false
    const use = useOf(id, index.get(id).offset)
    if (use === 'unknown') this.isUndecided = true
    // As with `add`, a window is checked only against other windows. That is not so for the records
    // that have their id in a header, such as those of a migrated queue.
    const isLikeAdd = dedupMs > 0 && (cron ?? headerText(headers, jobHeaders.id)) === undefined
    return use === 'free' || (use === 'waiting' && isLikeAdd)
  }

  /** Returns the cron schedule's first run time, or an error message if it has none. */
  #firstTick(id: string, { atMs = 0 }: JobSchedule, cron: CronSchedule): PendingTick | string {
    this.cronCount += 1
    const tickAfter = ticksOf(cron)
    if (typeof tickAfter === 'string') return tickAfter
    const pending = this.#pendingTick(id, cron, tickAfter)
    const tickMs = tickAfter(Math.max(atMs, pending?.tickMs ?? this.#context.wallMs + 1) - 1)
    if (tickMs === undefined) {
      return `header klamm.cron must match a future time, got ${JSON.stringify(cron.pattern)}`
    }
    if (pending === undefined) return firstTick(tickMs, atMs)
    return { tickMs, missedCount: 0, history: atMs === 0 ? pending.history : undefined }
  }

  /**
   * Returns the next run time of the existing cron schedule with the same id, pattern and time
   * zone, if there is one. Applications write their cron schedules again at every start. The
   * rewritten schedule continues from this time, so that it neither skips an overdue run nor
   * repeats a run.
   */
  #pendingTick(id: string, { pattern, timeZone }: CronSchedule, tickAfter: TickAfter) {
    const { index, partition, wallMs } = this.#context
    const entry = index.get(id)
    if (entry.kind !== 'cron') return undefined
    const record = readEntry(partition, { id, ...entry })
    const current = parseJobSchedule(record.headers)
    const cron = typeof current === 'string' ? undefined : current.cron
    if (cron?.pattern !== pattern || cron.timeZone !== timeZone) return undefined
    const pending = pendingTickOf(record, entry.dueMs)
    return resumedTick(pending, entry.appendedMs, wallMs, tickAfter) ?? pending
  }
}

function invalid(message: string): Problem {
  return { error: 'INVALID_RECORD', message }
}

function invalidId(length: number): Problem {
  const expected = `the key of a scheduled job must be a job id of 1 to ${maxJobIdBytes} bytes`
  return invalid(`${expected}, got ${length} bytes`)
}

function reserved(what: string, name: string): Problem {
  const got = JSON.stringify(name.slice(0, 100))
  return invalid(`a ${what} must not start with ${reservedSchedulePrefix}, got ${got}`)
}

function tooLarge(limit: string): BatchRejection {
  const message = `a batch for a schedule topic must have at most ${limit}`
  return { error: 'MESSAGE_TOO_LARGE', message, recordErrors: [] }
}
