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
import { clipPeriods, dueNames, neededOffsets, PassingOver, passedOverOf } from './passing-over.ts'
import {
  addBuild,
  amendBuild,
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
  /** The log starts at `nextOffset`. */
  readonly isDeleted?: true
  /** Missing for markers, and aborted or compacted records. The job's name may be empty. */
  readonly event?:
    | (Pick<ProducedJob, 'job' | 'timestamp' | 'error'> & Pick<NewJob, 'once'>)
    | undefined
}

export function subscribe(
  store: Store,
  { handlers, from, amends }: JobOperations['subscribe'][0],
): boolean | JobRefusal {
  const { meta } = store
  let own = meta.subscription
  if (own === undefined) {
    if (meta.totals.added > 0)
      return invalid('it is in use as an ordinary queue; give the subscription another name')
    if (from === undefined) return false
    const refusal = positionRefusal(store, from)
    if (refusal !== undefined) return refusal
    own = seek(store, from)
  }
  if (amends) amendBuild(store, handlers)
  else addBuild(store, handlers)
  own.deadHoldsKey = handlers.deadHoldsKey
  return true
}

export function replay(store: Store, { from }: JobOperations['replay'][0]): boolean | JobRefusal {
  const own = store.meta.subscription
  if (own === undefined) return false
  const refusal = positionRefusal(store, from)
  if (refusal !== undefined) return refusal
  if (from.offsets.some((offset, i) => offset < (own.offsets[i] ?? 0)))
    own.rewinds = (own.rewinds ?? 0) + 1
  own.missed = own.skipped = own.reset = own.nameless = own.forgotten = undefined
  seek(store, from)
  clipPeriods(store, own)
  return true
}

function positionRefusal({ rules }: Store, from: TopicPosition): JobRefusal | undefined {
  const { source } = rules
  if (source?.topicId === from.topicId && source.leaders.length === from.offsets.length)
    return undefined
  const message = "the offsets must be for all partitions of the topic in the queue's name"
  return { refused: 'INVALID_PARTITIONS', message }
}

export function invalid(message: string): JobRefusal {
  return { refused: 'INVALID_REQUEST', message }
}

function reaches(own: Subscription, limit: keyof typeof subscriptionLimits): boolean {
  const { jobs, length } = subscriptionLimits[limit]
  return own.jobs >= jobs || own.length >= length
}

export function roomForJobs(own: Subscription): number {
  return reaches(own, 'most') ? 0 : subscriptionLimits.most.jobs - own.jobs
}

/** Whether to call `addEvents` with entries that begin with this one. */
export function wantsEntry(
  store: Store,
  own: Subscription,
  { event }: Partial<TopicEntry>,
): boolean {
  // Malformed events end at once, but their copies wait in the outbox.
  if (reaches(own, 'most') || store.meta.outbox >= subscriptionLimits.readAhead.jobs) return false
  if (reaches(own, 'readAhead') && !hasIdleWorker(store)) return false
  if (event === undefined) return true
  const subscribers = subscribersOf(store)
  return judge(own, event, subscribers, dueNames(store, own, subscribers)) !== 'wait'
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
  const due = dueNames(store, own, subscribers)
  const passing = new PassingOver(store, own, subscribers)
  let count = 0
  for (const { partition, nextOffset, leaderEpoch, event } of entries) {
    const verdict = event && judge(own, event, subscribers, due)
    if (verdict === 'wait' || reaches(own, 'most')) break
    assert(nextOffset > (own.offsets[partition] ?? nextOffset), 'an event must be read once')
    own.offsets[partition] = nextOffset
    own.epochs[partition] = leaderEpoch
    count += 1
    if (event === undefined || verdict === undefined) continue
    own.nameless = verdict.name === '' && verdict.error ? (own.nameless ?? 0) + 1 : undefined
    const { name, omission } = verdict
    if (omission !== 'pass') passing.settled(name)
    // The relay of an outbox may write a row again. A replay runs it once more.
    const once = omission === 'skip' ? undefined : event.once
    if (once && !takeToken(store, `${own.rewinds ?? 0} ${once[0]}`, once[1])) {
      if (omission === 'pass') passing.repeated(partition)
      continue
    }
    if (omission === undefined) addEventJob(store, partition, event, verdict)
    else if (omission === 'pass') {
      const at = subscribers.former.findLast(handles(name))?.endedAt
      if (at !== undefined) countSkipped(own, at, Math.max(0, event.timestamp))
      passing.passed(name, partition, nextOffset - 1)
    }
  }
  passing.save()
  saveMeta(store)
  return count
}

export function addEventJob(
  store: Store,
  partition: number,
  event: NonNullable<TopicEntry['event']>,
  { name, error, isLate }: Judged & { readonly isLate?: true },
): void {
  // An event has none of the options that `admit` is for, and its id is new.
  const job = newJob(store, { ...event.job, name })
  // A record in the queue's topic would show the event to those who may not read its own.
  job.hasRecord = true
  if (event.timestamp >= 0) job.timestamp = Math.min(event.timestamp, store.nowMs)
  job.extras = { event: [partition, job.length], isLate }
  listJob(store, job)
  if (error !== undefined) killJob(store, job, 'rejected', { error })
}

function countSkipped(own: Subscription, endedAt: number, timestamp: number): void {
  const isRecent = own.skipped !== undefined && endedAt - own.skipped.at < subscriptionNoticeMs
  if (!isRecent) own.remembersSkipped = true
  const { count = 0, since = timestamp, at = 0 } = (isRecent && own.skipped) || {}
  own.skipped = { count: count + 1, since: Math.min(since, timestamp), at: Math.max(at, endedAt) }
}

function lacksNames({ nameless = 0 }: Subscription): boolean {
  return nameless >= subscriptionLimits.readAhead.jobs
}

interface Judged {
  readonly name: string
  /** Why its job is a dead letter. */
  readonly error?: string | undefined
  /** Set if it gets no job. */
  readonly omission?: 'skip' | 'pass'
}

function judge(
  own: Subscription,
  { job, error }: NonNullable<TopicEntry['event']>,
  subscribers: Subscribers,
  due: readonly string[],
): 'wait' | Judged {
  const name = job.name || subscribers.unnamed
  if (due.includes(name)) return 'wait'
  const verdict = verdictOn(name, subscribers)
  if (verdict === 'job') return { name, error }
  // Otherwise a whole topic without names would be copied into dead letters.
  if (verdict === 'wait' || (name === '' && lacksNames(own))) return 'wait'
  if (name === '')
    return {
      name,
      error: error ?? `the record must have the event's name in the header ${eventHeader}`,
    }
  return verdict === 'dead' ? { name, error: noHandlerError(name) } : { name, omission: verdict }
}

export function subscriptionSummary(store: Store, own: Subscription): SubscriptionSummary {
  const subscribers = subscribersOf(store)
  const { current } = subscribers
  const names = new Set(current.flatMap(({ events }) => events ?? []))
  const unreadable = [...(store.readFailures ?? [])].flatMap(([partition, sinceMs]) =>
    store.monotonicMs - sinceMs >= unreadableMs ? partition : [],
  )
  return {
    topicId: own.topicId,
    generation: own.generation,
    offsets: [...own.offsets],
    neededFrom: neededOffsets(store, own),
    unfinished: [...own.unfinished],
    events: current.every(({ events }) => events) ? [...names].sort() : undefined,
    missed: own.missed,
    notices: {
      skipped: own.skipped,
      passedOver: passedOverOf(store, own, subscribers),
      forgotten: own.forgotten,
      heldKeys: own.heldKeys,
      reset: own.reset,
      unreadable: unreadable.length > 0 ? unreadable : undefined,
      lacksNames: lacksNames(own) || undefined,
    },
    isFull: reaches(own, 'most'),
  }
}

/** The names of passed-over events come from the topic's records. */
export function withoutEventNames({ notices, ...rest }: SubscriptionSummary): SubscriptionSummary {
  const passedOver = notices.passedOver && { ...notices.passedOver, names: [] }
  return { ...rest, notices: { ...notices, passedOver } }
}
