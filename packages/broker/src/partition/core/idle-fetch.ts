// A partition that a fetch session skips, because another fetch of it would return nothing new.

/**
 * The activity of a fetch session. When the session skips a replica as idle, the replica uses this
 * record to account for the fetches that skipped it.
 */
export interface SessionActivity {
  /** When the last incremental request arrived; -Infinity before the first. */
  readonly lastFetchMs: number
  readonly responseCount: number
}

/** One idle partition of one session. */
export interface IdleFetch {
  readonly session: SessionActivity
  /**
   * Makes the session read the partition again. If `hasNews` is true, a waiting fetch should
   * respond even if there are no records.
   */
  wake(hasNews: boolean): void
}

/** A replica that a fetch session skips as idle, and that wakes the session when it changes. */
export interface IdleWatcher {
  /** Call when the session reads or drops the partition without being woken by the replica. */
  remove(fetch: IdleFetch): void
}
