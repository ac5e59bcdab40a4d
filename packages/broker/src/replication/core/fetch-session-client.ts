// The client side of a fetch session (KIP-227): reduces a follower's request to the changes since
// the last request that the leader responded to.

import type { ErrorName } from '@klamm/protocol/errors'
import { initialEpoch, nextSessionEpoch, noSession } from '../../fetch/core/fetch-session.ts'
import type { FollowerFetch } from '../../partition/core/partition-follower.ts'
import type { FollowedPartition, PlannedFetch } from './fetch-planner.ts'

/** A full request has all partitions, an incremental request only the changed ones. */
export interface SessionFetchRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  readonly partitions: readonly PlannedFetch[]
  readonly forgotten: readonly FollowedPartition[]
}

/**
 * One instance per connection to a leader. Each `request` is followed by `answered` or `failed`.
 *
 * Invariant: the leader's session state reflects all requests sent since the session was opened.
 */
export class FetchSessionClient {
  #sessionId = noSession
  #sessionEpoch = initialEpoch
  /** The partitions in the leader's session, if there is one. */
  #known = new Map<string, PlannedFetch>()

  get sessionId(): number {
    return this.#sessionId
  }

  /** Builds the request that fetches exactly these partitions. */
  request(wanted: readonly PlannedFetch[]): SessionFetchRequest {
    const isFull = this.#sessionEpoch === initialEpoch
    const next = new Map<string, PlannedFetch>()
    const changed: PlannedFetch[] = []
    for (const item of wanted) {
      const { key } = item
      next.set(key, item)
      const known = this.#known.get(key)
      if (known === undefined || !sameFetch(known.fetch, item.fetch)) changed.push(item)
    }
    const forgotten: FollowedPartition[] = []
    if (!isFull) {
      for (const partition of this.#known.values()) {
        if (!next.has(partition.key)) forgotten.push(partition)
      }
    }
    this.#known = next
    return {
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch,
      partitions: isFull ? wanted : changed,
      forgotten,
    }
  }

  /** Handles the top-level response. Partitions omitted from an incremental one are unchanged. */
  answered(error: ErrorName, sessionId: number): void {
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
}

function sameFetch(a: FollowerFetch, b: FollowerFetch): boolean {
  return (
    a.fetchOffset === b.fetchOffset &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.currentLeaderEpoch === b.currentLeaderEpoch &&
    a.logStartOffset === b.logStartOffset
  )
}
