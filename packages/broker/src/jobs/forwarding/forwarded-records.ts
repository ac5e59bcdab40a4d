// Reads the records of a queue's other topics, as the items that are forwarded to its store.

import { Buffer } from 'node:buffer'
import {
  claimHeader,
  headerInteger,
  headerText,
  isControlBatch,
  jobHeaders,
  maxJobIdBytes,
  openRecords,
  RecordsError,
  readBatchHeader,
  reservedSchedulePrefix,
  retryKeyPrefix,
  storeEventHeader,
  textHeader,
} from '@klamm/protocol'
import { addedHeader } from '@klamm/protocol/jobs'
import { batchesFrom } from '../../log-index/log-batches.ts'
import type { Partition } from '../../partition/partition.ts'
import { indexedRecordOf } from '../../schedule/schedule-records.ts'
import { eventTypeHeader } from '../events/core/events.ts'
import { type ProducedRecord, producedJobOf, unreadableBatch } from '../serving/produced-jobs.ts'
import type { Forwarded, ForwardedItem } from './core/forwarded.ts'

/** The suffixes of the topics. Of the last three, partition 0 is read. */
export const forwardedTopics = ['high', 'low', 'later', 'job-control', 'job-events'] as const
export type ForwardedTopic = (typeof forwardedTopics)[number]

const pageBytes = 256 * 1024
const pageRecords = 1_000
/** Their deduplication windows are not for the ids of jobs. */
export const otherKeys = [reservedSchedulePrefix, 'redrive:', 'scheduler:']
/** How long a retry may stay in the schedule topic after its time. */
const lateRetryMs = 86_400_000

/** Reads a bounded number of committed records. Throws StorageError if the log is corrupt. */
export function readItems(
  partition: Partition,
  kind: ForwardedTopic,
  from: number,
): Pick<Forwarded, 'items' | 'end'> {
  const { lastStableOffset, log } = partition
  const items: ForwardedItem[] = []
  let [end, bytes, count] = [Math.max(from, log.logStartOffset), 0, 0]
  const add = (record: ProducedRecord): void => {
    const item = itemOf(partition, kind, record)
    if (item !== undefined) items.push(item)
    bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0)
    for (const { key, value } of record.headers) bytes += key.length + (value?.length ?? 0)
    count += 1
  }
  const isFull = (): boolean => bytes >= pageBytes || count >= pageRecords
  while (end < lastStableOffset && !isFull()) {
    const [info] = log.batches(end, lastStableOffset)
    if (info === undefined) return { items, end: lastStableOffset }
    const isSkipped = isControlBatch(info) || info.isAborted === true
    const [batch] = isSkipped ? [] : batchesFrom(partition, Math.max(end, info.baseOffset), 0)
    count += 1
    try {
      const cursor = batch && openRecords(batch, readBatchHeader(batch))
      for (let isFirst = true; cursor?.next();) {
        const offset = info.baseOffset + cursor.offsetDelta
        if (offset < end) continue
        if (!isFirst && isFull()) return { items, end: offset }
        isFirst = false
        const { key, value, timestamp } = cursor
        add({ offset, key, value, timestamp, headers: cursor.headers() })
        end = offset + 1
      }
    } catch (error) {
      if (!(error instanceof RecordsError) || batch === undefined) throw error
      add(unreadableBatch(batch, Math.min(end, info.lastOffset), error))
    }
    end = info.lastOffset + 1
    if (!log.allowance.mayRead()) break
  }
  return { items, end }
}

function itemOf(
  partition: Partition,
  kind: ForwardedTopic,
  record: ProducedRecord,
): ForwardedItem | undefined {
  const { offset, key, value, headers, timestamp } = record
  if (kind === 'high' || kind === 'low') {
    const ranked = { ...record, headers: [...headers, textHeader(jobHeaders.priority, kind)] }
    return { is: 'job', ...producedJobOf(partition, ranked, { isOrdered: false, hasState: false }) }
  }
  if (key === null || key.length > maxJobIdBytes) return undefined
  const id = Buffer.from(key).toString()
  if (kind === 'later') {
    if (otherKeys.some(prefix => id.startsWith(prefix))) return undefined
    const { kind: entry, dueMs, dedupEndMs } = indexedRecordOf(id, { ...record, key })
    if (id.startsWith(retryKeyPrefix)) {
      const jobId = headerText(headers, jobHeaders.id)
      if (entry !== 'job' || jobId === undefined || jobId.length > maxJobIdBytes) return undefined
      return { is: 'retry', offset, id: jobId, key: id, untilMs: dueMs + lateRetryMs }
    }
    return { is: 'window', offset, id, untilMs: dedupEndMs && Math.max(dedupEndMs, dueMs) }
  }
  const types = kind === 'job-control' ? (['cancelled'] as const) : reportTypes
  const is = types.find(each => each === headerText(headers, eventTypeHeader))
  if (is === undefined || headers.some(header => header.key === storeEventHeader)) return undefined
  return {
    is: is === 'failed' ? 'completed' : is,
    hasFailed: is === 'failed' || undefined,
    claim: headerText(headers, claimHeader)?.slice(0, 100),
    offset,
    id,
    addedAt: headerInteger(headers, addedHeader) || undefined,
    appendedAt: Math.max(0, timestamp),
    value: value === null ? undefined : Buffer.from(value).toString('base64'),
    error: headerText(headers, jobHeaders.error)?.slice(0, 1_000),
  }
}

const reportTypes = ['completed', 'failed', 'progress', 'redriven'] as const
