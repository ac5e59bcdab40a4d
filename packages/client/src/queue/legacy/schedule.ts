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
import type { Producer } from '../../producer/producer.ts'
import { describeSchedule, firstPage, type Schedule } from '../cluster/describe-schedule.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { type Payloads, textOf } from '../payloads/records.ts'
import type { DelayedJob, JobPriority } from '../types/types.ts'
import { numberHeader, storedJob } from './records.ts'

type ScheduleEntry = ItemOf<Schedule['entries']>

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

/** Deletes a delayed job or a scheduler. Resolves with false if no record had this key. */
export async function removeScheduled(
  { topics }: QueueContext,
  producer: Producer,
  key: string,
): Promise<boolean> {
  const tombstone = { topic: topics.later, partition: 0, key, value: null }
  return (await producer.enqueue(tombstone)).isDropped !== true
}
