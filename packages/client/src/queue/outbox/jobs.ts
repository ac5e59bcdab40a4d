// Turns jobs into rows of the outbox table, and rows into jobs. A row has the job in the form in
// which it is sent to a job store, so the relay needs neither its options nor its serde.

import { untilAborted } from '@klamm/base/env'
import { isJobBytes } from '@klamm/protocol'
import type { NewJob } from '@klamm/protocol/jobs'
import { abortedError, invalid } from '../../errors.ts'
import { checkOneOf } from '../../option-checks.ts'
import { abortedAdd, type JobAdder, type StoreReceipt, withHeaders } from '../adding/job-adder.ts'
import type { AddOptions, BulkJob } from '../types/types.ts'
import { databaseOf } from './libraries.ts'
import { type NewRow, OutboxTable, type Row } from './table.ts'

/** Checks the options of a call with `db`. `effect` is what a rollback should prevent. */
export function tableOfCall(
  name: string | undefined,
  { db, autocommit, transaction, signal }: AddOptions,
  effect: string,
): OutboxTable {
  const { run, poolAdvice, isIdle } = databaseOf('db', db)
  checkOneOf('autocommit', autocommit, [true, false])
  if (poolAdvice !== undefined && autocommit !== true) {
    const problem = `db is a pool, so ${effect} even if your transaction rolls back`
    throw invalid(`${problem}; pass ${poolAdvice}, or set autocommit: true if there is none`)
  }
  if (isIdle && autocommit !== true) {
    const problem = `db is not in a transaction, so ${effect} even if your other statements fail`
    throw invalid(`${problem}; run BEGIN on it first, or set autocommit: true`)
  }
  if (transaction !== undefined) throw invalid('db and transaction must not both be set')
  if (signal?.aborted) throw abortedError(signal)
  return new OutboxTable(run, name)
}

export async function insertJobs<Data>(
  adder: JobAdder<Data>,
  to: { readonly queue: string; readonly table: string | undefined },
  given: readonly BulkJob<Data>[],
  options: AddOptions,
): Promise<StoreReceipt[]> {
  const table = tableOfCall(to.table, options, 'the job would run')
  const jobs = given.map(job => adder.prepare(job))
  if (jobs.length === 0) return []
  const receipts = jobs.map(job => adder.receiptOf(job))
  const inserted = adder.traced(jobs.length, async headers => {
    await table.insert(
      to.queue,
      jobs.map(job => rowOf(withHeaders(job, headers))),
    )
    return receipts
  })
  return await untilAborted(inserted, options.signal, abortedAdd)
}

function rowOf({ data, ...job }: NewJob): NewRow {
  return {
    jobId: job.id,
    job: JSON.stringify(job),
    data: isJobBytes(data) ? data.toJSON() : data,
  }
}

/** Undefined if someone has damaged the row. The brokers check the other fields. */
export function jobOf({ job, data, token }: Row, dedupMs: number): NewJob | undefined {
  try {
    const fields: NewJob = JSON.parse(job)
    const isRoutable = [fields.id, fields.rules?.group ?? ''].every(key => typeof key === 'string')
    return isRoutable ? { ...fields, data, once: [token, dedupMs] } : undefined
  } catch {
    return undefined
  }
}
