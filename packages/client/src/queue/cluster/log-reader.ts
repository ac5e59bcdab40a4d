// Reads individual partitions directly from their leaders, without a consumer. Used to list jobs
// and to read job events.

import { openedBytes, RecordCursor, RecordsError, type StoredRecord } from '@klamm/protocol'
import { requestLeaders, type TopicPartition } from '../../admin/leaders.ts'
import { errorOf } from '../../admin/results.ts'
import { type AdminCallOptions, type Deadline, settleOne } from '../../admin/retry-loop.ts'
import { listOffsets, type OffsetSpec } from '../../admin/topic-offsets.ts'
import { fetchedRecords } from '../../consumer/fetch/core/fetched-batches.ts'
import { fetchWithoutSession } from '../../consumer/fetch/sessionless-fetch.ts'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import { hasCode } from '../errors/errors.ts'

const fetchBytes = 1024 * 1024

/**
 * The maximum number of decompressed bytes returned from one fetch. Without this limit, compressed
 * batches could expand to many gigabytes.
 */
const maxPageBytes = 16 * 1024 * 1024

/**
 * The maximum number of records plus record headers to decode from one fetch. If a single record
 * has more headers than this maximum, the reader skips the record.
 */
const maxPageObjects = 200_000

/** Sends a request to a partition's leader, and retries it until the timeout. */
export function requestLeader<T>(
  core: ClientCore,
  at: TopicPartition,
  options: AdminCallOptions,
  send: (brokerId: number, deadline: Deadline) => Promise<T | KafkaError>,
): Promise<T> {
  return settleOne(core, `${at.topic}-${at.partition}`, options, async deadline => {
    const results = await requestLeaders(core, [at], deadline, async brokerId => {
      return new Map([[at, await send(brokerId, deadline)]])
    })
    const result = results.get(at) as T | KafkaError
    if (KafkaError.is(result)) throw result
    return result
  })
}

/**
 * Returns the error that a response reports for a partition, if any. Also returns an error if the
 * partition is missing from the response.
 */
export function partitionError(
  { topic, partition }: TopicPartition,
  action: string,
  response: { readonly errorCode: number; readonly errorMessage?: string | null } | undefined,
): KafkaError | undefined {
  const name = `${action} ${topic}-${partition}`
  if (response === undefined) {
    return new KafkaError('ERR_PROTOCOL', `${name}: missing from the broker's response`)
  }
  return errorOf(response.errorCode, response.errorMessage ?? null, name, { topic, partition })
}

/**
 * Looks up an offset with ListOffsets. `latest` means the last stable offset. If
 * `spec` is a timestamp and no record is at or after it, returns -1.
 */
export async function offsetAt(
  core: ClientCore,
  at: TopicPartition,
  spec: OffsetSpec,
): Promise<number> {
  const query = { topic: at.topic, partition: at.partition, at: spec }
  const [found] = await listOffsets(core, [query], { isolationLevel: 'read_committed' })
  return found?.offset ?? -1
}

export interface Page {
  readonly records: readonly StoredRecord[]
  readonly nextOffset: number
}

/**
 * Fetches one page of committed records from `offset` on. If retention has deleted that offset, the
 * page is empty and its `nextOffset` is the log start offset. Unreadable batches are skipped.
 */
export async function readPage(
  core: ClientCore,
  at: TopicPartition,
  offset: number,
  maxWaitMs: number,
  signal?: AbortSignal,
): Promise<Page> {
  const timeoutMs = core.options.requestTimeoutMs + maxWaitMs
  const fetch = {
    topic: at.topic,
    partitions: [{ partition: at.partition, offset, maxBytes: fetchBytes }],
    isCommitted: true,
    maxWaitMs,
    minBytes: 1,
    maxBytes: fetchBytes,
  }
  try {
    return await requestLeader(core, at, { timeoutMs, signal }, async brokerId => {
      const { responses } = await fetchWithoutSession(core, brokerId, fetch, { timeoutMs, signal })
      const data = responses[0]?.partitions[0]
      const error = partitionError(at, 'reading', data)
      if (error !== undefined || data === undefined) return error as KafkaError
      return pageOf(fetchedRecords(data.records ?? [], offset, data.abortedTransactions), offset)
    })
  } catch (error) {
    if (!hasCode(error, 'OFFSET_OUT_OF_RANGE')) throw error
    // Records that retention has deleted are no longer part of the queue.
    return { records: [], nextOffset: await offsetAt(core, at, 'earliest') }
  }
}

/** Yields the records in the given sorted offset ranges, one fetch at a time. */
export async function* readRanges(
  core: ClientCore,
  at: TopicPartition,
  ranges: readonly OffsetRange[],
): AsyncGenerator<readonly StoredRecord[], void, undefined> {
  let next = 0
  /** The first range that ends after `offset`. Offsets must not decrease from call to call. */
  const rangeFor = (offset: number): OffsetRange | undefined => {
    while ((ranges[next]?.end ?? Number.POSITIVE_INFINITY) <= offset) next += 1
    return ranges[next]
  }
  let offset = 0
  for (let range = rangeFor(offset); range !== undefined; range = rangeFor(offset)) {
    offset = Math.max(offset, range.start)
    // The records in the range already exist, so the fetch normally returns immediately. It waits
    // only while a new leader's high watermark is still below the end of the range.
    const { records, nextOffset } = await readPage(core, at, offset, 5_000)
    if (nextOffset <= offset) {
      const message = `reading ${at.topic}-${at.partition}: offset ${offset} is not available`
      throw new KafkaError('OFFSET_NOT_AVAILABLE', message, at)
    }
    yield records.filter(record => record.offset >= (rangeFor(record.offset)?.start ?? nextOffset))
    offset = nextOffset
  }
}

export function pageOf({ batches }: ReturnType<typeof fetchedRecords>, from: number): Page {
  const records: StoredRecord[] = []
  let [pageBytes, objects] = [0, 0]
  for (const { bytes, header, nextOffset } of batches) {
    if (bytes === undefined || header === undefined) continue
    try {
      const body = openedBytes(bytes, header)
      pageBytes += body.length
      const cursor = new RecordCursor(body, header, bytes)
      while (cursor.next()) {
        const offset = header.baseOffset + cursor.offsetDelta
        if (offset < from || cursor.headerCount > maxPageObjects) continue
        if (objects >= maxPageObjects) return { records, nextOffset: offset }
        objects += 1 + cursor.headerCount
        const { timestamp, key, value } = cursor
        records.push({ offset, timestamp, key, value, headers: cursor.headers() })
      }
    } catch (error) {
      if (!(error instanceof RecordsError)) throw error
      // This batch is unreadable, but the attempt may already have decompressed a lot of data. Each
      // of the next batches could waste as much work. So end the page here, as if the page were
      // full.
      pageBytes = maxPageBytes
    }
    if (pageBytes >= maxPageBytes) return { records, nextOffset }
  }
  return { records, nextOffset: batches.at(-1)?.nextOffset ?? from }
}

export interface OffsetRange {
  readonly start: number
  /** The offset after the last offset in the range. */
  readonly end: number
}
