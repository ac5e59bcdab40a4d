// BullMQ's deduplication keys. A key names a job, until that has finished or for a time.

import type { Deduplication, NewBullmqJob } from '@klamm/protocol/bullmq'
import { deleteJob } from '../../rules/endings.ts'
import { findJob } from '../../state/ids.ts'
import { type Job, never } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { unlistJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { clearTimer, setTimer } from '../../state/timers.ts'
import { quoted } from '../../table/core/key-parts.ts'
import { emit } from './events.ts'
import { storedFieldsOf } from './fields.ts'
import { putDelayed } from './moves.ts'

type Named = NewBullmqJob & { readonly id: string }

interface Key {
  readonly job: string
  readonly untilMs?: number | undefined
  /** With `keepLastIfActive`: the job to add when the running one has finished. */
  readonly next?: Named | undefined
}

export function readKey({ rows, nowMs }: Store, id: string): Key | undefined {
  const key = rows.read<Key>(kinds.bullmqDeduplication + quoted(id))
  return (key?.untilMs ?? never) > nowMs ? key : undefined
}

export function writeKey(store: Store, id: string, key: Key | undefined): void {
  const name = kinds.bullmqDeduplication + quoted(id)
  const untilMs = store.rows.read<Key>(name)?.untilMs
  if (untilMs !== undefined) clearTimer(store, untilMs, name)
  if (key === undefined) store.rows.delete(name)
  else store.rows.write(name, key)
  if (key?.untilMs !== undefined) setTimer(store, key.untilMs, name)
}

/** Handles the timer of a key, which can outlast an obliterated queue's key. */
export function expireKey({ rows, nowMs }: Store, name: string): void {
  if ((rows.read<Key>(name)?.untilMs ?? never) <= nowMs) rows.delete(name)
}

function endOf({ nowMs }: Store, { ttl, keepLastIfActive }: Deduplication): number | undefined {
  return ttl && !keepLastIfActive ? Math.min(nowMs + Math.ceil(ttl), never) : undefined
}

/** Returns the id of the job that this one duplicates. Otherwise the key now names this one. */
export function deduplicate(store: Store, job: Named, rule: Deduplication): string | undefined {
  const key = readKey(store, rule.id)
  const holder = key && findJob(store, key.job)
  const tell = (kept: string, dropped: string): void =>
    emit(store, 'deduplicated', kept, 'deduplicationId', rule.id, 'deduplicatedJobId', dropped)
  let untilMs = endOf(store, rule)
  if (key !== undefined && rule.replace && holder?.state === 'delayed') {
    emit(store, 'removed', holder.id, 'prev', 'delayed')
    deleteJob(store, holder)
    tell(job.id, holder.id)
    if (untilMs !== undefined && !rule.extend) untilMs = key.untilMs
  } else if (key !== undefined && (holder !== undefined || key.untilMs !== undefined)) {
    const isDeferred = rule.keepLastIfActive === true && holder?.state === 'active'
    if (isDeferred) writeKey(store, rule.id, { job: key.job, next: job })
    else if (rule.extend && rule.ttl && !rule.replace) writeKey(store, rule.id, { ...key, untilMs })
    if (isDeferred || !rule.replace) tell(key.job, job.id)
    if (rule.reschedule && holder?.state === 'delayed') {
      unlistJob(store, holder)
      putDelayed(store, holder, job.timestamp, job.delay ?? 0)
    }
    return key.job
  }
  writeKey(store, rule.id, { job: job.id, untilMs })
  return undefined
}

/** Call when a job finishes. Returns the job that was kept for then. */
export function finishDeduplication(store: Store, job: Job): Named | undefined {
  const id = storedFieldsOf(job)?.deduplicationId
  const key = id === undefined ? undefined : readKey(store, id)
  if (id === undefined || key?.job !== job.id || key.untilMs !== undefined) return undefined
  writeKey(store, id, key.next && { job: key.next.id })
  return key.next
}

export function forgetDeduplication(store: Store, job: Job): void {
  const id = storedFieldsOf(job)?.deduplicationId
  if (id !== undefined && readKey(store, id)?.job === job.id) writeKey(store, id, undefined)
}
