// The state of the keys of an ordered queue: one row for each key, and a timer if it expires.

import { murmur2 } from '@klamm/base'
import type { Base64, JobQueries, StateChange, StoredState } from '@klamm/protocol/jobs'
import { after, end } from '../table/core/key-parts.ts'
import { hasDueJobs } from './groups.ts'
import type { Job } from './job.ts'
import { kinds, stateKey } from './keys.ts'
import type { Store } from './store.ts'
import { clearTimer, setTimer } from './timers.ts'
import { useVersions } from './versions.ts'

/**
 * `expiresAt` and `timerAt` are 0 without a time to live. The timer may be earlier or later.
 * `version` is that of the worker that has set the value, if it has one.
 */
type StateRow = readonly [
  updatedAt: number,
  expiresAt: number,
  timerAt: number,
  value: Base64,
  version?: number,
]

/** What one page may read. It may exceed the length by one value. */
const maxRead = { rows: 4_000, length: 2 * 1024 * 1024 }
/** The least time after which the expired state of a key that has jobs is looked at again. */
const recheckMs = 1_000

function hasExpired({ nowMs }: Store, [, expiresAt]: StateRow): boolean {
  return expiresAt !== 0 && expiresAt <= nowMs
}

/** The value with which a job starts. It does not expire between the runs of a job with steps. */
export function stateFor(store: Store, job: Job, key: string): Base64 | undefined {
  const row = store.rows.read<StateRow>(stateKey(key))
  if (row === undefined || !hasExpired(store, row) || job.extras?.steps) return row?.[3]
  // The job's later runs must not find it either.
  deleteRow(store, stateKey(key), row)
  return undefined
}

export function hasStateRow({ rows }: Store, key: string): boolean {
  return rows.get(stateKey(key)) !== undefined
}

/** Tells whether the value has changed, also by a deletion or within one millisecond. */
export function stateHash({ rows }: Store, key: string): number {
  const text = rows.read<StateRow>(stateKey(key))?.[3] ?? '-'
  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
  return murmur2(bytes)
}

export function changeState(
  store: Store,
  key: string,
  { value, ttlMs }: StateChange,
  version: number,
): void {
  const { rows, meta, nowMs } = store
  const at = stateKey(key)
  const before = rows.read<StateRow>(at)
  if (value === null) {
    if (before !== undefined) deleteRow(store, at, before)
    return
  }
  if (before === undefined) meta.states = (meta.states ?? 0) + 1
  const expiresAt = ttlMs === undefined ? 0 : nowMs + ttlMs
  let timerAt = before?.[2] ?? 0
  // A timer that is too early sets itself again, which saves a busy key two rows for each job.
  if (timerAt === 0 || timerAt > expiresAt) {
    if (timerAt !== 0) clearTimer(store, timerAt, at)
    timerAt = expiresAt
    if (timerAt !== 0) setTimer(store, timerAt, at)
  }
  const row = [nowMs, expiresAt, timerAt, value] as const satisfies StateRow
  if (version > 0) useVersions(store)
  rows.write(at, version > 0 ? [...row, version] : row)
}

/** Handles the timer of a key's state. */
export function expireState(store: Store, at: string): void {
  const { rows, nowMs } = store
  const row = rows.read<StateRow>(at)
  if (row === undefined || row[1] === 0) return
  const [updatedAt, expiresAt, , ...rest] = row
  // One of the key's jobs may have seen the value, and must see it again in a replay.
  if (expiresAt <= nowMs && !hasDueJobs(store, JSON.parse(at.slice(1)) as string)) {
    deleteRow(store, at, row)
    return
  }
  const timerAt = expiresAt > nowMs ? expiresAt : nowMs + Math.max(recheckMs, nowMs - expiresAt)
  setTimer(store, timerAt, at)
  rows.write(at, [updatedAt, expiresAt, timerAt, ...rest] satisfies StateRow)
}

function deleteRow(store: Store, at: string, [, , timerAt]: StateRow): void {
  const { rows, meta } = store
  rows.delete(at)
  meta.states = (meta.states ?? 0) - 1
  if (timerAt !== 0) clearTimer(store, timerAt, at)
}

/** For a repair: counts the row, and sets its timer again. */
export function restoreState(store: Store, at: string, text: string): void {
  const { meta } = store
  const [, , timerAt] = JSON.parse(text) as StateRow
  meta.states = (meta.states ?? 0) + 1
  if (timerAt !== 0) setTimer(store, timerAt, at)
}

export function findState(store: Store, key: string): StoredState | null {
  const row = store.rows.read<StateRow>(stateKey(key))
  return row === undefined || hasExpired(store, row) ? null : described(key, row)
}

export function listStates(store: Store, query: JobQueries['states'][0]): JobQueries['states'][1] {
  const { limit, cursor, prefix = '' } = query
  const start = stateKey(prefix).slice(0, -1)
  const items: (StoredState & { cursor: string })[] = []
  let [count, length, last, hasMore] = [0, 0, '', false]
  // A key may go on with any character, so no text sorts after all keys with the prefix.
  const from = cursor === undefined ? start : after(start + cursor)
  store.rows.tree.scan(from, kinds.keyState + end, (at, text) => {
    if (!at.startsWith(start)) return false
    hasMore = items.length >= limit || count >= maxRead.rows || length >= maxRead.length
    if (hasMore) return false
    const row = JSON.parse(text) as StateRow
    count += 1
    length += text.length
    last = at.slice(start.length)
    const key = JSON.parse(at.slice(1)) as string
    if (!hasExpired(store, row)) items.push({ ...described(key, row), cursor: last })
    return true
  })
  return { items, cursor: hasMore ? last : undefined }
}

function described(key: string, [updatedAt, expiresAt, , value]: StateRow): StoredState {
  return { key, value, updatedAt, expiresAt: expiresAt || undefined }
}
