// An incremental fetch session (KIP-227): remembers a client's last request and response for each
// partition, so that both carry only changes. The cache is in `fetch-session-cache.ts`.

import type { ErrorName } from '@klamm/protocol/errors'

/**
 * Identifies a partition in a fetch: by topic id (v13 and later) or by topic name. A session uses
 * the same form throughout.
 */
export interface SessionPartition {
  /** Undefined below v13. */
  readonly topicId: string | undefined
  /** Undefined from v13 on. */
  readonly topicName: string | undefined
  readonly partitionIndex: number
}

/** The fetch parameters for one partition. */
export interface FetchPartition extends SessionPartition {
  readonly fetchOffset: number
  readonly partitionMaxBytes: number
  /** -1 if absent. */
  readonly currentLeaderEpoch: number
  /** -1 if absent. */
  readonly lastFetchedEpoch: number
  /** The follower's log start offset; -1 for consumers. */
  readonly logStartOffset: number
}

/** The fields of a partition's response that sessions track. */
export interface PartitionAnswer {
  readonly error: ErrorName
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  readonly sizeInBytes: number
  readonly hasDivergingEpoch: boolean
  /** -1: none. */
  readonly preferredReadReplica: number
}

export const noSession = 0
/** Epoch of a request that opens a session. */
export const initialEpoch = 0
/** Epoch of a request that closes its session, if any, and opens none. */
export const finalEpoch = -1

/** 1, 2, …, 2^31 - 1, 1, …: 0 opens a session and -1 closes it. */
export function nextSessionEpoch(epoch: number): number {
  if (epoch < 0) return finalEpoch
  return epoch === 0x7fffffff ? 1 : epoch + 1
}

export function sessionKey(partition: SessionPartition): string {
  return `${partition.partitionIndex} ${partition.topicId ?? partition.topicName}`
}

/** One partition of a session: its last request and its last response. */
class CachedPartition {
  request: FetchPartition
  #highWatermark = -1
  #lastStableOffset = -1
  #logStartOffset = -1
  #leaderEpoch = -1

  constructor(request: FetchPartition) {
    this.request = request
  }

  /** Whether an incremental response must include the partition. Records the values as sent. */
  updateResponseData(answer: PartitionAnswer): boolean {
    // A follower discards a response to a fetch from an earlier leader epoch, so resend the offsets
    // in a new epoch: it needs the log start offset to join the ISR. Consumers send -1.
    const { currentLeaderEpoch, logStartOffset } = this.request
    const hasNews =
      currentLeaderEpoch !== this.#leaderEpoch ||
      (logStartOffset >= 0 && logStartOffset < answer.logStartOffset) ||
      answer.sizeInBytes > 0 ||
      answer.highWatermark !== this.#highWatermark ||
      answer.lastStableOffset !== this.#lastStableOffset ||
      answer.logStartOffset !== this.#logStartOffset ||
      answer.preferredReadReplica >= 0 ||
      answer.hasDivergingEpoch ||
      answer.error !== 'NONE'
    // After an error, include the partition again as soon as it recovers.
    this.#highWatermark = answer.error === 'NONE' ? answer.highWatermark : -1
    this.#lastStableOffset = answer.lastStableOffset
    this.#logStartOffset = answer.logStartOffset
    this.#leaderEpoch = currentLeaderEpoch
    return hasNews
  }
}

/** An AbortSignal: aborted when the connection has closed. */
export interface Connection {
  readonly aborted: boolean
}

export interface SessionOptions {
  readonly id: number
  readonly owner: string
  readonly isFollower: boolean
  readonly usesTopicIds: boolean
  readonly connection: Connection
  readonly createdMs: number
}

/**
 * Invariant: partitions are kept in read order. Those that just returned data move to the end, so
 * that a few busy partitions do not starve the others.
 */
export class FetchSession {
  readonly id: number
  readonly owner: string
  readonly isFollower: boolean
  readonly usesTopicIds: boolean
  readonly createdMs: number
  lastUsedMs: number
  /** The connection last used. A client that reconnects can continue the session. */
  connection: Connection
  /** The epoch expected in the next request. */
  #epoch = nextSessionEpoch(initialEpoch)
  readonly #partitions = new Map<string, CachedPartition>()

  constructor(options: SessionOptions) {
    this.id = options.id
    this.owner = options.owner
    this.isFollower = options.isFollower
    this.usesTopicIds = options.usesTopicIds
    this.createdMs = options.createdMs
    this.lastUsedMs = options.createdMs
    this.connection = options.connection
  }

  get epoch(): number {
    return this.#epoch
  }

  get size(): number {
    return this.#partitions.size
  }

  /** Applies the added, changed and forgotten partitions of an incremental request. */
  update(partitions: readonly FetchPartition[], forgotten: readonly SessionPartition[]): void {
    for (const partition of partitions) {
      const key = sessionKey(partition)
      const cached = this.#partitions.get(key)
      if (cached === undefined) this.#partitions.set(key, new CachedPartition(partition))
      else cached.request = partition
    }
    for (const partition of forgotten) this.#partitions.delete(sessionKey(partition))
  }

  advanceEpoch(): void {
    this.#epoch = nextSessionEpoch(this.#epoch)
  }

  requests(): FetchPartition[] {
    const requests: FetchPartition[] = []
    for (const cached of this.#partitions.values()) requests.push(cached.request)
    return requests
  }

  /** The keys of `requests`, in the same order. */
  keys(): string[] {
    return [...this.#partitions.keys()]
  }

  /** Whether the response must include the partition; see `CachedPartition`. */
  updateResponseData(key: string, answer: PartitionAnswer): boolean {
    const cached = this.#partitions.get(key)
    // A later request removed the partition from the session while this one was waiting.
    if (cached === undefined) return true
    const hasNews = cached.updateResponseData(answer)
    if (answer.sizeInBytes > 0) {
      this.#partitions.delete(key)
      this.#partitions.set(key, cached)
    }
    return hasNews
  }
}
