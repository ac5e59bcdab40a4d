// The parts of the job store's requests with which a client erases jobs; see
// docs/internals/design/job-store.md#erasure.

import { murmur2 } from '@klamm/base'

/** `key` is like `group`, and also finds the jobs whose record has one of the values as its key. */
export interface Erased {
  readonly by: 'group' | 'key' | 'id'
  readonly values: readonly string[]
}

export interface EraseRequest extends Erased {
  /** The produced records before this offset must have become jobs first. */
  readonly offset: number
  /** Needed if the topic has a retention, because all its records will be deleted. */
  readonly ignoresRetention?: boolean | undefined
  readonly cursor?: string | undefined
}

export interface EraseProgress {
  /** The jobs that this request has deleted. */
  readonly count: number
  readonly cursor?: string | undefined
  /** Set if the client should pause before it goes on. */
  readonly waitsFor?: string | undefined
}

export interface PurgeRequest extends Erased {
  /** Names the work. A broker that does not know it, as after a restart, begins it. */
  readonly token: string
  /** The high watermark of each partition of the queue's topics, after the jobs were deleted. */
  readonly ends: readonly (readonly [topic: string, offsets: readonly number[]])[]
}

export interface PurgeProgress {
  /** Its data directory has the folder `.replaced`, which a purge leaves. */
  readonly hasReplacedData?: true
  /** Missing once no file of the broker has the data. */
  readonly waitsFor?: string | undefined
}

/** How long a broker works on the query `links` or `purged` before it answers with what it has. */
export const erasureStepMs = 20_000

export interface RecordedPurge {
  /** Whether the newest restore point is from after the erasure. Missing without a backup. */
  readonly backup?: 'current' | 'behind'
}

/** Sequences in an outbox: of its oldest message for a queue, and of its last one for any. */
interface PendingMessages {
  readonly oldest: number
  readonly last: number
}

export interface StoreMessages {
  /** The ids of the topics from which the partition has ever received a message. */
  readonly senders: readonly string[]
  readonly pending?: PendingMessages | undefined
  readonly hasRetention: boolean
  readonly isSubscription: boolean
}

export interface QueueLinks {
  /** The other queues that have sent messages to the queue, or received some from it. */
  readonly linked: readonly { readonly topic: string; readonly hasRetention: boolean }[]
  readonly pending: readonly (PendingMessages & {
    readonly topic: string
    readonly partition: number
  })[]
  /** The queues that have not answered. */
  readonly silent: readonly string[]
  readonly isSubscription: boolean
}

/** A job that has got data from an erased one. Stored as JSON. */
export interface RelatedJob {
  readonly topic: string
  readonly id: string
  /** `result` for a job that has waited for the erased one. */
  readonly is: 'invoked' | 'enqueued' | 'result'
  /** For `invoked`: the hash of the erased job's id. A job with another parent is only shared. */
  readonly parentHash?: number | undefined
  /** The user may have chosen its id, so the job with that id may be another one. */
  readonly hasChosenId?: true | undefined
}

export interface RelatedRequest extends Erased {
  /** Lists the rows after this key. */
  readonly after?: string | undefined
}

/** Empty after the last row. */
export type RelatedPage = readonly (RelatedJob & { readonly key: string })[]

/** Stands for an erased name in stored rows. */
export function hashOfName(name: string): number {
  // UTF-16, because the rules that import this file have no TextEncoder.
  const byteAt = (_: unknown, i: number): number => name.charCodeAt(i >> 1) >> (8 * (i & 1))
  return murmur2(Uint8Array.from({ length: 2 * name.length }, byteAt)) >>> 0
}
