// Plans how to move the next due jobs to their target topic. Until they are due, delayed jobs wait
// in a schedule topic.
//
// The leader appends the plan to the schedule topic as one record batch. The batch copies the due
// jobs into "move records" and overwrites each original job, usually with a tombstone. A move
// record stays until its jobs are in the target topic. So an undelivered job is always either still
// waiting or in a move record.

import { assert, murmur2, partitionOfHash } from '@klamm/base'
import {
  batchHeaderBytes,
  jobHeaders,
  type NewRecord,
  parseJobSchedule,
  textHeader,
} from '@klamm/protocol'
import { decideTick } from '../cron/core/cron-ticks.ts'
import { ticksOf } from '../cron/cron.ts'
import { noLeader } from '../metadata/index.ts'
import { batchBytesOf } from '../produce/batch-size.ts'
import type { ListedEntry } from './core/schedule-index.ts'
import type { ReadEntry } from './log-reads.ts'
import {
  cronRecord,
  type Destination,
  dedupRecord,
  movedJobOf,
  pendingTickOf,
  tombstone,
} from './schedule-records.ts'
import { rejectionReasonOf, type Target, type Targets } from './targets.ts'

/**
 * Limits for one pass that writes due jobs to their target partitions. A pass may exceed `bytes` by
 * one job.
 */
export const roundLimits = { bytes: 512 * 1024, cronTicks: 100 }
/**
 * The fraction of max.message.bytes that a batch may fill. The rest is headroom, because
 * recompression by the target topic may make the batch larger.
 */
const batchFill = 0.75

export interface RoundContext {
  readonly targets: Targets
  readonly wallMs: number
  /** Whether earlier jobs are still being written to this target partition. */
  readonly isBusy: (destination: Destination) => boolean
  readonly maxMoves: number
  /** Jobs without a key go to the first available partition, searching from this index. */
  readonly firstPartition: number
}

export interface PlannedMove extends Destination {
  readonly jobs: NewRecord[]
  bytes: number
}

export class MovePlan {
  readonly moves: PlannedMove[] = []
  /**
   * The records that overwrite the due jobs in the schedule topic, one for each job:
   * - A one-time job gets a tombstone. If new jobs with its id must still count as duplicates, it
   *   gets a record that remembers the id instead.
   * - A cron schedule gets a copy with the next run time, or a tombstone after its last run.
   */
  readonly replacements: NewRecord[] = []
  readonly blocked: { readonly entry: ListedEntry; readonly reason: string }[] = []
  /**
   * Whether a due job was skipped because its target partition has no leader, or because earlier
   * jobs are still being written to that partition.
   */
  hasSkipped = false
  readonly #context: RoundContext
  #bytes = 0
  #cronTicks = 0

  constructor(context: RoundContext) {
    this.#context = context
  }

  /**
   * Adds a due job to the plan; call in order of due time. Returns false if the plan is full, in
   * which case this job and all later ones must wait.
   */
  add(read: ReadEntry): boolean {
    if (this.#bytes >= roundLimits.bytes || this.#cronTicks >= roundLimits.cronTicks) return false
    const { entry, record } = read
    // The job store that it was meant for has been deleted.
    if (entry.kind === 'cancel') return this.replacements.push(tombstone(record.key)) > 0
    const due = dueJobOf(read, this.#context.targets)
    if (typeof due === 'string') {
      this.blocked.push({ entry, reason: due })
      return true
    }
    const { schedule, job, target, tickAfter, missed } = due
    // Earlier due jobs were skipped because this pass reached its limit on bytes read from the log.
    // A job with a key must not overtake them, because jobs with the same key must stay in order.
    if (read.followsSkippedEntry && job.key !== null) return true
    // The partition that has a schedule's last run decides about the next.
    const key = job.key ?? (missed ? record.key : null)
    const move = this.#moveFor(target, schedule.priority, key)
    if (move === undefined) {
      this.hasSkipped = true
      return true
    }
    // Add 2 bytes, because a record's varint fields can be longer when other records precede it.
    // `batchBytesOf` assumes that the job is the only record in its batch.
    const bytes = batchBytesOf(job) - batchHeaderBytes + 2
    const isNew = move.jobs.length === 0
    if (isNew && this.moves.length >= this.#context.maxMoves) return false
    if (!isNew && move.bytes + bytes > target.maxMessageBytes * batchFill) return false
    this.#bytes += bytes
    const { wallMs } = this.#context
    if (schedule.cron === undefined || tickAfter === undefined) {
      // The window cannot have begun in the future, whatever the clock said at the append.
      const dedupEndMs = Math.min(entry.dedupEndMs, wallMs + (schedule.dedupMs ?? 0))
      const { key } = record
      this.replacements.push(dedupEndMs > wallMs ? dedupRecord(key, dedupEndMs) : tombstone(key))
    } else {
      this.#cronTicks += 1
      const policy = schedule.cron.missed
      const tick = { ...pendingTickOf(record, entry.dueMs), policy }
      const { isEnqueued, next } = decideTick(tick, wallMs, tickAfter)
      this.replacements.push(next === undefined ? tombstone(record.key) : cronRecord(record, next))
      if (!isEnqueued) return true
    }
    if (isNew) this.moves.push(move)
    move.jobs.push(job)
    move.bytes += bytes
    return true
  }

  /**
   * Returns the planned batch for the job's target partition, creating it if needed; undefined if
   * that partition is unavailable.
   */
  #moveFor(
    { partitions }: Target,
    priority: Destination['priority'],
    key: NewRecord['key'],
  ): PlannedMove | undefined {
    const count = partitions.length
    const first = key === null ? this.#context.firstPartition : partitionOfHash(murmur2(key), count)
    const planned = this.moves.find(
      move => move.priority === priority && (key === null || move.partition === first),
    )
    if (planned !== undefined) return planned
    for (let i = 0; i < (key === null ? count : 1); i++) {
      const destination = { priority, partition: (first + i) % count }
      if (partitions[destination.partition]?.leader === noLeader) continue
      if (this.#context.isBusy(destination)) continue
      return { ...destination, jobs: [], bytes: batchHeaderBytes }
    }
    return undefined
  }
}

/** Prepares a due job for its target topic, or returns the reason why it cannot be written. */
export function dueJobOf({ record }: ReadEntry, targets: Targets) {
  const schedule = parseJobSchedule(record.headers)
  assert(typeof schedule !== 'string', 'a job in the schedule index has invalid headers')
  const target = targets[schedule.priority]
  const moved = movedJobOf(record, schedule)
  // Only a store knows whether the last run has started (invariant JOB-63).
  const missed =
    target.isStore && schedule.cron?.missed !== 'all' ? schedule.cron?.missed : undefined
  const job = missed
    ? { ...moved, headers: [...(moved.headers ?? []), textHeader(jobHeaders.runMissed, missed)] }
    : moved
  // Parsing can fail even though the schedule was validated when it was produced: this broker's
  // time zone data may be older than that of the leader that accepted the schedule.
  const tickAfter = schedule.cron && ticksOf(schedule.cron)
  if (typeof tickAfter === 'string') return tickAfter
  return rejectionReasonOf(target, job) ?? { schedule, job, target, tickAfter, missed }
}
