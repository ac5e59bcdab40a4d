// A job store on its leader. Changes take effect at once. The driver logs them, and responds when
// they are committed. `rows` and `meta` are stored, and `keys.ts` and `meta.ts` say which file may
// change which part. The rest is in memory, and a new leader starts it afresh.

import type { Random } from '@klamm/base'
import type {
  GroupRules,
  JobAddress,
  JobData,
  JobPayload,
  SchedulerDefinition,
} from '@klamm/protocol/jobs'
import type { BackoffConfig } from '../../config/share-group-config.ts'
import type { Failure } from '../../retry/core/failure.ts'
import type { Rows } from '../table/core/rows.ts'
import type { OtherTopics, QueueKind } from './adapters.ts'
import type { Instances } from './instances.ts'
import { kinds } from './keys.ts'
import type { Meta } from './meta.ts'
import type { UnloggedPayload } from './payloads.ts'
import type { Period } from './period.ts'
import type { Rate, Starts } from './rate-window.ts'
import type { Statistics } from './statistics.ts'
import { Watchers } from './watchers.ts'
import { Workers } from './workers.ts'

/** The queue's settings. Limits are this partition's part, and 0 means none. */
export interface StoreRules {
  /** Set if the queue came from another cluster by `klamm restore --clone`. */
  readonly cloneId?: string | undefined
  /** This and `backoff` are the defaults for jobs without their own. */
  readonly attempts: number
  readonly backoff: BackoffConfig
  /** How long a worker may be silent before it loses its claims. */
  readonly lockMs: number
  /** Whether a group is a key, whose jobs run one at a time and in order. */
  readonly isOrdered: boolean
  /** Whether its keys have state. It is ordered then. */
  readonly hasState: boolean
  /** Whether jobs of a low priority get some of the turns. */
  readonly preventsStarvation: boolean
  readonly concurrency: number
  readonly rate: Rate | undefined
  /** The limits of each group that has none of its own. */
  readonly groups: GroupRules
  /** Completed and cancelled jobs are deleted beyond any of these. Here 0 keeps none. */
  readonly history: { readonly ms: number; readonly jobs: number; readonly bytes: number }
  /** How long dead jobs are kept; `never` unless somebody has chosen a time. */
  readonly deadMs: number
  readonly deadLetterTopic: string | undefined
  /** The topic's `max.message.bytes`. */
  readonly maxRecordBytes: number
  /** Its `retention.ms` and `retention.bytes`. Here -1 means no limit. */
  readonly retention: { readonly ms: number; readonly bytes: number }
  readonly partitionCount: number
  /** Of the group config `klamm.declared`; 0 without it. */
  readonly settingsRevision: number
  /** The topic that may feed this partition, while it exists. */
  readonly source?: SourceTopic | undefined
}

export interface SourceTopic {
  readonly topic: string
  readonly topicId: string
  /** By partition. */
  readonly leaders: readonly { readonly brokerId: number; readonly epoch: number }[]
}

/** A group of jobs. It is stored as JSON, while it has jobs, recent starts or rules. */
export interface Group {
  /** Empty for the jobs without a group. */
  readonly name: string
  /** The counts of its jobs, which `states.ts` keeps. */
  waiting: number
  active: number
  /** Delayed and suspended jobs that hold up the key. */
  holding: number
  /** The number of the suspended one among them. */
  suspended?: number | undefined
  /** The waiting jobs that continue an attempt, which no rate limit holds. Missing if none. */
  continuing?: number | undefined
  /** Whether it has a `continuingTurn` row. */
  hasContinuingTurn?: true | undefined
  /** Its place in the rotation; 0 if it may start nothing. */
  turn: number
  /** In the rotation: the lowest version of a worker that may take its next job. Missing for 0. */
  version?: number | undefined
  /** The waiting jobs with `Extras.declinedBy`. Missing if none. */
  declined?: number | undefined
  /**
   * With such jobs it is in several sections of the rotations. These are its keys there,
   * without the turn. They replace the rows that `version` and `hasContinuingTurn` describe.
   */
  places?: readonly string[] | undefined
  /** The time of its timer; 0 without one. */
  wakeAt: number
  /** The starts that count for its rate limit. */
  readonly starts: Starts
  /** If a claim has carried several of its jobs: those of them that have not completed. */
  run?: number[] | undefined
  /** How many of the next claims carry one job, because a worker was lost during a run. */
  singleClaims?: number | undefined
  /** The cancelled claims that keep an order key; see `stopping-keys.ts`. Missing if none. */
  stopping?: (readonly [job: number, start: number, sinceMs: number])[] | undefined
  /** What an operator has set in place of the queue's defaults. */
  rules?: GroupRules | undefined
}

/** A job that has become due, for the ordinary record that plain consumers see. */
export interface JobRecord {
  readonly number: number
  readonly id: string
  readonly name: string
  readonly payload: JobPayload<JobData>
}

export interface StoreOptions {
  readonly rows: Rows
  readonly meta: Meta
  readonly rules: StoreRules
  readonly address: Omit<JobAddress, 'id'>
  readonly random: Random
  readonly kind: QueueKind<Store>
  readonly otherTopics: OtherTopics<Store>
  /** Returns a scheduler's first tick after a time, or why its pattern is invalid. */
  readonly ticksOf: (
    scheduler: SchedulerDefinition,
  ) => ((ms: number) => number | undefined) | string
  /** The cluster as it is now. Undefined if every worker may run every job. */
  readonly instances: () => Instances | undefined
  /** The ids of the brokers that are demoted for being slow. */
  readonly demoted: () => readonly number[]
  /** The ids of the brokers that are fenced, and have not closed their connections. */
  readonly silent: () => readonly number[]
  /** Decodes base64 as UTF-8. */
  readonly textOf: (base64: string) => string
  /** The reverse of `textOf`. */
  readonly base64Of: (text: string) => string
  /** The value of a record in the store's log. */
  readonly dataAt: (offset: number) => JobData
  /** Undefined if no read waits for a disk. */
  readonly disk?: StoreDisk | undefined
}

/**
 * Keeps the event loop from waiting for the disk. After `false`, the driver makes another change.
 */
export interface StoreDisk {
  /** Whether reads have waited lately. If not, data is read without loading it first. */
  readonly isCold: boolean
  /** Whether this turn may look up more rows. Work that a client awaits stops later. */
  mayRead(isAwaited?: boolean): boolean
  /** Whether `dataAt` would not wait. Otherwise this starts to load the record. */
  isLoaded(offset: number): boolean
}

export interface Store extends Omit<StoreOptions, 'rules'> {
  /** The driver replaces them, and then calls `rulesChanged`. */
  rules: StoreRules
  /** The wall clock as an integer, and the monotonic clock. The driver sets them. */
  nowMs: number
  monotonicMs: number
  /** The monotonic time at which the wall clock last jumped ahead, or may have. */
  jumpedMs: number
  /** How far `nowMs` will jump within seconds, unless the other brokers outvote this clock. */
  pendingJumpMs: number
  /** No timer, delayed job or expiry is due before this time. See `dueAt`. */
  nextDueMs: number
  /** Whether this change is a turn for background work, which then does a part of a few ms. */
  hasTurn: boolean
  /** Background work sets this in every change while some of it is left. The driver resets it. */
  wantsTurn: boolean
  /** Set while trimming is behind: the number of finished jobs after its last part. */
  trimmedTo: number | undefined
  /** The next reader of a result whose timer this leader has yet to check. */
  uncheckedReader: string | undefined
  /** Whether the outbox may have a message that nobody is delivering. */
  hasNewMessages: boolean
  /** For the metrics, since this broker became the leader. */
  readonly tally: Record<Failure | 'delivered' | 'incompleteDeadLetters', number>
  /** The groups that this commit has used, which `groups.ts` writes once at its end. */
  groups: Map<string, Group>
  /** The records that this commit appends. */
  readonly newRecords: JobRecord[]
  /** By job number. Only `payloads.ts` changes them. */
  unloggedPayloads: Map<number, UnloggedPayload>
  /** Only `statistics.ts` changes it. */
  readonly statistics: Statistics
  readonly workers: Workers
  readonly watchers: Watchers
  /** For a subscription, by partition of its topic: the monotonic time since which reads fail. */
  readFailures?: ReadonlyMap<number, number> | undefined
  /** For a subscription: the partitions of its topic whose next event it has not taken in time. */
  refusedReads?: ReadonlySet<number> | undefined
  /** For `passed-over.ts`: a copy of its rows, once they were read. */
  periods?: Period[]
  /** For `builds.ts`: the monotonic times of each build's first and last heartbeat in a row. */
  builds: Map<string, { readonly firstMs: number; readonly lastMs: number }> | undefined
}

/** Work stops, and goes on after a commit, once its changes have this length. */
export const commitLength = 512 * 1024

export function newStore(options: StoreOptions): Store {
  return {
    ...options,
    nowMs: 0,
    monotonicMs: 0,
    jumpedMs: Number.NEGATIVE_INFINITY,
    pendingJumpMs: 0,
    nextDueMs: 0,
    hasTurn: false,
    wantsTurn: false,
    trimmedTo: undefined,
    uncheckedReader: kinds.reader,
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
    newRecords: [],
    unloggedPayloads: new Map(),
    statistics: { open: undefined, counted: new Map() },
    workers: new Workers(),
    watchers: new Watchers(),
    builds: undefined,
  }
}

/** Whether the commit may take more work. Long loops ask, so that no commit blocks the broker. */
export function hasRoom({ rows }: Store): boolean {
  return rows.changedLength < commitLength
}

/**
 * Like `hasRoom`, for work that may as well go on later. It also stops after waits for the disk.
 */
export function hasTime(store: Store): boolean {
  return hasRoom(store) && store.disk?.mayRead() !== false
}
