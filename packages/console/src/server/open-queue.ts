// Opens the queue that a request names, with payloads in the form in which the page shows them.

import { Buffer, isUtf8 } from 'node:buffer'
import type { Queue, Serde } from '@klamm/client'
import { exactJson, QueueInspector } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { jobLimits } from '@klamm/protocol/jobs'
import type { Context, MiddlewareHandler } from 'hono'
import { z } from 'zod'
import type { JobData } from '../api/queues.ts'
import type { ConsoleEnv } from './context.ts'
import { integerParameter, queryOf } from './input.ts'
import { slotsFor } from './slots.ts'

/**
 * The maximum number of requests to list or change jobs that one user can have in progress. Such
 * requests are expensive, because each opens its own broker connections and fetches records.
 */
const maxOpenQueues = 8

/** Maximum number of jobs in one listing, and of job ids in one request. */
export const maxJobs = 500
export const maxDataBytes = 16 * 1024

/**
 * Maximum length of a job's name, key or error text. Klamm's client stays below it, but other
 * producers can write longer ones.
 */
export const maxTextLength = 4_096

export function clipped(text: string): string {
  return text.slice(0, maxTextLength)
}

export const limitParameter = integerParameter(1, maxJobs).default(50)

/** A request that reads or changes many jobs responds after this many ms, with a cursor. */
const stepMs = 400

export const label = z.string().min(1).max(jobLimits.labelLength)

export const filterFields = {
  name: label.optional(),
  group: label.optional(),
  search: label.optional(),
  error: label.optional(),
}

const filterNames = [...Object.keys(filterFields), 'tenant', 'state', 'states', 'ids', 'refs']

/**
 * Refuses a filter that is repeated or not in `shape`, because ignoring it would select too many
 * jobs. Other parameters, such as one that defeats a cache, are ignored unless `isStrict`.
 */
export function queueQueryOf<Shape extends z.ZodRawShape>(
  c: Context,
  shape: Shape,
  { isStrict = false } = {},
): z.output<z.ZodObject<Shape>> {
  for (const [name, values = []] of Object.entries(c.req.queries())) {
    const isChecked = isStrict || name === 'queue' || filterNames.includes(name)
    const most = name === 'queue' || Object.hasOwn(shape, name) ? 1 : 0
    if (!isChecked || values.join('') === '' || new Set(values).size <= most) continue
    const rule = most === 0 ? 'must not have' : 'must have only one'
    throw new ApiError('INVALID_REQUEST', `the query ${rule} ${name.slice(0, 100)}`)
  }
  return queryOf(c, z.object(shape))
}

/** For a change, whose filters belong in its body. */
export const withoutQuery: MiddlewareHandler = async (c, next) => {
  queueQueryOf(c, {})
  await next()
}

/** Returns a function that tells whether the request has time for another step. */
export function stepTimer(c: Context<ConsoleEnv>, ms: number = stepMs): () => boolean {
  const { clock } = c.var.context
  const untilMs = clock.monotonicMs() + ms
  return () => clock.monotonicMs() < untilMs
}

export function queueNameIn(c: Context): string {
  return c.req.query('queue') ?? c.req.param('name') ?? ''
}

export type OpenQueue = Queue<JobData, JobData, JobData, JobData, JobData, JobData>

const openQueues = () => slotsFor(maxOpenQueues, 'requests for jobs')

/**
 * Runs `use` with an open queue. If the browser disconnects during a GET request, the queue is
 * closed, which aborts the job listing. A change that is in progress continues.
 */
export async function withQueue<T>(
  c: Context<ConsoleEnv>,
  use: (queue: OpenQueue) => Promise<T>,
): Promise<T> {
  const { kafka, core, call, state } = c.var.context
  const name = queueNameIn(c)
  using _slot = state(openQueues).take()
  const done = new AbortController()
  try {
    // Fail at once if the queue does not exist; `kafka.queue` would wait for it to be created.
    await QueueInspector.open(core, name)
    await using queue = await kafka.queue(name, {
      create: false,
      data: jobData,
      result: jobData,
      output: jobData,
      state: jobData,
      signal: call.signal,
    })
    const close = (): void => void queue.close({ timeoutMs: 0 })
    const ends = c.req.method === 'GET' ? [call.signal, core.scope.signal] : [core.scope.signal]
    for (const end of ends) end.addEventListener('abort', close, { signal: done.signal })
    return await use(queue)
  } finally {
    done.abort()
  }
}

const jobData: Serde<JobData> = {
  serialize: ({ text, encoding }) => Buffer.from(text, encoding),
  deserialize: dataOf,
}

/** Keeps only the start of each payload, so that a listing does not retain whole fetch buffers. */
function dataOf(data: Uint8Array): JobData {
  const isTruncated = data.length > maxDataBytes
  const start = data.subarray(0, maxDataBytes)
  const shown = { bytes: data.length, isTruncated }
  if (!isUtf8(data))
    return { ...shown, encoding: 'base64', text: Buffer.from(start).toString('base64') }
  // With `stream: true`, a multi-byte character that was split by the truncation is omitted.
  return { ...shown, encoding: 'utf8', text: new TextDecoder().decode(start, { stream: true }) }
}

export function dataOfText(text: string): JobData {
  return { text, encoding: 'utf8', bytes: Buffer.byteLength(text), isTruncated: false }
}

/** For progress and the values of steps, which are JSON. */
export function dataOfValue(value: unknown): JobData | null {
  return value === undefined ? null : dataOf(Buffer.from(exactJson(value)))
}
