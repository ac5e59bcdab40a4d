// The waiting jobs that some workers cannot run. Such a job is listed in a section that is named
// after those workers, and which only the others read
// (docs/internals/design/job-store.md#jobs-without-a-handler).

import {
  type HeldJobs,
  type HoldReason,
  type JobHold,
  mergedHeld,
  mergedUnhandled,
  type UnhandledJobs,
} from '@klamm/protocol/job-holds'
import { jobLimits } from '@klamm/protocol/jobs'
import { digitCount, digits, quoted } from '../table/core/key-parts.ts'
import { type Job, versionOf } from './job.ts'
import { kinds } from './keys.ts'
import type { Store } from './store.ts'
import type { Worker } from './workers.ts'

/**
 * The workers that do not get a job, as sorted entries with a comma around each:
 * - `123`: those with this `Worker.build`, which has no handler for it.
 * - `old`: those without `Worker.since`, because the job is exact.
 * - `plain`: those without an `onFailure` handler, because it is a failure job.
 * - `=123`: the one with this `since`, which has held it.
 * - `<123`: the same and, while that one is connected, all that have started before it.
 * - `@123`: all but the one with this `Worker.hash`, while that is connected.
 */
export type Decliners = string

export const oldWorkers = 'old'
export const plainWorkers = 'plain'

/** What decides the sections that a worker reads. */
export type Reader = Partial<Pick<Worker, 'build' | 'since' | 'hash' | 'handlesFailures'>>

export function declinersOf(entries: readonly string[]): Decliners | undefined {
  return entries.length === 0 ? undefined : `,${[...new Set(entries)].sort()},`
}

export function entriesOf(decliners: Decliners | undefined): string[] {
  return decliners?.split(',').slice(1, -1) ?? []
}

export function isHolder(entry: string): boolean {
  return entry[0] === '=' || entry[0] === '<'
}

export function offerTo({ hash }: Worker): string {
  return `@${hash}`
}

export function isOffer(entry: string): boolean {
  return entry[0] === '@'
}

export function excludes(
  store: Store,
  decliners: Decliners,
  { build, since, hash, handlesFailures }: Reader,
): boolean {
  return entriesOf(decliners).some(entry => {
    if (entry === oldWorkers) return since === undefined
    if (entry === plainWorkers) return !handlesFailures
    if (isOffer(entry)) {
      const chosen = [...store.workers.byId.values()].find(each => offerTo(each) === entry)
      return chosen?.isDisconnected === false && chosen.hash !== hash
    }
    if (!isHolder(entry)) return Number(entry) === build
    const holder = Number(entry.slice(1))
    if (since === undefined || since >= holder || entry[0] === '=') return since === holder
    return isConnected(store, holder)
  })
}

export function isConnected({ workers }: Store, since: number): boolean {
  for (const each of workers.byId.values()) if (each.since === since) return !each.isDisconnected
  return false
}

export function hasBuild(by: Decliners | undefined, build: number | undefined): boolean {
  return by !== undefined && build !== undefined && by.includes(`,${build},`)
}

/** The part of a key that chooses the section. It sorts after the sections of all versions. */
export function declinedPart(by: Decliners | undefined): string {
  return by === undefined ? '' : `x${by};`
}

/** The `declinedPart` of each section that a worker reads. Without a worker, it reads all. */
export function partsFor(store: Store, reader?: Reader): string[] {
  const others = Object.keys(store.meta.declined ?? {}).filter(
    by => !reader || !excludes(store, by, reader),
  )
  return ['', ...others.map(declinedPart)]
}

/** Call when a declined job enters or leaves the waiting list. */
export function countDeclined({ meta, rows }: Store, job: Job, by: Decliners, step: 1 | -1): void {
  const keys = [countsPrefix(by) + digits(versionOf(job)) + quoted(job.name)]
  const hold = job.extras?.stepHold
  if (hold) {
    const parts = [job.name, hold.step, hold.reason, hold.newStep ?? ''].concat(hold.error ?? [])
    keys.push(`${holdsPrefix}${parts.map(quoted)}`)
  }
  for (const key of keys) {
    const count = (rows.read<number>(key) ?? 0) + step
    if (count > 0) rows.write(key, count)
    else rows.delete(key)
  }
  const { [by]: before = 0, ...all } = meta.declined ?? {}
  if (before + step > 0) all[by] = before + step
  meta.declined = Object.keys(all).length > 0 ? all : undefined
}

type HoldParts = [name: string, step: string, reason: HoldReason, newStep: string, error?: string]

const holdsPrefix = `${kinds.declined}h`

function countsPrefix(by: Decliners): string {
  return kinds.declined + declinedPart(by)
}

/** The lowest version of a section's jobs that no connected worker takes for lack of a handler. */
function unhandledFrom({ workers }: Store, by: Decliners): number {
  let [from, isDeclined] = [0, false]
  const needsOnFailure = entriesOf(by).includes(plainWorkers)
  for (const worker of workers.byId.values()) {
    const { hasCalled, isDisconnected, build, version, handlesFailures } = worker
    if (!hasCalled || isDisconnected) continue
    if (hasBuild(by, build) || (needsOnFailure && !handlesFailures)) isDeclined = true
    else from = Math.max(from, version + 1)
  }
  return isDeclined ? from : Number.POSITIVE_INFINITY
}

/** Whether all connected workers that may take the job have declined it. */
export function isUnhandled(store: Store, job: Job): boolean {
  const by = job.state === 'waiting' ? job.extras?.declinedBy : undefined
  return by !== undefined && versionOf(job) >= unhandledFrom(store, by)
}

/** The jobs for which `isUnhandled` holds, with the most frequent of a section's first names. */
export function unhandledJobs(store: Store): UnhandledJobs | undefined {
  const sections = Object.entries(store.meta.declined ?? {})
  const limit = Math.ceil(jobLimits.items / sections.length)
  return mergedUnhandled(
    sections.map(([by, total]) => {
      const from = unhandledFrom(store, by)
      if (from > jobLimits.version) return undefined
      const names = namesIn(store, by, from, limit)
      return { jobs: from === 0 ? total : names.reduce((sum, { jobs }) => sum + jobs, 0), names }
    }),
  )
}

function namesIn(
  { rows }: Store,
  by: Decliners,
  version: number,
  limit: number,
): UnhandledJobs['names'] {
  const prefix = countsPrefix(by)
  return rows.under(prefix, limit, prefix + digits(version)).map(([key, count]) => ({
    name: JSON.parse(key.slice(prefix.length + digitCount)) as string,
    jobs: Number(count),
  }))
}

function hasOnlyOldWorkers({ workers }: Store, by: Decliners | undefined): boolean {
  if (!entriesOf(by).includes(oldWorkers)) return false
  const connected = [...workers.byId.values()].filter(
    each => each.hasCalled && !each.isDisconnected,
  )
  return connected.length > 0 && connected.every(({ since }) => since === undefined)
}

export function holdOf(store: Store, { state, extras }: Job): JobHold | undefined {
  if (state !== 'waiting') return undefined
  if (extras?.stepHold !== undefined) return extras.stepHold
  return hasOnlyOldWorkers(store, extras?.declinedBy) ? { reason: 'old_workers' } : undefined
}

/** The jobs that have a `holdOf`, with the most frequent of the first steps. */
export function heldJobs(store: Store): HeldJobs | undefined {
  const sections = Object.entries(store.meta.declined ?? {})
  if (sections.length === 0) return undefined
  const steps = store.rows.under(holdsPrefix, jobLimits.items).map(([key, count]) => {
    const parts = `[${key.slice(holdsPrefix.length)}]`
    const [name, step, reason, newStep, error] = JSON.parse(parts) as HoldParts
    return {
      name,
      step,
      reason,
      ...(newStep && { newStep }),
      ...(error && { error }),
      jobs: Number(count),
    }
  })
  const counted = sections.map(([by, jobs]): HeldJobs | undefined => {
    if (entriesOf(by).some(isHolder)) return { jobs, steps: [] }
    if (!hasOnlyOldWorkers(store, by)) return undefined
    const names = namesIn(store, by, 0, Math.ceil(jobLimits.items / sections.length))
    return { jobs, steps: names.map(each => ({ ...each, reason: 'old_workers' })) }
  })
  return mergedHeld([{ jobs: 0, steps }, ...counted])
}
