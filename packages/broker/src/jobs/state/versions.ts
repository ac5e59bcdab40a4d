// The versions of waiting jobs. The list of a group's jobs and the rotation of the groups each have
// a section for every version, and a worker reads only the sections up to its own. So the jobs that
// it may not take cost it nothing, and no row moves when workers come and go
// (docs/internals/design/job-store.md#versions).

import { jobLimits, type NewJob, type StoreSummary } from '@klamm/protocol/jobs'
import { digitCount, digits, end, numberAt } from '../table/core/key-parts.ts'
import type { Row } from '../table/core/rows.ts'
import { isUnhandled, partsFor, type Reader } from './declined.ts'
import { type Job, versionOf } from './job.ts'
import { kinds, stateKey } from './keys.ts'
import type { Store } from './store.ts'

/** Sorts after all digits, so the section without a version comes first. */
const marker = 'v'
/** How many sections one read merges. Higher ones wait until a lower one is empty. */
const maxSections = 16

/** The part of a key that chooses the section of a list. */
export function versionPart(version = 0): string {
  return version === 0 ? '' : marker + digits(version)
}

/** The first rows of a list for such a worker, in the order that ignores sections. */
export function rowsUpTo(
  store: Store,
  prefix: string,
  version: number,
  limit: number,
  reader?: Reader,
): Row[] {
  if (!hasSections(store)) return store.rows.under(prefix, limit)
  const found = sectionsFor(store, prefix, version, reader).flatMap(section =>
    rowsOf(store, section, limit).map(
      ([key, value]): Row => [prefix + key.slice(section.length), value],
    ),
  )
  found.sort(([a], [b]) => (a < b ? -1 : 1))
  // A group can have its turn in several sections.
  return found.filter(([key], i) => key !== found[i - 1]?.[0]).slice(0, limit)
}

/** Without the rows of the sections whose keys begin like this one's. */
function rowsOf({ rows }: Store, section: string, limit: number): Row[] {
  const found: Row[] = []
  rows.tree.scan(section, section + marker, (key, value) => found.push([key, value]) < limit)
  return found
}

/** Like `rowsUpTo` for one row, from the key `prefix + from` on. */
export function rowUpTo(
  store: Store,
  prefix: string,
  version: number,
  from = '',
  reader?: Reader,
): Row | undefined {
  if (!hasSections(store)) return store.rows.first(prefix, prefix + from)
  let first: Row | undefined
  for (const section of sectionsFor(store, prefix, version, reader)) {
    const [key, value = ''] = store.rows.first(section, section + from) ?? []
    if (key === undefined || key >= section + marker) continue
    const merged = prefix + key.slice(section.length)
    if (first === undefined || merged < first[0]) first = [merged, value]
  }
  return first
}

function hasSections({ meta }: Store): boolean {
  return meta.hasVersions === true || meta.declined !== undefined
}

function sectionsFor(store: Store, prefix: string, version: number, reader?: Reader): string[] {
  if (store.meta.declined === undefined) return sectionsUpTo(store, prefix, version)
  const highest = store.meta.hasVersions ? version : 0
  return partsFor(store, reader).flatMap(part => sectionsUpTo(store, prefix + part, highest))
}

/** The `versionPart` of a list's first row, apart from declined jobs. Undefined without one. */
export function firstVersionPart({ rows }: Store, prefix: string): string | undefined {
  const rest = rows.first(prefix)?.[0].slice(prefix.length)
  if (rest === undefined || rest > marker + end) return undefined
  return rest < marker ? '' : rest.slice(0, marker.length + digitCount)
}

function sectionsUpTo({ rows }: Store, prefix: string, version: number): string[] {
  const sections = [prefix]
  const start = prefix + marker
  for (let from = start; version > 0 && sections.length < maxSections;) {
    const section = rows.first(start, from)?.[0].slice(0, start.length + digitCount)
    if (section === undefined || numberAt(section) > version) break
    sections.push(section)
    from = section + end
  }
  return sections
}

/** The version of the worker that has set a key's state. Older code may not understand that. */
export function stateVersion({ meta, rows, rules }: Store, key: string): number {
  if (!meta.hasVersions || !rules.hasState) return 0
  return rows.read<number[]>(stateKey(key))?.[4] ?? 0
}

export function useVersions({ meta }: Store): void {
  meta.hasVersions = true
}

/** Call when a job with a version enters or leaves the waiting list. */
export function countVersion({ meta, rows }: Store, job: Job, step: 1 | -1): void {
  const key = kinds.version + digits(versionOf(job))
  const count = (rows.read<number>(key) ?? 0) + step
  meta.hasVersions = true
  if (count > 0) rows.write(key, count)
  else rows.delete(key)
}

/** The highest version of a connected worker. Without one, no job waits because of its version. */
export function connectedVersion({ meta, workers }: Store): number {
  if (!meta.hasVersions) return jobLimits.version
  let highest = -1
  for (const { hasCalled, isDisconnected, version } of workers.byId.values()) {
    if (hasCalled && !isDisconnected) highest = Math.max(highest, version)
  }
  return highest < 0 ? jobLimits.version : highest
}

/** Whether the job waits for a worker that a deploy has removed, while `next` could run. */
export function lacksWorkerBeside(
  store: Store,
  job: Job,
  next: Pick<NewJob, 'name' | 'rules'>,
): boolean {
  if (job.state !== 'waiting') return false
  if (job.name !== next.name && isUnhandled(store, job)) return true
  const version = connectedVersion(store)
  return versionOf(job) > version && (next.rules?.version ?? 0) <= version
}

/** The waiting jobs above the version, as far as the next 1,000 versions have them. */
export function jobsAbove({ rows }: Store, version: number): StoreSummary['tooNew'] {
  if (version >= jobLimits.version) return undefined
  const counts = rows.under(kinds.version, jobLimits.items, kinds.version + digits(version + 1))
  const [highest] = counts.at(-1) ?? []
  if (highest === undefined) return undefined
  const jobs = counts.reduce((sum, [, count]) => sum + Number(count), 0)
  return { jobs, version: numberAt(highest) }
}
