// Defines the names of the topics, configs and record headers that brokers and clients use for job
// queues. Header values are UTF-8 text. Numbers are decimal, and times are in ms since the epoch.

import { Buffer } from 'node:buffer'
import { defaultControlRetentionMs } from './jobs.ts'
import type { RecordHeader } from './records/record-cursor.ts'

export const jobHeaders = {
  id: 'klamm.id',
  name: 'klamm.name',
  /** The number of times the job was attempted before this record was written; 0 if absent. */
  attempts: 'klamm.attempts',
  /**
   * When the job is due. The header stays on the record when the job is moved from the schedule
   * topic, which stores delayed jobs, to its queue.
   */
  at: 'klamm.at',
  /** In a schedule topic: the record key (any bytes) to use when the job is moved to its queue. */
  key: 'klamm.key',
  priority: 'klamm.priority',
  cron: 'klamm.cron',
  timeZone: 'klamm.tz',
  missed: 'klamm.missed',
  /**
   * On the run of a cron schedule that moves to a job store: its `klamm.missed`, unless that is
   * `all`. The job's id is the schedule's, a colon and the tick.
   */
  runMissed: 'klamm.run.missed',
  /**
   * In a schedule topic: the deduplication window in ms, during which later jobs with the same id
   * are dropped.
   */
  dedup: 'klamm.dedup',
  /**
   * In a schedule topic: the record or tombstone is dropped unless the waiting job with its id is
   * the record at this offset.
   */
  ifOffset: 'klamm.if.offset',
  /**
   * In a job store's schedule topic: a client has begun to copy the job into the store. The value
   * is a token, the partition and the job's own due time, separated by spaces.
   */
  adoption: 'klamm.adoption',
  /** In a job store: the count from which the producer has computed the record's partition. */
  partitions: 'klamm.partitions',
  /** On a dead letter, or a retry in a schedule topic: the error that the worker reported. */
  error: 'klamm.error',
  /** On a dead letter: the stack trace and the causes of that error. */
  stack: 'klamm.stack',
  /** On a dead-letter record that lacks the job's value: the reason why the value was omitted. */
  omitted: 'klamm.omitted',
  /** In a job store: the job's own options, as the JSON of `JobRules`. */
  rules: 'klamm.rules',
  /** In a job store: the options of `add`, as JSON. */
  options: 'klamm.options',
} as const

/** On a dead letter that is the copy of a dead job in a job store. */
export const storeCopyHeader = '__dlq.errors.store'

/** On such a copy: the job's group or order key, or empty. */
export const copyGroupHeader = '__dlq.errors.job.group'

/** On a topic of `defineTopic`: the `retention.ms` that a definition has set, or `default`. */
export const declaredRetentionConfig = 'klamm.declared.retention'

export const queueTopicConfigs = {
  scheduleTarget: 'klamm.schedule.target',
  queueGroup: 'klamm.queue.group',
  store: 'klamm.queue.store',
  name: 'klamm.queue.name',
  upgraded: 'klamm.queue.upgraded',
  bullmq: 'klamm.queue.bullmq',
  origin: 'klamm.queue.origin',
} as const

export const queueGroupConfigs = {
  attempts: 'klamm.attempts',
  backoffType: 'klamm.backoff.type',
  backoffMs: 'klamm.backoff.ms',
  backoffMaxMs: 'klamm.backoff.max.ms',
  backoffJitter: 'klamm.backoff.jitter',
  backoffTopic: 'klamm.backoff.topic',
  ordered: 'klamm.ordered',
  state: 'klamm.state',
  rateMax: 'klamm.rate.max',
  rateWindowMs: 'klamm.rate.window.ms',
  priorityTopics: 'klamm.priority.topics',
  concurrency: 'klamm.concurrency',
  groupConcurrency: 'klamm.groups.concurrency',
  groupRateMax: 'klamm.groups.rate.max',
  groupRateWindowMs: 'klamm.groups.rate.window.ms',
  historyMs: 'klamm.history.ms',
  historyJobs: 'klamm.history.jobs',
  historyBytes: 'klamm.history.bytes',
} as const

const priorities = ['high', 'normal', 'low'] as const
export type JobPriority = (typeof priorities)[number]

const missedPolicies = ['skip', 'once', 'all'] as const
export type MissedPolicy = (typeof missedPolicies)[number]

/** Returns the name of the topic that holds the queue's due jobs of the given priority. */
export function priorityTopicOf(queue: string, priority: JobPriority): string {
  return priority === 'normal' ? queue : `${queue}.${priority}`
}

export function scheduleTopicOf(queue: string): string {
  return `${queue}.later`
}

export function deadLetterTopicOf(queue: string): string {
  return `dlq.${queue}`
}

/**
 * The configs of `Q.job-control`. It must keep a cancellation until a worker fetches the job, and
 * the record of a redrive for longer than the dead letter.
 */
export function controlTopicConfigs(deadLetterRetentionMs: number) {
  return {
    'cleanup.policy': 'delete',
    'message.timestamp.type': 'LogAppendTime',
    'retention.ms': Math.max(defaultControlRetentionMs, 2 * deadLetterRetentionMs),
  }
}

/** Names the attempt of a delivered job. A report that repeats it applies to no other attempt. */
export const claimHeader = 'klamm.claim'

/** Marks the records in `Q.job-events` that the queue's store has written. */
export const storeEventHeader = 'klamm.store'

/** The maximum size of a job id, which is the record key in a schedule topic. */
export const maxJobIdBytes = 1_024

/**
 * Keys and headers with this prefix are reserved for the broker, which rejects them from clients.
 */
export const reservedSchedulePrefix = '__klamm.'

/** A failed record that waits in a schedule topic for its retry has a key with this prefix. */
export const retryKeyPrefix = 'retry:'

/**
 * A failed record may be copied to the back-off topic more than once, for example after a leader
 * change. So the `klamm.dedup` header of the copy is its back-off plus this many ms.
 */
export const retryDedupMs = 24 * 3_600_000

/** The last ms of the year 9999. */
export const maxScheduleTimeMs = 253_402_300_799_999

/** The value of the last header with this key; undefined if there is none or it is null. */
export function headerBytes(headers: readonly RecordHeader[], key: string): Uint8Array | undefined {
  return headers.findLast(header => header.key === key)?.value ?? undefined
}

/** Like `headerBytes`, decoded as UTF-8. */
export function headerText(headers: readonly RecordHeader[], key: string): string | undefined {
  const value = headerBytes(headers, key)
  return value && Buffer.from(value.buffer, value.byteOffset, value.length).toString()
}

/** Like `headerText`, for a non-negative decimal integer. NaN if the value is anything else. */
export function headerInteger(headers: readonly RecordHeader[], key: string): number | undefined {
  const text = headerText(headers, key)
  if (text === undefined) return undefined
  return /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN
}

export function textHeader(key: string, value: string | number): RecordHeader {
  return { key, value: Buffer.from(String(value)) }
}

/** The headers of a job in a schedule topic. */
export interface JobSchedule {
  readonly atMs: number | undefined
  readonly key: Uint8Array | null
  readonly priority: JobPriority
  readonly dedupMs: number | undefined
  /** `parseJobSchedule()` does not validate the cron pattern or the time zone. */
  readonly cron: CronSchedule | undefined
}

export interface CronSchedule {
  readonly pattern: string
  readonly timeZone: string
  readonly missed: MissedPolicy
}

/**
 * Parses a job's scheduling headers. Returns an error message for the producer if one is invalid.
 */
export function parseJobSchedule(headers: readonly RecordHeader[]): JobSchedule | string {
  const text = (key: string) => headerText(headers, key)
  const invalid = (key: string, expected: string) =>
    `header ${key} must be ${expected}, got ${JSON.stringify(text(key)?.slice(0, 100))}`
  const atMs = headerInteger(headers, jobHeaders.at)
  if (atMs !== undefined && !(atMs <= maxScheduleTimeMs)) {
    return invalid(
      jobHeaders.at,
      'a decimal number of milliseconds since the epoch, before the year 10000',
    )
  }
  const dedupMs = headerInteger(headers, jobHeaders.dedup)
  if (dedupMs !== undefined && !(dedupMs <= maxScheduleTimeMs)) {
    return invalid(jobHeaders.dedup, `a decimal number of ms from 0 to ${maxScheduleTimeMs}`)
  }
  const priority = oneOf(priorities, text(jobHeaders.priority) ?? 'normal')
  if (priority === undefined) return invalid(jobHeaders.priority, 'high, normal or low')
  const key = headerBytes(headers, jobHeaders.key) ?? null
  const pattern = text(jobHeaders.cron)
  if (pattern === undefined) {
    const stray = [jobHeaders.timeZone, jobHeaders.missed].find(name => text(name) !== undefined)
    if (stray !== undefined) return `header ${stray} requires the header ${jobHeaders.cron}`
    return { atMs, key, priority, dedupMs, cron: undefined }
  }
  const missed = oneOf(missedPolicies, text(jobHeaders.missed) ?? 'once')
  if (missed === undefined) return invalid(jobHeaders.missed, 'skip, once or all')
  const timeZone = text(jobHeaders.timeZone) ?? 'UTC'
  return { atMs, key, priority, dedupMs, cron: { pattern, timeZone, missed } }
}

function oneOf<T extends string>(values: readonly T[], text: string): T | undefined {
  return values.find(value => value === text)
}
