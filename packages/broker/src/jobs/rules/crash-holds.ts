// Keeps a job that may have killed a process from killing an instance that the cluster needs
// (invariant JOB-30, docs/internals/design/job-store.md#jobs-that-crash-their-process). Such a job
// is held: it is delayed, so that others pass it, until a worker that may run it asks for jobs.

import { type CrashHold, maxCrashHolds } from '@klamm/protocol/job-holds'
import { suspicions } from '@klamm/protocol/suspicion'
import { openGroup } from '../state/groups.ts'
import { type Instances, mayLose } from '../state/instances.ts'
import {
  extrasOf,
  groupOf,
  type Job,
  listedJob,
  readJob,
  saveJob,
  versionOf,
} from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import { saveMeta } from '../state/meta.ts'
import { releaseJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import type { Worker } from '../state/workers.ts'
import { numberAt } from '../table/core/key-parts.ts'
import { unfitFor } from './declining.ts'
import { isOnSilentInstance } from './leases.ts'

/** How often a store with held jobs looks at the cluster again, in ms. */
export const heldCheckMs = 500
/** How many held jobs one claim looks at. */
const maxRead = 200
/** An instance that ends within this many ms of a failed attempt may have been killed by it. */
const afterFailureMs = 30_000
const maxClosed = 32
/** Longer than a worker takes to close, and than the autopilot waits for a broker by default. */
const closedForMs = 600_000
/** A job whose instances fall silent more often in a row may be the cause, as of a crash. */
const maxSilences = 2

/** Call for each failed attempt, while the job is still claimed. */
export function noteInstance({ workers, nowMs }: Store, job: Job): void {
  const { id, instance } = workers.of(job.number) ?? {}
  extrasOf(job).failedOn = instance === undefined ? undefined : [instance, nowMs]
  extrasOf(job).failedIn = id
}

/** Call when a worker reports the end of an attempt, before a failure is recorded. */
export function noteSurvival({ extras }: Job): void {
  if (extras?.silences !== undefined) extras.silences = undefined
  if (extras?.failedIn !== undefined) extras.failedIn = undefined
}

/** Counts a run that was lost with a silent instance. Returns false if the job must pay for it. */
export function excuseSilence(job: Job): boolean {
  const { silences = 0 } = extrasOf(job)
  if (silences >= maxSilences) return false
  extrasOf(job).silences = silences + 1
  return true
}

/**
 * The suspicion with which a job starts. One whose worker has gone since it threw may have left a
 * promise behind that crashed the process, so it must not run beside a job that runs alone.
 */
export function suspicionOf({ workers }: Store, { suspicion, extras }: Job): number {
  if (suspicion !== suspicions.none || extras?.failedIn === undefined) return suspicion
  const worker = workers.byId.get(extras.failedIn)
  return worker?.hasCalled && !worker.isDisconnected ? suspicions.none : suspicions.suspect
}

/** Call when a worker leaves. Its instance has survived all that has failed there. */
export function noteClosed(store: Store, { instance }: Worker): void {
  const { meta, nowMs } = store
  if (instance === undefined || nowMs - (meta.lastError?.at ?? 0) > closedForMs) return
  const others = meta.closed?.filter(([id]) => id !== instance) ?? []
  meta.closed = [...others.slice(1 - maxClosed), [instance, nowMs]]
  saveMeta(store)
  // Its broker may have begun to stop earlier, as it also does after an uncaught error.
  for (const [key] of store.rows.under(kinds.held, maxRead)) {
    const job = listedJob(store, numberAt(key))
    if (job.suspicion === 0 && job.extras?.failedOn?.[0] === instance) releaseJob(store, job)
  }
}

/** Keeps the meta row small. The next commit stores that. */
export function forgetClosed({ meta, nowMs }: Store): void {
  if (nowMs - (meta.closed?.at(-1)?.[1] ?? nowMs) > closedForMs) meta.closed = undefined
}

/** The jobs of a scheduler are all alike, so each is held if the one before it would be. */
export function inheritCrash(store: Store, previous: number, next: number): void {
  const before = readJob(store, previous)
  const instances = before && before.state !== 'completed' ? store.instances() : undefined
  if (before === undefined || instances === undefined) return
  const worker = store.workers.of(previous)
  const instance = worker && !isOnSilentInstance(store, worker) ? worker.instance : undefined
  const hasCrashed =
    before.suspicion > 0 ||
    (instance !== undefined && !instances.serving.includes(instance)) ||
    hasEndedAfterFailure(store, instances, before)
  const atMs = hasCrashed ? store.nowMs : before.extras?.afterCrashAt
  if (atMs === undefined || store.nowMs - atMs >= instances.holdMs) return
  const job = listedJob(store, next)
  extrasOf(job).afterCrashAt = atMs
  saveJob(store, job)
}

/** How long to hold a waiting job in place of giving it to the worker; 0 if it may start. */
export function holdMsOf(store: Store, worker: Worker, job: Job): number {
  // A waiting job has `heldUntil` if its time has run out, or an operator has promoted it.
  if (worker.instance === undefined || job.extras?.heldUntil) return 0
  if (job.start === 0 && job.extras?.afterCrashAt === undefined) return 0
  const isInterrupted = job.start === 0 || job.suspicion > 0 || wasInLostRun(store, job)
  const failedOn = job.extras?.failedOn
  const instances = isInterrupted || failedOn !== undefined ? store.instances() : undefined
  if (instances === undefined) return 0
  if (!isInterrupted && !hasEndedAfterFailure(store, instances, job)) return 0
  const chosen = chosenInstance(store, instances) ?? returnedInstance(instances, job, worker)
  return chosen === worker.instance ? 0 : instances.holdMs
}

/** Makes as many held jobs waiting as the worker has room for, if it may run them. */
export function releaseHeld(store: Store, worker: Worker): void {
  const instances = worker.instance === undefined ? undefined : store.instances()
  const chosen = instances && chosenInstance(store, instances)
  const takesAll = instances === undefined || chosen === worker.instance
  if (!takesAll && (chosen !== undefined || !isComplete(instances))) return
  let room = worker.capacity - worker.claims.size
  for (const [key] of store.rows.under(kinds.held, maxRead)) {
    if (room <= 0) return
    const job = listedJob(store, numberAt(key))
    if (versionOf(job) > worker.version || job.suspicion > worker.maxSuspicion) continue
    if (worker.unknownNames?.has(job.name) || unfitFor(worker, job) !== undefined) continue
    if (!takesAll && returnedInstance(instances, job, worker) !== worker.instance) continue
    releaseJob(store, job)
    room -= 1
  }
}

/** The number of held jobs, unless they only wait for a free slot on an instance. */
export function heldWithoutInstance(store: Store): number {
  const { meta, workers } = store
  const held = meta.held ?? Math.min(workers.heldStalled.length, meta.counts.waiting)
  const instances = held === 0 ? undefined : store.instances()
  return instances === undefined || chosenInstance(store, instances) !== undefined ? 0 : held
}

/** The first of those jobs; undefined if there are none. */
export function heldAfterCrash(store: Store): CrashHold[] | undefined {
  if (heldWithoutInstance(store) === 0) return undefined
  const holdMs = store.instances()?.holdMs ?? 0
  const delayed = store.rows.under(kinds.held, maxCrashHolds).map(([key]) => numberAt(key))
  return [...delayed, ...store.workers.heldStalled.slice(0, maxCrashHolds)].flatMap(number => {
    // A stalled job may have been removed since the last claim.
    const job = readJob(store, number)
    if (job === undefined) return []
    return { id: job.id, name: job.name, until: job.extras?.heldUntil ?? stalledAt(job) + holdMs }
  })
}

/** For a job of BullMQ. */
export function stalledAt(job: Job): number {
  return job.extras?.leftAt?.active ?? job.at
}

/**
 * The one instance that runs such jobs, because two that may each be lost must not be lost
 * together. Stores with workers on the same instances choose the same one.
 */
export function chosenInstance({ workers }: Store, instances: Instances): number | undefined {
  // An instance that is demoted, runs a suspect, or may just have died, cannot be counted on.
  const atRisk = new Set<number | undefined>(instances.demoted)
  for (const worker of workers.byId.values()) {
    if (worker.suspects > 0 || mayHaveDied(worker)) atRisk.add(worker.instance)
  }
  const reliable = { ...instances, serving: instances.serving.filter(id => !atRisk.has(id)) }
  let best: readonly [version: number, hasNoVote: number, brokerId: number] | undefined
  for (const worker of workers.byId.values()) {
    const { instance, version, hasCalled, isDisconnected } = worker
    if (instance === undefined || !hasCalled || isDisconnected) continue
    const isPaused = worker.capacity + worker.claims.size === 0
    if (isPaused || !mayLose(reliable, instance)) continue
    const rank = [version, Number(!instances.voters.includes(instance)), instance] as const
    if (!best || (rank[0] - best[0] || rank[1] - best[1] || rank[2] - best[2]) > 0) best = rank
  }
  return best?.[2]
}

/**
 * If no broker is missing, waiting brings no better instance. The one on which the job has failed
 * has come back with its disk, so it can do that again.
 */
function returnedInstance(instances: Instances, job: Job, worker: Worker): number | undefined {
  if (!isComplete(instances)) return undefined
  return job.start === 0 ? worker.instance : job.extras?.failedOn?.[0]
}

/** A handler that has thrown may have left a promise behind, which then ended its process. */
function hasEndedAfterFailure(store: Store, { serving, away }: Instances, job: Job): boolean {
  const [id, failedMs = 0] = job.extras?.failedOn ?? []
  if (id === undefined || store.silent().includes(id)) return false
  // A broker whose address has vanished with its process is fenced only when its session ends.
  const worker = store.workers.byId.get(job.extras?.failedIn ?? '')
  if (serving.includes(id) && !(worker && mayHaveDied(worker))) return false
  if (store.meta.closed?.some(([each, atMs]) => each === id && atMs >= failedMs)) return false
  const endedMs = away.find(({ brokerId }) => brokerId === id)?.sinceMs ?? store.nowMs
  return endedMs - failedMs < afterFailureMs
}

/** A worker that has left properly has neither claims nor capacity. */
function mayHaveDied({ isDisconnected, claims, capacity }: Worker): boolean {
  return isDisconnected && claims.size + capacity > 0
}

export function isComplete({ serving, demoted, count }: Instances): boolean {
  return serving.length === count && demoted.length === 0
}

/** Of the jobs of a key that were claimed together, only the first is charged with the crash. */
function wasInLostRun(store: Store, job: Job): boolean {
  return store.rules.hasState && openGroup(store, groupOf(job)).singleClaims !== undefined
}
