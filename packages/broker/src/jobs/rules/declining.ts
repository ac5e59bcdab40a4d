// A job that a worker has no handler for, or cannot replay, waits for another worker (invariants
// JOB-55 and JOB-56).

import type { StepHold } from '@klamm/protocol/job-holds'
import {
  declinersOf,
  entriesOf,
  excludes,
  hasBuild,
  isConnected,
  isHolder,
  oldWorkers,
  plainWorkers,
} from '../state/declined.ts'
import { extrasOf, isFailureJob, type Job, never } from '../state/job.ts'
import { endStepHold, listAsDeclined } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import type { Worker } from '../state/workers.ts'
import { checkSuccessorOf } from './debouncing.ts'

/** Each claim reads, and each commit lists, up to this many sections of this many builds. */
const maxSections = 32
const maxBuilds = 16
/** From this many sections on, or beyond this many holders of a job, their entries merge. */
const manySections = 8
const maxHolders = 4
/** A worker gets the jobs of further names, and declines each by itself. */
const maxUnknownNames = 100
/** A failed replay is tried again after as long as its job has been held, within these bounds. */
const holdRetryMs = { min: 180_000, max: 3_600_000 }
/** No worker has this `since`, so the job is offered to all, and still counts as held. */
const noHolder = '=-1'

/** Lets the store decline the other jobs of this name without sending them to the worker. */
export function noteUnknownName(worker: Worker, { name }: Job): void {
  worker.unknownNames ??= new Set()
  if (worker.unknownNames.size < maxUnknownNames) worker.unknownNames.add(name)
}

/** If the worker cannot run such a job at all: the entry of `Decliners` for its kind. */
export function unfitFor({ since, handlesFailures }: Worker, job: Job): string | undefined {
  if (isFailureJob(job) && !handlesFailures) return plainWorkers
  return since === undefined && job.extras?.replay !== undefined ? oldWorkers : undefined
}

/** Whether the worker must skip this waiting job. Unless it `stays`, it changes its section. */
export function passesOver(store: Store, worker: Worker, job: Job, stays: boolean): boolean {
  const declinedBy = job.extras?.declinedBy
  if (declinedBy !== undefined && excludes(store, declinedBy, worker)) return true
  const unfit = unfitFor(worker, job)
  if (unfit === undefined)
    return worker.unknownNames?.has(job.name) === true && (stays || declineJob(store, worker, job))
  if (stays) return true
  // This cannot be refused, and at most triples the sections.
  listAsDeclined(store, job, declinersOf([...entriesOf(declinedBy), unfit]), job.extras?.stepHold)
  worker.declined += 1
  return true
}

/** Makes a waiting or active job wait for other builds. Returns false if that cannot be stored. */
export function declineJob(store: Store, worker: Worker, job: Job): boolean {
  if (worker.build === undefined) return false
  const { declinedBy, stepHold } = job.extras ?? {}
  // Builds without a worker are forgotten, so that the set does not grow with each deploy.
  const builds = new Set([`${worker.build}`])
  for (const { build } of declinedBy ? store.workers.byId.values() : []) {
    if (hasBuild(declinedBy, build)) builds.add(`${build}`)
  }
  const others = entriesOf(declinedBy).filter(each => each === oldWorkers || isHolder(each))
  if (builds.size > maxBuilds || !moveTo(store, job, [...builds, ...others], stepHold)) return false
  worker.declined += 1
  checkSuccessorOf(store, job)
  return true
}

/**
 * Makes an active job wait for any other worker, or after many holds for one that has started
 * later. So it comes to rest however many there are. Returns false if that cannot be stored.
 */
export function holdAtStep(store: Store, { since }: Worker, job: Job, hold: StepHold): boolean {
  if (since === undefined) return false
  const entries = entriesOf(job.extras?.declinedBy)
  const sinceOf = (entry: string): number => Number(entry.slice(1))
  const holders = entries.filter(each => isHolder(each) && isConnected(store, sinceOf(each)))
  const isCrowded = Object.keys(store.meta.declined ?? {}).length >= manySections
  const merges = isCrowded || holders.length >= maxHolders || holders[0]?.startsWith('<')
  const next = merges ? [`<${Math.max(since, ...holders.map(sinceOf))}`] : [...holders, `=${since}`]
  if (hold.error !== undefined) {
    const [heldAtMs = store.nowMs] = job.extras?.holdRetry ?? []
    const delayMs = Math.min(Math.max(store.nowMs - heldAtMs, holdRetryMs.min), holdRetryMs.max)
    extrasOf(job).holdRetry = [heldAtMs, store.nowMs + delayMs]
  }
  return moveTo(store, job, [...entries.filter(each => !isHolder(each)), ...next], hold)
}

/** The error of a replay may have passed, as after the outage of a database. */
export function retryHold(store: Store, job: Job): void {
  const extras = extrasOf(job)
  // A store that release 0.7.0 has led may have the timer of a hold that has ended.
  if (extras.stepHold === undefined) return
  const others = entriesOf(extras.declinedBy).filter(each => !isHolder(each))
  extras.holdRetry &&= [extras.holdRetry[0], never]
  if (!moveTo(store, job, [...others, noHolder], extras.stepHold)) endStepHold(store, job)
}

/** Returns false if the store has no room for another section. */
export function moveTo(
  store: Store,
  job: Job,
  entries: string[],
  hold: StepHold | undefined,
): boolean {
  const [by = '', sections] = [declinersOf(entries), Object.keys(store.meta.declined ?? {})]
  const hasRoom = sections.length < maxSections || sections.includes(by)
  if (!hasRoom) return false
  listAsDeclined(store, job, by, hold)
  return true
}
