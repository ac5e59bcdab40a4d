// The client side of an incremental fetch session with one broker (KIP-227). Tracks the partitions
// that the broker has cached, so that each request carries only the changes.

import type { Uuid } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'

/** The fetch parameters of one partition. */
export interface PartitionRequest {
  /** The topic name and partition index, in the form `topic-partition`. */
  readonly key: string
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly fetchOffset: number
  readonly leaderEpoch: number
  readonly maxBytes: number
  /**
   * True if no response has included the partition yet. The next response must then include it,
   * even if there are no new records.
   */
  readonly needsResponse: boolean
}

export interface SessionRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  /** Partitions that are new to the session or have changed. */
  readonly partitionRequests: readonly PartitionRequest[]
  readonly forgotten: readonly PartitionRequest[]
  /** Whether topics are identified by id (Fetch v13 and later) or by name (up to v12). */
  readonly usesTopicIds: boolean
}

/** The epoch of the full fetch that creates a session. */
const firstEpoch = 0
const lastEpoch = 0x7fff_ffff

/**
 * Invariant: once the broker has responded to the last request, `#cached` matches the session that
 * the broker has cached. While the epoch is 0, nothing is cached.
 */
export class FetchSession {
  #id = 0
  #epoch = firstEpoch
  #usesTopicIds = false
  #cached = new Map<string, PartitionRequest>()

  /**
   * Builds a request after which the broker's session contains exactly the partitions in
   * `partitionRequests`.
   */
  request(partitionRequests: readonly PartitionRequest[], usesTopicIds: boolean): SessionRequest {
    // A session cannot mix ids and names: the broker would return FETCH_SESSION_TOPIC_ID_ERROR.
    if (usesTopicIds !== this.#usesTopicIds) this.restart()
    // Suppose that a partition was revoked and then assigned to this consumer again. The consumer
    // needs a first response for the partition, even if there are no new records. But the broker's
    // session still contains the partition, and an incremental response omits unchanged partitions.
    // So restart the session to get a full response.
    if (partitionRequests.some(({ key, needsResponse }) => needsResponse && this.#cached.has(key)))
      this.restart()
    this.#usesTopicIds = usesTopicIds
    const before = this.#cached
    const cached = new Map(partitionRequests.map(wanted => [wanted.key, wanted]))
    this.#cached = cached
    const [sessionId, sessionEpoch] = [this.#id, this.#epoch]
    if (sessionEpoch === firstEpoch) {
      return { sessionId, sessionEpoch, partitionRequests, forgotten: [], usesTopicIds }
    }
    const forgotten: PartitionRequest[] = []
    for (const [key, wanted] of before) {
      const now = cached.get(key)
      // A re-created topic has a new id, so to the broker this is a different partition.
      if (now === undefined || now.topicId !== wanted.topicId) forgotten.push(wanted)
    }
    const changed = partitionRequests.filter(wanted => !isSame(before.get(wanted.key), wanted))
    return { sessionId, sessionEpoch, partitionRequests: changed, forgotten, usesTopicIds }
  }

  /** Handles the top-level error code and session id of a response. */
  onResponse(error: ErrorName, sessionId: number): void {
    if (error === 'FETCH_SESSION_ID_NOT_FOUND') {
      this.#id = 0
      this.restart()
    } else if (error !== 'NONE') {
      this.restart()
    } else if (sessionId === 0) {
      // The broker did not create a session, so every request is a full fetch.
      this.#id = 0
      this.restart()
    } else {
      this.#id = sessionId
      this.#epoch = this.#epoch === lastEpoch ? 1 : this.#epoch + 1
    }
  }

  /** Makes the next request start a new session. Used when the broker's state is uncertain. */
  restart(): void {
    this.#epoch = firstEpoch
    this.#cached = new Map()
  }
}

function isSame(a: PartitionRequest | undefined, b: PartitionRequest): boolean {
  return (
    a !== undefined &&
    a.fetchOffset === b.fetchOffset &&
    a.leaderEpoch === b.leaderEpoch &&
    a.maxBytes === b.maxBytes &&
    a.topicId === b.topicId
  )
}
