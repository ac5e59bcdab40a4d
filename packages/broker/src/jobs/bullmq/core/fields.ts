// What a store and its jobs keep for BullMQ, beyond what they have in any queue. Apart from
// `BullmqPending`, all of it is stored as JSON, so the names of the fields are a stored format.

import { present } from '@klamm/base'
import type {
  BullmqChild,
  BullmqMetrics,
  BullmqNode,
  BullmqParent,
  ChildSet,
  FinishedState,
} from '@klamm/protocol/bullmq'
import type { QueueKind } from '../../state/adapters.ts'
import { type Extras, extrasOf, type Job } from '../../state/job.ts'
import type { Meta } from '../../state/meta.ts'
import type { Store } from '../../state/store.ts'

export interface BullmqExtras extends Extras {
  bullmq?: BullmqFields | undefined
}

/** Times are by the clock of the client that has sent them, except in `lock`. */
export interface BullmqFields {
  /** The job's options as JSON, which only BullMQ reads. Missing if BullMQ has not added it. */
  options?: string | undefined
  /** When it was added. */
  timestamp: number
  /** Its last delay; 0 once it is promoted. */
  delay: number
  /** How often it has been claimed. Unlike the job's `start`, a retry can reset it. */
  started: number
  /** How often its lock has expired. */
  stalls?: number | undefined
  /** The `start` of a first stall, if the worker's instance had fallen silent. */
  silentStart?: number | undefined
  /** The token of an active job, and when and for how long it was last renewed. */
  lock?: readonly [token: string, sinceMs: number, ms: number] | undefined
  /** The time of the last claim, and the name of its worker. */
  processedOn?: number | undefined
  processedBy?: string | undefined
  finishedOn?: number | undefined
  /** The worker that next gets the job fails it with this reason. */
  deferredFailure?: string | undefined
  /** The deduplication key that it was added with. */
  deduplicationId?: string | undefined
  /** The scheduler that has added it, and the delay with which it did. */
  schedulerId?: string | undefined
  firstDelay?: number | undefined
  parent?: BullmqParent | undefined
  /** The number of its `child` rows in each set. */
  children?: Record<ChildSet, number> | undefined
  /** While it waits for children: one was refused, and one has ended since the flow was added. */
  hasRefusedChild?: boolean | undefined
  hasEndedChild?: boolean | undefined
  /** The log lines before this one are deleted. */
  firstLog?: number | undefined
  /** Set once the job has a row with its progress or a failure. */
  hasDetails?: boolean | undefined
}

export interface MetaWithBullmq extends Meta {
  /** It makes the store a BullMQ queue. */
  bullmq?: BullmqMeta | undefined
}

export interface BullmqMeta {
  /** The last number that was used as a job's id. */
  lastId: number
  /** The sequence of the last job that was put first. It counts down. */
  front: number
  /** The waiting jobs with a priority, which BullMQ counts as a state of their own. */
  prioritized: number
  /** BullMQ's metadata of the queue, which includes its limits. */
  fields: [name: string, value: string][]
  /** The rate limit's window, which is fixed as in BullMQ, and the limit of its last start. */
  limiter?: [count: number, untilMs: number, max?: number] | undefined
  /** When the last two searches for stalled jobs began, and when the next one may. */
  sweep?: [earlierMs: number, lastMs: number, nextMs: number] | undefined
  /** The parts of the last event's id, and the number of events that are kept. */
  readonly events: { ms: number; last: number; count: number }
  /** The counts from which the next data points follow. */
  metrics?: Partial<Record<FinishedState, BullmqMetrics>> | undefined
}

/** The sequences of a BullMQ queue start here, which leaves room for jobs that are put first. */
export const middleSequence = 2 ** 40

export function firstBullmqMeta(): BullmqMeta {
  const events = { ms: 0, last: 0, count: 0 }
  return { lastId: 0, front: middleSequence, prioritized: 0, fields: [], events }
}

/** What has happened to a child. `cleaned` is a removal that takes along a parent in its queue. */
export type ChildChange =
  | 'attached'
  | 'completed'
  | 'refused'
  | 'removed'
  | 'cleaned'
  | 'revivedFromCompleted'
  | 'revivedFromFailed'
  | NonNullable<BullmqParent['onFailure']>

export interface ChildMessage {
  readonly is: 'child'
  readonly parent: string
  readonly child: BullmqChild
  readonly change: ChildChange
  /** The child had completed before its flow was added. */
  readonly isAdopted?: boolean | undefined
  readonly now: number
}

export interface RemovalMessage {
  readonly is: 'removal'
  readonly parentTopic: string
  readonly parent: string
  readonly ids: readonly string[]
  readonly onlyUnprocessed: boolean
}

export type BullmqMessage =
  ChildMessage | RemovalMessage | { readonly is: 'flow'; readonly nodes: readonly BullmqNode[] }

/** What a leader keeps in memory. */
export interface BullmqPending {
  /** When this broker became the leader, on the monotonic clock. */
  sinceMs: number
  /** The events of this commit, each with its names and values in turns. */
  readonly events: (readonly string[])[]
  /** For this queue, from the command that is running. */
  readonly messages: BullmqMessage[]
  /** By number, the jobs that the running request has claimed. */
  readonly claimed: Map<number, Job>
  /** The topics for which that command has put messages in the outbox. */
  readonly topics: Set<string>
}

export interface BullmqKind extends QueueKind<Store> {
  readonly pending: BullmqPending
}

export function isBullmq(store: Store): boolean {
  return (store.meta as MetaWithBullmq).bullmq !== undefined
}

export function metaOf({ meta }: Store): BullmqMeta {
  return present((meta as MetaWithBullmq).bullmq, 'the store must be a BullMQ queue')
}

export function pendingOf({ kind }: Store): BullmqPending {
  return present((kind as Partial<BullmqKind>).pending, 'the store must be a BullMQ queue')
}

/** Undefined for a job that another client has added, until BullMQ has touched it. */
export function storedFieldsOf(job: Job): BullmqFields | undefined {
  return (job.extras as BullmqExtras | undefined)?.bullmq
}

/** A job that another client has added gets its fields here. */
export function fieldsOf(job: Job): BullmqFields {
  const extras: BullmqExtras = extrasOf(job)
  extras.bullmq ??= { timestamp: job.addedAt, delay: 0, started: 0 }
  return extras.bullmq
}
