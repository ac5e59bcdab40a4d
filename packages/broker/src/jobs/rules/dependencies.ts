// Jobs that wait for the ends of others in their flow.

import { assert } from '@klamm/base'
import type { FlowLink, JobDependency } from '@klamm/protocol/jobs'
import type { Links } from '../state/arrival.ts'
import { findDependent, nameDependent } from '../state/ids.ts'
import { type Ending, extrasOf, isFinal, type Job, saveJob, writeDetail } from '../state/job.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { deadLetters, hasGot, outboxTargets, post, smallResultLength } from '../state/outbox.ts'
import { lengthChanged, moveJob } from '../state/states.ts'
import type { Store } from '../state/store.ts'
import { setTimer } from '../state/timers.ts'
import { waitersOf } from '../state/waiter-rows.ts'
import { quoted } from '../table/core/key-parts.ts'
import { dependentsOf, killJob } from './endings.ts'
import { freeResult } from './kept-results.ts'

/**
 * How long the end of a dependency is kept for a job that is not here. The job may have been
 * removed, or may still be in the outbox of a partition that is offline.
 */
const earlyEndingMs = 14 * 86_400_000
/** A job copies large results up to this length. Deleting it reads all its rows at once. */
const maxDependentLength = 16 * 1024 * 1024

/** For a new job that is not listed yet. */
export function linkJob({ rows }: Store, job: Job, links: Links): void {
  const { flow, alias, parent, dependencies = [], dependents = [], runsAfterFailure } = links
  const pending = dependencies.length || undefined
  job.extras = { ...job.extras, flow, alias, parent, runsAfterFailure, pending }
  if (dependents.length > 0) writeDetail(rows, job, detailKey(job.number, 'dependents'), dependents)
  for (const each of dependencies) writeDetail(rows, job, dependencyKey(job, each.ref), each)
  if (dependencies.length > 0) job.state = 'blocked'
}

/** Messages from different partitions arrive in any order, so a dependency may have ended. */
export function applyEarlyEndings(store: Store, job: Job): void {
  if (job.extras?.pending === undefined) return
  const { rows } = store
  const id = job.extras.alias ?? job.id
  nameDependent(store, job)
  for (const [key, value] of rows.under(kinds.early + quoted(id))) {
    const [ref, ending] = JSON.parse(value) as [string, Ending]
    rows.delete(key)
    dependencyEnded(store, id, ref, ending)
  }
}

/** Records the end of the dependency `ref` of the job `id`, which may start or kill that job. */
export function dependencyEnded(store: Store, id: string, ref: string, ending: Ending): void {
  const { rows } = store
  const job = findDependent(store, id)
  if (job === undefined) {
    const key = kinds.early + quoted(id) + quoted(ref)
    const isRepeated = ending.deleted === 'later'
    if (isRepeated && rows.get(key) === undefined) return
    rows.write(key, [ref, ending])
    if (!isRepeated) setTimer(store, store.nowMs + earlyEndingMs, key)
    return
  }
  const key = dependencyKey(job, ref)
  const before = rows.read<JobDependency>(key)
  // A dependency that is retried ends again. A finished job needs that end for its own retry.
  if (before === undefined) return
  const { topic, partition } = before
  const { length } = job
  const resultLength = ending.result?.length ?? 0
  const fits = resultLength <= smallResultLength || length + resultLength <= maxDependentLength
  const { deleted, resultAt, ...end } = ending
  const whole = { ...end, isDeleted: deleted && true }
  const copy = fits ? whole : { state: ending.state, isResultOmitted: true }
  const link = { ref, topic, partition, id: before.id }
  const extras = extrasOf(job)
  const reads = resultAt !== undefined && copy.isResultOmitted && job.state !== 'completed'
  if (reads) extras.readsResults = true
  else freeResult(store, id, { ...link, resultAt })
  const place = copy.isResultOmitted ? resultAt : undefined
  writeDetail(rows, job, key, { ...link, ...copy, resultAt: place })
  lengthChanged(store, job, length)
  if (job.state !== 'blocked') saveJob(store, job)
  else if (ending.state !== 'completed' && extras.runsAfterFailure !== true) {
    const reason = ending.error === undefined ? '' : `: ${ending.error}`
    const what = ending.state === 'dead' ? 'is a dead letter' : 'was cancelled'
    killJob(store, job, 'rejected', { error: `dependency ${quoted(ref)} ${what}${reason}` })
  } else {
    if (before.state === undefined) extras.pending = (extras.pending ?? 1) - 1
    // The time of the add is in the future too, if a clock was ahead.
    const isDelayed = !job.hasRecord && job.timestamp > Math.max(job.addedAt, store.nowMs)
    if (extras.pending !== 0) saveJob(store, job)
    else if (isDelayed) moveJob(store, job, 'delayed', job.timestamp)
    else moveJob(store, job, 'waiting')
  }
}

/** Tells the dependents of a job that has been retried. */
export function reportRetry(store: Store, job: Job): void {
  if (job.extras === undefined) return
  const own = { flow: job.extras.flow, dependents: dependentsOf(store, job) }
  for (const { flow, dependents = [] } of [own, ...waitersOf(store, job)]) {
    if (flow === undefined) continue
    for (const each of dependents) {
      post(store, each, { kind: 'retried', id: each.alias ?? each.id, ref: flow.ref })
      store.meta.retrySequence = store.meta.message
    }
  }
}

/** Whether the dependents know of all retries so far. */
export function areRetriesReported(store: Store): boolean {
  const sequence = store.meta.retrySequence ?? 0
  return outboxTargets(store).every(
    target => target.topic === deadLetters.topic || hasGot(store, target, sequence),
  )
}

/** The job `id` waits for the next end of `ref`: now, or at its own retry if it has started. */
export function dependencyRetried(store: Store, id: string, ref: string): void {
  const { rows } = store
  const job = findDependent(store, id)
  if (job === undefined) {
    rows.delete(kinds.early + quoted(id) + quoted(ref))
    return
  }
  const key = dependencyKey(job, ref)
  const before = rows.read<JobDependency>(key)
  if (before?.state === undefined) return
  const { state, length } = job
  const isQueued = state === 'waiting' || (state === 'delayed' && !job.hasRecord)
  if (state === 'blocked' || (isQueued && job.start === 0)) {
    const extras = extrasOf(job)
    writeDetail(rows, job, key, withoutEnd(before))
    extras.pending = (extras.pending ?? 0) + 1
    moveJob(store, job, 'blocked', state === 'blocked' ? job.at : store.nowMs)
  } else {
    writeDetail(rows, job, key, { ...before, isRetried: true })
    lengthChanged(store, job, length)
    saveJob(store, job)
  }
}

/** Handles the timer of an end whose dependent has never arrived. */
export function expireEarlyEnding({ rows }: Store, key: string): void {
  assert(key[0] === kinds.early, 'the key must be that of an early end')
  rows.delete(key)
}

/** The ref of a dependency that a retry of the job would wait for in vain. */
export function deletedDependency({ rows }: Store, { number, extras }: Job): string | undefined {
  if (extras?.pending === undefined || extras.runsAfterFailure) return undefined
  return rows.readAll<JobDependency>(detailKey(number, 'dependency')).find(each => each.isDeleted)
    ?.ref
}

/**
 * Prepares a finished job for a retry: it waits again for the dependencies that have failed, have
 * not ended or are being retried. Returns how many those are.
 */
export function reopenDependencies({ rows }: Store, job: Job): number {
  assert(isFinal(job.state), 'only a finished job may wait for a dependency again')
  const { extras } = job
  if (extras?.pending === undefined) return 0
  extras.pending = 0
  for (const each of rows.readAll<JobDependency>(detailKey(job.number, 'dependency'))) {
    const { ref, state, isRetried } = each
    const suffices = state === 'completed' || (state !== undefined && extras.runsAfterFailure)
    if (suffices && !isRetried) continue
    writeDetail(rows, job, dependencyKey(job, ref), withoutEnd(each))
    extras.pending += 1
  }
  return extras.pending
}

function withoutEnd({ ref, topic, partition, id }: JobDependency): FlowLink {
  return { ref, topic, partition, id }
}

function dependencyKey({ number }: Job, ref: string): string {
  return detailKey(number, 'dependency', quoted(ref))
}
