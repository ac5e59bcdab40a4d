// Makes what a worker needs of the option `onFailure`: applies the dead job's schema, and calls it.

import { formatValue, mustBe } from '../option-checks.ts'
import type { Failed, FailureLink } from '../queue/definitions/definitions.ts'
import { hasCode } from '../queue/errors/errors.ts'
import { asError, errorFields, isUnrecoverable } from '../queue/errors/thrown.ts'
import type { JobContext } from '../queue/types/types.ts'
import { readData, runOf } from './handlers.ts'
import type { JobKind } from './job-kind.ts'
import type { FailedJob, FailureHandler } from './types.ts'

type Data = Pick<FailedJob, 'data' | 'dataError' | 'rawData'>

export function checkOnFailure(handler: unknown): void {
  if (handler !== undefined && typeof handler !== 'function')
    throw mustBe('onFailure', 'a function such as (job, error) => …', handler)
}

export function failureLinkOf(
  handler: FailureHandler<FailedJob>,
  kinds: ReadonlyMap<string, JobKind>,
  waitsForSchema: boolean,
): FailureLink['call'] {
  return async (failed, context) => {
    const data = await dataOf(failed, kinds, context)
    if (data.dataError !== undefined && waitsForSchema && failed.mayWait && !failed.undecodable) {
      // Another build may know the job. Unlike a job's own mismatch, this is not final.
      throw Object.assign(new Error(data.dataError), { isFromSchema: true })
    }
    const { updateProgress, log, write, dependencies, isLastAttempt, ...fields } = failed.job
    const job = { ...fields, ...data, failedAt: failed.failedAt } as FailedJob
    await handler(job, failed.error, { signal: context.signal })
  }
}

/** Rejects if the schema throws, as for a failed query. That may pass in the next attempt. */
async function dataOf(
  { job, undecodable }: Failed,
  kinds: ReadonlyMap<string, JobKind>,
  context: JobContext,
): Promise<Data> {
  const rawData = job.data
  const unreadable = (dataError: string): Data => ({ data: undefined, dataError, rawData })
  if (undecodable !== undefined) return unreadable(undecodable.message)
  const kind = kinds.get(job.name)
  if (kind === undefined)
    return unreadable(`this build has no handler for ${formatValue(job.name)}`)
  try {
    await readData(kind, job, runOf(context))
    return { data: job.data }
  } catch (error) {
    if (!hasCode(error, 'ERR_SERIALIZATION') && !isUnrecoverable(errorFields(error))) throw error
    return unreadable(asError(error).message)
  }
}
