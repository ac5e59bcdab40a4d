// Adds the jobs that arrive as records: those that producers send, and those that a queue had
// before it became a store. For these, the share group's last state says which are finished
// (invariant JOB-9).

import type { JobOperations, NewJob } from '@klamm/protocol/jobs'
import type { ShareState, StateRange } from '../../coordinator/share/core/share-state.ts'
import { eventsMs, expectOldClients, isCancelled } from '../old-clients/core/events.ts'
import { isOrderKey } from '../state/groups.ts'
import { writeNote } from '../state/id-facts.ts'
import { findJob } from '../state/ids.ts'
import { extrasOf, groupOf, type Job } from '../state/job.ts'
import { digits, kinds, quoted } from '../state/keys.ts'
import { listJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { isTakenInBullmq, newJob } from './adding.ts'
import { cancelJob, killJob, setError } from './endings.ts'

export interface ProducedJob {
  readonly job: NewJob
  readonly offset: number
  readonly attemptsMade: number
  /** -1 if the record has none. */
  readonly timestamp: number
  /** Why the record cannot be a job. */
  readonly error: string | undefined
  /** Whether a queue client before 0.3.0 may have sent it. */
  readonly isFromOldClient: boolean
}

/** The source of the records in the store's own log. */
export const ownLog = ''

export function adoptShareState({ rows }: Store, source: string, { ranges }: ShareState): void {
  for (const range of ranges) rows.write(rangePrefix(source) + digits(range.lastOffset), range)
}

function rangePrefix(source: string): string {
  return kinds.shared + quoted(source)
}

function rangeAt({ meta, rows }: Store, source: string, offset: number): StateRange | undefined {
  if (meta.upgrade === undefined) return undefined
  const [, text] = rows.first(rangePrefix(source), rangePrefix(source) + digits(offset)) ?? []
  const range = text === undefined ? undefined : (JSON.parse(text) as StateRange)
  return range !== undefined && range.firstOffset <= offset ? range : undefined
}

export function addProduced(store: Store, source: string, produced: ProducedJob): void {
  const { meta, nowMs } = store
  const { timestamp, isFromOldClient } = produced
  const range = rangeAt(store, source, produced.offset)
  if (range?.state === 'acknowledged' || range?.state === 'archived') return
  if (isTakenInBullmq(store, produced.job.id)) return
  if (isFromOldClient) expectOldClients(store)
  const earlier = isFromOldClient ? findJob(store, produced.job.id) : undefined
  if (earlier !== undefined && earlier.state !== 'completed' && earlier.state !== 'cancelled') {
    writeNote(store, 'earlier', earlier.id, earlier.number, nowMs + eventsMs)
  }
  const job = newJob(store, range ? { ...produced.job, runAt: range.notBeforeMs } : produced.job)
  job.isAnnounced = true
  job.attemptsMade = produced.attemptsMade + (range?.deliveryCount ?? 0)
  job.timestamp = timestamp >= 0 ? Math.min(timestamp, nowMs) : nowMs
  if (job.state === 'delayed' && isOrderKey(store, groupOf(job))) {
    meta.sequence += 1
    job.sequence = meta.sequence
    extrasOf(job).holdsKey = true
  }
  listJob(store, job)
  const isDying = range?.state === 'archiving' && range.notBeforeMs === 0
  const error = isDying ? (range.error ?? 'the last attempt has failed') : produced.error
  if (error !== undefined) killJob(store, job, 'rejected', { error })
  else if (isCancelled(store, job)) cancelJob(store, job)
}

export function importDead(store: Store, given: JobOperations['importDead'][0]): boolean {
  const { rows, nowMs } = store
  const { offset, attemptsMade, failedAt } = given
  const position = `${kinds.inbox}d${quoted(given.source)}`
  if (offset < (rows.read<number>(position) ?? 0)) return false
  rows.write(position, offset + 1)
  // The id stays with a job that is newer.
  const idKey = kinds.id + quoted(given.job.id)
  const idRow = rows.get(idKey)
  const other = findJob(store, given.job.id)
  const job: Job = newJob(store, { ...given.job, runAt: undefined, dedup: undefined })
  const isLatest = other?.state === 'dead' && other.at <= failedAt
  if (idRow !== undefined && !isLatest) rows.set(idKey, idRow)
  const at = Math.min(failedAt, nowMs)
  Object.assign(job, { state: 'dead', at, timestamp: at, attemptsMade, isAnnounced: true })
  setError(store, job, given)
  listJob(store, job)
  return true
}
