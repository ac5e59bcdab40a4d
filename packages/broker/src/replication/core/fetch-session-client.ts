// The client side of a fetch session (KIP-227). It tracks changes to the set of partitions that a
// follower fetches, so that the cost of a request is proportional to the number of changes since
// the previous request.

import type { ErrorName } from '@klamm/protocol/errors'
import { initialEpoch, nextSessionEpoch, noSession } from '../../fetch/core/fetch-session.ts'
import type { FollowerFetch } from '../../partition/core/partition-follower.ts'

export interface FollowedPartition {
  readonly topicId: string
  readonly partitionIndex: number
  /**
   * The topic id and partition index as one map key. It is built once and reused, because a map
   * lookup with a newly built string is slow.
   */
  readonly key: string
}

export interface PlannedFetch extends FollowedPartition {
  readonly fetch: FollowerFetch
}

/** A full request starts a new session. An incremental request has only the changes. */
export interface SessionFetchRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  readonly partitions: readonly PlannedFetch[]
  readonly forgotten: readonly FollowedPartition[]
  /**
   * Whether more partitions are waiting to be added to the session. If so, this request should not
   * wait for data at the leader.
   */
  readonly hasMore: boolean
}

/**
 * One instance per connection to a leader. Each `request` is followed by `responseReceived` or
 * `failed`. Invariant: the partitions to fetch are those in `#sent`, minus `#dropped`, with the
 * changes in `#changed` applied.
 */
export class FetchSessionClient {
  readonly #maxAdded: number
  #sessionId = noSession
  #sessionEpoch = initialEpoch
  /** The leader answered a full request without creating a session. */
  #isDeclined = false
  /**
   * The partitions that the last request fetched, including those that it did not list because they
   * were already in the fetch session.
   */
  readonly #sent = new Map<string, PlannedFetch>()
  /** The added or changed partitions that have not been sent yet, oldest change first. */
  readonly #changed = new Map<string, PlannedFetch>()
  readonly #dropped = new Map<string, FollowedPartition>()

  /**
   * A request adds at most `maxAdded` partitions to the session. The limit does not apply while the
   * leader declines to create a session.
   */
  constructor(maxAdded: number) {
    this.#maxAdded = maxAdded
  }

  get wantsAny(): boolean {
    return this.#changed.size > 0 || this.#sent.size > this.#dropped.size
  }

  /** The number of partitions that the last request fetched. */
  get sentCount(): number {
    return this.#sent.size
  }

  /** The fetch that the last request made for this partition, if any. */
  sent(key: string): PlannedFetch | undefined {
    return this.#sent.get(key)
  }

  /** Fetches the partition in all requests from now on. */
  want(planned: PlannedFetch): void {
    const { key } = planned
    this.#dropped.delete(key)
    this.#changed.delete(key)
    this.#changed.set(key, planned)
  }

  /** Leaves the partition out of all requests from now on. */
  drop(key: string): void {
    this.#changed.delete(key)
    const sent = this.#sent.get(key)
    if (sent !== undefined) this.#dropped.set(key, sent)
  }

  request(): SessionFetchRequest {
    if (this.#sessionEpoch === initialEpoch) this.#prepareFullRequest()
    const forgotten = [...this.#dropped.values()]
    for (const { key } of forgotten) this.#sent.delete(key)
    this.#dropped.clear()
    const partitions: PlannedFetch[] = []
    let room = this.#isDeclined ? Number.POSITIVE_INFINITY : this.#maxAdded
    for (const [key, planned] of this.#changed) {
      const sent = this.#sent.get(key)
      // If this request has no room for more new partitions, leave the rest for a later request.
      // Never postpone a partition that is already in the session. The leader would still have its
      // old fetch offset, and would send the same records again.
      if (sent === undefined && room-- <= 0) continue
      this.#changed.delete(key)
      if (sent !== undefined && sameFetch(sent.fetch, planned.fetch)) continue
      this.#sent.set(key, planned)
      partitions.push(planned)
    }
    return {
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch,
      partitions,
      forgotten,
      hasMore: this.#changed.size > 0,
    }
  }

  /**
   * Handles the top-level fields of a response. Partitions that an incremental response omits are
   * unchanged.
   */
  responseReceived(error: ErrorName, sessionId: number): void {
    this.#isDeclined = error === 'NONE' && sessionId === noSession
    if (error === 'NONE' && sessionId !== noSession) {
      this.#sessionId = sessionId
      this.#sessionEpoch = nextSessionEpoch(this.#sessionEpoch)
      return
    }
    // The leader created no session or lost it: the next request is a full fetch.
    if (error === 'NONE' || error === 'FETCH_SESSION_ID_NOT_FOUND') this.#sessionId = noSession
    this.#sessionEpoch = initialEpoch
  }

  /** Handles a failed request, which the leader may or may not have applied. */
  failed(): void {
    this.#sessionEpoch = initialEpoch
  }

  #prepareFullRequest(): void {
    for (const [key, planned] of this.#sent) {
      if (!this.#dropped.has(key) && !this.#changed.has(key)) this.#changed.set(key, planned)
    }
    this.#sent.clear()
    this.#dropped.clear()
  }
}

function sameFetch(a: FollowerFetch, b: FollowerFetch): boolean {
  return (
    a.fetchOffset === b.fetchOffset &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.currentLeaderEpoch === b.currentLeaderEpoch &&
    a.logStartOffset === b.logStartOffset
  )
}
