// Which events a subscription handles while builds of its service come and go (invariant SUB-3).
// See docs/internals/design/subscriptions.md#deploys.

import { declarationLimits } from '@klamm/protocol/declarations'
import { failureJobName } from '@klamm/protocol/jobs'
import { type EventHandlers, subscriptionNoticeMs } from '@klamm/protocol/subscriptions'
import { unhandledJobs } from '../state/declined.ts'
import { extrasOf, listedJob } from '../state/job.ts'
import { listed } from '../state/listing.ts'
import { moveJob } from '../state/states.ts'
import { hasRoom, type Store } from '../state/store.ts'
import {
  everHandledNames,
  type SubscribedBuild,
  saveBuilds,
  saveEverHandled,
  subscribedBuilds,
} from '../state/subscription.ts'
import type { Worker } from '../state/workers.ts'
import { quoted } from '../table/core/key-parts.ts'
import { killJob } from './endings.ts'

const maxBuilds = 16
/** A build that has closed and has a successor ends once workers had this time to reconnect. */
const replacedMs = 5_000
/** A build that was killed on purpose never returns, so its dead letters must stop. */
const lostMs = 3_600_000
const jobsPerSweep = 500

export interface Subscribers {
  /** The builds that have not ended. */
  readonly current: readonly SubscribedBuild[]
  /** Those that have just ended without closing. They may be in a crash loop. */
  readonly lost: readonly SubscribedBuild[]
  /** Those whose end is recent enough to report their skipped events. */
  readonly former: readonly SubscribedBuild[]
  readonly hasWorker: boolean
  /** The name of a record without one, or the empty string. */
  readonly unnamed: string
  readonly everHandled: readonly string[]
}

export function connectedWorkers({ workers }: Store): Worker[] {
  return [...workers.byId.values()].filter(each => each.hasCalled && !each.isDisconnected)
}

function connectedBuilds(store: Store): Set<number | undefined> {
  return new Set(connectedWorkers(store).map(({ build }) => build))
}

export function subscribersOf(store: Store): Subscribers {
  const [builds, connected] = [subscribedBuilds(store), connectedBuilds(store)]
  const endedWithin = (ms: number) =>
    builds.filter(({ endedAt }) => endedAt !== undefined && store.nowMs - endedAt < ms)
  const current = builds.filter(each => each.endedAt === undefined || connected.has(each.build))
  return {
    current,
    unnamed: current.findLast(each => each.unnamed)?.unnamed ?? '',
    everHandled: everHandledNames(store, builds),
    lost: endedWithin(lostMs).filter(({ hasClosed }) => !hasClosed),
    former: endedWithin(subscriptionNoticeMs),
    hasWorker: builds.some(({ build }) => connected.has(build)),
  }
}

/**
 * - `wait`: the service is down, and its next build may have a handler.
 * - `pass`: the event gets no job now, but is remembered.
 */
type Verdict = 'job' | 'wait' | 'dead' | 'skip' | 'pass'

export function verdictOn(name: string, subscribers: Subscribers): Verdict {
  const { current, lost, hasWorker, everHandled } = subscribers
  if (current.some(handles(name))) return 'job'
  if (!hasWorker) return 'wait'
  const skipsIt = ({ skips, known }: EventHandlers): boolean | undefined =>
    skips?.includes(name) || (known?.includes(name) && !everHandled.includes(name))
  if (current.every(skipsIt)) return 'skip'
  if (lost.some(handles(name)) && !awaitsHandler(name, subscribers)) return 'dead'
  return 'pass'
}

/** Whether an event whose handler has gone waits for its return, and is no dead letter. */
export function awaitsHandler(name: string, { current, former }: Subscribers): boolean {
  return [...current, ...former.filter(handles(name))].some(each => each.deliversLate)
}

/** Only these can have another verdict than a name that no build knows. */
export function declaredNames({ current, lost }: Subscribers): string[] {
  const lists = [...current, ...lost].flatMap(({ events, known, skips }) => [events, known, skips])
  return [...new Set(lists.flatMap(names => names ?? []))]
}

export function handles(name: string): (build: EventHandlers) => boolean {
  return ({ events }) => events?.includes(name) ?? true
}

export function noHandlerError(name: string): string {
  return `the workers with a handler for the event ${quoted(name)} are gone; retry this job once one runs again`
}

export function addBuild(store: Store, handlers: EventHandlers): void {
  const { build } = handlers
  const before = subscribedBuilds(store)
  const sequence = Math.max(0, ...before.map(each => each.sequence)) + 1
  const place = before.findIndex(each => each.build === build && each.endedAt === undefined)
  const builds = before.filter(each => each.build !== build)
  builds.splice(place < 0 ? builds.length : place, 0, { sequence, ...handlers })
  const oldest = builds.findIndex(({ endedAt }) => endedAt !== undefined)
  if (builds.length > maxBuilds) {
    saveEverHandled(store, builds)
    builds.splice(Math.max(0, oldest), 1)
  }
  saveBuilds(store, builds)
}

/** Completes a declaration from before an upgrade. The build stays as current as it is. */
export function amendBuild(store: Store, handlers: EventHandlers): void {
  const builds = subscribedBuilds(store)
  for (const each of builds) if (each.build === handlers.build) Object.assign(each, handlers)
  saveBuilds(store, builds)
}

/** Call after a worker's last request. */
export function subscriberClosed(store: Store, { build }: Worker): void {
  if (store.meta.subscription === undefined || connectedBuilds(store).has(build)) return
  const builds = subscribedBuilds(store)
  for (const each of builds) if (each.build === build) each.hasClosed = true
  saveBuilds(store, builds)
}

/** By a build's `sequence`: the monotonic time since which only other builds have had workers. */
export type Absences = ReadonlyMap<number, number>

/** Ends the builds that have been absent for long enough, and returns the other absences. */
export function endAbsentBuilds(store: Store, before: Absences, atMs: number): Absences {
  const [builds, connected] = [subscribedBuilds(store), connectedBuilds(store)]
  const absences = new Map<number, number>()
  if (!builds.some(({ build }) => connected.has(build))) return absences
  for (const each of builds) {
    if (connected.has(each.build)) each.hasClosed = each.endedAt = undefined
    else if (each.endedAt === undefined) {
      const sinceMs = before.get(each.sequence) ?? atMs
      const isReplaced = each.hasClosed && each !== builds.at(-1)
      const graceMs = isReplaced ? replacedMs : declarationLimits.sessionMs
      if (atMs - sinceMs >= graceMs) each.endedAt = store.nowMs
      else absences.set(each.sequence, sinceMs)
    }
  }
  saveBuilds(store, builds)
  return absences
}

/**
 * Sets aside or kills some waiting jobs that only ended builds could run, to free their keys.
 * Returns the cursor for the next call, if there are more to look at.
 */
export function sweepUnhandled(store: Store, cursor: string | undefined): string | undefined {
  const subscribers = subscribersOf(store)
  const isOrphan = ({ name }: { readonly name: string }): boolean =>
    subscribers.hasWorker && name !== failureJobName && verdictOn(name, subscribers) !== 'job'
  // No worker declines a job whose version is too high for it.
  const mayHideOrphan =
    subscribers.former.some(({ endedAt }) => endedAt === store.nowMs) && store.meta.hasVersions
  if (mayHideOrphan) cursor = undefined
  else if (cursor === undefined && !unhandledJobs(store)?.names.some(isOrphan)) return undefined
  const page = listed(store, { state: 'waiting', cursor }, jobsPerSweep)
  for (const { number, cursor: position } of page) {
    const job = listedJob(store, number)
    if (!isOrphan(job)) continue
    if (job.extras?.event && awaitsHandler(job.name, subscribers)) {
      extrasOf(job).isSetAside = true
      moveJob(store, job, 'blocked')
    } else killJob(store, job, 'rejected', { error: noHandlerError(job.name) })
    // A failure job has a copy of the data.
    if (!hasRoom(store)) return position
  }
  return page.length < jobsPerSweep ? undefined : page.at(-1)?.cursor
}
