// What the schemas of a job's workers have made of its values. The store does not look into them;
// see docs/internals/design/steps.md#schemas-in-a-replay.

import { type JobOperations, type JobRefusal, jobLimits } from '@klamm/protocol/jobs'
import { digits } from '../table/core/key-parts.ts'
import { deleteDetail, extrasOf, type Job, saveJob, writeDetail } from './job.ts'
import { detailKey } from './keys.ts'
import type { Store } from './store.ts'

/** What a row counts at least, which limits their number. */
const minLength = 1_024

export function keepValidation(
  store: Store,
  job: Job,
  { index, value }: JobOperations['keepValidation'][0],
): true | JobRefusal {
  const key = detailKey(job.number, 'validation', digits(job.start) + digits(index))
  if (store.rows.get(key) !== undefined) return true
  const length = (job.extras?.validationsLength ?? 0) + Math.max(minLength, value.length)
  if (length > jobLimits.validationsLength) {
    const message = `the validations of job ${job.id} exceed ${jobLimits.validationsLength} bytes`
    return { refused: 'MESSAGE_TOO_LARGE', message }
  }
  extrasOf(job).validationsLength = length
  writeDetail(store.rows, job, key, value)
  saveJob(store, job)
  return true
}

export function validationsOf({ rows }: Store, job: Job): string[] | undefined {
  if (job.extras?.validationsLength === undefined) return undefined
  return rows.under(detailKey(job.number, 'validation')).map(([, value]) => JSON.parse(value))
}

/** For a job that gets other data, because they may have a copy of the old data. */
export function deleteValidations({ rows }: Store, job: Job): void {
  if (job.extras?.validationsLength === undefined) return
  for (const [key] of rows.under(detailKey(job.number, 'validation'))) deleteDetail(rows, job, key)
  job.extras.validationsLength = undefined
}

/** For a job that has got the other's data. The caller saves it. */
export function copyValidations(store: Store, from: Job, to: Job): void {
  extrasOf(to).validationsLength = from.extras?.validationsLength
  for (const [i, value] of (validationsOf(store, from) ?? []).entries())
    writeDetail(store.rows, to, detailKey(to.number, 'validation', digits(0) + digits(i)), value)
}
