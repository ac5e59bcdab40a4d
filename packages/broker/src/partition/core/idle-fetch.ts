// Types for idle partitions, which a fetch session skips because fetching them again would return
// nothing new.

/**
 * The activity of a fetch session. A session skips partitions that have nothing new, but each of
 * its requests still counts as a fetch of those partitions. A skipped partition reads these values
 * to update its follower's last fetch time and the topic's fetch request metric.
 */
export interface SessionActivity {
  /** When the last incremental request arrived; -Infinity before the first. */
  readonly lastFetchMs: number
  readonly responseCount: number
}

/** A partition that a fetch session is skipping because the partition has nothing new. */
export interface IdleFetch {
  readonly session: SessionActivity
  /**
   * Makes the session read the partition again. If `hasNews` is true, a waiting fetch should
   * respond even if there are no records.
   */
  wake(hasNews: boolean): void
}

/**
 * Tracks the fetch sessions that are skipping one partition because it has nothing new. When the
 * partition changes (for example, records arrive), the watcher calls their `IdleFetch.wake`.
 */
export interface IdleWatcher {
  /**
   * Unregisters `fetch`. Call when its fetch session stops skipping the partition, either to read
   * the partition again or because the partition has left the session.
   */
  remove(fetch: IdleFetch): void
}
