// Finds the delayed jobs of a job store that wait in its schedule topic: those that were added in
// a transaction or by a client before 0.3.0, and the retries from before an upgrade. They reach the
// store when they are due.

import { Buffer } from 'node:buffer'
import { headerBytes, headerText, jobHeaders } from '@klamm/protocol'
import { dataContains, errorGroupId, errorPattern } from '@klamm/protocol/job-errors'
import {
  addedHeader,
  type DescribedJob,
  type JobRules,
  type NewJob,
  namedPriorities,
  type Page,
} from '@klamm/protocol/jobs'
import { describeSchedule } from '../cluster/describe-schedule.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { isDenied } from '../errors/errors.ts'
import { textOf, timeOfId } from '../payloads/records.ts'
import { base64Of, bytesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import { numberHeader } from './records.ts'
import type { ScheduleEntry } from './schedule.ts'

export interface ListFilter {
  readonly name?: string | undefined
  readonly group?: string | undefined
  readonly search?: string | undefined
  /** The id of a group of errors. */
  readonly error?: string | undefined
  /** Only the records with these offsets, and only those before this one. */
  readonly offsets?: readonly number[] | undefined
  readonly endOffset?: number | undefined
}

/** What all clients that copy one job into the store must agree on. It is kept in the record. */
interface Adoption {
  /** The partition takes one job with this token. */
  readonly token: string
  readonly partition: number
  /** The job's own due time. That of its record is postponed. */
  readonly runAt: number
}

export interface ScheduledJob extends DescribedJob {
  readonly runAt: number
  readonly adoption: Adoption | undefined
  /** The key of its record: its id, unless it is a retry from before the upgrade. */
  readonly scheduleKey: string
  readonly entry: ScheduleEntry
}

/** Finds nothing for a user who may not read the schedule topic. */
export async function findScheduled(
  { context, leaders }: Pick<Store, 'context' | 'leaders'>,
  id: string,
): Promise<ScheduledJob | undefined> {
  try {
    const { entries, count, cronCount } = await lookUp(context, id)
    if (entries.length === 0 && count > cronCount) {
      const key = await leaders.query(0, { op: 'retryKey', id })
      if (key !== null) return await scheduledAt(context, key)
    }
    return entries.filter(isJob).map(described)[0]
  } catch (error) {
    if (isDenied(error)) return undefined
    throw error
  }
}

export async function scheduledAt(
  context: QueueContext,
  key: string,
): Promise<ScheduledJob | undefined> {
  return (await lookUp(context, key)).entries.filter(isJob).map(described)[0]
}

function lookUp(context: QueueContext, key: string): ReturnType<typeof describeSchedule> {
  return describeSchedule(context, 'waiting', { ids: [Buffer.from(key)] })
}

/** Lists by due time. A cursor starts with the list that it points into. */
export async function listScheduled(
  context: QueueContext,
  {
    name,
    group,
    search,
    error: errorId,
    offsets,
    endOffset = Number.POSITIVE_INFINITY,
  }: ListFilter,
  cursor: string | undefined,
  limit: number,
): Promise<Page<ScheduledJob & { readonly cursor: string; readonly number: number }>> {
  const [kind, dueMs = -1, offset = -1] = cursor?.split(' ') ?? ['blocked']
  const list = kind === 'blocked' ? 'blocked' : 'waiting'
  const from = { dueMs: Math.trunc(Number(dueMs)) || 0, offset: Math.trunc(Number(offset)) || 0 }
  const { entries, next } = await describeSchedule(context, list, { from, maxEntries: limit })
  const contains = ({ id, name, error, rules, payload }: DescribedJob): boolean =>
    [rules?.group, textOf(bytesOf(payload?.key))].includes(search) ||
    [id, name, error].some(text => text?.includes(search ?? '')) ||
    dataContains(textOf(bytesOf(payload?.data)) ?? '', search ?? '')
  const items = entries
    .filter(isJob)
    .filter(({ offset }) => offset < endOffset && offsets?.includes(offset) !== false)
    .map(entry => ({
      ...described(entry),
      number: entry.offset,
      cursor: `${list} ${entry.dueMs} ${entry.offset + 1}`,
    }))
    .filter(job => errorId === undefined || hasError(job, errorId))
    .filter(
      job => (name ?? job.name) === job.name && (group ?? job.rules?.group) === job.rules?.group,
    )
    .filter(job => search === undefined || contains(job))
  if (next.offset >= 0) return { items, cursor: `${list} ${next.dueMs} ${next.offset}` }
  return { items, cursor: list === 'blocked' ? 'waiting' : undefined }
}

export function adoptionHeader({ token, partition, runAt }: Adoption): readonly [string, string] {
  return [jobHeaders.adoption, `${token} ${partition} ${runAt}`]
}

function adoptionIn(headers: ScheduleEntry['headers']): Adoption | undefined {
  const text = headerText(headers, jobHeaders.adoption) ?? ''
  const [, token, partition, runAt] = /^(\w{1,64}) (\d{1,9}) (\d{1,15})$/.exec(text) ?? []
  if (token === undefined) return undefined
  return { token, partition: Number(partition), runAt: Number(runAt) }
}

function hasError(job: DescribedJob, errorId: string): boolean {
  return job.error !== undefined && errorGroupId(errorPattern(job)) === errorId
}

export function newJobOf({ id, name, rules, runAt, payload }: DescribedJob): NewJob {
  return { data: null, ...payload, id, name, rules, runAt, dedup: 0 }
}

function isJob({ headers }: ScheduleEntry): boolean {
  return headerText(headers, jobHeaders.cron) === undefined
}

function described(entry: ScheduleEntry): ScheduledJob {
  const { id: entryId, dueMs, value, headers } = entry
  const id = headerText(headers, jobHeaders.id) ?? textOf(entryId)
  const key = headerBytes(headers, jobHeaders.key)
  const adoption = adoptionIn(headers)
  const runAt = adoption?.runAt ?? dueMs
  const addedAt = numberHeader(headers, addedHeader) ?? timeOfId(id) ?? runAt
  const others = headers.filter(header => !header.key.startsWith('klamm.'))
  return {
    id,
    name: headerText(headers, jobHeaders.name) ?? '',
    scheduleKey: textOf(entryId),
    entry,
    state: 'delayed',
    rules: rulesIn(headers),
    addedAt,
    timestamp: addedAt,
    attemptsMade: numberHeader(headers, jobHeaders.attempts) ?? 0,
    runAt,
    adoption,
    error: headerText(headers, jobHeaders.error),
    payload: {
      data: base64Of(value),
      key: key && base64Of(key),
      headers: others.map(header => [header.key, header.value && base64Of(header.value)]),
    },
  }
}

function rulesIn(headers: ScheduleEntry['headers']): JobRules {
  const named = headerText(headers, jobHeaders.priority)
  const priority = named === 'high' || named === 'low' ? namedPriorities[named] : undefined
  const rules = { priority, group: headerText(headers, jobHeaders.key) }
  try {
    return { ...rules, ...JSON.parse(headerText(headers, jobHeaders.rules) ?? '{}') }
  } catch {
    return rules // Klamm has not written this header.
  }
}
