// Tracks the fetch sessions that have read all the data of one partition. To save work, such a
// session stops reading the partition. When the partition changes, for example when records arrive,
// the session is woken and resumes reading.

import type { TopicTraffic } from '../metrics/topic-traffic.ts'
import type { FollowerProgress } from './core/follower-progress.ts'
import type { IdleFetch, IdleWatcher } from './core/idle-fetch.ts'
import type { PartitionLeader } from './core/partition-leader.ts'

/**
 * The `#followers` and `#consumers` maps are created on first use, because most replicas are
 * followers without consumers and never need them.
 */
export class IdleFetches implements IdleWatcher {
  readonly #traffic: TopicTraffic
  #followers: Map<IdleFetch, FollowerProgress> | undefined
  /**
   * The consumer fetch sessions that are waiting for new data in this partition. Each value is the
   * number of responses that the session had sent when the topic's fetch request metric was last
   * updated. The next update adds the responses sent since then.
   */
  #consumers: Map<IdleFetch, number> | undefined

  constructor(traffic: TopicTraffic) {
    this.#traffic = traffic
  }

  /**
   * The follower must be in the ISR, be fully caught up and have free disk space; see
   * `PartitionLeader.isFollowerIdle`.
   */
  addFollower(fetch: IdleFetch, follower: FollowerProgress): void {
    // A follower may have two fetch sessions, but `FollowerProgress` can track only one idle
    // session. So wake the follower's current idle session, if any, before `fetch` replaces it.
    follower.idleFetch?.wake(false)
    follower.beginIdle(fetch)
    this.#followers ??= new Map()
    this.#followers.set(fetch, follower)
  }

  addConsumer(fetch: IdleFetch): void {
    this.#consumers ??= new Map()
    this.#consumers.set(fetch, fetch.session.responseCount)
  }

  remove(fetch: IdleFetch): void {
    const follower = this.#followers?.get(fetch)
    if (follower?.idleFetch === fetch) follower.endIdle()
    this.#followers?.delete(fetch)
    this.#count(fetch)
    this.#consumers?.delete(fetch)
  }

  /**
   * Wakes the fetch sessions of followers that are no longer idle, so that those sessions read this
   * partition again. `PartitionLeader.isFollowerIdle` decides which followers are idle. If `leader`
   * is undefined, no follower is idle.
   *
   * Call this after every input to the leader state machine.
   */
  checkFollowers(leader: PartitionLeader | undefined): void {
    if (this.#followers === undefined || this.#followers.size === 0) return
    for (const [fetch, follower] of this.#followers) {
      if (follower.idleFetch === fetch && leader?.isFollowerIdle(follower.brokerId)) continue
      fetch.wake(leader !== undefined && follower.logStartOffset < leader.logStartOffset)
    }
  }

  /**
   * Wakes the consumer fetch sessions that stopped reading this partition because it had no new
   * data. Returns true if there were any. Call when an offset in fetch responses, such as the high
   * watermark or the log start offset, has changed.
   */
  wakeConsumers(): boolean {
    if (this.#consumers === undefined || this.#consumers.size === 0) return false
    for (const fetch of this.#consumers.keys()) fetch.wake(false)
    return true
  }

  /**
   * Adds the fetch requests that skipped this partition to the topic's fetch request metric. A
   * fetch session skips a partition that has no new data. Kafka's metric counts such requests too,
   * once for every partition in the session.
   */
  countSkipped(): void {
    for (const fetch of this.#consumers?.keys() ?? []) this.#count(fetch)
  }

  #count(fetch: IdleFetch): void {
    const counted = this.#consumers?.get(fetch)
    if (counted === undefined) return
    const { responseCount } = fetch.session
    this.#traffic.fetchRequests += responseCount - counted
    this.#consumers?.set(fetch, responseCount)
  }
}
