// The failed children of a job's steps, which its retry continues instead of adding others.

import type { JobAddress } from '@klamm/protocol/jobs'
import { quoted } from '../table/core/key-parts.ts'
import { deleteDetail, type Job, writeDetail } from './job.ts'
import { detailKey } from './keys.ts'
import type { Store } from './store.ts'

export interface FormerChild {
  readonly child: JobAddress
  /** Set once a retry of its own has completed it. Its queue may not keep the result for long. */
  readonly completed?: { readonly value: string | undefined }
}

function keyOf({ number }: Job, step: string): string {
  return detailKey(number, 'formerChild', quoted(step))
}

export function readFormerChild({ rows }: Store, job: Job, step: string): FormerChild | undefined {
  return rows.read<FormerChild>(keyOf(job, step))
}

export function formerChildrenOf({ rows }: Store, job: Job): (FormerChild & { name: string })[] {
  const prefix = detailKey(job.number, 'formerChild')
  return rows.under(prefix).map(([key, text]) => {
    return {
      ...(JSON.parse(text) as FormerChild),
      name: JSON.parse(key.slice(prefix.length)) as string,
    }
  })
}

/** The caller saves the job. */
export function putFormerChild(store: Store, job: Job, step: string, row: FormerChild): void {
  writeDetail(store.rows, job, keyOf(job, step), row)
}

export function deleteFormerChild({ rows }: Store, job: Job, step: string): void {
  deleteDetail(rows, job, keyOf(job, step))
}
