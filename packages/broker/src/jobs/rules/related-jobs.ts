// Remembers which jobs have got data from an erased one, so that a repeated erasure can name or
// erase them. The rows have only a 64-bit hash of the erased name.

import {
  type Erased,
  hashOfName,
  type RelatedJob,
  type RelatedPage,
  type RelatedRequest,
} from '@klamm/protocol/job-erasure'
import { type EnqueuedJob, jobLimits } from '@klamm/protocol/jobs'
import { formerChildrenOf } from '../state/former-children.ts'
import { type Job, writeDetail } from '../state/job.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { stepRowsOf } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { setTimer } from '../state/timers.ts'
import { waitersOf } from '../state/waiter-rows.ts'
import { after, digits, end } from '../table/core/key-parts.ts'
import { dependentsOf } from './endings.ts'

const keptMs = 30 * 86_400_000

/** For a job that is about to complete. The caller saves it. */
export function noteEnqueued(store: Store, job: Job, enqueued: readonly EnqueuedJob[]): void {
  if (enqueued.length === 0) return
  const related = enqueued.map(({ topic, job: { id, dedup } }): RelatedJob => {
    return { topic, id, is: 'enqueued', hasChosenId: dedup === undefined ? undefined : true }
  })
  writeDetail(store.rows, job, detailKey(job.number, 'enqueued'), related)
}

/** Call before the job is deleted. `name` is the value that has selected it. */
export function keepRelated(store: Store, job: Job, by: Erased['by'], name: string): void {
  if (job.extras === undefined) return
  for (const [i, related] of [...childrenOf(store, job), ...receiversOf(store, job)].entries()) {
    const key = prefixOf(by, name) + digits(job.number) + digits(i)
    store.rows.write(key, related)
    setTimer(store, store.nowMs + keptMs, key)
  }
}

export function listRelated({ rows }: Store, request: RelatedRequest): RelatedPage {
  const page: RelatedPage[number][] = []
  const from = after(request.after ?? '')
  for (const prefix of new Set(request.values.map(name => prefixOf(request.by, name)).sort())) {
    if (page.length === jobLimits.items || from >= prefix + end) continue
    rows.tree.scan(from.startsWith(prefix) ? from : prefix, prefix + end, (key, text) => {
      return page.push({ ...(JSON.parse(text) as RelatedJob), key }) < jobLimits.items
    })
  }
  return page
}

export function forgetRelated({ rows }: Store, { keys }: { keys: readonly string[] }): true {
  for (const key of keys) if (key[0] === kinds.related) rows.delete(key)
  return true
}

/** A key is a group too. */
function prefixOf(by: Erased['by'], name: string): string {
  const kind = by === 'id' ? by : 'group'
  return (
    kinds.related + digits(hashOfName(`${kind} ${name}`)) + digits(hashOfName(`${name} ${kind}`))
  )
}

function childrenOf(store: Store, job: Job): RelatedJob[] {
  const parentHash = hashOfName(job.id)
  const hasChosenId = job.extras?.invokesChosenIds
  const invoked = [...stepRowsOf(store, job), ...formerChildrenOf(store, job)]
    .flatMap(({ child }) => child ?? [])
    .map(({ topic, id }): RelatedJob => ({ topic, id, is: 'invoked', parentHash, hasChosenId }))
  return [...invoked, ...(store.rows.read<RelatedJob[]>(detailKey(job.number, 'enqueued')) ?? [])]
}

/** The jobs that may have a copy of its result or error. */
function receiversOf(store: Store, job: Job): RelatedJob[] {
  if (job.start === 0 && job.state !== 'completed' && job.state !== 'dead') return []
  const parent = job.extras?.parent ?? store.kind.parentOf?.(job)
  return [{ parent, dependents: dependentsOf(store, job) }, ...waitersOf(store, job)]
    .flatMap(links => [links.parent ?? [], links.dependents ?? []].flat())
    .map(({ topic, id }) => ({ topic, id, is: 'result' }))
}
