// A job that a worker has no handler for waits for a worker of another build (invariant JOB-55).

import { buildsOf, hasBuild } from '../state/declined.ts'
import type { Job } from '../state/job.ts'
import { listAsDeclined } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import type { Worker } from '../state/workers.ts'
import { checkSuccessorOf } from './debouncing.ts'

/** Each claim reads, and each commit lists, up to this many sections of this many builds. */
const maxSections = 32
const maxBuilds = 16
/** A worker gets the jobs of further names, and declines each by itself. */
const maxUnknownNames = 100

/** Lets the store decline the other jobs of this name without sending them to the worker. */
export function noteUnknownName(worker: Worker, { name }: Job): void {
  worker.unknownNames ??= new Set()
  if (worker.unknownNames.size < maxUnknownNames) worker.unknownNames.add(name)
}

export function wouldDecline({ build, unknownNames }: Worker, job: Job): boolean {
  return unknownNames?.has(job.name) === true || hasBuild(job.extras?.declinedBy, build)
}

/** Makes a waiting or active job wait for other builds. Returns false if that cannot be stored. */
export function declineJob(store: Store, worker: Worker, job: Job): boolean {
  if (worker.build === undefined || !store.rules.declinesJobs) return false
  // Builds without a worker are forgotten, so that the set does not grow with each deploy.
  const builds = new Set([worker.build])
  for (const { build } of job.extras?.declinedBy ? store.workers.byId.values() : []) {
    if (build !== undefined && hasBuild(job.extras?.declinedBy, build)) builds.add(build)
  }
  const by = buildsOf(builds)
  const sections = new Set(Object.keys(store.meta.declined ?? {})).add(by)
  if (builds.size > maxBuilds || sections.size > maxSections) return false
  listAsDeclined(store, job, by)
  worker.declined += 1
  checkSuccessorOf(store, job)
  return true
}
