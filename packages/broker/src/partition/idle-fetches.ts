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
   * Used for the topic's fetch request metric, which also counts fetches that skip this partition.
   * For each consumer session that is skipping it, holds the session's `responseCount` at the last
   * update of the metric. Each response since then counts as one more fetch of this partition.
   */
  #consumers: Map<IdleFetch, number> | undefined

  constructor(traffic: TopicTraffic) {
    this.#traffic = traffic
  }

  /** The follower must be in the ISR and fully caught up; see `PartitionLeader.isFollowerIdle`. */
  addFollower(fetch: IdleFetch, follower: FollowerProgress): void {
    // A follower can have this partition in two fetch sessions, but only one session at a time may
    // skip the partition for having nothing new. So make the earlier session read the partition
    // again.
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
   * Makes a follower's fetch session stop skipping this partition if the follower is no longer
   * fully caught up or in the ISR. If `leader` is undefined, does so for all followers. Call this
   * method after every input to the leader state machine.
   */
  checkFollowers(leader: PartitionLeader | undefined): void {
    if (this.#followers === undefined || this.#followers.size === 0) return
    for (const [fetch, follower] of this.#followers) {
      if (follower.idleFetch === fetch && leader?.isFollowerIdle(follower.brokerId)) continue
      fetch.wake(leader !== undefined && follower.logStartOffset < leader.logStartOffset)
    }
  }

  /**
   * Call when an offset that consumers see has changed. Returns true if any consumer's fetch
   * session was skipping this partition.
   */
  wakeConsumers(): boolean {
    if (this.#consumers === undefined || this.#consumers.size === 0) return false
    for (const fetch of this.#consumers.keys()) fetch.wake(false)
    return true
  }

  /**
   * Adds the fetches that skipped this partition to the topic's fetch count, because Kafka counts
   * each fetch once for every partition in the session.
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
