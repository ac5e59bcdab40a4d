// A job's payload and result. They can be large, so they are read only when they are sent.

import type { JobPayload } from '@klamm/protocol/jobs'
import { digits } from '../table/core/key-parts.ts'
import type { Job } from './job.ts'
import { kinds } from './keys.ts'
import type { Store } from './store.ts'

export function payloadOf({ rows }: Store, { number }: Job): JobPayload {
  const value = rows.get(payloadKey(number)) ?? '{"data":null}'
  return value[0] === '{' ? (JSON.parse(value) as JobPayload) : { data: value.slice(1) }
}

/** Stores the payload of a new job, and returns its length. */
export function writePayload({ rows }: Store, number: number, payload: JobPayload): number {
  const { data, key, headers } = payload
  // A payload that has only data is stored as an `=` and the data, which needs no parsing.
  const isBare = data !== null && key === undefined && headers === undefined
  const text = isBare ? `=${data}` : JSON.stringify({ data, key, headers })
  rows.set(payloadKey(number), text)
  return text.length
}

/** Changes the job's length, like `writeResult` and `deleteResult`. The caller saves the job. */
export function replacePayload(store: Store, job: Job, payload: JobPayload): void {
  job.length -= store.rows.get(payloadKey(job.number))?.length ?? 0
  job.length += writePayload(store, job.number, payload)
}

export function resultOf({ rows }: Store, { number }: Job): string | undefined {
  return rows.get(resultKey(number))?.slice(1)
}

export function writeResult({ rows }: Store, job: Job, result: string): void {
  // A result may be empty, but a row may not.
  rows.set(resultKey(job.number), `=${result}`)
  job.length += result.length + 1
}

export function deleteResult({ rows }: Store, job: Job): void {
  const length = rows.get(resultKey(job.number))?.length
  if (length === undefined) return
  job.length -= length
  rows.delete(resultKey(job.number))
}

/** For a job that is deleted. */
export function deletePayloadAndResult({ rows }: Store, { number, state }: Job): void {
  rows.delete(payloadKey(number))
  if (state === 'completed') rows.delete(resultKey(number))
}

function payloadKey(number: number): string {
  return kinds.payload + digits(number)
}

function resultKey(number: number): string {
  return kinds.result + digits(number)
}
