// The waiting jobs that workers have declined, because their build has no handler for them. Such a
// job is listed in a section that is named after those builds, and which only other builds read
// (docs/internals/design/job-store.md#jobs-without-a-handler).

import { mergedUnhandled, type UnhandledJobs } from '@klamm/protocol/job-holds'
import { jobLimits } from '@klamm/protocol/jobs'
import { digitCount, digits, quoted } from '../table/core/key-parts.ts'
import { type Job, versionOf } from './job.ts'
import { kinds } from './keys.ts'
import type { Store } from './store.ts'

/** A set of `Worker.build`: the numbers in ascending order, with a comma around each. */
export type Builds = string

export function buildsOf(builds: Iterable<number>): Builds {
  return `,${[...new Set(builds)].sort((a, b) => a - b)},`
}

export function hasBuild(builds: Builds | undefined, build: number | undefined): boolean {
  return builds !== undefined && build !== undefined && builds.includes(`,${build},`)
}

/** The part of a key that chooses the section. It sorts after the sections of all versions. */
export function declinedPart(builds: Builds | undefined): string {
  return builds === undefined ? '' : `x${builds};`
}

/** The `declinedPart` of each section that a worker reads. Without a build, it reads all. */
export function partsFor({ meta }: Store, build?: number): string[] {
  const others = Object.keys(meta.declined ?? {}).filter(builds => !hasBuild(builds, build))
  return ['', ...others.map(declinedPart)]
}

/** Call when a declined job enters or leaves the waiting list. */
export function countDeclined({ meta, rows }: Store, job: Job, by: Builds, step: 1 | -1): void {
  const key = countsPrefix(by) + digits(versionOf(job)) + quoted(job.name)
  const count = (rows.read<number>(key) ?? 0) + step
  if (count > 0) rows.write(key, count)
  else rows.delete(key)
  const { [by]: before = 0, ...all } = meta.declined ?? {}
  if (before + step > 0) all[by] = before + step
  meta.declined = Object.keys(all).length > 0 ? all : undefined
}

function countsPrefix(builds: Builds): string {
  return kinds.declined + declinedPart(builds)
}

/** The lowest version of a section's jobs that no connected worker takes for lack of a handler. */
function unhandledFrom({ workers }: Store, builds: Builds): number {
  let [from, isDeclined] = [0, false]
  for (const { hasCalled, isDisconnected, build, version } of workers.byId.values()) {
    if (!hasCalled || isDisconnected) continue
    if (hasBuild(builds, build)) isDeclined = true
    else from = Math.max(from, version + 1)
  }
  return isDeclined ? from : Number.POSITIVE_INFINITY
}

/** Whether all connected workers that may take the job have declined it. */
export function isUnhandled(store: Store, job: Job): boolean {
  const builds = job.state === 'waiting' ? job.extras?.declinedBy : undefined
  return builds !== undefined && versionOf(job) >= unhandledFrom(store, builds)
}

/** The jobs for which `isUnhandled` holds, with the most frequent of a section's first names. */
export function unhandledJobs(store: Store): UnhandledJobs | undefined {
  const sections = Object.entries(store.meta.declined ?? {})
  const limit = Math.ceil(jobLimits.items / sections.length)
  return mergedUnhandled(
    sections.map(([builds, total]) => {
      const [prefix, from] = [countsPrefix(builds), unhandledFrom(store, builds)]
      if (from > jobLimits.version) return undefined
      const names = store.rows.under(prefix, limit, prefix + digits(from)).map(([key, count]) => ({
        name: JSON.parse(key.slice(prefix.length + digitCount)) as string,
        jobs: Number(count),
      }))
      return { jobs: from === 0 ? total : names.reduce((sum, { jobs }) => sum + jobs, 0), names }
    }),
  )
}
