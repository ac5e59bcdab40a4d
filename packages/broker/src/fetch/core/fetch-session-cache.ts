// The cache of fetch sessions on one broker (KIP-227). It looks up the session of a request,
// selects the partitions to read and to include in the response, and chooses a session to evict
// when all cache slots are in use.

import { assert, type Random, transient } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { IdleFetch, IdleWatcher } from '../../partition/core/idle-fetch.ts'
import {
  type CachedPartition,
  type Connection,
  type FetchConditions,
  type FetchPartition,
  FetchSession,
  finalEpoch,
  initialEpoch,
  noSession,
  type PartitionResponseSummary,
  type SessionPartition,
} from './fetch-session.ts'

export interface SessionRequest {
  /** The id of the fetch session, or 0 if the request has no session. */
  readonly sessionId: number
  /**
   * 0 for a full fetch that opens a session, -1 for a full fetch that closes the session, and
   * otherwise the epoch that the session expects next.
   */
  readonly sessionEpoch: number
  /** True for Fetch v13 and later, which identify topics by id instead of by name. */
  readonly usesTopicIds: boolean
  /**
   * Whether the request comes from a follower. When the cache is full, a new follower session may
   * evict a consumer session.
   */
  readonly isFollower: boolean
  /**
   * The principal that sent the request. A client cannot use another principal's session, even if
   * it guesses the session id.
   */
  readonly owner: string
  /** The connection on which the request arrived. */
  readonly connection: Connection
  readonly conditions: FetchConditions
  readonly partitions: readonly FetchPartition[]
  readonly forgotten: readonly SessionPartition[]
}

export interface FetchSessionCacheOptions {
  /**
   * The maximum number of cached sessions (max.incremental.fetch.session.cache.slots). A value of 0
   * disables fetch sessions.
   */
  readonly maxSlots: number
  /**
   * The maximum total number of partitions in all consumer sessions. The limit is needed because a
   * consumer can list arbitrary partitions. A consumer that would exceed the limit continues to
   * fetch without a session.
   */
  readonly maxPartitions: number
  /**
   * A session that has been idle for this long can be evicted by any new session. Kafka uses
   * 120,000 ms.
   */
  readonly evictionMs: number
  readonly random: Random
}

/** The top-level fields of a response, and the partitions it includes. */
export interface FetchSessionResponse {
  /** The top-level error. Unless it is NONE, the response has no partitions. */
  readonly error: ErrorName
  /** The session id to return to the client, or 0 if there is no session. */
  readonly sessionId: number
  /**
   * The partitions to include in the response, in order, as indexes into `FetchContext.partitions`.
   */
  readonly included: readonly number[]
}

/** One fetch in progress. */
export interface FetchContext {
  /** The top-level error. Unless it is NONE, `partitions` is empty. */
  readonly error: ErrorName
  /**
   * The partitions to read, in order. At first, the list omits partitions that have nothing new for
   * the client. The list can grow while the fetch waits. For example, if records arrive for an
   * omitted partition, that partition is appended.
   */
  readonly partitions: readonly FetchPartition[]
  /**
   * Called when a partition was added to `partitions`. If `hasNews` is true, the fetch should
   * respond now.
   */
  onWake?: ((hasNews: boolean) => void) | undefined
  /**
   * Selects the partitions to include in the response. Call this once, right before sending the
   * response. `answers[i]` is the read result for `partitions[i]`. Partitions that were added to
   * `partitions` after the last read have no entry in `answers`.
   */
  respond(
    answers: readonly PartitionResponseSummary[],
    nowMs: number,
    watch: WatchAt,
  ): FetchSessionResponse
}

/**
 * Starts watching `partitions[index]` if the partition has nothing new for the client. `fetch.wake`
 * is then called when the partition next changes. Returns an `IdleWatcher` through which the caller
 * can stop watching, or undefined if the partition cannot be skipped.
 */
type WatchAt = (index: number, fetch: IdleFetch) => IdleWatcher | undefined

/**
 * The fetch sessions of one broker. Invariants: the cache holds at most `maxSlots` sessions, and
 * session ids are positive and unpredictable.
 */
export class FetchSessionCache {
  readonly #options: FetchSessionCacheOptions
  /** The sessions by id, ordered from least to most recently used. */
  readonly #sessions = new Map<number, FetchSession>()
  /** The total number of partitions in all consumer sessions. */
  #clientPartitions = 0
  #evictions = 0

  constructor(options: FetchSessionCacheOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#sessions.size
  }

  /** Number of sessions evicted so far. */
  get evictions(): number {
    return this.#evictions
  }

  get(sessionId: number): FetchSession | undefined {
    return this.#sessions.get(sessionId)
  }

  /** All cached sessions. This getter is used only by consistency checks. */
  get sessions(): Iterable<FetchSession> {
    return this.#sessions.values()
  }

  /** Creates the context for an incoming Fetch request. */
  begin(request: SessionRequest, nowMs: number): FetchContext {
    const { sessionEpoch } = request
    if (sessionEpoch === initialEpoch || sessionEpoch === finalEpoch) {
      // A full request closes the session that it names.
      const ended = this.#owned(request)
      if (ended !== undefined) this.#remove(ended)
      return new FullFetch(request.partitions, answeredMs =>
        sessionEpoch === initialEpoch ? this.#open(request, answeredMs) : undefined,
      )
    }
    const session = this.#owned(request)
    if (session === undefined) return new FailedFetch('FETCH_SESSION_ID_NOT_FOUND')
    if (session.epoch !== sessionEpoch) return new FailedFetch('INVALID_FETCH_SESSION_EPOCH')
    if (session.usesTopicIds !== request.usesTopicIds) {
      return new FailedFetch('FETCH_SESSION_TOPIC_ID_ERROR')
    }
    this.#update(session, request.partitions, request.forgotten)
    if (request.partitions.length > 0 && !session.isFollower && !this.#hasCapacityFor(0)) {
      this.#remove(session)
      return new FailedFetch('FETCH_SESSION_ID_NOT_FOUND')
    }
    if (session.size === 0) {
      this.#remove(session)
      return new FullFetch([], () => undefined)
    }
    session.beginFetch(request.conditions, nowMs)
    session.connection = request.connection
    this.#touch(session, nowMs)
    return new IncrementalFetch(session)
  }

  #owned({ sessionId, owner }: SessionRequest): FetchSession | undefined {
    const session = this.#sessions.get(sessionId)
    return session?.owner === owner ? session : undefined
  }

  #touch(session: FetchSession, nowMs: number): void {
    session.lastUsedMs = nowMs
    this.#sessions.delete(session.id)
    this.#sessions.set(session.id, session)
  }

  #open(request: SessionRequest, nowMs: number): FetchSession | undefined {
    const { owner, isFollower, usesTopicIds, connection, conditions, partitions } = request
    if (partitions.length === 0) return undefined
    if (!isFollower && !this.#hasCapacityFor(partitions.length)) return undefined
    if (this.#sessions.size >= this.#options.maxSlots && !this.#evictFor(request, nowMs)) {
      return undefined
    }
    const id = this.#newId()
    const createdMs = nowMs
    const session = new FetchSession({
      id,
      owner,
      isFollower,
      usesTopicIds,
      connection,
      conditions,
      createdMs,
    })
    this.#update(session, partitions, [])
    this.#sessions.set(id, session)
    return session
  }

  #update(
    session: FetchSession,
    partitions: readonly FetchPartition[],
    forgotten: readonly SessionPartition[],
  ): void {
    const before = session.size
    session.update(partitions, forgotten)
    if (!session.isFollower) this.#clientPartitions += session.size - before
  }

  #remove(session: FetchSession): void {
    this.#sessions.delete(session.id)
    session.close()
    if (!session.isFollower) this.#clientPartitions -= session.size
  }

  #hasCapacityFor(partitionCount: number): boolean {
    return this.#clientPartitions + partitionCount <= this.#options.maxPartitions
  }

  /**
   * Tries to evict a session to make room for a new one, and returns whether it succeeded.
   *
   * A session that is stale, or whose client has disconnected, is evicted first. Otherwise the
   * candidates are the sessions older than `evictionMs`. If the new session is for a follower, all
   * consumer sessions are candidates too. The lowest-ranked candidate is evicted, unless it
   * outranks the new session. Follower sessions outrank consumer sessions. Among sessions of the
   * same kind, the one with more partitions ranks higher.
   */
  #evictFor(request: SessionRequest, nowMs: number): boolean {
    const { evictionMs } = this.#options
    let least: FetchSession | undefined
    for (const session of this.#sessions.values()) {
      const isStale = nowMs - session.lastUsedMs > evictionMs
      if (isStale || session.connection.aborted) return this.#evict(session)
      const isOld = nowMs - session.createdMs > evictionMs
      if (!isOld && !(request.isFollower && !session.isFollower)) continue
      if (least === undefined || ranksLower(session, least)) least = session
    }
    if (least === undefined) return false
    const newcomer = { isFollower: request.isFollower, size: request.partitions.length }
    return ranksLower(newcomer, least) ? false : this.#evict(least)
  }

  #evict(session: FetchSession): true {
    this.#remove(session)
    this.#evictions += 1
    return true
  }

  #newId(): number {
    for (;;) {
      const id = 1 + this.#options.random.below(0x7fffffff - 1)
      if (!this.#sessions.has(id)) return id
    }
  }
}

type SessionRank = Pick<FetchSession, 'isFollower' | 'size'>

function ranksLower(a: SessionRank, b: SessionRank): boolean {
  return a.isFollower === b.isFollower ? a.size < b.size : b.isFollower
}

/** A full fetch: the response includes all partitions, and may open a session. */
class FullFetch implements FetchContext {
  readonly error = 'NONE'
  readonly partitions: readonly FetchPartition[]
  readonly #open: (nowMs: number) => FetchSession | undefined

  constructor(
    partitions: readonly FetchPartition[],
    open: (nowMs: number) => FetchSession | undefined,
  ) {
    this.partitions = partitions
    this.#open = open
  }

  respond(
    answers: readonly PartitionResponseSummary[],
    nowMs: number,
    watch: WatchAt,
  ): FetchSessionResponse {
    assert(answers.length === this.partitions.length, 'a full fetch needs one result per partition')
    const session = this.#open(nowMs)
    const included: number[] = []
    for (const [i, request] of this.partitions.entries()) {
      const cached = session?.get(request)
      // If a request names a partition twice, the session keeps the last entry.
      if (cached?.request === request) {
        session?.responded(cached, answers[i] as PartitionResponseSummary, fetch => watch(i, fetch))
      }
      included.push(i)
    }
    return { error: 'NONE', sessionId: session?.id ?? noSession, included }
  }
}

/** An incremental fetch: the response includes only changes since the session's last response. */
class IncrementalFetch implements FetchContext {
  readonly error = 'NONE'
  readonly partitions: FetchPartition[]
  onWake: FetchContext['onWake']
  readonly #cached: CachedPartition[]
  readonly #session: FetchSession
  /**
   * The session's epoch when this fetch began. Every request advances the epoch. If the epoch is
   * different when this fetch responds, the client has sent another request in the meantime, and
   * this fetch fails.
   */
  readonly #epoch: number

  constructor(session: FetchSession) {
    this.#session = session
    this.#epoch = session.epoch
    this.#cached = session.active()
    this.partitions = this.#cached.map(({ request }) => request)
    session.onWake = transient((cached, hasNews) => {
      this.#cached.push(cached)
      this.partitions.push(cached.request)
      this.onWake?.(hasNews)
    })
  }

  respond(
    answers: readonly PartitionResponseSummary[],
    _nowMs: number,
    watch: WatchAt,
  ): FetchSessionResponse {
    assert(answers.length <= this.partitions.length, 'fetch has more results than partitions')
    const session = this.#session
    const { id: sessionId, epoch } = session
    if (epoch !== this.#epoch) {
      return { error: 'INVALID_FETCH_SESSION_EPOCH', sessionId, included: [] }
    }
    session.onWake = undefined
    session.responseCount += 1
    const included: number[] = []
    for (const [i, answer] of answers.entries()) {
      const cached = this.#cached[i] as CachedPartition
      if (session.responded(cached, answer, fetch => watch(i, fetch))) included.push(i)
    }
    return { error: 'NONE', sessionId, included }
  }
}

class FailedFetch implements FetchContext {
  readonly error: ErrorName
  readonly partitions: readonly FetchPartition[] = []

  constructor(error: ErrorName) {
    this.error = error
  }

  respond(): FetchSessionResponse {
    return { error: this.error, sessionId: noSession, included: [] }
  }
}
