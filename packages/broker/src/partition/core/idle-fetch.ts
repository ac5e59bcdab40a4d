// Types for idle partitions. A partition is idle in a fetch session if it has nothing new for the
// session's client. To save work, the broker does not read idle partitions when it handles a fetch.

/**
 * The request statistics of a fetch session. The broker does not read a partition that has no new
 * data, but every request in the session still counts as a fetch of that partition. So the broker
 * uses these values to update the follower's last fetch time and the topic's fetch request metric.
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
   * Makes the fetch session resume reading the partition. `hasNews` is true if the client must
   * learn of a change now, such as a new log start offset. A waiting fetch then responds even if
   * there are no new records.
   */
  wake(hasNews: boolean): void
}

/**
 * Watches one partition on behalf of the fetch sessions that have read all its data. When the
 * partition changes, for example when records arrive, the watcher calls `IdleFetch.wake` for each
 * of those sessions.
 */
export interface IdleWatcher {
  /**
   * Stops watching the partition for changes on behalf of `fetch`. Call this when the fetch session
   * resumes reading the partition, or when the partition is removed from the session.
   */
  remove(fetch: IdleFetch): void
}
