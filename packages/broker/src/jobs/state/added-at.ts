// When a job was added by its client's clock, which may be long before it reaches the store.

import { addedHeader, type NewJob } from '@klamm/protocol/jobs'
import { isGeneratedId } from './ids.ts'
import type { Job } from './job.ts'
import { keyAndHeadersOf } from './payloads.ts'
import type { Store } from './store.ts'

/** Without a header, every change is for a job with a generated id, and none for another one. */
export function addedAtOf(
  { textOf }: Store,
  { id, headers }: Pick<NewJob, 'id' | 'headers'>,
): number {
  const value = headers?.findLast(([key]) => key === addedHeader)?.[1]
  const ms = value ? Number(textOf(value)) : Number.NaN
  if (!Number.isNaN(ms)) return ms
  return isGeneratedId(id) ? 0 : Number.POSITIVE_INFINITY
}

export function storedAddedAt(store: Store, job: Job): number {
  return addedAtOf(store, { id: job.id, headers: keyAndHeadersOf(store, job).headers })
}
