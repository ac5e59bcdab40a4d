// Corrects the times that a clock which was ahead has left in a schedule topic: the next ticks of
// cron schedules, the ends of deduplication windows, and the due times of retries. The leader finds
// such records by their append time, which is in the future, and appends corrected copies. A due
// time that a producer has set is never changed.

import { type NewRecord, parseJobSchedule } from '@klamm/protocol'
import { clockToleranceMs, resumedTick } from '../cron/core/cron-ticks.ts'
import { ticksOf } from '../cron/cron.ts'
import type { ListPosition } from './core/schedule-index.ts'
import { appendOwnRecords, type DueJobsOptions } from './due-jobs.ts'
import { type ReadEntry, readEntries } from './log-reads.ts'
import { roundLimits } from './move-plan.ts'
import { cronRecord, dedupRecord, pendingTickOf, timelyRetry } from './schedule-records.ts'

type Options = Pick<DueJobsOptions, 'partition' | 'indexer' | 'clock' | 'log' | 'warnings' | 'wake'>

const lists = ['cron', 'dedup', 'waiting'] as const
const entriesPerStep = 200

/** Exists for one leader epoch. */
export class ClockRepair {
  readonly #options: Options
  /** The latest time that a record which has not been checked yet can have been written at. */
  #latestMs: number
  /** Where the search of the index continues; undefined if none is in progress. */
  #search: { readonly list: number; readonly from?: ListPosition } | undefined

  constructor(options: Options) {
    const { log } = options.partition
    this.#options = options
    this.#latestMs = log.batchWithMaxTimestamp(log.logEndOffset)?.maxTimestamp ?? 0
  }

  /**
   * Checks some entries of the index, if the clock has gone back, and returns their number. The
   * index must have caught up with the end of the log.
   */
  step(): number {
    const { indexer, partition, clock, wake } = this.#options
    const wallMs = Math.floor(clock.wallMs())
    if (wallMs < this.#latestMs - clockToleranceMs) {
      this.#search = { list: 0 }
      this.#latestMs = wallMs
    }
    this.#latestMs = Math.max(this.#latestMs, wallMs)
    if (this.#search === undefined || indexer.allowance(entriesPerStep) === 0) return 0
    const { list, from = { dueMs: wallMs, offset: 0 } } = this.#search
    const entries = indexer.index.list(lists[list] ?? 'cron', entriesPerStep, undefined, from)
    const suspects = entries.filter(({ appendedMs, openTransactionRecords }) => {
      return appendedMs > wallMs + clockToleranceMs && openTransactionRecords === 0
    })
    const budget = { readBytes: roundLimits.bytes, recordBytes: roundLimits.bytes }
    const read = readEntries(partition, suspects, budget).filter(each => !each.followsSkippedEntry)
    const records = read.flatMap(each => corrected(each, wallMs) ?? [])
    if (records.length > 0 && !this.#append(records, wallMs)) return entries.length
    const last = read.length < suspects.length ? read.at(-1)?.entry : entries.at(-1)
    if (last !== undefined) this.#search = { list, from: { ...last, offset: last.offset + 1 } }
    else this.#search = list + 1 < lists.length ? { list: list + 1 } : undefined
    wake()
    return entries.length
  }

  #append(records: readonly NewRecord[], wallMs: number): boolean {
    const { partition, log, warnings } = this.#options
    const where = { topic: partition.topicName, partition: partition.partitionIndex }
    const message = 'a clock was ahead or has stepped back; correcting the times of scheduled jobs'
    warnings.log(suppressed => log.warn(message, { ...where, suppressed }))
    return appendOwnRecords(partition, records, 1, wallMs)
  }
}

function corrected({ entry, record }: ReadEntry, wallMs: number): NewRecord | undefined {
  const { kind, dueMs, appendedMs } = entry
  if (kind === 'dedup') return dedupRecord(record.key, wallMs + Math.max(0, dueMs - appendedMs))
  if (kind !== 'cron') return timelyRetry(record, wallMs)
  const schedule = parseJobSchedule(record.headers)
  const tickAfter = typeof schedule === 'object' && schedule.cron && ticksOf(schedule.cron)
  if (typeof tickAfter !== 'function') return undefined
  const tick = resumedTick(pendingTickOf(record, dueMs), appendedMs, wallMs, tickAfter)
  return tick && cronRecord(record, tick)
}
