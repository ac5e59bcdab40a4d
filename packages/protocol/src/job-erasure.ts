// The parts of the job store's requests with which a client erases jobs; see
// docs/internals/design/job-store.md#erasure.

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
  /** Missing once no file of the broker has the data. */
  readonly waitsFor?: string | undefined
}
