// A job's payload and result. They can be large, so they are read only when they are sent.
//
// Data that is not small stays in a record of the log (invariant JOB-15), and the payload's row is
// one of these:
// - `=` and the data, if the job has no key and no headers;
// - the payload as JSON;
// - `@`, the offset of the record, a comma, the length of the data as base64, and the key and the
//   headers as JSON if there are any.

import type { Base64, JobData, JobPayload } from '@klamm/protocol/jobs'
import { after, digits, end, numberAt } from '../table/core/key-parts.ts'
import type { Job } from './job.ts'
import { kinds } from './keys.ts'
import type { Store } from './store.ts'

/** For shorter data, a reference would save less than it costs to read. */
const minReferencedLength = 192

const jobsLoadedAhead = 32

interface Reference {
  readonly offset: number
  readonly dataLength: number
  /** The key and the headers as JSON, or empty. */
  readonly rest: string
}

/** A payload whose data the coming commit appends. That commit writes its row. */
export interface UnloggedPayload {
  readonly data: JobData
  readonly rest: string
}

export function payloadOf(store: Store, job: Job): JobPayload {
  const payload = rawPayloadOf(store, job)
  return { ...payload, data: payload.data && base64Of(payload.data) }
}

/** Like `payloadOf`, but large data stays bytes. */
export function rawPayloadOf(store: Store, { number }: Job): JobPayload<JobData> {
  const unlogged = store.unloggedPayloads.get(number)
  if (unlogged !== undefined) return joined(unlogged.data, unlogged.rest)
  const row = store.rows.get(payloadKey(number)) ?? '{"data":null}'
  const reference = referenceIn(row)
  if (reference !== undefined) return joined(store.dataAt(reference.offset), reference.rest)
  return row[0] === '{' ? (JSON.parse(row) as JobPayload) : { data: row.slice(1) }
}

/**
 * Whether the job's data can be read without waiting for the disk. If not, this loads it, and that
 * of the jobs which `following` returns.
 */
export function isDataLoaded(
  store: Store,
  number: number,
  following: (count: number) => readonly number[],
): boolean {
  const { disk, rows } = store
  if (disk?.isCold !== true) return true
  const isLoaded = (each: number): boolean => {
    const reference = referenceIn(rows.get(payloadKey(each)) ?? '')
    return reference === undefined || disk.isLoaded(reference.offset)
  }
  if (isLoaded(number)) return true
  for (const each of following(jobsLoadedAhead)) if (disk.mayRead()) isLoaded(each)
  return false
}

/** The payload without its data, which saves reading that. */
export function keyAndHeadersOf(store: Store, job: Job): Omit<JobPayload, 'data'> {
  const reference = referenceIn(store.rows.get(payloadKey(job.number)) ?? '')
  return reference === undefined ? rawPayloadOf(store, job) : joined('', reference.rest)
}

/** Stores the payload of a new job, and returns its length. */
export function writePayload(store: Store, number: number, payload: JobPayload<JobData>): number {
  const { data, key, headers } = payload
  const isBare = key === undefined && headers === undefined
  if (data !== null && data.length >= minReferencedLength) {
    const rest = isBare ? '' : JSON.stringify({ key, headers })
    return logLater(store, number, { data, rest })
  }
  const text =
    isBare && data !== null ? `=${base64Of(data)}` : JSON.stringify({ data, key, headers })
  store.rows.set(payloadKey(number), text)
  return text.length
}

/** Changes the job's length, like `writeResult` and `deleteResult`. The caller saves the job. */
export function replacePayload(store: Store, job: Job, payload: JobPayload): void {
  job.length -= deletePayload(store, job.number)
  job.length += writePayload(store, job.number, payload)
}

/** Call when the record at `offset` has the data of a job in `Store.unloggedPayloads`. */
export function payloadLogged(store: Store, number: number, offset: number): void {
  const { data, rest } = store.unloggedPayloads.get(number) as UnloggedPayload
  store.unloggedPayloads.delete(number)
  // A new map is in V8's young generation; see transient.ts.
  if (store.unloggedPayloads.size === 0) store.unloggedPayloads = new Map()
  store.rows.set(payloadKey(number), `@${offset},${data.length}${rest}`)
}

/**
 * Like `Rows.relog`, for the rows of payloads. Data from before `offset` is logged again too.
 * Returns undefined after the last of them.
 */
export function relogPayloads(
  store: Store,
  from: string,
  length: number,
  offset: number,
): string | undefined {
  const { rows } = store
  const found: [key: string, row: string, moved: Reference | undefined][] = []
  let left = length
  rows.tree.scan(from, kinds.payload + end, (key, row) => {
    const reference = referenceIn(row)
    const moved = reference !== undefined && reference.offset < offset ? reference : undefined
    found.push([key, row, moved])
    left -= key.length + row.length + (moved?.dataLength ?? 0)
    return left > 0
  })
  for (const [key, row, moved] of found) {
    if (moved === undefined) rows.set(key, row)
    else moveData(store, key, moved)
    if (moved !== undefined && store.disk?.mayRead() === false) return after(key)
  }
  const last = found.at(-1)
  return left > 0 || last === undefined ? undefined : after(last[0])
}

/** Logs a row of any kind again, with the data that it refers to. */
export function relogRow(store: Store, key: string, row: string): void {
  const reference = key[0] === kinds.payload ? referenceIn(row) : undefined
  if (reference === undefined) store.rows.set(key, row)
  else moveData(store, key, reference)
}

function moveData(store: Store, key: string, { offset, dataLength, rest }: Reference): void {
  countReferenced(store, -dataLength)
  logLater(store, numberAt(key), { data: store.dataAt(offset), rest })
}

/** Whether a payload's row has its data, or refers to a record from `logStartOffset` on. */
export function isWhole(row: string, logStartOffset: number): boolean {
  return (referenceIn(row)?.offset ?? logStartOffset) >= logStartOffset
}

/** For a repair, which has reset the count. */
export function recountPayload(store: Store, row: string): void {
  countReferenced(store, referenceIn(row)?.dataLength ?? 0)
}

export function resultOf(store: Store, { number }: Job): string | undefined {
  return resultAt(store, number)
}

export function resultAt({ rows }: Store, number: number): string | undefined {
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

/** For a job that is deleted, or has been. */
export function deleteResultAt({ rows }: Store, number: number): void {
  rows.delete(resultKey(number))
}

/** Returns the length that the payload had. */
export function deletePayload(store: Store, number: number): number {
  const { rows, unloggedPayloads } = store
  const key = payloadKey(number)
  const row = rows.get(key) ?? ''
  rows.delete(key)
  const unlogged = unloggedPayloads.get(number)
  if (unlogged !== undefined) {
    unloggedPayloads.delete(number)
    countReferenced(store, -unlogged.data.length)
    return unlogged.data.length + unlogged.rest.length
  }
  const reference = referenceIn(row)
  if (reference === undefined) return row.length
  countReferenced(store, -reference.dataLength)
  return reference.dataLength + reference.rest.length
}

function logLater(store: Store, number: number, payload: UnloggedPayload): number {
  const length = payload.data.length + payload.rest.length
  store.unloggedPayloads.set(number, payload)
  store.rows.charge(length)
  countReferenced(store, payload.data.length)
  return length
}

/** `dataLength` is negative for a reference that ends. */
function countReferenced({ meta }: Store, dataLength: number): void {
  meta.referencedBytes = (meta.referencedBytes ?? 0) + Math.trunc(0.75 * dataLength) || undefined
}

function referenceIn(row: string): Reference | undefined {
  if (row[0] !== '@') return undefined
  const comma = row.indexOf(',')
  const brace = row.indexOf('{', comma)
  const restAt = brace === -1 ? row.length : brace
  return {
    offset: Number(row.slice(1, comma)),
    dataLength: Number(row.slice(comma + 1, restAt)),
    rest: row.slice(restAt),
  }
}

function base64Of(data: JobData): Base64 {
  return typeof data === 'string' ? data : data.toJSON()
}

function joined(data: JobData, rest: string): JobPayload<JobData> {
  return rest === '' ? { data } : { data, ...(JSON.parse(rest) as Omit<JobPayload, 'data'>) }
}

function payloadKey(number: number): string {
  return kinds.payload + digits(number)
}

function resultKey(number: number): string {
  return kinds.result + digits(number)
}
