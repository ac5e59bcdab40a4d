// Makes jobs of a topic's events. The offsets change in the commit that adds the jobs, so each
// event becomes one job (invariant SUB-1), and they stop while the queue has enough (SUB-4).

import { assert } from '@klamm/base'
import type { JobOperations, JobRefusal, NewJob } from '@klamm/protocol/jobs'
import {
  eventHeader,
  type SubscriptionSummary,
  subscriptionNoticeMs,
  type TopicPosition,
} from '@klamm/protocol/subscriptions'
import type { ProducedJob } from '../state/adapters.ts'
import { takeToken } from '../state/ids.ts'
import { type Subscription, saveMeta } from '../state/meta.ts'
import { listJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { seek } from '../state/subscription.ts'
import { newJob } from './adding.ts'
import { hasClaimable, queueHeldBy } from './claiming.ts'
import { killJob } from './endings.ts'
import {
  addBuild,
  connectedWorkers,
  handles,
  noHandlerError,
  type Subscribers,
  subscribersOf,
  verdictOn,
} from './subscribers.ts'

/** The unfinished jobs of a subscription, and the length of their payloads. */
export const subscriptionLimits = {
  /** Enough to keep the workers busy. */
  readAhead: { jobs: 2_000, length: 8 * 1024 * 1024 },
  /** While a worker is idle, because the jobs sleep or wait for their keys. */
  most: { jobs: 50_000, length: 128 * 1024 * 1024 },
}

/** Longer than the election of a leader. */
export const unreadableMs = 30_000

/** A step forward in a partition of the topic. */
export interface TopicEntry {
  readonly partition: number
  readonly nextOffset: number
  readonly leaderEpoch: number
  /** Missing for markers, and aborted or compacted records. The job's name may be empty. */
  readonly event?:
    | (Pick<ProducedJob, 'job' | 'timestamp' | 'error'> & Pick<NewJob, 'once'>)
    | undefined
}

export function subscribe(
  store: Store,
  { handlers, from }: JobOperations['subscribe'][0],
): boolean | JobRefusal {
  const { meta, rules } = store
  if (meta.subscription === undefined) {
    if (!rules.hasSubscriptionsLevel) return invalid('a subscription needs klamm.version 7')
    if (meta.totals.added > 0)
      return invalid('it is in use as an ordinary queue; give the subscription another name')
    if (from === undefined) return false
    const refusal = positionRefusal(store, from)
    if (refusal !== undefined) return refusal
    seek(store, from)
  }
  addBuild(store, handlers)
  return true
}

export function replay(store: Store, { from }: JobOperations['replay'][0]): boolean | JobRefusal {
  const own = store.meta.subscription
  if (own === undefined) return false
  const refusal = positionRefusal(store, from)
  if (refusal !== undefined) return refusal
  if (from.offsets.some((offset, i) => offset < (own.offsets[i] ?? 0)))
    own.rewinds = (own.rewinds ?? 0) + 1
  own.missed = own.skipped = own.reset = own.nameless = undefined
  seek(store, from)
  return true
}

function positionRefusal({ rules }: Store, from: TopicPosition): JobRefusal | undefined {
  const { source } = rules
  if (source?.topicId === from.topicId && source.leaders.length === from.offsets.length)
    return undefined
  const message = "the offsets must be for all partitions of the topic in the queue's name"
  return { refused: 'INVALID_PARTITIONS', message }
}

function invalid(message: string): JobRefusal {
  return { refused: 'INVALID_REQUEST', message }
}

function reaches(own: Subscription, limit: keyof typeof subscriptionLimits): boolean {
  const { jobs, length } = subscriptionLimits[limit]
  return own.jobs >= jobs || own.length >= length
}

/** Whether to call `addEvents` with entries that begin with this one. */
export function wantsEntry(store: Store, own: Subscription, { event }: TopicEntry): boolean {
  // Malformed events end at once, but their copies wait in the outbox.
  if (reaches(own, 'most') || store.meta.outbox >= subscriptionLimits.readAhead.jobs) return false
  if (reaches(own, 'readAhead') && !hasIdleWorker(store)) return false
  return event === undefined || judge(own, event, subscribersOf(store)) !== 'wait'
}

/** Where it reads on, if a further event would run now. */
export function awaitedPosition(store: Store): TopicPosition | undefined {
  const own = store.meta.subscription
  return own && !reaches(own, 'most') && !lacksNames(own) && hasIdleWorker(store) ? own : undefined
}

function hasIdleWorker(store: Store): boolean {
  if (queueHeldBy(store) !== undefined) return false
  return connectedWorkers(store).some(
    worker => worker.claims.size < worker.capacity && !hasClaimable(store, worker.version, worker),
  )
}

/** Returns the number of entries that it has taken. */
export function addEvents(store: Store, own: Subscription, entries: readonly TopicEntry[]): number {
  const subscribers = subscribersOf(store)
  let count = 0
  for (const { partition, nextOffset, leaderEpoch, event } of entries) {
    const verdict = event && judge(own, event, subscribers)
    if (verdict === 'wait' || reaches(own, 'most')) break
    assert(nextOffset > (own.offsets[partition] ?? nextOffset), 'an event must be read once')
    own.offsets[partition] = nextOffset
    own.epochs[partition] = leaderEpoch
    count += 1
    if (event === undefined || verdict === undefined) continue
    own.nameless = verdict.name === '' && verdict.error ? (own.nameless ?? 0) + 1 : undefined
    if (verdict.isSkipped) {
      const at = subscribers.former.findLast(handles(verdict.name))?.endedAt
      if (at !== undefined) countSkipped(own, at, Math.max(0, event.timestamp))
      continue
    }
    // The relay of an outbox may write a row again. A replay runs it once more.
    if (event.once && !takeToken(store, `${own.rewinds ?? 0} ${event.once[0]}`, event.once[1]))
      continue
    // An event has none of the options that `admit` is for, and its id is new.
    const job = newJob(store, { ...event.job, name: verdict.name })
    // A record in the queue's topic would show the event to those who may not read its own.
    job.hasRecord = true
    if (event.timestamp >= 0) job.timestamp = Math.min(event.timestamp, store.nowMs)
    job.extras = { event: [partition, job.length] }
    listJob(store, job)
    if (verdict.error !== undefined) killJob(store, job, 'rejected', { error: verdict.error })
  }
  saveMeta(store)
  return count
}

function countSkipped(own: Subscription, endedAt: number, timestamp: number): void {
  const isRecent = own.skipped !== undefined && endedAt - own.skipped.at < subscriptionNoticeMs
  const { count = 0, since = timestamp, at = 0 } = (isRecent && own.skipped) || {}
  own.skipped = { count: count + 1, since: Math.min(since, timestamp), at: Math.max(at, endedAt) }
}

function lacksNames({ nameless = 0 }: Subscription): boolean {
  return nameless >= subscriptionLimits.readAhead.jobs
}

/** The name of the event's job, and why that is a dead letter. */
function judge(
  own: Subscription,
  { job, error }: NonNullable<TopicEntry['event']>,
  subscribers: Subscribers,
): 'wait' | Readonly<{ name: string; error?: string | undefined; isSkipped?: true }> {
  const name = job.name || (subscribers.current.findLast(each => each.unnamed)?.unnamed ?? '')
  const verdict = verdictOn(name, subscribers)
  if (verdict === 'job') return { name, error }
  // Otherwise a whole topic without names would be copied into dead letters.
  if (verdict === 'wait' || (name === '' && lacksNames(own))) return 'wait'
  if (name === '')
    return {
      name,
      error: error ?? `the record must have the event's name in the header ${eventHeader}`,
    }
  return verdict === 'dead' ? { name, error: noHandlerError(name) } : { name, isSkipped: true }
}

export function subscriptionSummary(store: Store, own: Subscription): SubscriptionSummary {
  const { current } = subscribersOf(store)
  const names = new Set(current.flatMap(({ events }) => events ?? []))
  const unreadable = [...(store.readFailures ?? [])].flatMap(([partition, sinceMs]) =>
    store.monotonicMs - sinceMs >= unreadableMs ? partition : [],
  )
  return {
    topicId: own.topicId,
    offsets: [...own.offsets],
    unfinished: [...own.unfinished],
    events: current.every(({ events }) => events) ? [...names].sort() : undefined,
    missed: own.missed,
    notices: {
      skipped: own.skipped,
      reset: own.reset,
      unreadable: unreadable.length > 0 ? unreadable : undefined,
      lacksNames: lacksNames(own) || undefined,
    },
    isFull: reaches(own, 'most'),
  }
}
