// Lists that cover all queues. A request reads queues in the order of their names for about half a
// second, and the next one goes on with `cursor`.

import type { Scheduler, StoredJobState } from './queues.ts'

export interface AcrossQueues<T> {
  readonly items: readonly (T & { readonly queue: string })[]
  /** The number of queues that this request has looked at, including those in `problems`. */
  readonly queues: number
  /** The queues whose items may be missing, and why. */
  readonly problems: readonly { readonly queue: string; readonly message: string }[]
  /** Null after the last queue. */
  readonly cursor: string | null
}

/** GET /api/v1/jobs?id=&cursor= -> AcrossQueues<FoundJob>. The latest job with the id in each. */
export interface FoundJob {
  readonly id: string
  readonly name: string
  readonly state: StoredJobState
  readonly addedAt: number
}

/**
 * GET /api/v1/schedulers?search=&cursor= . `search` is a part of the id, the job's name or the
 * queue's name, in any case. Reads up to 500 of each queue.
 */
export type AllSchedulers = AcrossQueues<Scheduler & { readonly kind: QueueKind }>

/** Only the schedulers of a `store` can be paused and run. */
export type QueueKind = 'store' | 'bullmq'
