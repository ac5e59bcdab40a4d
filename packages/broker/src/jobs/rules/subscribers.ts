// Which events a subscription handles while builds of its service come and go (invariant SUB-3).
// See docs/internals/design/subscriptions.md#deploys.

import { declarationLimits } from '@klamm/protocol/declarations'
import type { EventHandlers } from '@klamm/protocol/subscriptions'
import { unhandledJobs } from '../state/declined.ts'
import { listedJob } from '../state/job.ts'
import { listed } from '../state/listing.ts'
import type { Store } from '../state/store.ts'
import { type SubscribedBuild, saveBuilds, subscribedBuilds } from '../state/subscription.ts'
import type { Worker } from '../state/workers.ts'
import { quoted } from '../table/core/key-parts.ts'
import { cancelJob, killJob } from './endings.ts'

const maxBuilds = 16
/** A build that has closed and has a successor ends once workers had this time to reconnect. */
const replacedMs = 5_000
const jobsPerSweep = 500

export interface Subscribers {
  /** The builds that have not ended. */
  readonly current: readonly SubscribedBuild[]
  /** The newest build, if it has ended without closing. It may be in a crash loop. */
  readonly lost: SubscribedBuild | undefined
  readonly hasWorker: boolean
}

export function connectedWorkers({ workers }: Store): Worker[] {
  return [...workers.byId.values()].filter(each => each.hasCalled && !each.isDisconnected)
}

function connectedBuilds(store: Store): Set<number | undefined> {
  return new Set(connectedWorkers(store).map(({ build }) => build))
}

export function subscribersOf(store: Store): Subscribers {
  const [builds, connected] = [subscribedBuilds(store), connectedBuilds(store)]
  const newest = builds.at(-1)
  return {
    current: builds.filter(({ build, hasEnded }) => !hasEnded || connected.has(build)),
    lost: newest?.hasEnded && !newest.hasClosed ? newest : undefined,
    hasWorker: builds.some(({ build }) => connected.has(build)),
  }
}

/** `wait`: the service is down, and its next build may have a handler. */
export function verdictOn(
  name: string,
  { current, lost, hasWorker }: Subscribers,
): 'job' | 'wait' | 'dead' | 'skip' {
  const handles = ({ events }: EventHandlers): boolean => events?.includes(name) ?? true
  if (current.some(handles)) return 'job'
  if (!hasWorker) return 'wait'
  return lost !== undefined && handles(lost) ? 'dead' : 'skip'
}

export function noHandlerError(name: string): string {
  return `the workers with a handler for the event ${quoted(name)} are gone; retry this job once one runs again`
}

export function addBuild(store: Store, { build, events, unnamed }: EventHandlers): void {
  const before = subscribedBuilds(store)
  const sequence = (before.at(-1)?.sequence ?? 0) + 1
  const others = before.filter(each => each.build !== build)
  const oldest = others.findIndex(({ hasEnded }) => hasEnded)
  if (others.length >= maxBuilds) others.splice(Math.max(0, oldest), 1)
  saveBuilds(store, [...others, { sequence, build, events, unnamed }])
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
export function endAbsentBuilds(store: Store, before: Absences): Absences {
  const [builds, connected] = [subscribedBuilds(store), connectedBuilds(store)]
  const absences = new Map<number, number>()
  if (!builds.some(({ build }) => connected.has(build))) return absences
  for (const each of builds) {
    if (connected.has(each.build)) each.hasClosed = each.hasEnded = undefined
    else if (!each.hasEnded) {
      const sinceMs = before.get(each.sequence) ?? store.monotonicMs
      const isReplaced = each.hasClosed && each !== builds.at(-1)
      const graceMs = isReplaced ? replacedMs : declarationLimits.sessionMs
      if (store.monotonicMs - sinceMs >= graceMs) each.hasEnded = true
      else absences.set(each.sequence, sinceMs)
    }
  }
  saveBuilds(store, builds)
  return absences
}

/**
 * Ends some of the waiting jobs that only ended builds could run, because they hold up their keys.
 * Returns the cursor for the next call, if there are more to look at.
 */
export function sweepUnhandled(store: Store, cursor: string | undefined): string | undefined {
  const subscribers = subscribersOf(store)
  const isOrphan = ({ name }: { readonly name: string }): boolean =>
    subscribers.hasWorker && verdictOn(name, subscribers) !== 'job'
  if (cursor === undefined && !unhandledJobs(store)?.names.some(isOrphan)) return undefined
  const page = listed(store, { state: 'waiting', cursor }, jobsPerSweep)
  for (const { number } of page) {
    const job = listedJob(store, number)
    if (!isOrphan(job)) continue
    // Work that has begun, or that somebody has added by hand, must not vanish unnoticed.
    const isUntouched = job.attemptsMade === 0 && !job.extras?.steps && !job.extras?.undo
    const isSkipped = job.extras?.event && verdictOn(job.name, subscribers) === 'skip'
    if (isUntouched && isSkipped) cancelJob(store, job)
    else killJob(store, job, 'rejected', { error: noHandlerError(job.name) })
  }
  return page.length < jobsPerSweep ? undefined : page.at(-1)?.cursor
}
