// The state of a job store on its leader, which the other files in this folder read and change.
// Changes take effect at once. The driver logs them, and responds when they are committed.

import type { Random } from '@klamm/base'
import type {
  GroupRules,
  JobAddress,
  JobPayload,
  JobRate,
  JobState,
  SchedulerDefinition,
} from '@klamm/protocol/jobs'
import type { BackoffConfig } from '../../config/share-group-config.ts'
import type { Failure } from '../../retry/core/failure.ts'
import {
  type BullmqMeta,
  type BullmqPending,
  firstBullmqMeta,
  middleSequence,
} from '../bullmq/core/fields.ts'
import type { Rows } from '../table/core/rows.ts'
import type { Job } from './job.ts'
import { digits, kinds } from './keys.ts'
import type { Starts } from './rate-window.ts'
import { Watchers } from './watchers.ts'
import { Workers } from './workers.ts'

/** The queue's settings. Limits are this partition's part, and 0 means none. */
export interface StoreRules {
  readonly attempts: number
  readonly backoff: BackoffConfig
  readonly lockMs: number
  readonly isOrdered: boolean
  /** Whether jobs of a low priority get some of the turns. */
  readonly preventsStarvation: boolean
  readonly concurrency: number
  readonly rate: JobRate | undefined
  readonly groups: GroupRules
  readonly history: { readonly ms: number; readonly jobs: number; readonly bytes: number }
  readonly deadMs: number
  readonly deadLetterTopic: string | undefined
  readonly maxRecordBytes: number
  readonly partitionCount: number
  readonly isBullmq?: boolean | undefined
}

/** The row that every commit writes. */
export interface Meta {
  readonly counts: Record<JobState, number>
  readonly totals: Record<'added' | 'completed' | 'failed' | 'dead', number>
  retrying: number
  schedulers: number
  outbox: number
  historyLength: number
  /** The last job number, and the last values of the other counters. */
  job: number
  sequence: number
  turn: number
  message: number
  claims: number
  isPaused: boolean
  readonly starts: Starts
  lastError?: { readonly at: number; readonly error: string } | undefined
  /** The time of the last commit. */
  clockMs: number
  /** The rules that the groups' places in the rotation reflect. */
  groupRules: string
  /** The next keys of the scans that are under way. */
  readonly sweeps: { groups?: string | undefined; clock?: string | undefined }
  /** The produced records before this offset have become jobs. */
  intakeOffset: number
  /** Every row has been logged at or after this offset. */
  completeFrom: number
  /** Set while all rows are being logged again. */
  relog?: { readonly from: number; key: string } | undefined
  /** The next key of a repair that is under way, and where the log of the last one begins. */
  repair?: string | undefined
  repairedFrom?: number | undefined
  /** The step of an upgrade that is under way. */
  upgrade?: 'state' | 'jobs' | undefined
  /** Until when events are written for older clients, and the earlier ones that are still to be. */
  events?: { readonly untilMs: number; missed?: MissedEvents | undefined } | undefined
  hasNotes?: boolean | undefined
  bullmq?: BullmqMeta | undefined
}

interface MissedEvents {
  readonly fromMs: number
  readonly toMs: number
  key: string
}

export interface Group {
  readonly name: string
  waiting: number
  active: number
  /** Delayed and suspended jobs that hold up the key. */
  holding: number
  /** Its place in the rotation; 0 if it may start nothing. */
  turn: number
  /** The time of its timer; 0 without one. */
  wakeAt: number
  readonly starts: Starts
  rules?: GroupRules | undefined
}

/** A job that has become due, for the ordinary record that plain consumers see. */
export interface Announcement {
  readonly id: string
  readonly name: string
  readonly payload: JobPayload
}

export interface StoreOptions {
  readonly rows: Rows
  readonly meta: Meta
  readonly rules: StoreRules
  readonly address: Omit<JobAddress, 'id'>
  readonly random: Random
  /** Returns a scheduler's first tick after a time, or why its pattern is invalid. */
  readonly ticksOf: (
    scheduler: SchedulerDefinition,
  ) => ((ms: number) => number | undefined) | string
  /** Decodes base64 as UTF-8. */
  readonly textOf: (base64: string) => string
}

export interface Store extends Omit<StoreOptions, 'rules'> {
  rules: StoreRules
  /** The wall clock as an integer, and the monotonic clock. The driver sets them. */
  nowMs: number
  monotonicMs: number
  /** The monotonic time at which the wall clock last jumped ahead, or may have. */
  jumpedMs: number
  /** No timer, delayed job or expiry is due before this time. */
  nextDueMs: number
  hasNewMessages: boolean
  /** For the metrics, since this broker became the leader. */
  readonly tally: Record<Failure | 'delivered' | 'incompleteDeadLetters', number>
  /** The groups that this commit has used. */
  readonly groups: Map<string, Group>
  readonly announcements: Announcement[]
  readonly workers: Workers
  readonly watchers: Watchers
  /** Only in a BullMQ queue. */
  readonly bullmq: BullmqPending<Job> | undefined
}

/** Work stops, and goes on after a commit, once its changes have this length. */
export const commitLength = 512 * 1024

export function newStore(options: StoreOptions): Store {
  const { meta, rules } = options
  if (rules.isBullmq && meta.bullmq === undefined) {
    Object.assign(meta, { bullmq: firstBullmqMeta(), sequence: middleSequence })
  }
  return {
    ...options,
    bullmq: meta.bullmq && {
      sinceMs: 0,
      events: [],
      messages: [],
      topics: new Set(),
      claimed: new Map(),
    },
    nowMs: 0,
    monotonicMs: 0,
    jumpedMs: Number.NEGATIVE_INFINITY,
    nextDueMs: 0,
    hasNewMessages: options.meta.outbox > 0,
    tally: {
      delivered: 0,
      released: 0,
      rejected: 0,
      expired: 0,
      disconnected: 0,
      incompleteDeadLetters: 0,
    },
    groups: new Map(),
    announcements: [],
    workers: new Workers(),
    watchers: new Watchers(),
  }
}

/** The meta row of a partition that becomes a store. */
export function firstMeta(logStartOffset: number, logEndOffset: number): Meta {
  return {
    counts: noCounts(),
    totals: { added: 0, completed: 0, failed: 0, dead: 0 },
    retrying: 0,
    schedulers: 0,
    outbox: 0,
    historyLength: 0,
    job: 0,
    sequence: 0,
    turn: 0,
    message: 0,
    claims: 0,
    isPaused: false,
    starts: [],
    clockMs: 0,
    groupRules: '',
    sweeps: {},
    intakeOffset: logStartOffset,
    completeFrom: logEndOffset,
  }
}

export function noCounts(): Record<JobState, number> {
  const unfinished = { waiting: 0, active: 0, delayed: 0, blocked: 0, suspended: 0 }
  return { ...unfinished, completed: 0, dead: 0, cancelled: 0 }
}

export function hasRoom({ rows }: Store): boolean {
  return rows.changedLength < commitLength
}

export function dueAt(store: Store, ms: number): void {
  if (ms < store.nextDueMs) store.nextDueMs = ms
}

/** Has `upkeep` look at the row `key` at the given time. */
export function setTimer(store: Store, ms: number, key: string, value = '1'): void {
  store.rows.set(kinds.timer + digits(ms) + key, value)
  dueAt(store, ms)
}

export function clearTimer(store: Store, ms: number, key: string): void {
  store.rows.delete(kinds.timer + digits(ms) + key)
}
