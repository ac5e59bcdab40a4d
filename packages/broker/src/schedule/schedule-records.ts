// A schedule topic holds the producers' delayed jobs and tombstones. The leader adds three kinds:
// - A move record stores due jobs until they reach their target topic. Its value is the batch to
//   produce. Its key is `__klamm.move.<priority>.<target partition>.<producer id of that batch>`.
// - A deduplication record remembers the id of a delivered job. Its value is empty. New jobs with
//   that id count as duplicates until the time in the `__klamm.dedup.until` header.
// - A cron record repeats a cron schedule's definition and adds the next run time. It is rewritten
//   after each run. While missed runs are being enqueued, the `__klamm.missed` header counts them.
//   `klamm.ticks` lists the ticks that were skipped lately, in case the clock was ahead.

import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import {
  BatchBuilder,
  headerBytes,
  headerInteger,
  headerText,
  type JobPriority,
  type JobSchedule,
  jobHeaders,
  maxScheduleTimeMs,
  type NewRecord,
  parseJobSchedule,
  type RecordCursor,
  type RecordHeader,
  RecordsError,
  readBatches,
  readRecords,
  reservedSchedulePrefix,
  retryDedupMs,
  retryKeyPrefix,
  type StoredRecord,
  textHeader,
} from '@klamm/protocol'
import { clockToleranceMs, type PendingTick, type Span } from '../cron/core/cron-ticks.ts'
import { type IndexedRecord, maxIdLength } from './core/schedule-index.ts'

export interface KeyedRecord extends StoredRecord {
  readonly key: Uint8Array
}

/**
 * A partition that due jobs are produced to. `priority` selects the topic, because high-priority
 * and low-priority jobs each go to a separate topic.
 */
export interface Destination {
  readonly priority: JobPriority
  readonly partition: number
}

export interface Move extends Destination {
  readonly producerId: number
  readonly baseSequence: number
  readonly jobs: readonly NewRecord[]
}

const dedupUntilHeader = `${reservedSchedulePrefix}dedup.until`
/** These four are described in inbox-records.ts. */
export const inboxMoveId = `${reservedSchedulePrefix}inbox`
export const movedUntilHeader = `${reservedSchedulePrefix}moved.until`
export const cancelHeader = `${reservedSchedulePrefix}cancel`
export const keepEarlierHeader = `${reservedSchedulePrefix}keep.earlier`
const missedCountHeader = `${reservedSchedulePrefix}missed`
/** Holds the numbers of a `TickHistory`. Stored jobs may have it too, so it is not reserved. */
const historyHeader = 'klamm.ticks'
const moveKey = /^__klamm\.move\.(high|normal|low)\.(\d{1,9})\.\d{1,16}$/

/**
 * The headers that are removed from a job when it is moved to its target topic. Suppose that a
 * consumer schedules the job again and copies all of its headers. A leftover deduplication header
 * would get the new job dropped as a duplicate. A leftover cron header would turn the new job into
 * a cron schedule. The error of a retry could make the job too large for its target.
 */
const scheduleOnlyHeaders: ReadonlySet<string> = new Set([
  jobHeaders.key,
  jobHeaders.cron,
  jobHeaders.timeZone,
  jobHeaders.missed,
  jobHeaders.runMissed,
  jobHeaders.dedup,
  keepEarlierHeader,
  jobHeaders.ifOffset,
  jobHeaders.adoption,
  jobHeaders.error,
  missedCountHeader,
  historyHeader,
])

/**
 * Converts a record key to the job id used in the schedule topic's index: the key itself or, for a
 * long key, its prefix plus its hash.
 */
export function idOf(key: Uint8Array): string {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.length)
  if (key.length < maxIdLength) return bytes.toString('latin1')
  const hash = createHash('sha256').update(key).digest()
  return Buffer.concat([bytes.subarray(0, maxIdLength - hash.length), hash]).toString('latin1')
}

/**
 * The maximum number of record headers in one batch of a schedule topic. A size limit alone is not
 * enough, because even a small compressed batch can hold many more headers than this.
 */
export const maxBatchHeaders = 1_000_000

/** Returns the record at the cursor, or undefined if the record has no key or too many headers. */
export function keyedRecordAt(cursor: RecordCursor, baseOffset: number): KeyedRecord | undefined {
  const { key, value, timestamp, offsetDelta } = cursor
  if (key === null || cursor.headerCount > maxBatchHeaders) return undefined
  return { offset: baseOffset + offsetDelta, timestamp, key, value, headers: cursor.headers() }
}

/**
 * Extracts the fields that the index of delayed jobs stores for a record, such as the due time. An
 * invalid record gets the kind `none`. Such a record can exist if it was written before the topic
 * was configured to store delayed jobs.
 */
export function indexedRecordOf(id: string, record: KeyedRecord): IndexedRecord {
  const { offset, value, headers } = record
  const appendedMs = Math.min(Math.max(record.timestamp, 0), maxScheduleTimeMs)
  const of = (kind: IndexedRecord['kind'], dueMs = 0, dedupEndMs = 0): IndexedRecord => {
    return { kind, offset, appendedMs, dueMs, dedupEndMs }
  }
  if (value === null) return of('none')
  if (id === inboxMoveId) return of('move')
  if (id.startsWith(reservedSchedulePrefix)) return of(moveKey.test(id) ? 'move' : 'none')
  const untilMs = headerInteger(headers, dedupUntilHeader)
  if (untilMs !== undefined) {
    if (Number.isNaN(untilMs)) return of('none')
    const dueMs = headerInteger(headers, movedUntilHeader)
    return dueMs ? of('note', dueMs, untilMs) : of('dedup', untilMs, untilMs)
  }
  if (headers[0]?.key === cancelHeader) return of('cancel')
  const schedule = parseJobSchedule(headers)
  if (typeof schedule === 'string') return of('none')
  const { atMs = 0, dedupMs, cron } = schedule
  if (cron !== undefined) return of('cron', atMs)
  return of('job', atMs, dedupMs ? appendedMs + dedupMs : 0)
}

/** The record that is produced to the job's target topic. Its timestamp is set when it is sent. */
export function movedJobOf(
  record: KeyedRecord,
  { key, cron, atMs }: Pick<JobSchedule, 'key'> & Partial<JobSchedule>,
): NewRecord {
  let headers = record.headers.filter(header => !scheduleOnlyHeaders.has(header.key))
  if (cron !== undefined) {
    const value = Buffer.concat([record.key, Buffer.from(`:${atMs ?? 0}`)])
    headers = withHeader(headers, { key: jobHeaders.id, value })
  } else if (headerBytes(headers, jobHeaders.id) === undefined) {
    headers.push({ key: jobHeaders.id, value: record.key })
  }
  return { key, value: record.value, headers, timestamp: 0 }
}

export function tombstone(key: Uint8Array): NewRecord {
  return { key, value: null, timestamp: 0 }
}

export function dedupRecord(key: Uint8Array, untilMs: number): NewRecord {
  const headers = [textHeader(dedupUntilHeader, untilMs)]
  return { key, value: new Uint8Array(0), headers, timestamp: 0 }
}

/** Returns a copy of a cron schedule's record, with `tickMs` as its next run time. */
export function cronRecord(
  { key, value, headers }: KeyedRecord,
  { tickMs, missedCount, history }: PendingTick,
): NewRecord {
  const others = headers.filter(({ key }) => key !== missedCountHeader && key !== historyHeader)
  if (history !== undefined) {
    others.push(textHeader(historyHeader, [history.endMs, ...history.skipped.flat()].join(' ')))
  }
  if (missedCount > 0) others.push(textHeader(missedCountHeader, missedCount))
  const at = textHeader(jobHeaders.at, tickMs)
  return { key, value, headers: withHeader(others, at), timestamp: 0 }
}

/** The state of a stored cron schedule whose next run time is `tickMs`. */
export function pendingTickOf({ headers }: KeyedRecord, tickMs: number): PendingTick {
  const missedCount = headerInteger(headers, missedCountHeader) || 0
  const text = headerText(headers, historyHeader) ?? ''
  if (!/^\d{1,15}( \d{1,15} \d{1,15}){0,8}$/.test(text)) return { tickMs, missedCount }
  const [endMs = 0, ...times] = text.split(' ').map(Number)
  const skipped = times.flatMap((ms, i): Span[] => (i % 2 === 0 ? [[ms, times[i + 1] ?? 0]] : []))
  return { tickMs, missedCount, history: { endMs, skipped } }
}

/**
 * If the record is the retry of a failed job and is due later than its back-off allows, returns a
 * copy that is due after the back-off. Its time came from a clock that was ahead.
 */
export function timelyRetry(record: KeyedRecord, wallMs: number): NewRecord | undefined {
  const { key, value, headers } = record
  const atMs = headerInteger(headers, jobHeaders.at) ?? 0
  if (atMs - wallMs <= clockToleranceMs || !idOf(key).startsWith(retryKeyPrefix)) return undefined
  if (headerBytes(headers, jobHeaders.attempts) === undefined) return undefined
  const delayMs = (headerInteger(headers, jobHeaders.dedup) ?? 0) - retryDedupMs
  if (!(delayMs >= 0 && atMs - wallMs - delayMs > clockToleranceMs)) return undefined
  const at = textHeader(jobHeaders.at, Math.ceil(wallMs + delayMs))
  return { key, value, headers: withHeader(headers, at), timestamp: 0 }
}

export function moveRecord(move: Move): NewRecord {
  const { priority, partition, producerId, baseSequence, jobs } = move
  const builder = new BatchBuilder()
  for (const job of jobs) builder.append(job)
  return {
    key: Buffer.from(`${reservedSchedulePrefix}move.${priority}.${partition}.${producerId}`),
    value: builder.build({ producerId, producerEpoch: 0, baseSequence }),
    timestamp: 0,
  }
}

/**
 * Parses the priority and the target partition from the key of a move record. A move record
 * contains due jobs that are on their way to their target topic.
 */
export function destinationOf(id: string): Destination {
  const [, priority, partition] = moveKey.exec(id) ?? []
  return { priority: priority as JobPriority, partition: Number(partition) }
}

/**
 * Decodes a move record, which contains due jobs that are on their way to their target topic.
 * Returns undefined if the record's value is invalid.
 */
export function moveOf({ key, value }: KeyedRecord): Move | undefined {
  try {
    const [header] = value === null ? [] : readBatches(value)
    if (value === null || header === undefined) return undefined
    const { producerId, baseSequence } = header
    const jobs = [...readRecords(value, header)]
    const isValid = jobs.length > 0 && Number.isSafeInteger(producerId) && baseSequence >= 0
    return isValid ? { ...destinationOf(idOf(key)), producerId, baseSequence, jobs } : undefined
  } catch (error) {
    if (error instanceof RecordsError) return undefined
    throw error
  }
}

function withHeader(headers: readonly RecordHeader[], header: RecordHeader): RecordHeader[] {
  return [...headers.filter(({ key }) => key !== header.key), header]
}
