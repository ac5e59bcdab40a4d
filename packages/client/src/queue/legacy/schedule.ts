// Looks up the delayed jobs and cron schedulers in a queue's schedule topic, whose leader answers
// from an index. In a job store, only transactions and clients before 0.3.0 write to that topic.

import { Buffer } from 'node:buffer'
import {
  headerBytes,
  headerText,
  type ItemOf,
  jobHeaders,
  type scheduleLists,
} from '@klamm/protocol'
import { addedHeader } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { pause } from '../../network/retry.ts'
import type { Producer } from '../../producer/producer.ts'
import { describeSchedule, firstPage, type Schedule } from '../cluster/describe-schedule.ts'
import { offsetAt } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { type Payloads, schedulerPrefix, textOf } from '../payloads/records.ts'
import type { OldSchedulers } from '../store/schedule-topic.ts'
import type { DelayedJob, JobPriority, JobScheduler } from '../types/types.ts'
import { numberHeader, storedJob } from './records.ts'

export type ScheduleEntry = ItemOf<Schedule['entries']>
type Header = readonly [key: string, value: string]

const transactionPollMs = 100

async function listEntries(
  context: QueueContext,
  list: keyof typeof scheduleLists,
  limit: number,
  isWanted: (entry: ScheduleEntry) => boolean = () => true,
): Promise<ScheduleEntry[]> {
  const entries: ScheduleEntry[] = []
  let from = firstPage
  do {
    const page = await describeSchedule(context, list, { from, maxEntries: Math.max(100, limit) })
    entries.push(...page.entries.filter(isWanted))
    from = page.next
  } while (from.offset >= 0 && entries.length < limit)
  return entries.slice(0, limit)
}

/**
 * Resolves with the end offset of the schedule topic once no transaction before it is open. The
 * jobs before that offset are then those that are listed: no later commit adds one.
 */
export async function settledEnd({ core, topics, name }: QueueContext): Promise<number> {
  const at = { topic: topics.later, partition: 0 }
  const { clock } = core.env
  const { requestTimeoutMs } = core.options
  const end = await offsetAt(core, at, 'latest', 'read_uncommitted')
  const endMs = clock.monotonicMs() + requestTimeoutMs
  while ((await offsetAt(core, at, 'latest')) < end) {
    if (clock.monotonicMs() >= endMs) {
      const problem = `a transaction that adds delayed jobs has been open for ${requestTimeoutMs} ms`
      const message = `queue ${name}: cannot count its delayed jobs, because ${problem}; try again when it has ended`
      throw new KafkaError('ERR_REQUEST_TIMEOUT', message)
    }
    await pause(clock, transactionPollMs, { closed: core.scope.signal })
  }
  return end
}

export async function countDelayed(context: QueueContext): Promise<number> {
  const { count, cronCount } = await describeSchedule(context, 'waiting', {})
  return count - cronCount
}

/** Looks up a delayed job by its id. Returns undefined if the job is not in the schedule topic. */
export async function findDelayed(
  context: QueueContext,
  id: string,
): Promise<{ readonly runAt: number; readonly addedAt: number | undefined } | undefined> {
  if (!context.isKlamm) return undefined
  const [entry] = (await describeSchedule(context, 'waiting', { ids: [Buffer.from(id)] })).entries
  return entry && { runAt: entry.dueMs, addedAt: numberHeader(entry.headers, addedHeader) }
}

export async function listDelayed<Data>(
  context: QueueContext,
  payloads: Payloads<Data>,
  limit: number,
): Promise<DelayedJob<Data>[]> {
  const isJob = ({ headers }: ScheduleEntry): boolean =>
    headerText(headers, jobHeaders.cron) === undefined
  const blocked = await listEntries(context, 'blocked', limit, isJob)
  const waiting = await listEntries(context, 'waiting', limit, isJob)
  const listed = [...blocked, ...waiting].slice(0, limit)
  await payloads.prepareListed(listed.map(({ value }) => value))
  return listed.map(({ id, dueMs, value, headers }) => {
    const priority = (headerText(headers, jobHeaders.priority) ?? 'normal') as JobPriority
    const key = headerBytes(headers, jobHeaders.key)
    const job = storedJob(payloads, { id: textOf(id), priority, key, value, headers })
    return { ...job, runAt: dueMs, error: headerText(headers, jobHeaders.error) }
  })
}

export async function listSchedulers(
  context: QueueContext,
  limit: number,
): Promise<JobScheduler[]> {
  return (await listEntries(context, 'cron', limit)).map(({ id, dueMs, headers }) => {
    const key = textOf(id)
    return {
      id: key.startsWith(schedulerPrefix) ? key.slice(schedulerPrefix.length) : key,
      name: headerText(headers, jobHeaders.name) ?? '',
      pattern: headerText(headers, jobHeaders.cron) ?? '',
      tz: headerText(headers, jobHeaders.timeZone),
      missed: (headerText(headers, jobHeaders.missed) ?? 'once') as JobScheduler['missed'],
      next: dueMs,
    }
  })
}

/** Without these, a record is due, and is no duplicate of the one that it replaces. */
const delayingHeaders: readonly string[] = [
  jobHeaders.at,
  jobHeaders.dedup,
  jobHeaders.ifOffset,
  jobHeaders.adoption,
]

/**
 * Makes this very record due, or deletes it, in one write. Resolves with false if it has been
 * moved, replaced or deleted since it was read. Needs `klamm.version` 5.
 */
export async function changeEntry(
  context: QueueContext,
  producer: Producer,
  entry: ScheduleEntry,
  change: 'due' | 'deleted',
): Promise<boolean> {
  const headers = change === 'due' ? [] : undefined
  return (await replaceEntry(context, producer, entry, headers)) !== undefined
}

/** Like `changeEntry`. Sets the time and headers. Resolves with the new offset or undefined. */
export function postponeEntry(
  context: QueueContext,
  producer: Producer,
  entry: ScheduleEntry,
  dueMs: number,
  ...headers: readonly Header[]
): Promise<number | undefined> {
  return replaceEntry(context, producer, entry, [[jobHeaders.at, `${dueMs}`], ...headers])
}

/** Writes a tombstone if there is no list of new headers. */
async function replaceEntry(
  { topics }: QueueContext,
  producer: Producer,
  { id, offset, value, headers }: ScheduleEntry,
  added: readonly Header[] | undefined,
): Promise<number | undefined> {
  const kept = added ? headers.filter(({ key }) => !delayingHeaders.includes(key)) : []
  const written = await producer.enqueue({
    topic: topics.later,
    partition: 0,
    key: id,
    value: added ? value : null,
    headers: [
      ...kept.map(header => [header.key, header.value] as const),
      ...(added ?? []),
      [jobHeaders.ifOffset, `${offset}`],
    ],
  })
  return written.isDropped === true ? undefined : written.offset
}

/** Deletes a delayed job or a scheduler. Resolves with false if no record had this key. */
export async function removeScheduled(
  { topics }: QueueContext,
  producer: Producer,
  key: string,
): Promise<boolean> {
  const tombstone = { topic: topics.later, partition: 0, key, value: null }
  return (await producer.enqueue(tombstone)).isDropped !== true
}

export function oldSchedulersOf(context: QueueContext, producer: () => Producer): OldSchedulers {
  return {
    list: limit => listSchedulers(context, limit),
    remove: id => removeScheduled(context, producer(), `${schedulerPrefix}${id}`),
    async removeWithKeys(keys) {
      const wanted = new Set<string | undefined>(keys)
      const hasKey = ({ headers }: ScheduleEntry) => wanted.has(headerText(headers, jobHeaders.key))
      for (const { id } of await listEntries(context, 'cron', 2 ** 31 - 1, hasKey)) {
        await removeScheduled(context, producer(), textOf(id))
      }
    },
  }
}
