// The fetch sessions that currently skip one partition because it has nothing new for them. Each
// session is notified once, of the next change that the session's client has to see.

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
   * The consumer fetch sessions that are not reading this partition because it has no new data.
   * Their fetches still count toward the topic's fetch request metric. Each value is the number of
   * responses that the session had sent when the metric was last updated.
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
    // A follower can have this partition in two fetch sessions, but `FollowerProgress` can track
    // only one idle session (one that has stopped reading the partition until there is new data).
    // So make the previous idle session read the partition again.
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
   * A follower's fetch session does not read this partition while the follower is fully caught up
   * and in the ISR, and has free disk space (see `PartitionLeader.isFollowerIdle`). This method
   * makes the session resume reading once any of these conditions fails, or if `leader` is
   * undefined. Call it after every input to the leader state machine.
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
   * Updates the topic's fetch request metric with the fetches that did not read this partition
   * because it had no new data. Kafka counts each fetch once for every partition in the session.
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
