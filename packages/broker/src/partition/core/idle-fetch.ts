// Types for idle partitions, which a fetch session skips because fetching them again would return
// nothing new.

/**
 * The activity of a fetch session. While the session skips a replica as idle, the replica reads
 * these values to keep its follower fetch times and fetch counts up to date.
 */
export interface SessionActivity {
  /** When the last incremental request arrived; -Infinity before the first. */
  readonly lastFetchMs: number
  readonly responseCount: number
}

/** A partition that a fetch session is skipping because the partition is idle. */
export interface IdleFetch {
  readonly session: SessionActivity
  /**
   * Makes the session read the partition again. If `hasNews` is true, a waiting fetch should
   * respond even if there are no records.
   */
  wake(hasNews: boolean): void
}

/** A replica that a fetch session skips as idle. When the replica changes, it wakes the session. */
export interface IdleWatcher {
  /** Call when the session reads or drops the partition without being woken by the replica. */
  remove(fetch: IdleFetch): void
}
