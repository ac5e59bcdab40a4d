// The records that the leader adds to the schedule topic of a job store, from `klamm.version` 6:
// - The move record `__klamm.inbox` has a batch of the records that are on their way to the store.
//   The last header of each has the other fields of `InboxRecord`.
// - A note stays in place of a moved job until that is due. It has no data. By it, the leader can
//   still tell a producer that a job is a duplicate, or that a tombstone has come in time.
// - A cancellation is stored in place of such a tombstone, and moves like a job.
// From level 7, a job or a cancellation with `__klamm.keep.earlier` ends only its key's window.

import { Buffer } from 'node:buffer'
import {
  BatchBuilder,
  headerBytes,
  headerText,
  jobHeaders,
  maxJobIdBytes,
  type NewRecord,
  RecordsError,
  readBatches,
  readRecords,
  reservedSchedulePrefix,
  textHeader,
} from '@klamm/protocol'
import type { Entry } from './core/schedule-index.ts'
import {
  cancelHeader,
  dedupRecord,
  inboxMoveId,
  type KeyedRecord,
  keepEarlierHeader,
  movedUntilHeader,
  tombstone,
} from './schedule-records.ts'

export interface InboxRecord {
  readonly record: KeyedRecord
  /** The partition of the store that takes the job. Undefined for a cancellation. */
  readonly partition: number | undefined
  /** The offset of the job's note. Undefined if it was due, and so has none. */
  readonly noteOffset: number | undefined
}

/** On a tombstone by which the store deletes a note: the job's deduplication window goes on. */
export const keepWindowHeader = `${reservedSchedulePrefix}keep.window`
const routeHeader = `${reservedSchedulePrefix}route`

export function inboxMoveRecord(records: readonly InboxRecord[]): NewRecord {
  const builder = new BatchBuilder()
  for (const { record, partition = '', noteOffset = '' } of records) {
    const route = textHeader(routeHeader, `${partition} ${noteOffset}`)
    builder.append({ ...record, headers: [...record.headers, route] })
  }
  return { key: Buffer.from(inboxMoveId), value: builder.build(), timestamp: 0 }
}

/** A record from before the topic was a schedule topic may be invalid, and then has none. */
export function inboxRecordsOf({ value }: KeyedRecord): InboxRecord[] {
  try {
    const [header] = value === null ? [] : readBatches(value)
    if (value === null || header === undefined) return []
    return [...readRecords(value, header)].flatMap(({ key, headers, ...rest }) => {
      const route = /^(\d{0,9}) (\d{0,15})$/.exec(headerText(headers, routeHeader) ?? '')
      if (key === null || route === null) return []
      const [partition, noteOffset] = route.slice(1).map(text => (text ? Number(text) : undefined))
      return { record: { ...rest, key, headers: headers.slice(0, -1) }, partition, noteOffset }
    })
  } catch (error) {
    if (error instanceof RecordsError) return []
    throw error
  }
}

/** The record that overwrites a job that moves, or a note or a window whose time has come. */
export function remainderOf(
  { key, headers }: KeyedRecord,
  entry: Entry,
  wallMs: number,
): NewRecord {
  // The window cannot have begun in the future, whatever the clock said at the append.
  const dedupEndMs = Math.max(0, entry.dedupEndMs - Math.max(0, entry.appendedMs - wallMs))
  const window = dedupRecord(key, dedupEndMs)
  if (entry.dueMs <= wallMs) return dedupEndMs > wallMs ? window : tombstone(key)
  const id = headerBytes(headers, jobHeaders.id)
  const own = [textHeader(movedUntilHeader, entry.dueMs)]
  if (id?.length && id.length <= maxJobIdBytes) own.push({ key: jobHeaders.id, value: id })
  return { ...window, headers: [...(window.headers ?? []), ...own] }
}

export function cancellation(key: Uint8Array): NewRecord {
  return { key, value: new Uint8Array(0), headers: [textHeader(cancelHeader, '')], timestamp: 0 }
}

export function keepingEarlier(record: NewRecord): NewRecord {
  return { ...record, headers: [...(record.headers ?? []), textHeader(keepEarlierHeader, '')] }
}
