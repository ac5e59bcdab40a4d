// A result that is too large to copy stays in its partition until the dependents that read it there
// have completed or are deleted, even if its job leaves the history first (invariant JOB-61). Each
// such dependent has a row here.

import type { FlowLink, ResultPlace } from '@klamm/protocol/jobs'
import { digits, numberAt, quoted } from '../table/core/key-parts.ts'
import { groupOf, type Job, readJob } from './job.ts'
import { kinds } from './keys.ts'
import { deleteResultAt, resultAt } from './payloads.ts'
import type { Store } from './store.ts'
import { clearTimer, setTimer } from './timers.ts'

/** Stored as JSON. `id` is the dependent's alias if it has one, and `ref` names the dependency. */
export interface ResultReader extends FlowLink {
  readonly at: ResultPlace
  /** The id and the group of the result's job, by which an erasure finds it. */
  readonly of: readonly [id: string, group: string]
  readonly sinceMs: number
  /** When the dependent is next asked whether it still needs the result. */
  readonly askMs: number
}

/** The intervals then double. A dependent reports its end, so asking rarely frees a result. */
const firstAskMs = 60_000

export function readerKey([, number, start]: ResultPlace, id: string, ref: string): string {
  return kinds.reader + digits(number) + digits(start) + quoted(id) + quoted(ref)
}

export function addReader(store: Store, job: Job, dependent: FlowLink): ResultPlace {
  const { rows, address, nowMs } = store
  const at = [address.partition, job.number, job.start] as const
  const key = readerKey(at, dependent.id, dependent.ref)
  const of = [job.id, groupOf(job)] as const
  if (rows.get(key) === undefined) scheduleAsk(store, key, { ...dependent, at, of, sinceMs: nowMs })
  return at
}

export function scheduleAsk(store: Store, key: string, reader: Omit<ResultReader, 'askMs'>): void {
  const askMs = store.nowMs + Math.max(firstAskMs, store.nowMs - reader.sinceMs)
  store.rows.write(key, { ...reader, askMs } satisfies ResultReader)
  setTimer(store, askMs, key)
}

export function firstReader({ rows }: Store, number: number): ResultReader | undefined {
  const [, text] = rows.first(kinds.reader + digits(number)) ?? []
  return text === undefined ? undefined : (JSON.parse(text) as ResultReader)
}

/** For a completed job that is deleted. Only a job with extras can have dependents. */
export function deleteUnreadResult(store: Store, { number, extras }: Job): void {
  if (extras !== undefined && firstReader(store, number)) countKeptResult(store, number, 1)
  else deleteResultAt(store, number)
}

export function deleteReader(store: Store, key: string): void {
  const { rows, meta } = store
  const reader = rows.read<ResultReader>(key)
  if (reader === undefined) return
  const number = numberAt(key, 1)
  clearTimer(store, reader.askMs, key)
  rows.delete(key)
  if (firstReader(store, number) !== undefined || readJob(store, number) !== undefined) return
  countKeptResult(store, number, -1)
  deleteResultAt(store, number)
  // A leader of an earlier release may have deleted results without counting them.
  if (rows.first(kinds.reader) === undefined) meta.keptResultsLength = undefined
}

export function countKeptResult(store: Store, number: number, step: 1 | -1): void {
  const { meta } = store
  const length = (meta.keptResultsLength ?? 0) + step * (resultAt(store, number)?.length ?? 0)
  meta.keptResultsLength = length > 0 ? length : undefined
}
