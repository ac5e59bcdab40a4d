// Translates between BullMQ's form of a job and that of the job store's requests.

import { Buffer } from 'node:buffer'
import {
  type BullmqFailure,
  type BullmqJob,
  type BullmqParent,
  bullmqLimits,
  type Claimed,
  type Iteration,
  type NewBullmqJob,
} from '@klamm/protocol/bullmq'
import type { JobJson, JobsOptions, ParentKeys } from 'bullmq'

export function encoded(json: string): string {
  return Buffer.from(json).toString('base64')
}

export function decoded(base64: string): string {
  return Buffer.from(base64, 'base64').toString()
}

/** BullMQ takes 0, a negative number and other types as "none". */
export function positive(value: unknown): number | undefined {
  return typeof value === 'number' && value > 0 ? value : undefined
}

export function newJobOf(
  { name, data, opts, timestamp, repeatJobKey }: JobJson,
  id: string | undefined,
): NewBullmqJob {
  const rule = opts.deduplication as NewBullmqJob['deduplication']
  return {
    id: id ? `${id}` : undefined,
    name: `${name ?? ''}`,
    data: encoded(data ?? '{}'),
    options: JSON.stringify(opts),
    timestamp,
    delay: positive(opts.delay),
    priority: opts.priority || undefined,
    lifo: opts.lifo ? true : undefined,
    deduplication: rule && {
      id: `${rule.id}`,
      ttl: positive(rule.ttl),
      extend: Boolean(rule.extend),
      replace: Boolean(rule.replace),
      reschedule: Boolean(rule.reschedule),
      keepLastIfActive: Boolean(rule.keepLastIfActive),
    },
    schedulerId: repeatJobKey,
  }
}

/** BullMQ writes null for what a scheduler lacks. */
export function schedulerOptions(options: JobsOptions): string {
  return JSON.stringify(options, (_, value: unknown) => value ?? undefined)
}

export function iterationOf(options: JobsOptions, at: number | undefined): Iteration {
  const { priority, lifo } = options
  return {
    options: schedulerOptions(options),
    priority: priority || undefined,
    lifo: lifo ? true : undefined,
    at: at ? Math.floor(at) : undefined,
  }
}

const failureFlags = { fpof: 'fail', cpof: 'continue', idof: 'ignore', rdof: 'remove' } as const
const flags = Object.keys(failureFlags) as (keyof typeof failureFlags)[]

export function parentOf(parent: ParentKeys, topic: string, childQueue: string): BullmqParent {
  const flag = flags.find(each => parent[each])
  const onFailure = flag && failureFlags[flag]
  return { topic, id: `${parent.id}`, queue: parent.queueKey, childQueue, onFailure }
}

function parentKeysOf({ id, queue, onFailure }: BullmqParent): ParentKeys {
  const flag = flags.find(each => failureFlags[each] === onFailure)
  return flag === undefined ? { id, queueKey: queue } : { id, queueKey: queue, [flag]: true }
}

/** A failure must be stored whatever its size, so the oldest stack traces give way. */
export function failureOf(fields: Readonly<Record<string, unknown>> = {}): BullmqFailure {
  const { reasonLength, stacktraceLength } = bullmqLimits
  const reason = fields.failedReason ?? undefined
  let stacktrace = typeof fields.stacktrace === 'string' ? fields.stacktrace : undefined
  if (stacktrace !== undefined && stacktrace.length > stacktraceLength) {
    const cut = (trace: unknown): string => `${trace}`.slice(0, stacktraceLength / 8)
    const traces = (JSON.parse(stacktrace) as unknown[]).map(cut)
    do stacktrace = JSON.stringify(traces)
    while (stacktrace.length > stacktraceLength && traces.splice(0, Math.ceil(traces.length / 4)))
  }
  return {
    reason: reason === undefined ? undefined : `${reason}`.slice(0, reasonLength),
    stacktrace,
  }
}

export function jobJsonOf(job: BullmqJob): JobJson {
  const { id, parent, failure, options, firstDelay } = job
  const opts = JSON.parse(options ?? '{}') as JobsOptions
  if (firstDelay !== undefined) Object.assign(opts, { jobId: id, delay: firstDelay })
  const data = job.data === null ? 'null' : decoded(job.data)
  const json: { readonly [K in keyof JobJson]: JobJson[K] | undefined } = {
    id,
    name: job.name,
    data: options === undefined ? asJson(data) : data,
    opts,
    progress: job.progress === undefined ? 0 : JSON.parse(decoded(job.progress)),
    delay: job.delay,
    priority: job.priority,
    timestamp: job.timestamp,
    attemptsStarted: job.attemptsStarted,
    attemptsMade: job.attemptsMade,
    stalledCounter: job.stalls ?? 0,
    finishedOn: job.finishedOn,
    processedOn: job.processedOn,
    processedBy: job.processedBy,
    repeatJobKey: job.schedulerId,
    deduplicationId: job.deduplicationId,
    deferredFailure: job.deferredFailure,
    failedReason: failure?.reason,
    stacktrace: failure?.stacktrace,
    returnvalue: job.result && decoded(job.result),
    parentKey: parent && `${parent.queue}:${parent.id}`,
    parent: parent && parentKeysOf(parent),
  }
  return json as JobJson
}

/** A Kafka producer can send any bytes, but a worker that cannot parse a job never ends it. */
function asJson(text: string): string {
  try {
    JSON.parse(text)
    return text
  } catch {
    return JSON.stringify(text)
  }
}

/** The job, its id, how long the rate limit holds, and when the next delayed job is due. */
export function nextJobOf(claimed: Claimed | undefined): unknown[] {
  const { job, limitedMs = 0, dueAt = 0 } = claimed ?? {}
  return job === undefined ? [null, 0, limitedMs, dueAt] : [jobJsonOf(job), job.id, 0, 0]
}
