// What a store and its jobs keep for BullMQ, beyond what they have in any queue.

import type {
  BullmqChild,
  BullmqMetrics,
  BullmqNode,
  BullmqParent,
  ChildSet,
  FinishedState,
} from '@klamm/protocol/bullmq'

export interface BullmqFields {
  options?: string | undefined
  timestamp: number
  delay: number
  /** Unlike the job's `start`, a retry can reset it. */
  started: number
  stalls?: number | undefined
  /** The token of an active job, and when and for how long it was last renewed. */
  lock?: readonly [token: string, sinceMs: number, ms: number] | undefined
  processedOn?: number | undefined
  processedBy?: string | undefined
  finishedOn?: number | undefined
  deferredFailure?: string | undefined
  deduplicationId?: string | undefined
  schedulerId?: string | undefined
  firstDelay?: number | undefined
  parent?: BullmqParent | undefined
  children?: Record<ChildSet, number> | undefined
  /** The log lines before this one are deleted. */
  firstLog?: number | undefined
  /** Set once the job has a row with its progress or a failure. */
  hasDetails?: boolean | undefined
}

/** The part of the meta row. */
export interface BullmqMeta {
  lastId: number
  /** The sequence of the last job that was put first. It counts down. */
  front: number
  prioritized: number
  /** BullMQ's metadata of the queue, which includes its limits. */
  fields: [name: string, value: string][]
  /** A fixed window, as BullMQ has it. */
  limiter?: [count: number, untilMs: number, max?: number] | undefined
  /** When the last two searches for stalled jobs began, and when the next one may. */
  sweep?: [earlierMs: number, lastMs: number, nextMs: number] | undefined
  /** The parts of the last event's id, and the number of events that are kept. */
  readonly events: { ms: number; last: number; count: number }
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
  | ChildMessage
  | RemovalMessage
  | { readonly is: 'flow'; readonly nodes: readonly BullmqNode[] }

/** What a leader keeps in memory. */
export interface BullmqPending<Job> {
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
