// A job's main row. Its payload, result and details have rows of their own, so this one is small.

import { type JobAddress, type JobRules, type JobState, jobStates } from '@klamm/protocol/jobs'
import { compactOf, readCompact } from '../bullmq/core/compact.ts'
import type { BullmqFields } from '../bullmq/core/fields.ts'
import { FieldReader, jsonOf } from '../table/core/fields.ts'
import type { Rows } from '../table/core/rows.ts'
import { digits, kinds } from './keys.ts'

/** The job that invoked another one, and the step that waits for it. */
export interface Parent extends JobAddress {
  readonly number: number
  readonly step: string
}

/** What few jobs have. A job without it has no detail rows. */
export interface Extras {
  flow?: { readonly id: string; readonly ref: string } | undefined
  parent?: Parent | undefined
  /** The dependencies that the job still waits for; undefined if it has none. */
  pending?: number | undefined
  runsAfterFailure?: boolean | undefined
  /** The count and the length of its steps and signals. */
  steps?: number | undefined
  stepsLength?: number | undefined
  logLines?: number | undefined
  /** Set while the job is delayed for a retry. */
  backoffMs?: number | undefined
  /** Set while a delayed or suspended job of an ordered queue holds up its key. */
  holdsKey?: boolean | undefined
  bullmq?: BullmqFields | undefined
}

export interface Job {
  readonly number: number
  readonly id: string
  readonly name: string
  state: JobState
  readonly addedAt: number
  /** When the job was first due. */
  timestamp: number
  /**
   * When it entered its state. For a delayed job, when it is due; for a suspended one, its next
   * deadline, or `never`.
   */
  at: number
  /** Its place in the order of arrival. 0 puts it last when it next becomes waiting. */
  sequence: number
  /** The priority under which it waits. */
  priority: number
  /** Whether the topic has had an ordinary record for it. */
  isAnnounced: boolean
  attemptsMade: number
  /** How often it has been claimed. */
  start: number
  startedAt: number
  /** The last start that its worker has reported an outcome for. */
  settled: number
  suspicion: number
  /** The length of its payload, result and details. */
  length: number
  /** For how long from `addedAt` it has reserved its id at most; 0 without such a limit. */
  readonly reservedMs: number
  rules: JobRules | undefined
  extras: Extras | undefined
}

/** Later than any due time. */
export const never = 2 ** 48 - 1

/** The fields are read in the order in which `saveJob` writes them. */
export function readJob(rows: Rows, number: number): Job | undefined {
  const text = rows.get(kinds.job + digits(number))
  if (text === undefined) return undefined
  const row = new FieldReader(text)
  const addedAt = row.integer()
  return {
    number,
    addedAt,
    state: jobStates[row.integer()] as JobState,
    timestamp: addedAt + row.integer(),
    at: addedAt + row.integer(),
    sequence: row.integer(),
    priority: row.integer(),
    isAnnounced: row.integer() === 1,
    attemptsMade: row.integer(),
    start: row.integer(),
    startedAt: addedAt + row.integer(),
    settled: row.integer(),
    suspicion: row.integer(),
    length: row.integer(),
    reservedMs: row.integer(),
    id: row.text(),
    name: row.text(),
    rules: row.json(),
    extras: row.json() ?? (row.hasMore ? { bullmq: readCompact(row, addedAt) } : undefined),
  }
}

export function saveJob(rows: Rows, job: Job): void {
  const { addedAt, rules, extras } = job
  const integers = [
    addedAt,
    jobStates.indexOf(job.state),
    job.timestamp - addedAt,
    job.at - addedAt,
    job.sequence,
    job.priority,
    job.isAnnounced ? 1 : 0,
    job.attemptsMade,
    job.start,
    job.startedAt - addedAt,
    job.settled,
    job.suspicion,
    job.length,
    job.reservedMs,
  ]
  const compact = extras && compactOf(extras, addedAt)
  const texts = [job.id, job.name, jsonOf(rules), compact ? '' : jsonOf(extras)]
  rows.setFields(kinds.job + digits(job.number), integers, texts, compact)
}

export function extrasOf(job: Job): Extras {
  job.extras ??= {}
  return job.extras
}

/** The empty string for a job without a group. */
export function groupOf(job: Job): string {
  return job.rules?.group ?? ''
}

export function isFinal(state: JobState): state is 'completed' | 'dead' | 'cancelled' {
  return state === 'completed' || state === 'dead' || state === 'cancelled'
}

/** Writes a row that belongs to the job, and charges the job for it. The job must be saved. */
export function writeOwned(rows: Rows, job: Job, key: string, value: unknown): void {
  job.length -= rows.get(key)?.length ?? 0
  job.length += rows.write(key, value)
}

export function deleteOwned(rows: Rows, job: Job, key: string): void {
  const length = rows.get(key)?.length
  if (length === undefined) return
  job.length -= length
  rows.delete(key)
}
