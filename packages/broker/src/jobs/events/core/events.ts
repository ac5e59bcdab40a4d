// Writes the progress and the ends of jobs to `Q.job-events`, for programs in other languages.
// Nothing is written while there is no sign of such a program: a consumer of that topic, or a
// produced job that has an id.

import { addedHeader, type JobHeader } from '@klamm/protocol/jobs'
import { eventOf } from '../../rules/endings.ts'
import { type Job, readJob } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import { saveMeta } from '../../state/meta.ts'
import { post } from '../../state/outbox.ts'
import { keyAndHeadersOf } from '../../state/payloads.ts'
import { hasRoom, type Store } from '../../state/store.ts'
import { after, digits, numberAt } from '../../table/core/key-parts.ts'

export const eventTypeHeader = 'klamm.event'

/** How long the topic keeps events, and so how long a sign of a reader counts. */
export const eventsMs = 3_600_000

/** `Q.job-events` as a target of the outbox. */
export const eventsTarget = { topic: '', partition: 1 } as const

/** The message for `eventsTarget`. It is stored as JSON. */
export interface TopicEvent {
  readonly type: 'completed' | 'cancelled' | 'dead' | 'progress'
  readonly id: string
  /** See `addedHeader`. */
  readonly addedAt: number
  readonly value?: string | undefined
  readonly error?: string | undefined
}

/** Starts or continues to write events. Those that were left out in the last hour follow. */
export function expectReaders(store: Store): void {
  const { meta, nowMs } = store
  const { untilMs = 0, missed } = meta.events ?? {}
  // Extending the time costs a commit, so not every sign does.
  if (untilMs > nowMs + eventsMs / 2) return
  const fromMs = Math.max(untilMs, nowMs - eventsMs)
  const more = { fromMs, toMs: nowMs, key: kinds.completed + digits(fromMs) }
  meta.events = { untilMs: nowMs + eventsMs, missed: untilMs > nowMs ? missed : more }
  saveMeta(store)
}

export function writeEvent(
  store: Store,
  job: Job,
  event: Pick<TopicEvent, 'type' | 'value' | 'error'>,
): void {
  if (store.nowMs >= (store.meta.events?.untilMs ?? 0)) return
  const addedAt = addedAtOf(store, keyAndHeadersOf(store, job).headers) ?? job.addedAt
  post<TopicEvent>(store, eventsTarget, { ...event, id: job.id, addedAt })
}

/** Readers keep jobs with the same id apart by this time. */
export function addedAtOf(
  { textOf }: Store,
  headers: readonly JobHeader[] | undefined,
): number | undefined {
  const value = headers?.findLast(([key]) => key === addedHeader)?.[1]
  const text = value ? textOf(value) : ''
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}

/**
 * Writes the events of the jobs that finished before a reader showed up. Returns true if
 * some are left.
 */
export function writeMissedEvents(store: Store): boolean {
  const { meta, rows } = store
  const { events } = meta
  if (events?.missed === undefined) return false
  const { missed } = events
  const lists: string[] = [kinds.completed, kinds.cancelled, kinds.dead]
  saveMeta(store)
  while (hasRoom(store)) {
    const kind = missed.key.slice(0, 1)
    const [key] = rows.first(kind, missed.key) ?? []
    const isDue = key !== undefined && numberAt(key, 1) <= missed.toMs
    const job = isDue ? readJob(store, numberAt(key)) : undefined
    if (job !== undefined) {
      const { result: value, error } = eventOf(store, job)
      writeEvent(store, job, {
        type: job.state === 'completed' || job.state === 'dead' ? job.state : 'cancelled',
        value,
        error,
      })
    }
    const next = lists[lists.indexOf(kind) + 1]
    if (!isDue && next === undefined) {
      events.missed = undefined
      return false
    }
    missed.key = isDue ? after(key) : next + digits(missed.fromMs)
  }
  return true
}
