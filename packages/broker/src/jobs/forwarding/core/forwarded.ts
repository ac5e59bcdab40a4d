// Applies what was written to the queue's other topics. The leader of each of those partitions
// sends its records. The store keeps its position in each, in the commit that applies them, so
// a record takes effect once (invariant JOB-9).

import type { Claim } from '@klamm/protocol/jobs'
import type { ShareState } from '../../../coordinator/share/core/share-state.ts'
import { addedAtOf, expectReaders } from '../../events/core/events.ts'
import { adoptShareState } from '../../migration/core/share-state.ts'
import { addProduced } from '../../rules/arrivals.ts'
import { cancelJob, deleteJob } from '../../rules/endings.ts'
import { setProgress } from '../../rules/progress.ts'
import { applyScheduled, type ScheduledItem } from '../../rules/scheduled.ts'
import type { ProducedJob } from '../../state/adapters.ts'
import { readFact, writeFact } from '../../state/id-facts.ts'
import { findJob } from '../../state/ids.ts'
import { isFinal, type Job, readJob } from '../../state/job.ts'
import { inboxSourceSuffix, kinds } from '../../state/keys.ts'
import { keyAndHeadersOf } from '../../state/payloads.ts'
import type { Store } from '../../state/store.ts'
import { isShareMember } from '../../state/workers.ts'
import { quoted } from '../../table/core/key-parts.ts'
import { isCancelled, rememberCancellation } from './cancellations.ts'

export interface ForwardedEvent {
  readonly is: 'cancelled' | 'redriven' | 'completed' | 'progress'
  readonly offset: number
  readonly id: string
  readonly addedAt: number | undefined
  readonly appendedAt: number
  readonly value: string | undefined
  readonly error: string | undefined
  /** With `completed`: the attempt has failed. */
  readonly hasFailed?: boolean | undefined
  /** See `claimHeader`. */
  readonly claim?: string | undefined
}

export function claimText({ address }: Store, [number, start]: Claim): string {
  return `${address.partition}-${number}-${start}`
}

export type ForwardedItem =
  | ForwardedEvent
  | ScheduledItem
  | (ProducedJob & { readonly is: 'job' })
  | {
      readonly is: 'window'
      readonly offset: number
      readonly id: string
      readonly untilMs: number
    }
  | {
      readonly is: 'retry'
      readonly offset: number
      readonly id: string
      readonly key: string
      readonly untilMs: number
    }

/**
 * The message of the operation `feed`, as JSON. With `end` 0 and no `state`, it only asks for the
 * position.
 */
export interface Forwarded {
  /** The sender's leader epoch, and an offset up to which its log is that of earlier leaders. */
  readonly epoch: number
  readonly epochStart: number
  /** The items are those from the store's position up to this offset. */
  readonly end: number
  readonly items: readonly ForwardedItem[]
  /** For the first message from a priority topic that the share group has consumed. */
  readonly state?: ShareState | undefined
  /** A client is reading `Q.job-events`. */
  readonly isRead?: boolean | undefined
}

type Position = [offset: number, epoch: number]

function keyOf(source: string): string {
  return kinds.forwardedPosition + quoted(source)
}

export function positionIn({ rows }: Store, source: string): number {
  return rows.read<Position>(keyOf(source))?.[0] ?? 0
}

/** Returns the offset of the next record that the store needs; null if it has had none. */
export function applyForwarded(store: Store, source: string, message: Forwarded): number | null {
  const { epoch, items, state } = message
  if (message.isRead === true) expectReaders(store)
  const stored = store.rows.read<Position>(keyOf(source))
  const isQuestion = state === undefined && message.end === 0 && !source.endsWith(inboxSourceSuffix)
  if (stored === undefined && isQuestion) return null
  let [position, storedEpoch] = stored ?? [state?.startOffset ?? 0, -1]
  if (epoch < storedEpoch) return position
  // After an unclean election, new records can have offsets that the store has seen.
  if (epoch > storedEpoch) position = Math.min(position, message.epochStart)
  if (stored === undefined && state !== undefined) adoptShareState(store, source, state)
  // No record becomes a job before the store has all cancellations. The sender tries again.
  const isEarly = store.meta.upgrade === 'state' && items.some(({ is }) => is === 'job')
  // Nor do the jobs of `Q.later` overtake those that have left it before the migration.
  const mustWait = items[0]?.is === 'scheduled' && store.meta.upgrade !== undefined
  if (!isEarly && !mustWait) {
    for (const item of items) if (item.offset >= position) applyItem(store, source, item)
    position = Math.max(position, message.end)
  }
  if (position !== stored?.[0] || epoch !== storedEpoch)
    store.rows.write(keyOf(source), [position, epoch])
  return position
}

function applyItem(store: Store, source: string, item: ForwardedItem): void {
  if (item.is === 'job') addProduced(store, source, item)
  else if (item.is === 'scheduled') applyScheduled(store, source, item)
  else if (item.is === 'window') copyWindow(store, item.id, item.untilMs)
  else if (item.is === 'retry') writeFact(store, 'retry', item.id, item.key, item.untilMs)
  else if (item.is === 'cancelled') cancel(store, item)
  else if (item.is === 'redriven') removeRedriven(store, item)
  else report(store, item)
}

/** A store owns the windows, and needs only those from before the migration of its queue. */
function copyWindow(store: Store, id: string, untilMs: number): void {
  if (store.meta.upgrade === undefined) return
  writeFact(store, 'window', id, true, untilMs)
}

/** The latest job with the id, and the one before it if that had not finished or is dead. */
function jobsWith(store: Store, id: string): Job[] {
  const earlier = readFact(store, 'earlier', id)
  const jobs = [findJob(store, id), earlier === undefined ? earlier : readJob(store, earlier)]
  return jobs.filter(
    (job, i): job is Job => job !== undefined && (i === 0 || job.number !== jobs[0]?.number),
  )
}

function addedAt(store: Store, job: Job): number | undefined {
  return addedAtOf(store, keyAndHeadersOf(store, job).headers)
}

function cancel(store: Store, { id, addedAt = 0, appendedAt }: ForwardedEvent): void {
  rememberCancellation(store, id, addedAt, appendedAt)
  for (const job of jobsWith(store, id)) {
    if (!isFinal(job.state) && isCancelled(store, job)) cancelJob(store, job)
  }
}

/** The dead job lives on as a new one, which has the time of the event. */
function removeRedriven(store: Store, event: ForwardedEvent): void {
  for (const job of jobsWith(store, event.id)) {
    const isOlder = job.at <= event.appendedAt && (addedAt(store, job) ?? 0) < (event.addedAt ?? 0)
    if (job.state === 'dead' && isOlder) deleteJob(store, job)
  }
}

function jobsClaimedAs(store: Store, id: string, claim: string): Job[] {
  const number = Number(claim.split('-')[1])
  const job = store.workers.of(number) && readJob(store, number)
  return job?.id === id && claimText(store, [number, job.start]) === claim ? [job] : []
}

/** A result or a failure is held until the worker acknowledges the job, which it does next. */
function report(store: Store, event: ForwardedEvent): void {
  const { id, value, error, hasFailed, claim } = event
  const named = claim === undefined ? jobsWith(store, id) : jobsClaimedAs(store, id, claim)
  const jobs = named.filter(({ number }) => isShareMember(store.workers.of(number)))
  const job = jobs.find(each => addedAt(store, each) === event.addedAt) ?? jobs[0]
  if (job === undefined) return
  if (event.is === 'completed') {
    store.workers.results.set(job.number, { result: value, error, hasFailed })
    return
  }
  setProgress(store, job, value ?? '')
}
