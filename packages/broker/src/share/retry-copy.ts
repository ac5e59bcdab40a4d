// Builds the copy of a failed record that waits in a schedule topic for its retry.

import {
  type JobPriority,
  jobHeaders,
  type NewRecord,
  retryDedupMs,
  retryKeyPrefix,
  textHeader,
} from '@klamm/protocol'
import { attemptsOf, type FailedRecord } from '../retry/dead-letter.ts'

/**
 * The record headers that control the scheduling of a delayed job. When a failed record is copied
 * to schedule its retry, the copy must not inherit these headers from the original.
 */
const scheduleHeaders: ReadonlySet<string> = new Set([
  jobHeaders.at,
  jobHeaders.attempts,
  jobHeaders.cron,
  jobHeaders.dedup,
  jobHeaders.error,
  jobHeaders.key,
  jobHeaders.missed,
  jobHeaders.priority,
  jobHeaders.timeZone,
])

/**
 * Copies a failed record into a delayed job that is due after `delayMs`. Returns undefined if the
 * record cannot be scheduled.
 *
 * After a leader change, the new leader may copy the same record again. So the job's record key is
 * derived from the original's partition and offset, and a header turns on deduplication by key. The
 * broker then drops the second copy.
 */
export function backoffJob(
  failed: FailedRecord,
  priority: JobPriority,
  delayMs: number,
  wallMs: number,
): (NewRecord & { readonly key: Uint8Array }) | undefined {
  const { content, topicId, partition, offset } = failed
  // A record with a null value cannot be scheduled, because the scheduler treats a null value as a
  // request to cancel a job.
  if (typeof content === 'string' || content.value === null) return undefined
  const headers = [
    ...content.headers.filter(({ key }) => !scheduleHeaders.has(key)),
    textHeader(jobHeaders.at, Math.ceil(wallMs + delayMs)),
    textHeader(jobHeaders.attempts, attemptsOf(failed)),
    textHeader(jobHeaders.dedup, Math.ceil(delayMs) + retryDedupMs),
  ]
  const { error } = failed.lastDelivery
  if (error !== undefined) headers.push(textHeader(jobHeaders.error, error))
  if (content.key !== null) headers.push({ key: jobHeaders.key, value: content.key })
  if (priority !== 'normal') headers.push(textHeader(jobHeaders.priority, priority))
  const key = new TextEncoder().encode(`${retryKeyPrefix}${topicId}:${partition}:${offset}`)
  return { key, value: content.value, headers, timestamp: wallMs }
}
