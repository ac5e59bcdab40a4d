// Plans a follower's fetches from one leader: which partitions are fetched, which back off after an
// error, and when the next request is sent. One request is in flight at a time. No operation
// iterates over the partitions that have not changed.

import { assert, Heap } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { FollowerFetch } from '../../partition/core/partition-follower.ts'
import {
  FetchSessionClient,
  type FollowedPartition,
  type PlannedFetch,
  type SessionFetchRequest,
} from './fetch-session-client.ts'

/**
 * The state of a partition:
 *
 * - `busy`: its last response is being processed (appended, flushed, truncated), or the leader
 *   pushes its records;
 * - `fetching`: fetched by every request;
 * - `delayed`: backing off after an error, or throttled.
 */
export type FetchState = 'busy' | 'fetching' | 'delayed'

export type FetchPlan =
  | { readonly kind: 'send'; readonly request: SessionFetchRequest }
  /** Plan again at `untilMs`, or when an event occurs. */
  | { readonly kind: 'wait'; readonly untilMs: number | undefined }

export interface FetchPlannerOptions {
  /** replica.fetch.backoff.ms: the delay after a partition error or a failed request. */
  readonly backoffMs: number
  /**
   * Maximum partitions that one request adds to the session; the next request follows without
   * waiting and adds more.
   */
  readonly maxAdded: number
  /**
   * How long the next fetch request waits for a partition that is still appending, flushing or
   * truncating. After this time, the request is sent without the partition.
   *
   * A partition that misses a request must wait for the next one, which can take up to `maxWaitMs`.
   * So this time should be longer than a flush. It should be shorter than a slow truncation, which
   * would otherwise delay all other partitions.
   */
  readonly busyWaitMs: number
}

interface Entry {
  readonly partition: FollowedPartition
  readonly leaderEpoch: number
  state: FetchState
  /** The parameters of the partition's next fetch; undefined until `ready` is first called. */
  fetch: FollowerFetch | undefined
  /** The current delay, while the state is `delayed`. */
  delay: Delay | undefined
}

interface Delay {
  readonly entry: Entry
  readonly untilMs: number
}

/**
 * Invariants:
 * - At most one request is in flight.
 * - The planner asks the fetch session for exactly the partitions in state `fetching`.
 * - A partition is fetched in one leader epoch at a time. Late results for an earlier epoch are
 *   ignored.
 */
export class FetchPlanner {
  readonly #options: FetchPlannerOptions
  readonly #session: FetchSessionClient
  readonly #entries = new Map<string, Entry>()
  /**
   * The next fetch request is held back briefly so that it can include these partitions. Each
   * partition was just added, or is still appending, flushing or truncating. Each value is the time
   * at which to stop waiting for that partition. The map is ordered by that time.
   */
  readonly #awaited = new Map<Entry, number>()
  /** When each delayed partition may be fetched again. Obsolete entries stay until they are due. */
  readonly #delays = new Heap<Delay>()
  #isInFlight = false
  #notBeforeMs = Number.NEGATIVE_INFINITY

  constructor(options: FetchPlannerOptions) {
    this.#options = options
    this.#session = new FetchSessionClient(options.maxAdded)
  }

  get size(): number {
    return this.#entries.size
  }

  /**
   * The number of partitions that the last request fetched, including those that it did not list
   * because they were already in the fetch session.
   */
  get sentCount(): number {
    return this.#session.sentCount
  }

  /**
   * Whether the last request fetched this partition, either by listing it or because it was already
   * in the fetch session.
   */
  wasSent({ key }: FollowedPartition): boolean {
    return this.#session.sent(key) !== undefined
  }

  state(partition: FollowedPartition): FetchState | undefined {
    return this.#entries.get(partition.key)?.state
  }

  /** Starts following the partition in this leader epoch. It is fetched once `ready` is called. */
  add(partition: FollowedPartition, leaderEpoch: number, nowMs: number): void {
    this.remove(partition)
    const entry: Entry = {
      partition,
      leaderEpoch,
      state: 'busy',
      fetch: undefined,
      delay: undefined,
    }
    this.#entries.set(partition.key, entry)
    this.#busy(entry, nowMs)
  }

  remove({ key }: FollowedPartition): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) return
    this.#pause(entry, 'busy')
    this.#entries.delete(key)
  }

  /** Sets the partition's next fetch; see `PartitionFollower.nextFetch`. */
  ready(partition: FollowedPartition, fetch: FollowerFetch): void {
    const entry = this.#entries.get(partition.key)
    if (entry === undefined || entry.leaderEpoch !== fetch.currentLeaderEpoch) return
    entry.fetch = fetch
    if (entry.state !== 'delayed') this.#fetching(entry, fetch)
  }

  /** Leaves a `busy` partition out until `ready` is called, without delaying the next request. */
  setAside(partition: FollowedPartition): void {
    const entry = this.#entries.get(partition.key)
    if (entry !== undefined) this.#pause(entry, 'busy')
  }

  /** Delays the partition's next fetch: by the backoff after an error, or by a throttle delay. */
  delayed(partition: FollowedPartition, nowMs: number, delayMs = this.#options.backoffMs): void {
    const entry = this.#entries.get(partition.key)
    if (entry === undefined) return
    this.#pause(entry, 'delayed')
    entry.delay = { entry, untilMs: nowMs + delayMs }
    this.#delays.push(entry.delay.untilMs, entry.delay)
  }

  next(nowMs: number): FetchPlan {
    if (this.#isInFlight) return { kind: 'wait', untilMs: undefined }
    if (nowMs < this.#notBeforeMs) return { kind: 'wait', untilMs: this.#notBeforeMs }
    this.#endDelays(nowMs)
    for (const [entry, untilMs] of this.#awaited) {
      if (untilMs > nowMs) return { kind: 'wait', untilMs }
      this.#awaited.delete(entry)
    }
    if (!this.#session.wantsAny) return { kind: 'wait', untilMs: this.#delays.peek()?.untilMs }
    this.#isInFlight = true
    return { kind: 'send', request: this.#session.request() }
  }

  /** Handles a response. If it has no error, the caller then calls `received` per partition. */
  completed(error: ErrorName, sessionId: number, nowMs: number): void {
    assert(this.#isInFlight, 'a fetch response arrived, but no fetch request is in flight')
    this.#isInFlight = false
    this.#session.responseReceived(error, sessionId)
    if (error !== 'NONE') this.#notBeforeMs = nowMs + this.#options.backoffMs
  }

  /**
   * Call for each partition in a response. Returns the fetch that was sent for the partition, if
   * any. The partition is then not fetched again until `ready` or `delayed` is called.
   */
  received(key: string, nowMs: number): PlannedFetch | undefined {
    const sent = this.#session.sent(key)
    const entry = this.#entries.get(key)
    if (entry?.state === 'fetching' && entry.leaderEpoch === sent?.fetch.currentLeaderEpoch) {
      this.#busy(entry, nowMs)
    }
    return sent
  }

  /** Handles a failed request: all partitions retry the same fetch after the backoff. */
  failed(nowMs: number): void {
    assert(this.#isInFlight, 'a fetch was reported as failed, but no fetch request is in flight')
    this.#isInFlight = false
    this.#session.failed()
    this.#notBeforeMs = nowMs + this.#options.backoffMs
  }

  #fetching(entry: Entry, fetch: FollowerFetch): void {
    const { topicId, partitionIndex, key } = entry.partition
    entry.state = 'fetching'
    entry.delay = undefined
    this.#awaited.delete(entry)
    this.#session.want({ topicId, partitionIndex, key, fetch })
  }

  #busy(entry: Entry, nowMs: number): void {
    this.#pause(entry, 'busy')
    this.#awaited.set(entry, nowMs + this.#options.busyWaitMs)
  }

  #pause(entry: Entry, state: Exclude<FetchState, 'fetching'>): void {
    entry.state = state
    entry.delay = undefined
    this.#awaited.delete(entry)
    this.#session.drop(entry.partition.key)
  }

  #endDelays(nowMs: number): void {
    for (;;) {
      const delay = this.#delays.peek()
      if (delay === undefined || delay.untilMs > nowMs) return
      this.#delays.pop()
      const { entry } = delay
      if (entry.delay !== delay) continue
      if (entry.fetch === undefined) this.#busy(entry, nowMs)
      else this.#fetching(entry, entry.fetch)
    }
  }
}
