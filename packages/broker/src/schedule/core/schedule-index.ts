// Indexes one partition's delayed jobs by id and by due time. For each job id, only the latest
// committed record counts. Compaction keeps that record, so it does not change the index.
// The index is a key-value table with these kinds of keys:
// - `i<job id>` holds the job's `Entry`.
// - `t<producer id><offset>` holds the `Entry` and job id of a record in an open transaction.
// - `<letter from listKeys><due time><offset>` holds a job id. These keys sort jobs by due time.
// - `s` holds the checkpoint of `LogIndexer`.

import { IndexMismatchError } from '../../log-index/core/index-mismatch.ts'
import type { LayeredTable } from './layered-table.ts'
import { pack, packedLength, unpack } from './packed.ts'

/**
 * The kinds of record in a topic that stores delayed jobs:
 * - `job`, `cron`: a job or a cron schedule that is waiting for its due time.
 * - `dedup`: the id of a job that was already moved to its target topic. This record expires at
 *   its `dueMs`. Until then, a new job with that id is a duplicate if the new job sets `dedupMs`.
 * - `move`: jobs that are due and are being written to their target topic. The record holds a
 *   durable copy of the jobs until that write succeeds.
 * - `note`, `cancel`: only in the inbox of a job store; see inbox-records.ts.
 * - `none`: a tombstone or an invalid record.
 */
const kinds = ['none', 'job', 'cron', 'dedup', 'move', 'note', 'cancel'] as const
export type RecordKind = (typeof kinds)[number]

export interface IndexedRecord {
  readonly kind: RecordKind
  readonly offset: number
  readonly appendedMs: number
  /**
   * The time at which the job is due. 0 if the job is due immediately, so that such jobs are
   * ordered by offset alone, independent of any clock.
   */
  readonly dueMs: number
  /** The time until which a new job with the same id counts as a duplicate; 0 if there is none. */
  readonly dedupEndMs: number
}

export interface Entry extends IndexedRecord {
  /**
   * The number of records with this job id in open transactions. The job does not become due until
   * those transactions end.
   */
  readonly openTransactionRecords: number
  /**
   * Whether the due job is blocked because its target topic cannot accept it. The flag is local to
   * this replica.
   */
  readonly isBlocked: boolean
}

export interface ListedEntry extends Entry {
  readonly id: string
}

const listKeys = { waiting: 'w', cron: 'c', blocked: 'b', dedup: 'd', move: 'm' } as const
export type ListName = keyof typeof listKeys

const listOfKind = {
  job: 'waiting',
  cron: 'waiting',
  cancel: 'waiting',
  dedup: 'dedup',
  note: 'dedup',
  move: 'move',
} as const

export interface ListPosition {
  readonly dueMs: number
  readonly offset: number
}

export interface ScheduleCounts {
  /**
   * The number of delayed jobs and cron schedules, including those that are blocked because their
   * target topic cannot accept them.
   */
  readonly jobs: number
  readonly cron: number
  readonly blocked: number
}

/**
 * The maximum length of a job id in the index of delayed jobs. The id becomes part of a storage
 * key, and the storage engine limits the size of keys.
 */
export const maxIdLength = 56

const noEntry: Entry = {
  kind: 'none',
  offset: 0,
  appendedMs: 0,
  dueMs: 0,
  dedupEndMs: 0,
  openTransactionRecords: 0,
  isBlocked: false,
}
const entryLength = 1 + 5 * packedLength
const afterAll = '\xff'

export function isListKey(key: string): boolean {
  return key[0] !== 'i' && key[0] !== 's'
}

export function isWaiting({ kind }: Pick<Entry, 'kind'>): boolean {
  return kind === 'job' || kind === 'cron'
}

/** Whether an inbox can send this record to its store now. */
export function isMovable({ kind, openTransactionRecords }: Entry): boolean {
  return (kind === 'job' || kind === 'cancel') && openTransactionRecords === 0
}

function isCounted(entry: Entry): boolean {
  return isWaiting(entry) || entry.kind === 'cancel'
}

export class ScheduleIndex {
  readonly #table: LayeredTable
  readonly #counts: { -readonly [K in keyof ScheduleCounts]: number }

  /** `counts` must be the job counts of the entries that are already in `table`. */
  constructor(table: LayeredTable, counts: ScheduleCounts = { jobs: 0, cron: 0, blocked: 0 }) {
    this.#table = table
    this.#counts = { ...counts }
  }

  get counts(): ScheduleCounts {
    return this.#counts
  }

  /** Returns the entry for a job id, or an entry of kind `none` if the id is unknown. */
  get(id: string): Entry {
    const value = this.#table.get(`i${id}`)
    return value === undefined ? noEntry : decode(value)
  }

  /** Adds the log's next record to the index. The record must not be transactional. */
  apply(id: string, record: IndexedRecord): void {
    const before = this.get(id)
    this.#replace(id, before, entryOf(record, before.openTransactionRecords, false))
  }

  /**
   * Adds the log's next record to the index. The record must be transactional, and it takes
   * effect only if its transaction commits.
   */
  applyTransactional(id: string, record: IndexedRecord, producerId: number): void {
    const value = encode(entryOf(record, 0, false)) + id
    this.#table.set(`t${pack(producerId, record.offset)}`, value, true)
    const before = this.get(id)
    this.#replace(id, before, entryOf(before, before.openTransactionRecords + 1, before.isBlocked))
  }

  /**
   * Applies a commit or abort marker to at most `limit` records of the producer's open transaction,
   * and returns how many were processed. Call this method again until the result is below the
   * limit.
   */
  applyMarker(producerId: number, isCommit: boolean, limit: number): number {
    const prefix = `t${pack(producerId)}`
    const rows = this.#table.range(prefix, prefix + afterAll, limit)
    for (const [key, value] of rows) {
      const [record, id] = [decode(value), value.slice(entryLength)]
      const before = this.get(id)
      if (before.openTransactionRecords === 0) {
        throw new IndexMismatchError('the schedule index has no entry for a transactional record')
      }
      const winner = isCommit && record.offset >= before.offset ? record : before
      this.#table.delete(key)
      this.#replace(
        id,
        before,
        entryOf(winner, before.openTransactionRecords - 1, winner.isBlocked),
      )
    }
    return rows.length
  }

  /** Marks a due job as blocked because its target topic cannot accept it, or unblocks the job. */
  setBlocked(entry: ListedEntry, isBlocked: boolean): void {
    this.#replace(entry.id, entry, entryOf(entry, entry.openTransactionRecords, isBlocked))
  }

  /**
   * Returns the first `limit` index entries in the named list (such as the waiting jobs) that are
   * due at or before `untilMs`, sorted by due time and then by offset.
   */
  list(name: ListName, limit: number, untilMs?: number, from?: ListPosition): ListedEntry[] {
    const list = listKeys[name]
    const start = from === undefined ? list : list + pack(from.dueMs, from.offset)
    const end = list + (untilMs === undefined ? afterAll : pack(untilMs + 1))
    return this.#table.range(start, end, limit).map(([key, id]) => {
      const entry = this.get(id)
      if (key === list + pack(entry.dueMs, entry.offset)) return { id, ...entry }
      throw new IndexMismatchError(`the '${name}' list of the schedule index has a stale entry`)
    })
  }

  /** Up to `limit` movable entries: those with the ids `first`, then by time. */
  movable(limit: number, first: readonly string[], start?: ListPosition): ListedEntry[] {
    const count = Math.min(limit, this.#counts.jobs - this.#counts.cron)
    const found = new Map<string, ListedEntry>()
    const take = (entry: ListedEntry): void => {
      if (found.size < count && isMovable(entry)) found.set(entry.id, entry)
    }
    // Jobs without a due time keep their order.
    for (const entry of first.map(id => ({ id, ...this.get(id) }))) if (entry.dueMs > 0) take(entry)
    for (const name of ['blocked', 'waiting'] as const) {
      for (let from = start; found.size < count;) {
        const page = this.list(name, limit, undefined, from)
        page.forEach(take)
        const last = page[limit - 1]
        if (last === undefined) break
        from = { dueMs: last.dueMs, offset: last.offset + 1 }
      }
    }
    return [...found.values()]
  }

  #replace(id: string, before: Entry, after: Entry): void {
    const table = this.#table
    for (const key of listKeysOf(before)) table.delete(key)
    for (const key of listKeysOf(after)) table.set(key, id, true)
    // A tombstone normally removes the job id from the index. But suppose that an open transaction
    // has an earlier record with this id. When the transaction commits, that record must not bring
    // the job back. So keep the tombstone in the index until the transaction ends.
    if (after.kind !== 'none' || after.openTransactionRecords > 0) {
      table.set(`i${id}`, encode(after), before === noEntry)
    } else if (before !== noEntry) table.delete(`i${id}`)
    const counts = this.#counts
    counts.jobs += Number(isCounted(after)) - Number(isCounted(before))
    counts.cron += Number(after.kind === 'cron') - Number(before.kind === 'cron')
    counts.blocked += Number(after.isBlocked) - Number(before.isBlocked)
  }
}

function listKeysOf({ kind, dueMs, offset, openTransactionRecords, isBlocked }: Entry): string[] {
  if (kind === 'none') return []
  const lists: ListName[] = kind === 'cron' ? ['cron'] : []
  if (isBlocked) lists.push('blocked')
  else if (openTransactionRecords === 0) lists.push(listOfKind[kind])
  return lists.map(list => listKeys[list] + pack(dueMs, offset))
}

function entryOf(record: IndexedRecord, openTransactionRecords: number, isBlocked: boolean): Entry {
  const { kind, offset, appendedMs, dueMs, dedupEndMs } = record
  return { kind, offset, appendedMs, dueMs, dedupEndMs, openTransactionRecords, isBlocked }
}

function encode(entry: Entry): string {
  const flags = String.fromCharCode(2 * kinds.indexOf(entry.kind) + Number(entry.isBlocked))
  const { offset, appendedMs, dueMs, dedupEndMs, openTransactionRecords } = entry
  return flags + pack(offset, appendedMs, dueMs, dedupEndMs, openTransactionRecords)
}

function decode(value: string): Entry {
  const flags = value.charCodeAt(0)
  return {
    kind: kinds[flags >> 1] ?? 'none',
    offset: unpack(value, 0, 1),
    appendedMs: unpack(value, 1, 1),
    dueMs: unpack(value, 2, 1),
    dedupEndMs: unpack(value, 3, 1),
    openTransactionRecords: unpack(value, 4, 1),
    isBlocked: (flags & 1) === 1,
  }
}
