// What the queue of a subscription stores: its position in the topic, and the builds that have
// subscribed. Both are JSON, so the names of the fields are a stored format.

import type { EventHandlers, TopicPosition } from '@klamm/protocol/subscriptions'
import { digits, quoted } from '../table/core/key-parts.ts'
import { isFinal, type Job } from './job.ts'
import { kinds } from './keys.ts'
import { type Subscription, saveMeta } from './meta.ts'
import type { Store } from './store.ts'

export interface SubscribedBuild extends EventHandlers {
  /** Counts the operations `subscribe`. */
  readonly sequence: number
  /** Its last worker has closed properly. */
  hasClosed?: true | undefined
  /** Set once it has had no worker for a while, in which another build had one. */
  endedAt?: number | undefined
}

/** The newest comes last. A restart does not make a current build newer. */
export function subscribedBuilds({ rows }: Store): SubscribedBuild[] {
  return rows.read<SubscribedBuild[]>(kinds.subscribed) ?? []
}

export function saveBuilds({ rows }: Store, builds: readonly SubscribedBuild[]): void {
  const text = JSON.stringify(builds)
  if (text !== rows.get(kinds.subscribed)) rows.set(kinds.subscribed, text)
}

/** Beyond this many, the name whose handler has been gone for longest is forgotten. */
const maxEverHandled = 2_000

export function everHandledNames({ rows }: Store, builds: readonly EventHandlers[]): string[] {
  const recent = builds.flatMap(({ events }) => events ?? [])
  return [...new Set([...recent, ...(rows.read<string[]>(kinds.everHandled) ?? [])])]
}

/** Call before a build leaves the list. */
export function saveEverHandled(store: Store, builds: readonly EventHandlers[]): void {
  store.rows.write(kinds.everHandled, everHandledNames(store, builds).slice(0, maxEverHandled))
}

export function countMissed({ nowMs }: Store, own: Subscription, count: number): void {
  if (count > 0) own.missed = { count: (own.missed?.count ?? 0) + count, at: nowMs }
}

/** Creates the subscription, or starts its next generation. */
export function seek(store: Store, { topicId, offsets }: TopicPosition): Subscription {
  const { meta } = store
  meta.subscription ??= { topicId, generation: -1, offsets: [], epochs: [], ...noEvents() }
  const own = meta.subscription
  Object.assign(own, { topicId, generation: own.generation + 1, offsets: [], epochs: [] })
  addPartitions(store, own, offsets)
  return own
}

export function addPartitions(store: Store, own: Subscription, offsets: readonly number[]): void {
  own.offsets = own.offsets.concat(offsets)
  own.epochs = own.epochs.concat(offsets.map(() => -1))
  while (own.unfinished.length < own.offsets.length) own.unfinished.push(0)
  saveMeta(store)
}

/** For a partition whose log no longer has the position: it starts later, or was truncated. */
export function resetOffset(store: Store, own: Subscription, partition: number, to: number): void {
  const count = to - (own.offsets[partition] ?? 0)
  if (count > 0) countMissed(store, own, count)
  else {
    own.generation += 1
    own.reset = { reason: 'truncated', at: store.nowMs }
  }
  own.offsets[partition] = to
  own.epochs[partition] = -1
  saveMeta(store)
}

/** Call when a job of a subscription enters or leaves the list of its state. */
export function countInSubscription(store: Store, own: Subscription, job: Job, step: 1 | -1): void {
  const { state, extras } = job
  if (state === 'dead' && extras?.holdsKey) own.heldKeys = (own.heldKeys ?? 0) + step || undefined
  if (isSetAside(job)) countSetAside(store, own, job, step)
  if (isFinal(state) || isSetAside(job) || extras?.event === undefined) return
  const [partition, length] = extras.event
  own.unfinished[partition] = (own.unfinished[partition] ?? 0) + step
  own.jobs += step
  own.length += step * length
}

function isSetAside({ state, extras }: Job): boolean {
  return state === 'blocked' && extras?.isSetAside === true
}

export function setAsidePrefix(name: string): string {
  return kinds.setAside + quoted(name)
}

function countSetAside({ rows }: Store, own: Subscription, job: Job, step: 1 | -1): void {
  const { name, number } = job
  if (step === 1) rows.set(setAsidePrefix(name) + digits(number), '1')
  else rows.delete(setAsidePrefix(name) + digits(number))
  const counted = own.setAside?.find(each => each.name === name) ?? { name, count: 0 }
  counted.count += step
  const all = [...new Set([...(own.setAside ?? []), counted])].filter(({ count }) => count > 0)
  own.setAside = all.length > 0 ? all : undefined
}

/** The counts before any job is listed. */
export function noEvents(
  partitions = 0,
): Pick<Subscription, 'unfinished' | 'jobs' | 'length' | 'setAside' | 'heldKeys'> {
  const unfinished = Array.from({ length: partitions }, () => 0)
  return { unfinished, jobs: 0, length: 0, setAside: undefined, heldKeys: undefined }
}
