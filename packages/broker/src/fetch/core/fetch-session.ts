// An incremental fetch session (KIP-227). The session remembers the client's last request and the
// last response for each partition, so that later requests and responses carry only changes. The
// session also tracks which partitions have nothing new for the client. These partitions are called
// idle, and a fetch skips them. `fetch-session-cache.ts` holds all sessions of a broker.

import type { ErrorName } from '@klamm/protocol/errors'
import type { IdleFetch, IdleWatcher, SessionActivity } from '../../partition/core/idle-fetch.ts'

/**
 * Identifies a partition in a fetch: by topic id (v13 and later) or by topic name. A session uses
 * the same form throughout.
 */
export interface SessionPartition {
  /** Undefined in Fetch v12 and earlier, which identify topics by name. */
  readonly topicId: string | undefined
  /** Undefined in Fetch v13 and later, which identify topics by id. */
  readonly topicName: string | undefined
  readonly partitionIndex: number
}

/** The fetch parameters for one partition. */
export interface FetchPartition extends SessionPartition {
  readonly fetchOffset: number
  readonly partitionMaxBytes: number
  /** The partition's leader epoch according to the client, or -1 if the request omits it. */
  readonly currentLeaderEpoch: number
  /** The leader epoch of the last fetched record, or -1 if the request omits it. */
  readonly lastFetchedEpoch: number
  /** The follower's log start offset; -1 for consumers. */
  readonly logStartOffset: number
}

/** The fields of a partition's response that sessions track. */
export interface PartitionResponseSummary {
  readonly error: ErrorName
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  readonly sizeInBytes: number
  readonly hasDivergingEpoch: boolean
  /** The id of the broker that the consumer should fetch from instead, or -1 if there is none. */
  readonly preferredReadReplica: number
}

export const noSession = 0
/** Epoch of a request that opens a session. */
export const initialEpoch = 0
/** Epoch of a request that closes its session, if any, and opens none. */
export const finalEpoch = -1

/**
 * Session epochs run from 1 to 2^31 - 1 and then wrap to 1. They skip 0, which opens a session, and
 * -1, which closes it.
 */
export function nextSessionEpoch(epoch: number): number {
  if (epoch < 0) return finalEpoch
  return epoch === 0x7fffffff ? 1 : epoch + 1
}

function sessionKey(partition: SessionPartition): string {
  return `${partition.partitionIndex} ${partition.topicId ?? partition.topicName}`
}

/** One partition of a session: its last request and its last response. */
export class CachedPartition implements IdleFetch {
  readonly session: FetchSession
  request: FetchPartition
  /** A fetch reads the partitions in ascending order of rank. */
  rank: number
  /**
   * Set only while fetches skip this partition because it has nothing new for the client. The
   * watcher calls `wake` when the partition changes, for example when records arrive.
   */
  watcher: IdleWatcher | undefined
  #highWatermark = -1
  #lastStableOffset = -1
  #logStartOffset = -1
  #leaderEpoch = -1

  constructor(session: FetchSession, request: FetchPartition, rank: number) {
    this.session = session
    this.request = request
    this.rank = rank
  }

  /** The offsets that were last sent to the client. */
  get sent() {
    return {
      highWatermark: this.#highWatermark,
      lastStableOffset: this.#lastStableOffset,
      logStartOffset: this.#logStartOffset,
    }
  }

  wake(hasNews: boolean): void {
    this.session.wake(this, hasNews)
  }

  /**
   * Returns whether an incremental response must include the partition, and remembers the values in
   * `answer` as the last ones sent.
   */
  updateResponseData(answer: PartitionResponseSummary): boolean {
    // Unchanged offsets are normally not resent. The first two conditions below are exceptions:
    // - The leader epoch has changed. A follower discards responses to fetches from an earlier
    //   epoch, so the follower may have missed the offsets.
    // - The follower's log start offset is below the leader's. The follower needs the leader's
    //   value before it can join the ISR. Consumers send -1 and are not affected.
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
    // The client must be sent this partition again when the error clears. So store -1 after an
    // error. The real high watermark will differ from -1, and the check above will see a change.
    this.#highWatermark = answer.error === 'NONE' ? answer.highWatermark : -1
    this.#lastStableOffset = answer.lastStableOffset
    this.#logStartOffset = answer.logStartOffset
    this.#leaderEpoch = currentLeaderEpoch
    return hasNews
  }
}

/** A client connection, represented by an AbortSignal that aborts when the connection closes. */
export interface Connection {
  readonly aborted: boolean
}

/**
 * The properties of a fetch request that can affect the response for every partition. If one of
 * them changes between two requests of a session, the session reads all its partitions again.
 */
export interface FetchConditions {
  /** The broker id of the follower, or -1 for a consumer. */
  readonly replicaId: number
  readonly brokerEpoch: number
  readonly hasDiskSpace: boolean
  readonly apiVersion: number
  readonly isolationLevel: number
  readonly rackId: string
  /**
   * The client's host. ACLs can match on the host, and also on `alias`, which is a second name for
   * the client's principal. If either field changes, the client's permissions may change too.
   */
  readonly host: string
  readonly alias: string | undefined
  /** The access rules in effect. Only compared by object identity, to detect a change. */
  readonly accessRules: unknown
}

function sameConditions(a: FetchConditions, b: FetchConditions): boolean {
  return (
    a.replicaId === b.replicaId &&
    a.brokerEpoch === b.brokerEpoch &&
    a.hasDiskSpace === b.hasDiskSpace &&
    a.apiVersion === b.apiVersion &&
    a.isolationLevel === b.isolationLevel &&
    a.rackId === b.rackId &&
    a.host === b.host &&
    a.alias === b.alias &&
    a.accessRules === b.accessRules
  )
}

/**
 * Starts watching a partition if it has nothing new for the client. `fetch.wake` is then called
 * when the partition next changes. Returns an `IdleWatcher` through which the caller can stop
 * watching, or undefined if the partition cannot be skipped.
 */
export type WatchIfIdle = (fetch: IdleFetch) => IdleWatcher | undefined

export interface SessionOptions {
  readonly id: number
  readonly owner: string
  readonly isFollower: boolean
  readonly usesTopicIds: boolean
  readonly connection: Connection
  readonly conditions: FetchConditions
  readonly createdMs: number
}

/**
 * The broker's state for one incremental fetch session.
 *
 * A fetch reads only the session's active partitions. A partition that has nothing new for the
 * client is marked idle and is skipped (invariant REP-17). An idle partition becomes active again
 * as soon as it changes.
 *
 * When a partition returns data, it moves to the end of the read order. This prevents a few busy
 * partitions from starving the others.
 */
export class FetchSession implements SessionActivity {
  readonly id: number
  readonly owner: string
  readonly isFollower: boolean
  readonly usesTopicIds: boolean
  readonly createdMs: number
  lastUsedMs: number
  lastFetchMs = Number.NEGATIVE_INFINITY
  responseCount = 0
  /**
   * The session skips partitions that have nothing new for the client. When such a partition
   * changes, the session calls this callback, so that the fetch in progress can read the partition
   * after all.
   */
  onWake: ((partition: CachedPartition, hasNews: boolean) => void) | undefined
  /**
   * The connection on which the session's latest request arrived. It can change, because a client
   * may continue its session after reconnecting.
   */
  connection: Connection
  /** The epoch expected in the next request. */
  #epoch = nextSessionEpoch(initialEpoch)
  readonly #partitions = new Map<string, CachedPartition>()
  readonly #active = new Set<CachedPartition>()
  #conditions: FetchConditions
  #nextRank = 0
  #isClosed = false

  constructor(options: SessionOptions) {
    this.id = options.id
    this.owner = options.owner
    this.isFollower = options.isFollower
    this.usesTopicIds = options.usesTopicIds
    this.createdMs = options.createdMs
    this.lastUsedMs = options.createdMs
    this.connection = options.connection
    this.#conditions = options.conditions
  }

  get epoch(): number {
    return this.#epoch
  }

  get size(): number {
    return this.#partitions.size
  }

  get conditions(): FetchConditions {
    return this.#conditions
  }

  get(partition: SessionPartition): CachedPartition | undefined {
    return this.#partitions.get(sessionKey(partition))
  }

  /** The partitions that the next fetch must read, in order. */
  active(): CachedPartition[] {
    return [...this.#active].sort((a, b) => a.rank - b.rank)
  }

  /**
   * The partitions that the next fetch skips because they have nothing new. This scans the whole
   * session, so it is meant only for consistency checks and fault injection.
   */
  idle(): CachedPartition[] {
    if (this.#active.size === this.#partitions.size) return []
    return [...this.#partitions.values()].filter(cached => !this.#active.has(cached))
  }

  /** Applies the added, changed and forgotten partitions of a request. */
  update(partitions: readonly FetchPartition[], forgotten: readonly SessionPartition[]): void {
    // Stop notifying the session's previous fetch. If that fetch is still waiting, it will get an
    // error response.
    this.onWake = undefined
    for (const partition of partitions) {
      const key = sessionKey(partition)
      const cached = this.#partitions.getOrInsertComputed(
        key,
        () => new CachedPartition(this, partition, this.#nextRank++),
      )
      cached.request = partition
      this.wake(cached, false)
    }
    for (const partition of forgotten) {
      const key = sessionKey(partition)
      const cached = this.#partitions.get(key)
      if (cached === undefined) continue
      this.wake(cached, false)
      this.#active.delete(cached)
      this.#partitions.delete(key)
    }
  }

  /**
   * Starts a fetch. Call `update` first. Every partition in the session counts as fetched at
   * `nowMs`, including the partitions that the fetch skips because they have nothing new.
   */
  beginFetch(conditions: FetchConditions, nowMs: number): void {
    if (!sameConditions(conditions, this.#conditions)) this.#wakeAll()
    this.#conditions = conditions
    this.#epoch = nextSessionEpoch(this.#epoch)
    this.lastFetchMs = nowMs
  }

  wake(cached: CachedPartition, hasNews: boolean): void {
    if (this.#active.has(cached)) return
    cached.watcher?.remove(cached)
    cached.watcher = undefined
    this.#active.add(cached)
    this.onWake?.(cached, hasNews)
  }

  /**
   * Records the response for a partition that the current fetch has read. Returns whether an
   * incremental response must include that partition.
   */
  responded(
    cached: CachedPartition,
    answer: PartitionResponseSummary,
    watchIfIdle: WatchIfIdle,
  ): boolean {
    const hasNews = cached.updateResponseData(answer)
    if (answer.sizeInBytes > 0) cached.rank = this.#nextRank++
    else if (mayBecomeIdle(answer) && !this.#isClosed) {
      cached.watcher = watchIfIdle(cached)
      if (cached.watcher !== undefined) this.#active.delete(cached)
    }
    return hasNews
  }

  /**
   * Stops listening for changes to the partitions that the session was skipping because they had
   * nothing new. A fetch in progress still completes.
   */
  close(): void {
    this.#isClosed = true
    this.#wakeAll()
  }

  #wakeAll(): void {
    for (const cached of this.#partitions.values()) this.wake(cached, false)
  }
}

/**
 * Whether the partition's response has no error, diverging epoch or preferred read replica. A
 * partition with one of those fields set cannot be skipped in later fetches, because the field must
 * be repeated in every response.
 */
function mayBecomeIdle({
  error,
  hasDivergingEpoch,
  preferredReadReplica,
}: PartitionResponseSummary): boolean {
  return error === 'NONE' && !hasDivergingEpoch && preferredReadReplica < 0
}
