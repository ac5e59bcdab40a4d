// The fetch sessions that currently skip one replica because the replica is idle. Each session is
// woken once, by the next change that the session's client has to see.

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
   * For each idle consumer fetch, the `responseCount` that its session had when `#traffic` was last
   * updated. Each later response counts as one more fetch of this partition.
   */
  #consumers: Map<IdleFetch, number> | undefined

  constructor(traffic: TopicTraffic) {
    this.#traffic = traffic
  }

  /** The follower must be idle; see `PartitionLeader.isFollowerIdle`. */
  addFollower(fetch: IdleFetch, follower: FollowerProgress): void {
    // A follower can have this partition in two fetch sessions, but only one session at a time may
    // skip the partition as idle. So wake the earlier session.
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
   * Wakes the followers that are no longer idle, or all followers if `leader` is undefined. Call it
   * after every input to the leader state machine.
   */
  checkFollowers(leader: PartitionLeader | undefined): void {
    if (this.#followers === undefined || this.#followers.size === 0) return
    for (const [fetch, follower] of this.#followers) {
      if (follower.idleFetch === fetch && leader?.isFollowerIdle(follower.brokerId)) continue
      fetch.wake(leader !== undefined && follower.logStartOffset < leader.logStartOffset)
    }
  }

  /** Call when an offset that consumers see has changed. Returns true if any consumer was idle. */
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
